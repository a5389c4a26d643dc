/*
 * distributed/backup/databases.c: the placed databases in a restore: which group has one at the recovery target.
 */
#include "catalog/shard/database_owner.h"
#include "distributed/backup/backup_int.h"
#include "distributed/link/hooks.h"

enum { LOOK_EVERY_US = 20 * 1000, RESOLVER_PATIENCE_US = 60 * 1000 * 1000 };

typedef struct OwnerSearch {
    const char *name;
    GroupId owner;
} OwnerSearch;

/* EngineWork */
static Status search_owner(void *search, Ctx *cx, CatView *v)
{
    OwnerSearch *s = search;
    CatObject database;
    CatDatabaseOwner row;
    TRY(catalog_object_named(cx, v, CAT_DATABASE, 0, str_from(s->name), &database));
    if (database.oid == 0) {
        return ST_OK;
    }
    TRY(catalog_database_owner(cx, v, database.oid, &row));
    s->owner = row.owner == OWNER_NONE ? GROUP_HOME : row.owner;
    return ST_OK;
}

Status restore_find_owner(Ctx *cx, Engine *e, const char *database, GroupId *out_owner)
{
    OwnerSearch search = {.name = database};
    TRY(engine_transact(cx, e, search_owner, &search, &(Lsn){0}));
    *out_owner = search.owner;
    return ST_OK;
}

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
        TRY(restore_find_owner(cx, e, database, &owner));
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
    TRY(restore_find_owner(cx, home, database, &owner));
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
