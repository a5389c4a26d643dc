/*
 * catalog/objects/view.c: the engine's Catalog and the views of transactions on it: open, databases, begin, commit, abort, OIDs.
 */
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/other_database.h"
#include "catalog/define/template.h"
#include "catalog/objects/collation.h"
#include "catalog/objects/oids.h"
#include "catalog/objects/large_object.h"
#include "catalog/objects/search.h"
#include "catalog/prepared.h"
#include "catalog/read_set.h"
#include "catalog/shard/groups.h"
#include "catalog/shard/whole.h"
#include "types/extensions/extension.h"
#include "txn/give_up.h"


STATUS catalog_new(Budget *budget, Vfs *vfs, Error *err, Catalog **out_catalog)
{
    Catalog *c = mem_alloc0(budget, sizeof *c);
    if (c == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    c->budget = budget;
    c->vfs = vfs;
    c->group = GROUP_HOME;
    cache_init(c);
    mutex_init(&c->databases_mutex, RANK_LEAF);
    mutex_init(&c->oid_mutex, RANK_CATALOG_CACHE);
    mutex_init(&c->sequences_mutex, RANK_CATALOG_CACHE);
    mutex_init(&c->watches_mutex, RANK_LEAF);
    u64map_init(&c->sequences, budget);
    c->sequences_trim_at = 1024;
    u64map_init(&c->databases, budget);
    u64map_init(&c->collator_of, budget);
    c->collators = collator_set_new(budget);
    Status st = c->collators != NULL ? epoch_new(budget, err, &c->epoch) : err_set(err, ST_OUT_OF_MEMORY, NULL);
    if (st == ST_OK) {
        st = shapes_init(c, err);
    }
    if (st != ST_OK) {
        catalog_free(c);
        return st;
    }
    *out_catalog = c;
    return ST_OK;
}

/*
 * Lets go of everything that rests on the store: the last thing that txn_close does above it, because until then purge may
 * ask for tables.
 */
void catalog_close(Catalog *c)
{
    size_t cursor = 0;
    uint64_t oid, db;
    atomic_store_explicit(&c->ready, false, memory_order_release);
    purge_forget(c);
    epoch_free(c->epoch); /* runs what was retired */
    c->epoch = NULL;
    cache_done(c);
    sequences_done(c);
    while (u64map_next(&c->databases, &cursor, &oid, &db)) {
        database_free(c, (CatDatabase *)(uintptr_t)db);
    }
    u64map_done(&c->databases);
    for (CatDatabase *old = c->replaced; old != NULL; old = c->replaced) {
        c->replaced = old->next_replaced;
        database_free(c, old);
    }
    database_free(c, c->shared);
    c->shared = c->purge_db = NULL;
    c->ts = NULL;
}

void catalog_free(Catalog *c)
{
    if (c == NULL) {
        return;
    }
    if (c->epoch != NULL) {
        catalog_close(c); /* there was no txn_close */
    }
    u64map_done(&c->collator_of);
    oid_window_free(c);
    collator_set_free(c->collators);
    mutex_done(&c->databases_mutex);
    mutex_done(&c->oid_mutex);
    mutex_done(&c->sequences_mutex);
    mutex_done(&c->watches_mutex);
    mem_free(c->budget, c, sizeof *c);
}

TxnSystem *catalog_txns(Catalog *c)
{
    return c->ts;
}

/* ---- databases ---- */

/* Storage of a catalog table or index, from rows of rdb_storage ordered by relation OID. */
static bool storage_of(const CatRowSet *set, Oid relid, CatStorage *out)
{
    uint32_t low = 0, high = set->n;
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        if (cat_get_oid(&set->rows[mid].values[rdb_storage_relid]) < relid) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    if (low == set->n || cat_get_oid(&set->rows[low].values[rdb_storage_relid]) != relid) {
        return false;
    }
    const HeapValue *r = set->rows[low].values;
    *out = (CatStorage){.object = {{r[rdb_storage_object].u64}, {r[rdb_storage_header].u64}},
                        .root = {r[rdb_storage_root].u64}};
    return true;
}

STATUS database_fill(Ctx *cx, Catalog *c, CatView *v, CatDatabase *db)
{
    CatRowSet set;
    HeapValue key = cat_oid(db->oid);
    Status st = cat_find(cx, v, rdb_storage_relation_index, &key, 1, &set);
    if (st == ST_OK && set.n == 0) {
        return err_set(cx->err, ST_INVALID_CATALOG_NAME, "database with OID %u does not exist", db->oid);
    }
    for (unsigned t = 0; st == ST_OK && t < CAT_TABLE_COUNT; t++) {
        if (cat_table_defs[t].shared != (db->oid == 0) || t == CAT_rdb_storage) {
            continue;
        }
        bool found = storage_of(&set, cat_table_defs[t].oid, &db->tables[t].storage);
        for (unsigned x = 0; x < c->indexes[t].n; x++) {
            found =
                found && storage_of(&set, cat_index_defs[c->indexes[t].first + x].oid, &db->tables[t].index_storage[x]);
        }
        if (!found && c->stale_format == 0) {
            st = err_set(cx->err, ST_CORRUPTED, "catalog table \"%s\" of database %u has no storage",
                         cat_table_defs[t].name, db->oid);
        }
    }
    return st;
}

static bool has_storage(Catalog *c, const CatTable *table)
{
    mutex_lock(&c->databases_mutex);
    const bool has = table->storage.object.id.v != 0;
    mutex_unlock(&c->databases_mutex);
    return has;
}

Status database_find_late(Ctx *cx, Catalog *c, CatDatabase *db, CatTableNo no)
{
    CatTable *table = &db->tables[no];
    CatView v;
    if (has_storage(c, table)) {
        return ST_OK;
    }
    CatDatabase *now = ARENA_NEW(cx->arena, CatDatabase);
    if (now == NULL) {
        return ctx_nomem(cx, sizeof *now);
    }
    now->oid = db->oid;
    TRY(internal_begin(cx, c, 0, &v));
    TRY(internal_end(cx, &v, database_fill(cx, c, &v, now)));
    if (!has_storage(c, &now->tables[no])) {
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "catalog table \"%s\" does not exist until all nodes of the cluster run this version",
                       cat_table_defs[no].name);
    }
    mutex_lock(&c->databases_mutex);
    if (table->storage.object.id.v == 0) {
        table->storage = now->tables[no].storage;
        memcpy(table->index_storage, now->tables[no].index_storage, sizeof table->index_storage);
    }
    mutex_unlock(&c->databases_mutex);
    return ST_OK;
}

static CatDatabase *database_known_locked(Catalog *c, Oid oid)
{
    uint64_t at = 0;
    (void)u64map_get(&c->databases, oid, &at);
    return (CatDatabase *)(uintptr_t)at;
}

static CatDatabase *database_hold_locked(Catalog *c, Oid oid)
{
    CatDatabase *db = database_known_locked(c, oid);
    if (db != NULL) {
        atomic_fetch_add(&db->refs, 1);
    }
    return db;
}

void database_release(CatDatabase *db)
{
    const uint32_t before = db != NULL ? atomic_fetch_sub(&db->refs, 1) : 1;
    ASSERT(before > 0);
}

static Status free_if_dropped(Ctx *cx, CatView *v, Oid oid)
{
    Catalog *c = v->catalog;
    const HeapValue key = cat_oid(oid);
    CatRow row;
    TRY(cat_find_one(cx, v, pg_database_oid_index, &key, 1, &row));
    mutex_lock(&c->databases_mutex);
    CatDatabase *db = row.values == NULL ? database_known_locked(c, oid) : NULL;
    const bool is_unused = db != NULL && atomic_load(&db->refs) == 0 && u64map_remove(&c->databases, oid, NULL);
    mutex_unlock(&c->databases_mutex);
    database_free(c, is_unused ? db : NULL);
    return ST_OK;
}

/* DROP DATABASE cannot do this: others may still read its catalogs, and a follower does not run it. */
static Status free_dropped_databases(Ctx *cx, CatView *v)
{
    enum { OPENED_BETWEEN_MIN = 4 };
    Catalog *c = v->catalog;
    VEC(Oid) oids = {.budget = cx->budget};
    uint64_t oid, unused;
    Status st = ST_OK;
    mutex_lock(&c->databases_mutex);
    const bool is_due = c->databases.count >= c->databases_trim_at && VEC_RESERVE(&oids, c->databases.count);
    for (size_t cursor = 0; is_due && u64map_next(&c->databases, &cursor, &oid, &unused);) {
        oids.v[oids.n++] = (Oid)oid;
    }
    mutex_unlock(&c->databases_mutex);
    for (size_t i = 0; st == ST_OK && i < oids.n; i++) {
        const ArenaMark mark = arena_mark(cx->arena);
        st = oids.v[i] >= OID_FIRST_NORMAL ? free_if_dropped(cx, v, oids.v[i]) : ST_OK;
        arena_rewind(cx->arena, mark);
    }
    VEC_DONE(&oids);
    mutex_lock(&c->databases_mutex);
    c->databases_trim_at = is_due ? 2 * c->databases.count + OPENED_BETWEEN_MIN : c->databases_trim_at;
    mutex_unlock(&c->databases_mutex);
    return st;
}

static Status database_load(Ctx *cx, Catalog *c, CatView *v, CatDatabase *db)
{
    TRY(free_dropped_databases(cx, v));
    TRY(database_fill(cx, c, v, db));
    return database_load_locale(cx, v, db);
}

/* A database of a user may have left the group and come back with new storage (shard/database_owner.h). */
static bool is_current(const CatDatabase *db, uint64_t storage_drops)
{
    return db->oid < OID_FIRST_NORMAL || db->storage_drops >= storage_drops;
}

/* Enters a handle that has just been loaded, unless the known one has the same or newer storage. False: no memory. */
static bool database_enter_locked(Catalog *c, CatDatabase *db)
{
    CatDatabase *known = database_known_locked(c, db->oid);
    if (known != NULL && is_current(known, db->storage_drops)) {
        return true;
    }
    if (known != NULL && known->tables[CAT_pg_class].storage.object.id.v == db->tables[CAT_pg_class].storage.object.id.v) {
        known->storage_drops = db->storage_drops;
        return true;
    }
    if (!u64map_put(&c->databases, db->oid, (uintptr_t)db)) {
        return false;
    }
    if (known != NULL) {
        known->next_replaced = c->replaced;
        c->replaced = known;
    }
    return true;
}

/* Frees the replaced handles that nobody holds any more. */
static void free_replaced(Catalog *c)
{
    for (;;) {
        mutex_lock(&c->databases_mutex);
        CatDatabase **at = &c->replaced;
        while (*at != NULL && atomic_load(&(*at)->refs) > 0) {
            at = &(*at)->next_replaced;
        }
        CatDatabase *unused = *at;
        if (unused != NULL) {
            *at = unused->next_replaced;
        }
        mutex_unlock(&c->databases_mutex);
        if (unused == NULL) {
            return;
        }
        database_free(c, unused);
    }
}

/* `creator` is the view of the transaction that creates the database; NULL: that has committed. */
static Status database_open(Ctx *cx, Catalog *c, CatView *creator, Oid oid, CatDatabase **out_db)
{
    const uint64_t storage_drops = atomic_load(&c->storage_drops);
    CatView v;
    mutex_lock(&c->databases_mutex);
    const CatDatabase *known = database_known_locked(c, oid);
    *out_db = known != NULL && is_current(known, storage_drops) ? database_hold_locked(c, oid) : NULL;
    mutex_unlock(&c->databases_mutex);
    if (*out_db != NULL) {
        return ST_OK;
    }
    TRY(oid == OID_TEMPLATE1 ? catalog_store_template(cx, c) : ST_OK);
    CatDatabase *db = mem_alloc0(c->budget, sizeof *db);
    if (db == NULL) {
        return ctx_nomem(cx, sizeof *db);
    }
    db->oid = oid;
    db->storage_drops = storage_drops;
    Status st = creator != NULL ? database_load(cx, c, creator, db) : internal_begin(cx, c, 0, &v);
    if (st == ST_OK && creator == NULL) {
        st = internal_end(cx, &v, database_load(cx, c, &v, db));
    }
    mutex_lock(&c->databases_mutex);
    if (st == ST_OK && !database_enter_locked(c, db)) {
        st = ctx_nomem(cx, sizeof *db);
    }
    *out_db = st == ST_OK ? database_hold_locked(c, oid) : NULL;
    mutex_unlock(&c->databases_mutex);
    database_free(c, *out_db != db ? db : NULL);
    free_replaced(c);
    return st;
}

STATUS database_get(Ctx *cx, Catalog *c, Oid oid, CatDatabase **out_db)
{
    return database_open(cx, c, NULL, oid, out_db);
}

/* The database is held during the work, since other transactions would take it for dropped. */
Status catalog_with_new_database(Ctx *cx, CatView *v, Oid database, CatWork *work, void *arg)
{
    CatDatabase *db = NULL;
    TRY(database_open(cx, v->catalog, v, database, &db));
    const Status st = work(arg, cx, v);
    database_release(db);
    return st;
}

/* ---- views ---- */

STATUS catalog_view_init(Ctx *cx, Catalog *c, Oid database, Oid role, CatView *out_view)
{
    static const Oid default_path[] = {OID_PG_CATALOG, OID_PUBLIC};
    *out_view = (CatView){.catalog = c, .database = database, .role = role, .path = default_path, .n_path = 2};
    u64map_init(&out_view->changed, c->budget);
    u64map_init(&out_view->local, c->budget);
    u64map_init(&out_view->new_labels, c->budget);
    u64map_init(&out_view->dropped_columns, c->budget);
    u64map_init(&out_view->former_search, c->budget);
    return database == 0 ? ST_OK : database_get(cx, c, database, &out_view->db);
}

void catalog_view_done(CatView *v)
{
    ASSERT(v->txn == NULL);
    u64map_done(&v->changed);
    u64map_done(&v->local);
    u64map_done(&v->new_labels);
    u64map_done(&v->dropped_columns);
    search_release(v, true);
    u64map_done(&v->former_search);
    database_release(v->db);
    v->db = NULL;
}

void catalog_view_begin(CatView *v, Txn *t)
{
    ASSERT(v->txn == NULL && v->changed.count == 0 && v->local.count == 0);
    v->txn = t;
    v->used_temp = v->has_untracked_change = false;
}

static void each_changed(CatView *v, void (*fn)(Catalog *c, uint64_t hash))
{
    size_t cursor = 0;
    uint64_t hash, ignored;
    while (u64map_next(&v->changed, &cursor, &hash, &ignored)) {
        fn(v->catalog, hash);
    }
}

/* V1 in read_set.h. The work is bounded, since a long transaction may roll back to savepoints many times. */
static void stamp_undone(CatView *v)
{
    if (v->changed.count > STAMP_SLOTS / 16) {
        catalog_invalidate_all(v->catalog);
    } else if (v->changed.count > 0) {
        each_changed(v, stamp_key);
    }
}

static void view_ended(CatView *v)
{
    view_forget(v);
    u64map_clear(&v->changed);
    u64map_clear(&v->new_labels);
    u64map_clear(&v->dropped_columns);
    large_objects_forget(v);
    if (UNLIKELY(v->former_search.count > 0)) {
        search_release(v, false);
    }
    v->txn = NULL;
}

void catalog_set_commit_hook(Catalog *c, CatCommitHook *hook, void *arg)
{
    c->commit_hook = hook;
    c->commit_arg = arg;
}

static void put_changed(const CatView *v, StrBuf *out)
{
    size_t cursor = 0;
    uint64_t hash, ignored;
    while (u64map_next(&v->changed, &cursor, &hash, &ignored)) {
        prepared_put_u64(out, hash);
    }
}

static Status call_commit_hook(Ctx *cx, CatView *v)
{
    Catalog *c = v->catalog;
    StrBuf keys;
    strbuf_init(&keys, cx->budget);
    put_changed(v, &keys);
    const Status st =
        keys.failed ? ctx_nomem(cx, keys.len) : c->commit_hook(c->commit_arg, cx, v->txn, strbuf_str(&keys));
    strbuf_done(&keys);
    return st;
}

STATUS catalog_commit(Ctx *cx, CatView *v, Lsn *out_gate)
{
    TRY(UNLIKELY(v->changed.count > 0) && v->catalog->commit_hook != NULL ? call_commit_hook(cx, v) : ST_OK);
    each_changed(v, cache_block);
    SYNC_POINT("catalog.blocked");
    Status st = txn_commit(cx, v->txn, out_gate);
    SYNC_POINT("catalog.committed");
    each_changed(v, cache_unblock);
    if (st == ST_OK && UNLIKELY(v->changed.count > 0)) {
        cache_share_partitions(v, *out_gate);
    }
    if (st == ST_OK) {
        view_ended(v);
    }
    return st;
}

Status catalog_abort(Ctx *cx, CatView *v)
{
    view_forget(v);
    Status st = v->changed.count == 0 ? txn_give_up(cx, v->txn) : txn_abort(cx, v->txn);
    stamp_undone(v);
    view_ended(v);
    return st;
}

void catalog_rolled_back(CatView *v)
{
    view_forget(v); /* `changed` stays: those keys are read from the tables until the end, which is right and rare */
    stamp_undone(v);
}

/* ---- two-phase commit ---- */

STATUS catalog_prepare(Ctx *cx, CatView *v, Str gid, Oid owner, StrBuf *sections)
{
    const size_t begin = prepared_section_begin(sections, PREPARED_CATALOG);
    put_changed(v, sections);
    prepared_section_end(sections, begin);
    view_forget(v); /* as before a rollback, which another session may begin at once */
    Status st = txn_prepare(cx, &v->txn, gid, owner, v->database, sections);
    if (st == ST_OK) {
        stamp_undone(v);
        view_ended(v);
    }
    return st;
}

static void each_hash(Catalog *c, Str hashes, void (*fn)(Catalog *c, uint64_t hash))
{
    for (size_t at = 0; at + sizeof(uint64_t) <= hashes.len; at += sizeof(uint64_t)) {
        fn(c, load_u64(hashes.p + at));
    }
}

void catalog_block_keys(Catalog *c, Str keys)
{
    each_hash(c, keys, cache_block);
}

void catalog_unblock_keys(Catalog *c, Str keys)
{
    each_hash(c, keys, cache_unblock);
}

STATUS catalog_commit_prepared(Ctx *cx, Catalog *c, Txn *t)
{
    const Str section = prepared_section(t, PREPARED_CATALOG);
    StrBuf hashes; /* a copy, as the section goes with the commit */
    Lsn gate;      /* prepared_gate covers it */
    strbuf_init(&hashes, cx->budget);
    strbuf_append(&hashes, section.p, section.len);
    if (hashes.failed) {
        return ctx_nomem(cx, section.len);
    }
    catalog_block_keys(c, strbuf_str(&hashes));
    Status st = txn_commit(cx, t, &gate);
    catalog_unblock_keys(c, strbuf_str(&hashes));
    strbuf_done(&hashes);
    return st;
}
