/*
 * session/interrupts.c: which statement an interrupt is meant for, when the timeouts run, and who may signal whom.
 *
 * Key idea: an interrupt is a bit that anybody may set at any time; the session alone decides whether it counts. A cancel request counts while
 * a request of the client is underway, and is forgotten when it finds the session waiting for the next one. What ends the session always counts.
 * INTERRUPTS.md has the invariants.
 */
#include <stdio.h>

#include "session/core.h"
#include "session/replica/replica_int.h"
#include "session/cluster/distribution.h"

enum { ENDS_SESSION = INTR_TERMINATE | INTR_SHUTDOWN | INTR_TRANSACTION_TIMEOUT };
enum { LOOK_FOR_END_US = 5 * 1000 };

/* ---- the session's own ---- */

void interrupts_forget(Session *s)
{
    timer_disarm(&s->own->timers, TIMER_STATEMENT);
    uint32_t pending = atomic_load(&s->intr); /* the reason for an end stays with it */
    while (!atomic_compare_exchange_weak(&s->intr, &pending,
                                         (pending & ENDS_SESSION) != 0 ? pending & (ENDS_SESSION | INTR_FOR_REPLICA) : 0)) {
    }
}

/* As in PostgreSQL, a timeout that is no shorter than transaction_timeout is left to that. */
static int64_t unless_transaction_ends_first(const Session *s, int64_t timeout_us)
{
    int64_t transaction_us = s->own->config.transaction_timeout_us;
    return transaction_us != 0 && transaction_us <= timeout_us ? 0 : timeout_us;
}

void interrupts_statement_begins(Session *s)
{
    SessionPrivate *own = s->own;
    own->request.underway = true;
    ctx_note_wait(&s->cx, WAIT_NONE);
    atomic_store_explicit(&s->cx.intr_masked, 0, memory_order_relaxed); /* S7; relaxed: this thread reads it */
    int64_t timeout_us = unless_transaction_ends_first(s, own->config.statement_timeout_us);
    if (UNLIKELY(timeout_us != 0) && !timer_is_armed(&own->timers, TIMER_STATEMENT)) {
        timer_arm(s->engine, &own->timers, TIMER_STATEMENT, timeout_us);
    }
}

void interrupts_settings_changed(Session *s)
{
    SessionPrivate *own = s->own;
    bool in_transaction = own->block.begun && own->block.state != BLOCK_FAILED;
    if (own->config.transaction_timeout_us == 0) {
        timer_disarm(&own->timers, TIMER_TRANSACTION);
    } else if (in_transaction && !timer_is_armed(&own->timers, TIMER_TRANSACTION)) {
        timer_arm(s->engine, &own->timers, TIMER_TRANSACTION, own->config.transaction_timeout_us);
    }
}

int64_t session_idle_timeout_us(const Session *s)
{
    if (session_status(s) == 'I') {
        return setting_i64(s->settings, SETTING_idle_session_timeout) * 1000;
    }
    int64_t us = setting_i64(s->settings, SETTING_idle_in_transaction_session_timeout) * 1000;
    return timer_is_armed(&s->own->timers, TIMER_TRANSACTION) ? unless_transaction_ends_first(s, us) : us;
}

void session_awaits_request(Session *s)
{
    s->own->request.underway = false;
    role_turn_end(&s->own->role_share);
    timer_disarm(&s->own->timers, TIMER_STATEMENT);
    ctx_note_wait(&s->cx, WAIT_CLIENT);
}

Status session_poll(Session *s)
{
    session_enter(s);
    uint32_t pending = atomic_load_explicit(&s->intr, memory_order_relaxed); /* relaxed: advisory */
    /* Without a transaction nothing is held, and the statement may have committed: a cancel request is left to the next step. */
    bool counts = (pending & ENDS_SESSION) != 0 || (s->own->request.underway && s->txn != NULL);
    return counts ? session_leave(s, ctx_interrupted(&s->cx)) : ST_OK;
}

void session_interrupt(Session *s, uint32_t bits)
{
    atomic_fetch_or_explicit(&s->intr, bits, memory_order_relaxed); /* relaxed: advisory */
    timers_wake_session(s->engine, &s->own->timers);
}

/* ---- pg_cancel_backend, pg_terminate_backend ---- */

/* The session of a role that has been dropped may as well be a superuser's. */
static Status may_signal(Session *s, Oid other, bool terminate)
{
    CatObject role;
    bool may;
    TRY(catalog_object(&s->cx, &s->view, CAT_ROLE, other, &role));
    if ((role.superuser || role.oid == 0) && !s->superuser) {
        return err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "must be a superuser to %s superuser %s",
                       terminate ? "terminate" : "cancel", terminate ? "process" : "query");
    }
    TRY(session_has_role(s, other, &may));
    if (!may) {
        TRY(session_has_role(s, ROLE_SIGNAL_BACKEND, &may));
    }
    return may ? ST_OK
               : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE,
                         "must be a member of the role whose %s is being %s or member of pg_signal_backend",
                         terminate ? "process" : "query", terminate ? "terminated" : "canceled");
}

/* As Distribution.signal_elsewhere, in any group. */
static Status signal_session(Session *s, int32_t pid, uint32_t bits, Oid *io_role)
{
    if (sessions_login_role(s->engine, pid, io_role)) {
        *io_role = bits == 0 || engine_interrupt(s->engine, pid, bits) ? *io_role : 0;
        return ST_OK;
    }
    if (s->engine->links != NULL) {
        return distribution(s)->signal_elsewhere(s, pid, bits, io_role);
    }
    *io_role = 0;
    return ST_OK;
}

/* A session leaves the table of sessions after its rollback: its locks are free by then. */
static Status await_end(Session *s, int32_t pid, int64_t wait_ms, bool *out_ended)
{
    const int64_t until_us = os_monotonic_us() + (wait_ms < INT32_MAX ? wait_ms : INT32_MAX) * 1000;
    Status st = ST_OK;
    bool exists = true;
    ctx_wait_begin(&s->cx, WAIT_SESSION_END);
    do {
        Oid role = 0;
        os_sleep_us(LOOK_FOR_END_US);
        st = signal_session(s, pid, 0, &role);
        exists = role != 0;
        st = st == ST_OK ? ctx_interrupted(&s->cx) : st;
    } while (st == ST_OK && exists && os_monotonic_us() < until_us);
    ctx_wait_end(&s->cx);
    TRY(st);
    if (exists) {
        session_notice(s, "WARNING", ST_WARNING, NULL,
                       "backend with PID %d did not terminate within %lld millisecond%s", pid, (long long)wait_ms,
                       wait_ms == 1 ? "" : "s");
    }
    *out_ended = !exists;
    return ST_OK;
}

Status interrupts_signal(Session *s, int32_t pid, bool terminate, int64_t wait_ms, bool *out_done)
{
    Oid role = 0;
    TRY(signal_session(s, pid, 0, &role));
    if (role == 0) {
        session_notice(s, "WARNING", ST_WARNING, NULL, "PID %d is not a PostgreSQL backend process", pid);
        *out_done = false;
        return ST_OK;
    }
    TRY(may_signal(s, role, terminate));
    char object[32];
    (void)snprintf(object, sizeof object, "session %d", pid);
    TRY(session_audit_action(s, AUDIT_ADMIN, str_from(object)));
    TRY(signal_session(s, pid, terminate ? INTR_TERMINATE : INTR_CANCEL, &role));
    const bool sent = role != 0;
    if (sent && wait_ms > 0) {
        return await_end(s, pid, wait_ms, out_done);
    }
    *out_done = sent;
    return ST_OK;
}
