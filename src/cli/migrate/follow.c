/*
 * cli/migrate/follow.c: steers the target's subscription, and waits for it (see migrate.h).
 */
#include "base/minmax.h"
#include "cli/migrate/migrate.h"
#include "os/thread.h"

enum { FAILURES_TOLERATED = 1 }; /* a connection may have broken once */

#define COPY_AGAIN_HINT                                                                                                \
    "After a schema change, run start again. If a table still refuses a change, name it in start --copy-again."

/* `action` is ENABLE or DISABLE. */
static Status switch_subscription(Migration *m, const char *action)
{
    if (m->is_back) {
        return DEFINE(&m->source, "ALTER SUBSCRIPTION %I %s", m->back_name, action);
    }
    return m->stage == STAGE_STARTED && !m->is_offline ? RUN(&m->target, "ALTER SUBSCRIPTION %I %s", m->name, action)
                                                       : ST_OK;
}

static Status resume_subscription(Migration *m)
{
    if (receiver_of(m)->client->state != 'I') {
        TRY(RUN(receiver_of(m), "ROLLBACK"));
    }
    return switch_subscription(m, "ENABLE");
}

/* The worker would deadlock with a transaction that drops or empties tables. */
Status follow_suspend_for(Migration *m, Status (*work)(Migration *m, const void *argument), const void *argument)
{
    TRY(switch_subscription(m, "DISABLE"));
    if (m->is_back) {
        TRY(way_back_end_worker(m));
    }
    TRY(RUN(receiver_of(m), "BEGIN"));
    const Status st = work(m, argument);
    if (st == ST_OK) {
        return resume_subscription(m);
    }
    Error cause;
    err_copy(&cause, &m->err);
    if (resume_subscription(m) != ST_OK) {
        err_detail(&cause, "The subscription stays disabled until start is run again.");
    }
    err_copy(&m->err, &cause);
    return st;
}

Status follow_pause(Migration *m, const char *lsn)
{
    TRY(lsn != NULL ? rules_require(m, AT_PAUSE) : ST_OK);
    return RUN(&m->target, "SELECT rustdb_pause_subscription(%L, nullif(%L, '')::pg_lsn)", m->name,
               lsn != NULL ? lsn : "");
}

static Status look(Migration *m, ClientRows *out_rows)
{
    TRY(ASK(&m->target, out_rows,
            "SELECT applied_lsn, state, error, apply_error_count + sync_error_count FROM rustdb_subscriptions r,"
            " pg_stat_subscription_stats s WHERE r.name = %L AND s.subname = r.name",
            m->name));
    const char *state = out_rows->n > 0 ? rows_text(out_rows, 0, 1) : "missing";
    return out_rows->n > 0 && strcmp(state, "disabled") != 0 && strcmp(state, "stopped") != 0
               ? ST_OK
               : err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the subscription \"%s\" of the target is %s",
                         m->name, state);
}

Status follow_await(Migration *m, const char *lsn)
{
    const uint64_t wanted = lsn_from_text(lsn);
    uint64_t reached = 0;
    for (int64_t failures = -1;; os_sleep_us(POLL_US)) {
        const ArenaMark mark = arena_mark(&m->target.arena);
        ClientRows now;
        TRY(look(m, &now));
        const uint64_t applied = lsn_from_text(rows_text(&now, 0, 0));
        if (applied >= wanted) {
            arena_rewind(&m->target.arena, mark);
            return ST_OK;
        }
        if (reached == 0) {
            report_activity(m->report, "applying changes", "bytes of log", (int64_t)(wanted - applied));
        }
        report_advance(m->report, reached != 0 && applied > reached ? (int64_t)(applied - reached) : 0);
        failures = failures < 0 || applied > reached ? rows_number(&now, 0, 3) : failures;
        reached = MAX(applied, reached);
        if (rows_number(&now, 0, 3) > failures + FAILURES_TOLERATED) {
            (void)err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the target cannot follow the source: %s",
                          rows_text(&now, 0, 2));
            err_hint(&m->err, COPY_AGAIN_HINT);
            return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
        }
        arena_rewind(&m->target.arena, mark);
    }
}

static Status catch_up_back(Migration *m)
{
    bool has_arrived = false;
    report_activity(m->report, "waiting until the source has applied the changes", NULL, 0);
    TRY(way_back_await(m, (int64_t)m->from.wait_s * SECOND_US, &has_arrived));
    if (has_arrived) {
        return ST_OK;
    }
    (void)err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the source has not applied all changes of the target");
    err_hint(&m->err, "If it is stuck, the source's log has the cause. Otherwise run the step again, or give "
                      "--wait. " COPY_AGAIN_HINT);
    return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
}

/* The commit of a message flushes the log, also the commits that did not wait for that. */
Status follow_catch_up(Migration *m)
{
    ClientRows mark;
    if (m->is_back || m->is_offline) {
        return m->is_back ? catch_up_back(m) : ST_OK;
    }
    TRY(ASK(&m->source, &mark, "SELECT pg_logical_emit_message(true, 'rustdb_migrate', '')"));
    return follow_await(m, rows_text(&mark, 0, 0));
}
