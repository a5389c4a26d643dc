/*
 * catalog/objects/origin.c: see origin.h.
 */
#include "catalog/objects/origin.h"

#include "base/try.h"
#include "catalog/upgrade/features.h"

enum { ORIGIN_ID_MAX = 65534, ORIGIN_NAME_BYTES_MAX = 512 };

static HeapValue lsn_value(uint64_t lsn)
{
    return (HeapValue){.u64 = lsn, .state = HEAP_PRESENT};
}

Status catalog_origin_named(Ctx *cx, CatView *v, Str name, Oid *out_id)
{
    const HeapValue key = cat_str(name);
    CatRow row = {0};
    TRY(name.len <= ORIGIN_NAME_BYTES_MAX ? cat_find_one(cx, v, pg_replication_origin_roname_index, &key, 1, &row)
                                          : ST_OK);
    *out_id = row.values != NULL ? cat_get_oid(&row.values[pg_replication_origin_roident]) : 0;
    return ST_OK;
}

/* The lock makes those who create origins take turns. */
static Status free_id(Ctx *cx, CatView *v, Oid *out_id)
{
    const LockTag tag = lock_tag_object(0, cat_table_defs[CAT_pg_replication_origin].oid, 0);
    CatRowSet all;
    Oid id = 1;
    TRY(lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_EXCLUSIVE, LOCK_WAIT, -1));
    TRY(cat_find(cx, v, pg_replication_origin_roiident_index, NULL, 0, &all));
    while (id <= all.n && cat_get_oid(&all.rows[id - 1].values[pg_replication_origin_roident]) == id) {
        id++;
    }
    *out_id = id;
    return id <= ORIGIN_ID_MAX
               ? ST_OK
               : err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "could not find free replication origin ID");
}

Status catalog_create_origin(Ctx *cx, CatView *v, Str name, Oid *out_id)
{
    TRY(feature_require(v->catalog, FEATURE_ORIGINS, "pg_replication_origin", cx->err));
    if (name.len > ORIGIN_NAME_BYTES_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "the name of a replication origin can have at most %d bytes",
                       ORIGIN_NAME_BYTES_MAX);
    }
    TRY(free_id(cx, v, out_id));
    TRY(cat_insert(cx, v, CAT_pg_replication_origin, (HeapValue[]){cat_oid(*out_id), cat_str(name)}));
    return cat_insert(cx, v, CAT_rdb_origin, (HeapValue[]){cat_oid(*out_id), lsn_value(0), lsn_value(0), heap_null()});
}

static Status find(Ctx *cx, CatView *v, CatIndexNo index, Oid id, CatRow *out_row)
{
    const HeapValue key = cat_oid(id);
    TRY(cat_find_one(cx, v, index, &key, 1, out_row));
    return out_row->values != NULL
               ? ST_OK
               : err_set(cx->err, ST_UNDEFINED_OBJECT, "replication origin with ID %u does not exist", id);
}

Status catalog_drop_origin(Ctx *cx, CatView *v, Oid id)
{
    CatRow row;
    TRY(find(cx, v, pg_replication_origin_roiident_index, id, &row));
    TRY(cat_delete(cx, v, CAT_pg_replication_origin, &row));
    TRY(find(cx, v, rdb_origin_id_index, id, &row));
    return cat_delete(cx, v, CAT_rdb_origin, &row);
}

Status catalog_origin_progress(Ctx *cx, CatView *v, Oid id, OriginProgress *out_progress)
{
    CatRow row;
    TRY(find(cx, v, rdb_origin_id_index, id, &row));
    *out_progress = (OriginProgress){row.values[rdb_origin_remote_lsn].u64, row.values[rdb_origin_local_lsn].u64};
    return ST_OK;
}

Status catalog_set_origin_progress(Ctx *cx, CatView *v, Oid id, OriginProgress progress)
{
    CatRow row;
    TRY(find(cx, v, rdb_origin_id_index, id, &row));
    const CatSet sets[] = {{rdb_origin_remote_lsn, lsn_value(progress.remote_lsn)},
                           {rdb_origin_local_lsn, lsn_value(progress.local_lsn)}};
    return cat_set(cx, v, CAT_rdb_origin, &row, sets, ARRAY_LEN(sets));
}

Status catalog_origin_options(Ctx *cx, CatView *v, Oid id, uint32_t *out_options)
{
    CatRow row;
    TRY(find(cx, v, rdb_origin_id_index, id, &row));
    const HeapValue *options = &row.values[rdb_origin_options];
    *out_options = options->state == HEAP_PRESENT ? cat_get_oid(options) : 0;
    return ST_OK;
}

Status catalog_set_origin_options(Ctx *cx, CatView *v, Oid id, uint32_t options)
{
    CatRow row;
    TRY(find(cx, v, rdb_origin_id_index, id, &row));
    return cat_set(cx, v, CAT_rdb_origin, &row, &(CatSet){rdb_origin_options, cat_oid(options)}, 1);
}
