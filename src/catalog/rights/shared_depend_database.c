/*
 * catalog/rights/shared_depend_database.c: the rows of pg_shdepend of whole databases: copied, deleted, verified and
 * filled after an upgrade (see shared_depend.h).
 */
#include "base/rng.h"
#include "base/try.h"
#include "catalog/find_rows.h"
#include "catalog/rights/shared_depend_int.h"
#include "catalog/shard/database_owner.h"
#include "catalog/shard/seed/seed.h"
#include "catalog/upgrade/features.h"
#include "storage/pool/damage.h"
#include "txn/losers/losers.h"
#include "txn/prepared/prepared.h"

typedef struct Work {
    CatView *v;
    CatTableNo table; /* of the row at hand */
    Oid database;     /* of copy_row: the new one */
    uint64_t sum;     /* of the hashes of the rows seen */
} Work;

static bool is_active(const CatView *v)
{
    return feature_is_active(v->catalog, FEATURE_SHARED_DEPENDENCIES);
}

/* Visits the rows of both tables that `reader` sees for a database, or for all if that is NULL. */
static Status each_stored(Ctx *cx, CatView *reader, const Oid *database, CatRowVisit *visit, Work *w)
{
    static const CatIndexNo indexes[] = {pg_shdepend_depender_index, rdb_label_object_index};
    const HeapValue key = cat_oid(database != NULL ? *database : 0);
    for (size_t i = 0; i < ARRAY_LEN(indexes); i++) {
        w->table = (CatTableNo)cat_index_defs[indexes[i]].table;
        TRY(cat_find_each(cx, reader, indexes[i], &key, database != NULL, visit, w));
    }
    return ST_OK;
}

/* ---- CREATE DATABASE and DROP DATABASE ---- */

static Status lock_copies(Ctx *cx, CatView *v, LockMode mode)
{
    const LockTag tag = lock_tag_object(0, cat_table_defs[CAT_pg_shdepend].oid, cat_table_defs[CAT_pg_database].oid);
    return lock_acquire(cx, txn_lock_owner(v->txn), &tag, mode, LOCK_WAIT, -1);
}

Status shared_depend_await_copies(Ctx *cx, CatView *v)
{
    return lock_copies(cx, v, LOCK_ROW_EXCLUSIVE);
}

Status shared_depend_begin_copy(Ctx *cx, CatView *v)
{
    TRY(lock_copies(cx, v, LOCK_SHARE));
    return hold_if_incomplete(cx, v);
}

static Status copy_row(void *work, Ctx *cx, const CatRow *row)
{
    const Work *w = work;
    SharedDependency d = dependency_of_row(row->values);
    d.database = w->database;
    return dependency_insert(cx, w->v, &d);
}

Status shared_depend_copy(Ctx *cx, CatView *v, CatView *from, Oid database)
{
    ASSERT(from->database != 0 && from->database != database);
    return is_active(v) ? each_stored(cx, from, &from->database, copy_row, &(Work){.v = v, .database = database})
                        : ST_OK;
}

static Status delete_row(void *work, Ctx *cx, const CatRow *row)
{
    const Work *w = work;
    return cat_delete(cx, w->v, w->table, row);
}

Status shared_depend_forget(Ctx *cx, CatView *v, Oid database)
{
    TRY(hold_if_incomplete(cx, v));
    return is_active(v) ? each_stored(cx, v, &database, delete_row, &(Work){.v = v}) : ST_OK;
}

/* ---- comparing ---- */

/* Equal bags of rows have equal sums of hashes, so their size costs no memory. */
static Status add_derived(void *work, Ctx *cx, const SharedDependency *d)
{
    Work *w = work;
    const uint64_t object = mix64((uint64_t)d->object.class_id << 32 | d->object.oid);
    (void)cx;
    w->sum += mix64(mix64(object + ((uint64_t)(uint32_t)d->object.sub << 32 | d->role)) + (uint8_t)d->type);
    return ST_OK;
}

static Status add_stored(void *work, Ctx *cx, const CatRow *row)
{
    const SharedDependency d = dependency_of_row(row->values);
    return add_derived(work, cx, &d);
}

static Status is_orphan(Ctx *cx, CatView *v, const CatRow *row, bool *out_is)
{
    const Oid oid = cat_get_oid(&row->values[pg_shdepend_dbid]);
    CatObject database = {0};
    if (oid != 0) {
        TRY(catalog_object(cx, v, CAT_DATABASE, oid, &database));
    }
    *out_is = database.oid != oid;
    return ST_OK;
}

static Status add_if_orphan(void *work, Ctx *cx, const CatRow *row)
{
    bool is;
    TRY(is_orphan(cx, ((Work *)work)->v, row, &is));
    return is ? add_stored(work, cx, row) : ST_OK;
}

Status shared_depend_agrees(Ctx *cx, CatView *v, bool *out_agrees)
{
    Work derived = {.v = v}, stored = {.v = v};
    ASSERT(is_active(v));
    TRY(derive_all(cx, v, add_derived, &derived));
    TRY(each_stored(cx, v, &v->database, add_stored, &stored));
    if (v->database == 0) {
        TRY(each_stored(cx, v, NULL, add_if_orphan, &stored));
    }
    *out_agrees = derived.sum == stored.sum;
    return ST_OK;
}

/* ---- rebuilding ---- */

static Status delete_if_orphan(void *work, Ctx *cx, const CatRow *row)
{
    bool is;
    TRY(is_orphan(cx, ((Work *)work)->v, row, &is));
    return is ? delete_row(work, cx, row) : ST_OK;
}

static Status insert_derived(void *view, Ctx *cx, const SharedDependency *d)
{
    return dependency_insert(cx, view, d);
}

Status shared_depend_rebuild(Ctx *cx, CatView *v)
{
    Work w = {.v = v};
    bool agrees = true;
    if (is_active(v)) {
        TRY(shared_depend_agrees(cx, v, &agrees));
    }
    if (agrees) {
        return ST_OK;
    }
    TRY(each_stored(cx, v, &v->database, delete_row, &w));
    if (v->database == 0) {
        TRY(each_stored(cx, v, NULL, delete_if_orphan, &w));
    }
    return derive_all(cx, v, insert_derived, v);
}

/* ---- completing ---- */

static Status rebuild_in_transaction(Ctx *cx, Catalog *c, Oid database)
{
    CatView v;
    TRY(internal_begin(cx, c, database, &v));
    txn_lock_owner(v.txn)->never_waits = true;
    return internal_end(cx, &v, shared_depend_rebuild(cx, &v));
}

/* A failure that concerns this database alone is logged, and clears *io_is_whole. */
static Status rebuild_database(Ctx *cx, CatView *v, Oid database, bool *io_is_whole)
{
    bool is_absent = false;
    TRY(catalog_database_is_absent(cx, v, database, &is_absent));
    const Status st = is_absent ? ST_OK : rebuild_in_transaction(cx, v->catalog, database);
    const bool is_dropped = st == ST_INVALID_CATALOG_NAME;
    if (!is_dropped && !status_is_damage(st)) {
        return st;
    }
    if (!is_dropped) {
        log_line(v->catalog->log, LOG_WARNING, "upgrade: pg_shdepend lacks the rows of database %u: %s", database,
                 cx->err->message);
        *io_is_whole = false;
    }
    err_clear(cx->err);
    return ST_OK;
}

static Status note_prepared(void *io_is_whole, const PreparedInfo *info)
{
    (void)info;
    *(bool *)io_is_whole = false;
    return ST_OK;
}

/* Each database commits on its own and compares first, so after a crash the next attempt does what is left. */
static Status complete(Ctx *cx, CatView *v, int64_t wait_us)
{
    const LockTag tag = incomplete_tag();
    HeapValue row[CAT_COLUMNS_MAX];
    Oid *databases = NULL;
    uint32_t n_databases = 0;
    bool is_complete, is_whole = true;
    TRY(shared_depend_is_complete(cx, v, &is_complete));
    if (is_complete) {
        return ST_OK;
    }
    TRY(txn_wait_losers(cx, v->catalog->ts));
    TRY(lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_EXCLUSIVE, LOCK_WAIT, wait_us));
    TRY(shared_depend_is_complete(cx, v, &is_complete));
    if (is_complete) { /* Another session has done it meanwhile. */
        return ST_OK;
    }
    TRY(prepared_each(cx, v->catalog->ts, note_prepared, &is_whole));
    TRY(catalog_database_oids(cx, v, &databases, &n_databases));
    TRY(rebuild_database(cx, v, 0, &is_whole));
    for (uint32_t i = 0; i < n_databases; i++) {
        TRY(rebuild_database(cx, v, databases[i], &is_whole));
    }
    shared_depend_complete_row(row);
    return is_whole ? cat_insert(cx, v, CAT_rdb_counter, row) : ST_OK;
}

Status shared_depend_complete(Ctx *cx, Catalog *c, int64_t wait_us)
{
    CatView v;
    if (!feature_is_active(c, FEATURE_SHARED_DEPENDENCIES)) {
        return ST_OK;
    }
    TRY(internal_begin(cx, c, 0, &v));
    return internal_end(cx, &v, complete(cx, &v, wait_us));
}

Status shared_depend_try_complete(Ctx *cx, Catalog *c)
{
    enum { WAIT_US = 1000 };
    const Status st = shared_depend_complete(cx, c, WAIT_US);
    if (st != ST_LOCK_NOT_AVAILABLE) {
        return st;
    }
    err_clear(cx->err);
    return ST_OK;
}
