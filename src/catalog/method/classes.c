/*
 * catalog/method/classes.c: operator classes: their rows in pg_opclass, and the code behind each.
 */
#include <stdio.h>

#include "base/try.h"
#include "catalog/method/family.h"
#include "catalog/method/method.h"
#include "types/extensions/extension.h"

/* ---- code ---- */

typedef struct NamedClass {
    Oid method;
    const char *name;
    const IndexClass *class;
} NamedClass;

/* Every other class of a type with an order is INDEX_CLASS_SCALAR, unless its extension has code for it. */
static const NamedClass classes[] = {
    {METHOD_GIN, "array_ops", &INDEX_CLASS_ARRAY},
    {METHOD_GIN, "jsonb_ops", &INDEX_CLASS_JSONB},
    {METHOD_GIN, "jsonb_path_ops", &INDEX_CLASS_JSONB_PATH},
    {METHOD_GIN, "tsvector_ops", &INDEX_CLASS_TSVECTOR},
    {METHOD_GIST, "box_ops", &INDEX_CLASS_BOX},
    {METHOD_GIST, "circle_ops", &INDEX_CLASS_BOX},
    {METHOD_GIST, "inet_ops", &INDEX_CLASS_INET},
    {METHOD_GIST, "multirange_ops", &INDEX_CLASS_RANGE},
    {METHOD_GIST, "point_ops", &INDEX_CLASS_POINT},
    {METHOD_GIST, "poly_ops", &INDEX_CLASS_BOX},
    {METHOD_GIST, "range_ops", &INDEX_CLASS_RANGE},
    {METHOD_GIST, "tsquery_ops", &INDEX_CLASS_TSQUERY},
    {METHOD_GIST, "tsvector_ops", &INDEX_CLASS_TSVECTOR},
    {METHOD_SPGIST, "box_ops", &INDEX_CLASS_BOX},
    {METHOD_SPGIST, "inet_ops", &INDEX_CLASS_INET},
    {METHOD_SPGIST, "kd_point_ops", &INDEX_CLASS_POINT},
    {METHOD_SPGIST, "poly_ops", &INDEX_CLASS_BOX},
    {METHOD_SPGIST, "quad_point_ops", &INDEX_CLASS_POINT},
    {METHOD_SPGIST, "range_ops", &INDEX_CLASS_RANGE},
    {METHOD_SPGIST, "text_ops", &INDEX_CLASS_TEXT},
    {METHOD_BRIN, "box_inclusion_ops", &INDEX_CLASS_BOX},
    {METHOD_BRIN, "inet_inclusion_ops", &INDEX_CLASS_INET},
    {METHOD_BRIN, "range_inclusion_ops", &INDEX_CLASS_RANGE},
};

const IndexClass *opclass_code(const CatOpclass *opclass, Oid type)
{
    const ExtensionClass *own = extension_class(opclass->oid);
    ASSERT(opclass->method != METHOD_BTREE);
    if (own != NULL && own->code != NULL) {
        return own->code;
    }
    for (size_t i = 0; i < ARRAY_LEN(classes); i++) {
        if (strcmp(classes[i].name, opclass->name) == 0 && classes[i].method == opclass->method) {
            return classes[i].class;
        }
    }
    return type_has_key(type) ? &INDEX_CLASS_SCALAR : NULL;
}

/*
 * The source of a user's function may read like the name of a kernel. `takes_calls`: an extension's function also counts
 * when it is called by its name, and so has a row that was read from pg_proc.
 */
static const IndexOperator *find_operator(const IndexOperator *operators, uint32_t n, const FnRow *fn,
                                          unsigned column_arg, bool takes_calls)
{
    const FnRow *known = fn != NULL ? fn_by_oid(fn->oid) : NULL;
    for (uint32_t i = 0; known != NULL && (fn == known || takes_calls) && i < n; i++) {
        if (operators[i].column_arg == column_arg && strcmp(operators[i].src, fn->src) == 0) {
            return &operators[i];
        }
    }
    return NULL;
}

const IndexOperator *index_class_operator(const IndexClass *class, const FnRow *fn, unsigned column_arg)
{
    return find_operator(class->operators, class->n_operators, fn, column_arg, class->boxes != NULL);
}

const IndexOperator *index_class_distance(const IndexClass *class, const FnRow *fn, unsigned column_arg)
{
    return find_operator(class->distances, class->n_distances, fn, column_arg, false);
}

/* ---- rows ---- */

static CatOpclass opclass_of_row(const HeapValue *row)
{
    if (row == NULL) {
        return (CatOpclass){0};
    }
    const Str name = cat_get_str(&row[pg_opclass_opcname]);
    CatOpclass opclass = {.oid = cat_get_oid(&row[pg_opclass_oid]),
                          .method = cat_get_oid(&row[pg_opclass_opcmethod]),
                          .schema = cat_get_oid(&row[pg_opclass_opcnamespace]),
                          .type = cat_get_oid(&row[pg_opclass_opcintype]),
                          .is_default = row[pg_opclass_opcdefault].u8 != 0};
    (void)snprintf(opclass.name, sizeof opclass.name, "%.*s", (int)name.len, name.p);
    return opclass;
}

Status catalog_opclass(Ctx *cx, CatView *v, Oid oid, CatOpclass *out)
{
    CatRow row;
    const HeapValue key = cat_oid(oid);
    TRY(cat_find_one(cx, v, pg_opclass_oid_index, &key, 1, &row));
    *out = opclass_of_row(row.values);
    return ST_OK;
}

Status catalog_opclass_named(Ctx *cx, CatView *v, Oid method, Oid schema, Str name, CatOpclass *out)
{
    const Oid *schemas = schema != 0 ? &schema : v->path;
    CatRow row = {0};
    for (unsigned i = 0; row.values == NULL && i < (schema != 0 ? 1 : v->n_path); i++) {
        const HeapValue key[] = {cat_oid(method), cat_str(name), cat_oid(schemas[i])};
        TRY(cat_find_one(cx, v, pg_opclass_am_name_nsp_index, key, ARRAY_LEN(key), &row));
    }
    *out = opclass_of_row(row.values);
    return ST_OK;
}

bool opclass_accepts(const CatOpclass *opclass, Oid type)
{
    const CastRow *cast = cast_find(type, opclass->type);
    return opclass->type == type || opclass->type == opclass_type(type) ||
           (cast != NULL && cast->method == 'b' && cast->context == 'i');
}

Status catalog_opclass_default(Ctx *cx, CatView *v, Oid method, Oid type, CatOpclass *out)
{
    CatRowSet set;
    const HeapValue key = cat_oid(method);
    int best = 0;
    TRY(cat_find(cx, v, pg_opclass_am_name_nsp_index, &key, 1, &set));
    *out = (CatOpclass){0};
    for (uint32_t i = 0; i < set.n; i++) {
        const CatOpclass opclass = opclass_of_row(set.rows[i].values);
        const int fit = opclass.type == type                 ? 3
                        : opclass.type == opclass_type(type) ? 2
                                                             : opclass_accepts(&opclass, type);
        if (opclass.is_default && fit > best) {
            *out = opclass;
            best = fit;
        }
    }
    return ST_OK;
}

/* ---- members ---- */

static Status find_member(Ctx *cx, CatView *v, Oid opclass, CatIndexNo index, int16_t number, unsigned column, Oid *out)
{
    const HeapValue oid = cat_oid(opclass);
    CatRow row;
    TRY(cat_find_one(cx, v, pg_opclass_oid_index, &oid, 1, &row));
    if (row.values != NULL) {
        const HeapValue type = row.values[pg_opclass_opcintype];
        const HeapValue key[] = {row.values[pg_opclass_opcfamily], type, type, cat_int2(number)};
        TRY(cat_find_one(cx, v, index, key, ARRAY_LEN(key), &row));
    }
    *out = row.values != NULL ? cat_get_oid(&row.values[column]) : 0;
    return ST_OK;
}

Status catalog_opclass_operator(Ctx *cx, CatView *v, Oid opclass, int16_t strategy, Oid *out_operator)
{
    return find_member(cx, v, opclass, pg_amop_fam_strat_index, strategy, pg_amop_amopopr, out_operator);
}

Status catalog_opclass_function(Ctx *cx, CatView *v, Oid opclass, int16_t number, Oid *out_function)
{
    return find_member(cx, v, opclass, pg_amproc_fam_proc_index, number, pg_amproc_amproc, out_function);
}
