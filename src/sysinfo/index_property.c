/*
 * sysinfo/index_property.c: pg_indexam_has_property, pg_index_has_property and pg_index_column_has_property.
 *
 * The answers are PostgreSQL's, from which clients learn how to write an index's definition.
 * An unknown object or property gives NULL.
 */
#include "catalog/method/method.h"
#include "sysinfo/sysinfo_int.h"
#include "types/range/range.h"

typedef struct Property {
    const char *name;
    bool applies;
    bool holds;
} Property;

/* The name of the property is the last argument. */
static Status answer(SysRow *r, const Property *properties, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (properties[i].applies && str_eq_ascii_nocase(sys_str(r, r->n_args - 1), str_from(properties[i].name))) {
            r->value.b = properties[i].holds;
            return ST_OK;
        }
    }
    return sys_null(r);
}

SYS_FN(method_property)
{
    const IndexMethod *m = index_method(r->view->catalog, sys_oid(r, 0));
    if (m == NULL) {
        return sys_null(r);
    }
    const Property properties[] = {
        {"can_order", true, m->can_order},         {"can_unique", true, m->can_unique},
        {"can_multi_col", true, m->can_multi_col}, {"can_exclude", true, m->can_exclude},
        {"can_include", true, m->can_include},
    };
    return answer(r, properties, ARRAY_LEN(properties));
}

/* Of the relation in the first argument; NULL if that is no index. */
static Status method_of_index(SysRow *r, const IndexMethod **out_method)
{
    CatRow row;
    TRY(sys_find(r, pg_class_oid_index, sys_oid(r, 0), &row));
    *out_method = row.values != NULL ? index_method(r->view->catalog, cat_get_oid(&row.values[pg_class_relam])) : NULL;
    return ST_OK;
}

SYS_FN(index_property)
{
    const IndexMethod *m = NULL;
    TRY(method_of_index(r, &m));
    if (m == NULL) {
        return sys_null(r);
    }
    const Property properties[] = {
        {"clusterable", true, m->clusterable},
        {"index_scan", true, m->index_scan},
        {"bitmap_scan", true, m->ops->row_keys != NULL},
        {"backward_scan", true, m->backward_scan},
    };
    return answer(r, properties, ARRAY_LEN(properties));
}

/* PostgreSQL's gist and spgist order points and boxes by distance, and keep no whole copy of some values. */
static Status class_of_key(SysRow *r, const CatRow *index, uint32_t key, bool *out_has_distance, bool *out_is_lossy)
{
    ArrayView classes;
    CatOpclass opclass;
    Oid oid = 0;
    sys_array_of(&index->values[pg_index_indclass], &classes);
    array_element(&classes, key, &oid);
    TRY(catalog_opclass(r->cx, r->view, oid, &opclass));
    const IndexClass *class = opclass.method != METHOD_BTREE ? opclass_code(&opclass, opclass.type) : NULL;
    *out_has_distance = class != NULL && class->boxes != NULL;
    *out_is_lossy = class != NULL && (!class->one_key || opclass.type == OID_ANYMULTIRANGE);
    return ST_OK;
}

SYS_FN(column_property)
{
    enum { DESCENDING = 1, NULLS_FIRST = 2 }; /* bits of pg_index.indoption */
    const int32_t column = sys_i32(r, 1);
    CatRow row;
    ArrayView columns;
    ArrayView options; /* included columns have none */
    int16_t option = 0;
    const IndexMethod *m = NULL;
    bool has_distance = false, is_lossy = false;
    TRY(sys_find(r, pg_index_indexrelid_index, sys_oid(r, 0), &row));
    TRY(method_of_index(r, &m));
    if (row.values == NULL || m == NULL) {
        return sys_null(r);
    }
    sys_array_of(&row.values[pg_index_indkey], &columns);
    sys_array_of(&row.values[pg_index_indoption], &options);
    if (column < 1 || (uint32_t)column > columns.n) {
        return sys_null(r);
    }
    const bool is_key = (uint32_t)column <= options.n;
    if (is_key) {
        array_element(&options, (uint32_t)column - 1, &option);
        TRY(class_of_key(r, &row, (uint32_t)column - 1, &has_distance, &is_lossy));
    }
    const Property properties[] = {
        {"asc", is_key, m->can_order && (option & DESCENDING) == 0},
        {"desc", is_key, (option & DESCENDING) != 0},
        {"nulls_first", is_key, (option & NULLS_FIRST) != 0},
        {"nulls_last", is_key, m->can_order && (option & NULLS_FIRST) == 0},
        {"orderable", true, is_key && m->can_order},
        {"distance_orderable", true, has_distance && m->index_scan},
        {"returnable", true, m->returnable && !is_lossy},
        {"search_array", is_key, m->can_order},
        {"search_nulls", is_key, m->search_nulls},
    };
    return answer(r, properties, ARRAY_LEN(properties));
}

static const KernelDef kernels[] = {
    SYS("pg_indexam_has_property", method_property, FN_READS_CATALOG),
    SYS("pg_index_has_property", index_property, FN_READS_CATALOG),
    SYS("pg_index_column_has_property", column_property, FN_READS_CATALOG),
};
const SysList sys_index_property_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
