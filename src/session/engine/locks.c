/*
 * session/engine/locks.c: what the lock manager needs to know of sessions.
 */
#include "lock/lock_host.h"
#include "session/replica/replica_int.h"

/* NULL for the engine's own transactions: only the context of a session has a tally. */
static Session *session_of(const Ctx *cx)
{
    Session *s = cx->tally != NULL ? cx->owner : NULL;
    ASSERT(s == NULL || cx->tally == &s->own->tally);
    return s;
}

static void wait_settings(const Ctx *cx, LockWaitSettings *settings)
{
    Session *s = session_of(cx);
    if (s != NULL) {
        settings->deadlock_timeout_us = setting_i64(s->settings, SETTING_deadlock_timeout) * 1000;
        settings->log_waits = setting_on(s->settings, SETTING_log_lock_waits);
        settings->log = log_is_postgres(s->engine->log) ? session_log(s) : NULL;
    }
}

/* The client is not told: it may have no right to see the statements of others. */
static void log_statement(const Ctx *cx, int32_t pid)
{
    Session *s = session_of(cx);
    struct Activity a;
    if (s != NULL && s->engine->log != NULL && sessions_activity(s->engine, pid, &a)) {
        /* Analyzers of PostgreSQL's formats count each ERROR as an error of its own. */
        const LogLevel level = log_is_postgres(s->engine->log) ? LOG_ASKED : LOG_ERROR;
        log_line(session_log(s), level, "deadlock: Process %d: %.*s", (int)pid, (int)a.query_len, a.query);
    }
}

/* Replay and the recovery of prepared transactions take such locks too, which are in the log already. */
static Status excluded_readers(Ctx *cx, LockOwner *owner, const LockTag *tag)
{
    Session *s = session_of(cx);
    return s != NULL && s->txn != NULL && txn_lock_owner(s->txn) == owner ? replica_note_exclusive(cx, s->txn, tag)
                                                                          : ST_OK;
}

static Status outwaited_readers(Ctx *cx, const LockTag *table)
{
    const Session *s = session_of(cx);
    return s != NULL ? replica_note_barrier(cx, s->engine->txns, table) : ST_OK;
}

void locks_attach(Engine *e)
{
    const LockHost host = {.wait_settings = wait_settings,
                           .log_statement = log_statement,
                           .excluded_readers = e->replica != NULL ? excluded_readers : NULL,
                           .outwaited_readers = e->replica != NULL ? outwaited_readers : NULL};
    lockmgr_set_host(txn_locks(e->txns), &host);
}
