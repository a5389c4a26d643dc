/*
 * distributed/backup/databases.c: the placed databases in a restore: which group has one at the recovery target.
 */
#include "base/minmax.h"
#include "catalog/shard/database_owner.h"
#include "distributed/backup/backup_int.h"
#include "distributed/link/hooks.h"
#include "session/replica/reads.h"

enum { LOOK_EVERY_US = 20 * 1000, RESOLVER_PATIENCE_US = 60 * 1000 * 1000 };

/* ---- the database of a transaction ---- */

typedef struct Attribution {
    Str name;
    const RestoreTables *tables;
    Oid database;
    bool is_here;
    bool has_own_table, has_foreign_table;
} Attribution;

static Status note_storage(void *attribution, Ctx *cx, const CatRow *row)
{
    Attribution *a = attribution;
    const Oid database = cat_get_oid(&row->values[rdb_storage_dbid]);
    (void)cx;
    for (uint32_t i = 0; database != 0 && i < a->tables->n; i++) {
        if (a->tables->v[i].v == row->values[rdb_storage_object].u64) {
            a->has_own_table |= database == a->database;
            a->has_foreign_table |= database != a->database;
        }
    }
    return ST_OK;
}

/* EngineWork. Without placed databases all number their transactions together, and any of them may be named. */
static Status attribute(void *attribution, Ctx *cx, CatView *v)
{
    Attribution *a = attribution;
    CatObject database;
    CatDatabaseOwner row;
    bool is_spread = false;
    TRY(catalog_object_named(cx, v, CAT_DATABASE, 0, a->name, &database));
    TRY(catalog_database_owner(cx, v, database.oid, &row));
    TRY(catalog_has_placed_databases(cx, v, &is_spread));
    a->database = database.oid;
    a->is_here = database.oid != 0 && MAX(row.owner, GROUP_HOME) == catalog_group(v->catalog);
    return a->is_here && is_spread ? cat_scan(cx, v, CAT_rdb_storage, note_storage, a) : ST_OK;
}

Status restore_may_have_run_in(Ctx *cx, Engine *e, const char *database, const RestoreTables *tables, bool *out_may)
{
    Attribution a = {.name = {database, utf8_clip(database, strlen(database), CAT_NAME_MAX)}, .tables = tables};
    TRY(engine_transact(cx, e, attribute, &a, NULL));
    *out_may = a.is_here && (a.has_own_table || !a.has_foreign_table);
    return ST_OK;
}

/* ---- owners ---- */

/* EngineWork */
static Status count_away(void *out_count, Ctx *cx, CatView *v)
{
    CatDatabaseOwner *rows = NULL;
    uint32_t n = 0, *count = out_count;
    TRY(catalog_placed_databases(cx, v, &rows, &n));
    *count = 0;
    for (uint32_t i = 0; i < n; i++) {
        *count += rows[i].owner != GROUP_HOME;
    }
    return ST_OK;
}

Status restore_count_databases_away(Ctx *cx, Engine *home, uint32_t *out_count)
{
    return engine_transact(cx, home, count_away, out_count, &(Lsn){0});
}

/* The owner's part of a move, or of CREATE DATABASE, may still be prepared. The resolver commits it. */
static Status await_ownership(Ctx *cx, Engine *e, GroupId group, const char *database)
{
    for (const int64_t until_us = os_monotonic_us() + RESOLVER_PATIENCE_US; os_monotonic_us() < until_us;) {
        GroupId owner = 0;
        TRY(engine_database_owner(cx, e, str_from(database), &owner));
        if (owner == group) {
            return ST_OK;
        }
        os_sleep_us(LOOK_EVERY_US);
    }
    return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "group %u has not taken over database \"%s\"", group,
                   database);
}

Status restore_engine_of_database(Ctx *cx, Engine *home, const char *database, Engine **out_engine)
{
    GroupId owner = 0;
    Engine *e = home;
    TRY(engine_database_owner(cx, home, str_from(database), &owner));
    if (owner > GROUP_HOME) {
        e = local_groups_engine(home, owner);
        ASSERT(e != NULL); /* a restore opens all members */
        TRY(await_ownership(cx, e, owner, database));
    }
    *out_engine = e;
    return ST_OK;
}

/* ---- databases with a table history ---- */

typedef struct HistorySearch {
    GroupId group;
    Arena *arena; /* of the names */
    VEC(const char *) names;
} HistorySearch;

static Status note_if_has_history(Ctx *cx, CatView *v, Oid oid, HistorySearch *s)
{
    const HeapValue key = cat_oid(oid);
    CatRowSet histories;
    CatObject database;
    TRY(cat_find_last(cx, v, rdb_history_relation_index, &key, 1, 1, &histories));
    if (histories.n == 0) {
        return ST_OK;
    }
    TRY(catalog_object(cx, v, CAT_DATABASE, oid, &database));
    const char *name = arena_strdup(s->arena, database.name);
    return name != NULL && VEC_PUSH(&s->names, name) ? ST_OK : ctx_nomem(cx, sizeof name);
}

/* EngineWork, in a further group. A database with a history is in no move, so the group's own rows are final for it. */
static Status search_histories(void *search, Ctx *cx, CatView *v)
{
    HistorySearch *s = search;
    CatDatabaseOwner *rows = NULL;
    uint32_t n = 0;
    TRY(catalog_placed_databases(cx, v, &rows, &n));
    for (uint32_t i = 0; i < n; i++) {
        if (rows[i].owner == s->group) {
            TRY(note_if_has_history(cx, v, rows[i].database, s));
        }
    }
    return ST_OK;
}

static Status visit_histories(Ctx *cx, Engine *e, HistorySearch *search, RestoredDatabaseFn *fn, void *arg)
{
    TRY(engine_transact(cx, e, search_histories, search, &(Lsn){0}));
    for (size_t i = 0; i < search->names.n; i++) {
        TRY(fn(arg, cx, e, search->names.v[i]));
    }
    return ST_OK;
}

Status restore_each_database_with_history(Ctx *cx, Engine *home, RestoredDatabaseFn *fn, void *arg)
{
    GroupList members = {0};
    if (local_groups_are_restored(home)) {
        TRY(restore_further_members(cx, home, &members));
    }
    for (uint32_t i = 0; i < members.n; i++) {
        HistorySearch search = {members.v[i], cx->arena, {.budget = cx->budget}};
        const Status st = visit_histories(cx, local_groups_engine(home, members.v[i]), &search, fn, arg);
        VEC_DONE(&search.names);
        TRY(st);
    }
    return ST_OK;
}
