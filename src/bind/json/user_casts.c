/*
 * bind/json/user_casts.c: users' casts to json, for the fields of a row that a built-in function writes as JSON.
 *
 * Kernels cannot call a user's function. So the binder builds the row again from fields that it has cast.
 * The elements of arrays are not cast.
 */
#include "bind/json/json.h"
#include "bind/routine/routine_int.h"
#include "types/extensions/hstore/hstore.h"

/* Built-in types, rows and arrays have their own JSON, and the kernels know that of hstore. */
static Status cast_of(Binder *b, const ValueType *t, const CastRow **out_cast)
{
    const ValueType json = value_type_of(OID_JSON);
    const bool has_own = t->oid < OID_FIRST_NORMAL || t->oid == OID_HSTORE || type_element(t->oid) != 0;
    const CastRow *cast = NULL;
    TRY(has_own ? ST_OK : routine_find_cast(&b->c, t, &json, &cast));
    *out_cast = cast != NULL && cast->method == 'f' ? cast : NULL;
    return ST_OK;
}

/* Sets *io_has if the type or one of its fields has such a cast. */
static Status find_cast(Binder *b, const ValueType *t, bool *io_has)
{
    const BindCatalog *catalog = b->env->catalog;
    const CastRow *cast = NULL;
    CatComposite row = {0};
    TRY(bind_deeper(b));
    TRY(type_is_composite(t) ? catalog->composite(catalog->arg, b->cx, t->domain, &row) : cast_of(b, t, &cast));
    *io_has |= cast != NULL;
    for (uint32_t i = 0; i < row.n && !*io_has; i++) {
        TRY(find_cast(b, &row.types[i], io_has));
    }
    return ST_OK;
}

/* The type of an anonymous row does not tell its fields. */
static Status needs_cast(Binder *b, const Expr *e, bool *io_needs)
{
    TRY(bind_deeper(b));
    TRY(e->type.oid == OID_RECORD && !type_is_composite(&e->type) ? bind_open_record(b, &e) : ST_OK);
    if (e->kind != EXPR_ROW) {
        return find_cast(b, &e->type, io_needs);
    }
    for (uint32_t i = 0; i < e->nargs && !*io_needs; i++) {
        TRY(needs_cast(b, e->args[i], io_needs));
    }
    return ST_OK;
}

static Status rebuild_row(Binder *b, const Expr **io)
{
    const bool may_be_null = (*io)->kind != EXPR_ROW;
    ExprVec fields = {0};
    TRY(may_be_null && type_is_composite(&(*io)->type) ? bind_evaluate_once(b, io) : ST_OK);
    const Expr *value = *io, *row = value;
    TRY(bind_open_record(b, &row));
    for (uint32_t i = 0; i < row->nargs; i++) {
        const CastRow *cast = NULL;
        TRY(cast_of(b, &row->args[i]->type, &cast));
        TRY(PUSH(b, &fields, row->args[i]));
        TRY(cast != NULL ? coerce_unless_null(&b->c, cast, &fields.v[i]) : json_cast_fields(b, &fields.v[i]));
    }
    const char *const *names = row->u.names != NULL ? row->u.names : bind_record_names(b, row);
    TRY(bind_record(b, fields.v, names, fields.n, value->location, io));
    return may_be_null ? bind_record_guard(b, value, io) : ST_OK;
}

/* As in PostgreSQL, a definition neither shows these casts nor depends on them, but uses those that exist when it runs. */
Status json_cast_fields(Binder *b, const Expr **io)
{
    const bool is_row = (*io)->type.oid == OID_RECORD && !((*io)->facts & EXPR_HAS_SET);
    bool needs = false;
    TRY(is_row && b->inlines && b->c.view != NULL ? needs_cast(b, *io, &needs) : ST_OK);
    return needs ? rebuild_row(b, io) : ST_OK;
}
