/*
 * distributed/move/layout.c: reading the groups, and the shard maps of all databases.
 */
#include "base/try.h"
#include "catalog/shard/seed/seed.h"
#include "distributed/databases/databases.h"
#include "session/engine/engine_int.h"
#include "distributed/move/policy.h"

typedef struct Loading {
    Engine *engine;
    LayoutDatabase *reading;
    VEC(LayoutMap) maps;
    ShardLayout layout;
} Loading;

/* Runs `read` in a transaction that commits nothing. Its results stay in cx->arena. */
static Status look(Ctx *cx, Loading *l, Oid database, Status (*read)(Ctx *cx, CatView *v, Loading *l))
{
    CatView view;
    Txn *txn = NULL;
    Status st = catalog_view_init(cx, l->engine->catalog, database, OID_ADMIN, &view);
    st = st == ST_OK ? txn_begin(cx, l->engine->txns, TXN_READ_COMMITTED, true, 0, &txn) : st;
    if (st == ST_OK) {
        catalog_view_begin(&view, txn);
        st = read(cx, &view, l);
        (void)catalog_abort(cx, &view);
    }
    catalog_view_done(&view);
    return st;
}

static Status read_maps(Ctx *cx, CatView *v, Loading *l)
{
    CatColocation *colocations = NULL;
    uint32_t n = 0;
    bool has_placed_tables = false;
    TRY(catalog_has_placed_tables(cx, v, &has_placed_tables));
    l->reading->must_stay_common |= has_placed_tables;
    TRY(catalog_colocations(cx, v, &colocations, &n));
    for (uint32_t i = 0; i < n; i++) {
        const LayoutMap map = {v->database, colocations[i]};
        TRY(VEC_PUSH(&l->maps, map) ? ST_OK : ctx_nomem(cx, sizeof map));
    }
    return ST_OK;
}

/* The lock keeps the database from being dropped, and is in nobody else's way. */
static Status read_database(Ctx *cx, CatView *shared, Loading *l, Oid database)
{
    const LockTag tag = lock_tag_object(0, cat_table_defs[CAT_pg_database].oid, database);
    LockOwner *owner = txn_lock_owner(shared->txn);
    CatObject object = {0};
    Status st = lock_acquire(cx, owner, &tag, LOCK_ACCESS_SHARE, LOCK_TRY, -1);
    if (st == ST_WOULD_BLOCK) {
        l->layout.is_partial = true;
        return ST_OK;
    }
    TRY(st);
    st = catalog_object(cx, shared, CAT_DATABASE, database, &object);
    st = st == ST_OK && object.oid != 0 ? look(cx, l, database, read_maps) : st;
    (void)lock_release(owner, &tag, LOCK_ACCESS_SHARE);
    return st;
}

/* A placed database has no shard map. */
static Status read_databases(Ctx *cx, CatView *shared, Loading *l)
{
    Oid *oids = NULL;
    uint32_t n = 0;
    TRY(catalog_database_oids(cx, shared, &oids, &n));
    LayoutDatabase *databases = ARENA_ARRAY(cx->arena, LayoutDatabase, n + 1U);
    if (databases == NULL) {
        return ctx_nomem(cx, n * sizeof *databases);
    }
    for (uint32_t i = 0; i < n; i++) {
        l->reading = &databases[i];
        databases[i].must_stay_common = oids[i] < OID_FIRST_NORMAL;
        TRY(catalog_database_owner(cx, shared, oids[i], &databases[i].row));
        if (databases[i].row.owner == OWNER_NONE) {
            TRY(read_database(cx, shared, l, oids[i]));
        }
    }
    l->layout.databases = databases;
    l->layout.n_databases = n;
    return ST_OK;
}

static Status read_all(Ctx *cx, CatView *shared, Loading *l)
{
    CatGroup *groups = NULL;
    TRY(catalog_groups(cx, shared, &groups, &l->layout.n_groups));
    l->layout.groups = groups;
    l->layout.is_spreading = databases_are_spread(l->engine);
    TRY(read_databases(cx, shared, l));
    LayoutMap *maps = ARENA_ARRAY(cx->arena, LayoutMap, l->maps.n + 1);
    if (maps == NULL) {
        return ctx_nomem(cx, l->maps.n * sizeof *maps);
    }
    for (size_t i = 0; i < l->maps.n; i++) {
        maps[i] = l->maps.v[i];
    }
    l->layout.maps = maps;
    l->layout.n_maps = (uint32_t)l->maps.n;
    return ST_OK;
}

Status layout_load(Ctx *cx, Engine *e, ShardLayout *out_layout)
{
    Loading l = {.engine = e, .maps = {.budget = cx->budget}};
    const Status st = look(cx, &l, 0, read_all);
    VEC_DONE(&l.maps);
    if (st == ST_OK) {
        *out_layout = l.layout;
    }
    return st;
}
