/*
 * catalog/upgrade/collations.c: takes collations away from columns and keys whose type has none.
 *
 * In format 2 the result of an expression has the collation of its arguments, whatever its type. So `ts AT TIME ZONE 'UTC'`
 * or `length(t)` has left one in the key of an index, or in a column of a view or of a table made by CREATE TABLE AS, and
 * later definitions have copied it from there. It has no effect on values or keys, but a dump names it and then does not load.
 */
#include "base/try.h"
#include "catalog/objects/values.h"
#include "catalog/upgrade/upgrade_int.h"

/* A type without a row, as that of a dropped column, keeps its collation. So does cstring, the stored form of a key of type name. */
static STATUS takes_collation(Ctx *cx, CatView *v, HeapValue type, bool *out_takes)
{
    CatRow row = {0};
    TRY(cat_get_oid(&type) != OID_CSTRING ? cat_find_one(cx, v, pg_type_oid_index, &type, 1, &row) : ST_OK);
    *out_takes = row.values == NULL || cat_get_oid(&row.values[pg_type_typcollation]) != 0;
    return !*out_takes && cat_get_oid(&row.values[pg_type_typelem]) != 0
               ? takes_collation(cx, v, row.values[pg_type_typelem], out_takes)
               : ST_OK;
}

static STATUS find_column(Ctx *cx, CatView *v, Oid relation, int16_t attnum, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(relation), cat_int2(attnum)};
    return cat_find_one(cx, v, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key), out_row);
}

static STATUS clear_column(Ctx *cx, CatView *v, const CatRow *column)
{
    return column->values != NULL
               ? cat_set(cx, v, CAT_pg_attribute, column, &(CatSet){pg_attribute_attcollation, cat_oid(0)}, 1)
               : ST_OK;
}

/* ---- keys of indexes and of partitioned tables ---- */

typedef struct Keys {
    CatTableNo catalog;
    unsigned attnums, collations; /* its columns with a vector each */
    Oid table;
    Oid index;     /* 0 for a partition key */
    bool is_btree; /* its columns have the types of its keys */
} Keys;

/* Sets *io_collation to 0 if the key's type takes none. */
static STATUS mend_key(Ctx *cx, CatView *v, const Keys *keys, int16_t position, int16_t attnum, Oid *io_collation)
{
    CatRow of_index = {0}, of_table = {0};
    bool takes = true;
    TRY(keys->index != 0 ? find_column(cx, v, keys->index, position, &of_index) : ST_OK);
    TRY(attnum > 0 ? find_column(cx, v, keys->table, attnum, &of_table) : ST_OK);
    const HeapValue *typed = attnum == 0 && keys->is_btree ? of_index.values : of_table.values;
    TRY(typed != NULL ? takes_collation(cx, v, typed[pg_attribute_atttypid], &takes) : ST_OK);
    *io_collation = takes ? *io_collation : 0;
    return takes ? ST_OK : clear_column(cx, v, &of_index);
}

static STATUS mend_keys(Ctx *cx, CatView *v, const Keys *keys, const CatRow *row)
{
    const ArrayView attnums = cat_get_array(&row->values[keys->attnums]);
    const ArrayView stored = cat_get_array(&row->values[keys->collations]);
    Oid collations[CAT_INDEX_COLUMNS_MAX];
    bool differs = false;
    if (keys->table < OID_FIRST_NORMAL || stored.n > attnums.n || stored.n > CAT_INDEX_COLUMNS_MAX) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < stored.n; i++) {
        int16_t attnum = 0;
        array_element(&attnums, i, &attnum);
        array_element(&stored, i, &collations[i]);
        if (collations[i] != 0) {
            TRY(mend_key(cx, v, keys, (int16_t)(i + 1), attnum, &collations[i]));
            differs |= collations[i] == 0;
        }
    }
    CatSet set = {.column = keys->collations};
    TRY(differs ? cat_vector(cx, OID_OID, 0, collations, sizeof collations[0], stored.n, &set.value) : ST_OK);
    return differs ? cat_set(cx, v, keys->catalog, row, &set, 1) : ST_OK;
}

static Status mend_index(void *view, Ctx *cx, const CatRow *row)
{
    CatRow class_row = {0};
    TRY(cat_find_one(cx, view, pg_class_oid_index, &row->values[pg_index_indexrelid], 1, &class_row));
    const Keys keys = {.catalog = CAT_pg_index,
                       .attnums = pg_index_indkey,
                       .collations = pg_index_indcollation,
                       .table = cat_get_oid(&row->values[pg_index_indrelid]),
                       .index = cat_get_oid(&row->values[pg_index_indexrelid]),
                       .is_btree =
                           class_row.values != NULL && cat_get_oid(&class_row.values[pg_class_relam]) == METHOD_BTREE};
    return mend_keys(cx, view, &keys, row);
}

static Status mend_partition_key(void *view, Ctx *cx, const CatRow *row)
{
    const Keys keys = {.catalog = CAT_pg_partitioned_table,
                       .attnums = pg_partitioned_table_partattrs,
                       .collations = pg_partitioned_table_partcollation,
                       .table = cat_get_oid(&row->values[pg_partitioned_table_partrelid])};
    return mend_keys(cx, view, &keys, row);
}

/* ---- columns ---- */

static Status mend_column(void *view, Ctx *cx, const CatRow *row)
{
    const HeapValue *relation = &row->values[pg_attribute_attrelid];
    CatRow index = {0};
    bool takes = true;
    if (cat_get_oid(relation) >= OID_FIRST_NORMAL && cat_get_oid(&row->values[pg_attribute_attcollation]) != 0) {
        TRY(cat_find_one(cx, view, pg_index_indexrelid_index, relation, 1, &index));
        TRY(index.values == NULL ? takes_collation(cx, view, row->values[pg_attribute_atttypid], &takes) : ST_OK);
    }
    return takes ? ST_OK : clear_column(cx, view, row);
}

Status drop_needless_collations(Ctx *cx, CatView *v)
{
    TRY(cat_scan(cx, v, CAT_pg_index, mend_index, v));
    TRY(cat_scan(cx, v, CAT_pg_partitioned_table, mend_partition_key, v));
    return cat_scan(cx, v, CAT_pg_attribute, mend_column, v);
}
