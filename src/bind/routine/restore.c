/*
 * bind/routine/restore.c: see restore.h.
 */
#include "bind/routine/restore.h"

enum { FOLLOWED_MAX = 256 }; /* objects looked at for one name; what leads to more stays closed */

typedef struct Walk {
    Binder *b;
    uint32_t n_followed;
    bool is_closed;
} Walk;

/* Stored bodies, defaults, operators and aggregates name objects by OID, for which no schema is asked. */
static Status follow(Walk *w, Oid class_id, Oid oid)
{
    Binder *b = w->b;
    const bool is_routine = class_id == cat_table_defs[CAT_pg_proc].oid;
    const HeapValue key[] = {cat_oid(class_id), cat_oid(oid)};
    CatRow routine = {0};
    CatRowSet used;
    w->is_closed |= class_id == cat_table_defs[CAT_pg_class].oid;
    if (w->is_closed || (!is_routine && class_id != cat_table_defs[CAT_pg_operator].oid)) {
        return ST_OK;
    }
    TRY(is_routine ? cat_find_one(b->cx, b->c.view, pg_proc_oid_index, &key[1], 1, &routine) : ST_OK);
    w->is_closed =
        ++w->n_followed > FOLLOWED_MAX || (routine.values != NULL && routine.values[pg_proc_prosecdef].u8 != 0);
    TRY(cat_find(b->cx, b->c.view, pg_depend_depender_index, key, ARRAY_LEN(key), &used));
    for (uint32_t i = 0; i < used.n; i++) {
        const HeapValue *row = used.rows[i].values;
        TRY(follow(w, cat_get_oid(&row[pg_depend_refclassid]), cat_get_oid(&row[pg_depend_refobjid])));
    }
    return ST_OK;
}

static Status find_unasked(Binder *b, Str name, Oid *out_oid)
{
    CatObject schema;
    TRY(catalog_object_named(b->cx, b->c.view, CAT_SCHEMA, 0, name, &schema));
    *out_oid = schema.oid;
    return ST_OK;
}

/* One closed candidate closes the name, because another one must not be chosen in its place. */
Status restore_schema_of_call(Binder *b, Str schema, const CatCandidates *candidates, Oid *out_oid)
{
    Walk w = {.b = b};
    Oid oid = 0;
    TRY(b->env->restores ? find_unasked(b, schema, &oid) : ST_OK);
    for (uint32_t i = 0; oid != 0 && i < candidates->n; i++) {
        const CatCandidate *x = &candidates->v[i];
        if (x->schema == oid) {
            TRY(x->oper != NULL ? follow(&w, cat_table_defs[CAT_pg_operator].oid, x->oper->oid)
                                : follow(&w, cat_table_defs[CAT_pg_proc].oid, x->fn->oid));
        }
    }
    if (oid == 0 || w.is_closed) {
        return catalog_schema(b->cx, b->c.view, schema, out_oid);
    }
    *out_oid = oid;
    return ST_OK;
}

Status restore_type_named(Binder *b, Str schema, Str name, Oid *out_oid)
{
    const BindCatalog *c = b->env->catalog;
    CatObject type;
    Oid in = 0;
    TRY(b->env->restores && schema.p != NULL ? find_unasked(b, schema, &in) : ST_OK);
    if (in < OID_FIRST_NORMAL) {
        return c->type(c->arg, b->cx, schema, name, out_oid);
    }
    TRY(catalog_object_named(b->cx, b->c.view, CAT_TYPE, in, name, &type));
    *out_oid = type.oid;
    return ST_OK;
}
