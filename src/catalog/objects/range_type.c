/*
 * catalog/objects/range_type.c: the rows of a range type that a user defines (see range_type.h).
 */
#include "catalog/objects/range_type.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/shard/oid_tape.h"
#include "types/range/range.h"

enum { OID_TYPE_CLASS = 1247, OID_NAMESPACE_CLASS = 2615 };

/* The search begins at a number that is given once, so that two transactions seldom choose the same OID. */
static Status choose_oid(Ctx *cx, CatView *v, Oid subtype, Oid *out_oid)
{
    Oid start = 0;
    TRY(catalog_draw_oid(cx, v, &start));
    for (uint32_t i = 0; i < USER_RANGES_MAX; i++) {
        CatRow row;
        const HeapValue key = cat_oid(user_range_type(subtype, (start + i) % USER_RANGES_MAX));
        TRY(cat_find_one(cx, v, pg_type_oid_index, &key, 1, &row));
        if (row.values == NULL) {
            *out_oid = cat_get_oid(&key);
            return ST_OK;
        }
    }
    return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "a database can have at most %d range types of one subtype",
                   USER_RANGES_MAX);
}

static Status add_type(Ctx *cx, CatView *v, Oid oid, Oid schema, Str name, Oid subtype)
{
    const TypeRow *row = type_by_oid(oid);
    const TypeNew t = {.oid = oid,
                       .array = type_array(oid),
                       .schema = schema,
                       .name = name,
                       .kind = row->kind,
                       .category = row->category,
                       .align = type_by_oid(subtype)->align == 'd' ? 'd' : 'i',
                       .storage = row->storage,
                       .len = row->len,
                       .functions = {row->input, row->output, row->receive, row->send}};
    TRY(check_name(cx, name));
    TRY(reject_duplicate_type(cx, v, schema, name, false));
    TRY(type_add(cx, v, &t));
    TRY(depend_add(cx, v, OID_TYPE_CLASS, oid, 0, OID_NAMESPACE_CLASS, schema, 0, 'n'));
    return type_add_array(cx, v, &t);
}

Status catalog_create_range(Ctx *cx, CatView *v, const CatRangeNew *range, Oid *out_oid)
{
    Oid oid = 0;
    TRY(choose_oid(cx, v, range->subtype, &oid));
    const Oid multirange = multirange_type_of(oid);
    const HeapValue row[] = {
        [pg_range_rngtypid] = cat_oid(oid),
        [pg_range_rngsubtype] = cat_oid(range->subtype),
        [pg_range_rngmultitypid] = cat_oid(multirange),
        [pg_range_rngcollation] = cat_oid(range->collation),
        [pg_range_rngsubopc] = cat_oid(range->opclass),
        [pg_range_rngcanonical] = cat_oid(0),
        [pg_range_rngsubdiff] = cat_oid(range->subtype_diff),
    };
    TRY(add_type(cx, v, oid, range->schema, range->name, range->subtype));
    TRY(add_type(cx, v, multirange, range->multirange_schema, range->multirange_name, range->subtype));
    TRY(depend_add(cx, v, OID_TYPE_CLASS, multirange, 0, OID_TYPE_CLASS, oid, 0, 'i'));
    TRY(cat_insert(cx, v, CAT_pg_range, row));
    *out_oid = oid;
    return ST_OK;
}
