/*
 * catalog/define/template.c: see template.h.
 */
#include "catalog/define/template.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/database_copy.h"

Status catalog_is_deferred(Ctx *cx, CatView *v, Oid database, bool *out_is)
{
    const HeapValue key = cat_oid(database);
    CatRowSet stored = {0};
    TRY(database == OID_TEMPLATE1 ? cat_find_last(cx, v, rdb_storage_relation_index, &key, 1, 1, &stored) : ST_OK);
    *out_is = database == OID_TEMPLATE1 && stored.n == 0;
    return ST_OK;
}

/* Only these transactions take the lock, so it is part of no deadlock. */
static Status store_if_deferred(Ctx *cx, CatView *v)
{
    const LockTag tag = lock_tag_object(0, cat_table_defs[CAT_rdb_storage].oid, OID_TEMPLATE1);
    bool is_deferred = false;
    TRY(catalog_is_deferred(cx, v, OID_TEMPLATE1, &is_deferred));
    if (!is_deferred) {
        return ST_OK;
    }
    TRY(lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_EXCLUSIVE, LOCK_WAIT, -1));
    TRY(catalog_is_deferred(cx, v, OID_TEMPLATE1, &is_deferred));
    const Status st = is_deferred ? database_copy(cx, v, 0, OID_TEMPLATE1) : ST_OK;
    if (st != ST_OK) {
        err_context(cx->err, "storing the catalogs of template1 for its first use");
    }
    return st;
}

Status catalog_store_template(Ctx *cx, Catalog *c)
{
    CatView v;
    Arena arena;
    Arena *const outer = cx->arena;
    arena_init(&arena, cx->budget, PAGE_BYTES);
    cx->arena = &arena;
    Status st = internal_begin(cx, c, 0, &v);
    if (st == ST_OK) {
        st = internal_end(cx, &v, store_if_deferred(cx, &v));
    }
    cx->arena = outer;
    arena_done(&arena);
    return st;
}
