/*
 * catalog/storage_row.c: rows of rdb_storage: where a relation has its pages.
 */
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/define/filled.h"
#include "catalog/objects/libraries.h"
#include "catalog/upgrade/features.h"
#include "txn/objects.h"
#include "txn/shared/birth.h"
#include "types/text/collator.h"

enum { MARK_FILLED = 2 }; /* in the valid_from of a table; 1 is that of catalog_note_rows_moved */

enum { SINCE_FORMAT_6 = 1 << 24, SINCE_FORMAT_8 = INT32_MIN }; /* in icu_version */

static int32_t versions_of(const HeapValue *row)
{
    return row[rdb_storage_icu_version].state == HEAP_NULL ? 0 : (int32_t)row[rdb_storage_icu_version].u32;
}

static HeapValue versions(int32_t icu_version, Results results)
{
    return cat_int4(icu_version | (results < RESULTS_BEFORE_6 ? SINCE_FORMAT_6 : 0) |
                    (results < RESULTS_BEFORE_8 ? SINCE_FORMAT_8 : 0));
}

int32_t storage_icu_version(const HeapValue *row)
{
    return versions_of(row) & ~(SINCE_FORMAT_6 | SINCE_FORMAT_8 | LIBRARY_STAMP_BITS);
}

int32_t storage_stamp(const HeapValue *row)
{
    return versions_of(row) & LIBRARY_STAMP_BITS;
}

bool storage_has_other_stamp(const HeapValue *row)
{
    return storage_stamp(row) != 0 && storage_stamp(row) != libraries_stamp();
}

Results storage_results(const HeapValue *row)
{
    const int32_t bits = versions_of(row);
    return !(bits & SINCE_FORMAT_6) ? RESULTS_BEFORE_6 : !(bits & SINCE_FORMAT_8) ? RESULTS_BEFORE_8 : RESULTS_CURRENT;
}

Results storage_active_results(const Catalog *c)
{
    return feature_is_active(c, FEATURE_NESTED_COLLATIONS) ? RESULTS_CURRENT
           : feature_is_active(c, FEATURE_CORRECTED_KEYS)  ? RESULTS_BEFORE_8
                                                           : RESULTS_BEFORE_6;
}

STATUS storage_find(Ctx *cx, CatView *v, Oid database, Oid relid, StorageRow *out)
{
    HeapValue key[2] = {cat_oid(database), cat_oid(relid)};
    Status st = cat_find_one(cx, v, rdb_storage_relation_index, key, 2, &out->row);
    if (st != ST_OK) {
        return st;
    }
    const HeapValue *r = out->row.values;
    if (r == NULL) {
        return ST_NOT_FOUND;
    }
    out->storage = (CatStorage){.object = {{r[rdb_storage_object].u64}, {r[rdb_storage_header].u64}},
                                .root = {r[rdb_storage_root].u64}};
    out->valid_from = (Ts){r[rdb_storage_valid_from].u64};
    out->icu_version = storage_icu_version(r);
    out->results = storage_results(r);
    return shape_decode(cx, cx->arena, &r[rdb_storage_layouts], &out->shape);
}

static STATUS make_row(Ctx *cx, Oid database, Oid relid, const CatStorage *s, Ts valid_from, const Shape *shape,
                       HeapValue *row)
{
    row[rdb_storage_dbid] = cat_oid(database);
    row[rdb_storage_relid] = cat_oid(relid);
    row[rdb_storage_object] = heap_i64((int64_t)s->object.id.v);
    row[rdb_storage_header] = heap_i64((int64_t)s->object.header.v);
    row[rdb_storage_root] = heap_i64((int64_t)s->root.v);
    row[rdb_storage_valid_from] = heap_i64((int64_t)valid_from.v);
    row[rdb_storage_layouts] = heap_null();
    const bool has_shape = shape != NULL && (shape->n_columns + shape->n_layouts > 0 || s->root.v == PAGE_NONE.v);
    return !has_shape ? ST_OK : shape_encode(cx, cx->arena, shape, &row[rdb_storage_layouts]);
}

STATUS storage_add(Ctx *cx, CatView *v, Oid database, Oid relid, const CatStorage *s, Ts valid_from, const Shape *shape)
{
    HeapValue row[CAT_COLUMNS_MAX];
    Status st = make_row(cx, database, relid, s, valid_from, shape, row);
    row[rdb_storage_icu_version] = versions(collator_library_version(), storage_active_results(v->catalog));
    return st == ST_OK ? cat_insert(cx, v, CAT_rdb_storage, row) : st;
}

STATUS storage_replace(Ctx *cx, CatView *v, const StorageRow *old, const CatStorage *s, Ts valid_from,
                       const Shape *shape)
{
    HeapValue row[CAT_COLUMNS_MAX];
    const HeapValue *r = old->row.values;
    Status st =
        make_row(cx, cat_get_oid(&r[rdb_storage_dbid]), cat_get_oid(&r[rdb_storage_relid]), s, valid_from, shape, row);
    const int32_t stamp = storage_stamp(r) != 0 ? libraries_stamp() : 0;
    row[rdb_storage_icu_version] = versions(collator_library_version() | stamp, old->results);
    if (s->object.id.v == old->storage.object.id.v) {
        row[rdb_storage_icu_version] = r[rdb_storage_icu_version];
    }
    return st == ST_OK ? cat_update(cx, v, CAT_rdb_storage, &old->row, row) : st;
}

STATUS storage_set_results(Ctx *cx, CatView *v, Oid database, Oid relid, Results results)
{
    StorageRow old;
    TRY(storage_find(cx, v, database, relid, &old));
    const CatSet set = {rdb_storage_icu_version, versions(old.icu_version | storage_stamp(old.row.values), results)};
    return old.results != results ? cat_set(cx, v, CAT_rdb_storage, &old.row, &set, 1) : ST_OK;
}

STATUS storage_set_stamp(Ctx *cx, CatView *v, Oid database, Oid relid, int32_t stamp)
{
    StorageRow old;
    if (stamp == 0) {
        return ST_OK;
    }
    TRY(storage_find(cx, v, database, relid, &old));
    const CatSet set = {rdb_storage_icu_version, versions(old.icu_version | stamp, old.results)};
    return cat_set(cx, v, CAT_rdb_storage, &old.row, &set, 1);
}

/* The timestamp of the commit is not known yet. So the row is inserted anew with a mark, and its birth tells the time. */
Status catalog_note_filled(Ctx *cx, CatView *v, Oid table)
{
    StorageRow old;
    TRY(cat_changed_relation(cx, v, table));
    TRY(storage_find(cx, v, v->database, table, &old));
    TRY(cat_delete(cx, v, CAT_rdb_storage, &old.row));
    TRY(storage_add(cx, v, v->database, table, &old.storage, (Ts){MARK_FILLED}, &old.shape));
    return storage_set_results(cx, v, v->database, table, old.results);
}

Status storage_load_filled_at(Ctx *cx, CatView *v, const StorageRow *storage, CatRelation *rel)
{
    CatTable *storages = NULL;
    if (storage->valid_from.v != MARK_FILLED) {
        return ST_OK;
    }
    TRY(table_handles(cx, v->catalog, v->catalog->shared, CAT_rdb_storage, &storages));
    return txn_row_birth(cx, v->txn, storages->heap, storage->row.tid, &rel->filled_at);
}

/* Catalogs and sequences are read without locks. A temporary table may be dropped without one. */
static Status exclude_readers(Ctx *cx, CatView *v, const CatRelation *rel)
{
    if (rel == NULL || rel->oid < OID_FIRST_NORMAL || rel->kind == 'S') {
        return ST_WOULD_BLOCK;
    }
    const LockTag tag = lock_tag_table(v->database, rel->index_of != 0 ? rel->index_of : rel->oid);
    LockOwner *owner = txn_lock_owner(v->txn);
    if (lock_held(owner, &tag, LOCK_ACCESS_EXCLUSIVE)) {
        return ST_OK;
    }
    return rel->persistence == 't' ? lock_acquire(cx, owner, &tag, LOCK_ACCESS_EXCLUSIVE, LOCK_TRY, -1) : ST_WOULD_BLOCK;
}

Status storage_free(Ctx *cx, CatView *v, const CatRelation *rel, ObjectRef object)
{
    const Status st = exclude_readers(cx, v, rel);
    if (st == ST_WOULD_BLOCK) {
        return txn_drop_object(cx, v->txn, object);
    }
    return st == ST_OK ? txn_drop_locked_object(cx, v->txn, object) : st;
}

/* Also frees the pages, once the transaction has committed and nobody can see them. */
STATUS storage_drop(Ctx *cx, CatView *v, Oid database, Oid relid, const CatRelation *rel)
{
    StorageRow row;
    Status st = storage_find(cx, v, database, relid, &row);
    if (st == ST_NOT_FOUND) {
        return ST_OK; /* a view has none */
    }
    if (st == ST_OK) {
        st = cat_delete(cx, v, CAT_rdb_storage, &row.row);
    }
    return st == ST_OK ? storage_free(cx, v, rel, row.storage.object) : st;
}
