/*
 * session/cluster/ownership.c: see ownership.h.
 */
#include "session/cluster/ownership.h"

#include "base/testing/planted.h"
#include "catalog/shard/database_owner.h"
#include "session/core.h"
#include "session/foreign_command.h"

typedef struct Ownership {
    LockOwner locker;
    bool is_locked, is_reserved;
} Ownership;

/* A database that can never be placed needs no lock (O3). */
static bool is_exempt(const Session *s)
{
    return s->engine->links == NULL || s->view.database < OID_FIRST_NORMAL;
}

/* ---- the lock ---- */

static Status ownership_get(Ctx *cx, Session *s, Ownership **out_ownership)
{
    if (s->own->cluster.ownership == NULL) {
        Ownership *o = mem_alloc0(&s->budget, sizeof *o);
        if (o == NULL) {
            return ctx_nomem(cx, sizeof *o);
        }
        lock_owner_init(&o->locker, txn_locks(s->engine->txns), s->pid);
        o->locker.is_secondary = true;
        s->own->cluster.ownership = o;
    }
    *out_ownership = s->own->cluster.ownership;
    return ST_OK;
}

static void unlock(Ownership *o)
{
    lock_owner_end(&o->locker);
    o->is_locked = false;
}

/* Returns once replay does not hold the entry lock. */
static Status pass_entry(Ctx *cx, Ownership *o, Oid database, LockWait wait, int64_t timeout_us)
{
    const LockTag tag = catalog_entry_tag(database);
    TRY(lock_acquire(cx, &o->locker, &tag, LOCK_ACCESS_SHARE, wait, timeout_us));
    (void)lock_release(&o->locker, &tag, LOCK_ACCESS_SHARE);
    return ST_OK;
}

/*
 * A follower looks at the entry lock after it has the ownership lock. So a session that finds the entry open is
 * among the users for which the leader then waits. An offloaded statement passes, since its client is such a user.
 */
static Status acquire(Ctx *cx, Session *s, Ownership *o, LockWait wait, int64_t timeout_us)
{
    const Oid database = s->view.database;
    const LockTag tag = catalog_ownership_tag(database);
    for (;;) { /* Each further round needs another hold of the database. */
        TRY(lock_acquire(cx, &o->locker, &tag, OWNERSHIP_USE, wait, timeout_us));
        if (LIKELY(!engine_follows(s->engine)) || s->own->options.internal) {
            return ST_OK;
        }
        const Status st = pass_entry(cx, o, database, LOCK_TRY, -1);
        if (st != ST_WOULD_BLOCK) {
            return st;
        }
        (void)lock_release(&o->locker, &tag, OWNERSHIP_USE);
        TRY(pass_entry(cx, o, database, wait, timeout_us));
    }
}

/* Returns ST_END, with no error recorded, if the database has left. The lock is held only after success. */
static Status lock_and_check(Ctx *cx, Session *s, LockWait wait, int64_t timeout_us)
{
    Ownership *o = NULL;
    bool is_here = false;
    TRY(ownership_get(cx, s, &o));
    ASSERT(o != NULL);
    if (o->is_locked) {
        return ST_OK;
    }
    lock_owner_begin(&o->locker);
    Status st = acquire(cx, s, o, wait, timeout_us);
    if (st == ST_OK) {
        st = catalog_view_refresh_owner(cx, &s->view, &is_here);
    }
    o->is_locked = st == ST_OK && (is_here || PLANTED("write_after_switch"));
    if (o->is_locked) {
        return ST_OK;
    }
    unlock(o);
    return st != ST_OK ? st : ST_END;
}

/* ---- servers ---- */

/* After another failure the request's first transaction tries again, and reports it. */
DatabaseAccess session_reserve_database(Session *s)
{
    Error ignored;
    Ctx cx;
    if (LIKELY(is_exempt(s))) {
        return DATABASE_IS_HERE;
    }
    ASSERT(s->txn == NULL);
    session_release_database(s);
    err_clear(&ignored);
    ctx_init(&cx, &ignored, &s->budget, NULL);
    const Status st = lock_and_check(&cx, s, LOCK_TRY, -1);
    if (st == ST_OK) {
        s->own->cluster.ownership->is_reserved = true;
    }
    return st == ST_WOULD_BLOCK ? DATABASE_IS_HELD : st == ST_END ? DATABASE_HAS_LEFT : DATABASE_IS_HERE;
}

void session_release_database(Session *s)
{
    Ownership *o = s->own->cluster.ownership;
    if (o != NULL) {
        o->is_reserved = false;
        if (!s->own->block.begun) {
            ownership_end(s);
        }
    }
}

Status session_lost_database(const Session *s, Error *err)
{
    return err_set(err, ST_ADMIN_SHUTDOWN, "terminating connection because database \"%s\" has moved to another group",
                   s->own->options.database);
}

bool session_database_is_placed(const Session *s)
{
    return catalog_view_is_placed(&s->view);
}

/* ---- transactions ---- */

/* Nobody can interrupt a session that is logging in or ending, so its wait has a limit. */
Status ownership_begin(Session *s)
{
    if (is_exempt(s)) {
        return ST_OK;
    }
    if (s->own->options.fills_hidden_copy) { /* The move's fence keeps the copy, and the move may hold the lock. */
        return catalog_view_refresh_owner(&s->cx, &s->view, &(bool){false});
    }
    const bool is_interruptible = s->own->entry.listed && !s->own->temp.ending;
    const int64_t timeout_us = is_interruptible ? -1 : engine_setting(s->engine, "authentication_timeout");
    const Status st = lock_and_check(&s->cx, s, LOCK_WAIT, timeout_us);
    return st == ST_END ? session_lost_database(s, &s->error) : st;
}

void ownership_end(Session *s)
{
    Ownership *o = s->own->cluster.ownership;
    if (o->is_locked && !o->is_reserved) {
        unlock(o);
    }
}

void ownership_done(Session *s)
{
    Ownership *o = s->own->cluster.ownership;
    if (o != NULL) {
        lock_owner_done(&o->locker);
        mem_free(&s->budget, o, sizeof *o);
        s->own->cluster.ownership = NULL;
    }
}

Status ownership_admit_login(Ctx *cx, CatView *v, const CatObject *database)
{
    CatDatabaseOwner row;
    TRY(catalog_database_owner(cx, v, database->oid, &row));
    if (row.owner == OWNER_NONE || row.owner == catalog_group(v->catalog)) {
        return ST_OK;
    }
    return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "database \"%s\" is in group %u, and not in group %u",
                   database->name, row.owner, catalog_group(v->catalog));
}

/* ---- moves ---- */

typedef struct Eviction {
    Oid database;
    VEC(int32_t) workers;
} Eviction;

/* A worker that there is no memory to list ends with its next transaction. */
static void evict(void *eviction, Session *s)
{
    Eviction *e = eviction;
    if (s->own->login.database != e->database) {
        return;
    }
    if (s->own->options.internal) {
        (void)!VEC_PUSH(&e->workers, s->pid);
    } else {
        session_wake(s);
    }
}

void engine_evict_database(Engine *e, Oid database)
{
    Eviction eviction = {.database = database, .workers = {.budget = &e->budget}};
    sessions_each(e, evict, &eviction);
    for (size_t i = 0; i < eviction.workers.n; i++) {
        (void)engine_interrupt(e, eviction.workers.v[i], INTR_TERMINATE);
    }
    VEC_DONE(&eviction.workers);
}
