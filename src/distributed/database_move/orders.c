/*
 * distributed/database_move/orders.c: ordering and cancelling moves, from a session of any group.
 *
 * The home group carries an order out, in a transaction of its own. The caller has checked the client's rights.
 */
#include "base/minmax.h"
#include "distributed/database_move/database_move_int.h"
#include "session/worker.h"

enum { CLAIM_POLL_US = 10 * 1000 };

/* ---- the roster ---- */

RosterJob *roster_database_move(Roster *r, Oid database)
{
    for (RosterJob *job = r->jobs; job < r->jobs + r->job_count; job++) {
        if (job->kind == JOB_MOVE_DATABASE && job->state == JOB_RUNNING && job->database == database) {
            return job;
        }
    }
    return NULL;
}

RosterJob *roster_start_database_move(Roster *r, Oid database, GroupId to, int64_t now_us)
{
    RosterJob *job = roster_database_move(r, database);
    if (job != NULL && job->group == to) {
        return job;
    }
    if (job == NULL && roster_moves_waiting(r) >= ROSTER_MOVES_MAX) {
        return NULL;
    }
    roster_end_job(job, JOB_CANCELLED, now_us, "superseded by job %lld", (long long)r->last_job + 1);
    job = roster_start_shard_job(r, JOB_MOVE_DATABASE, now_us);
    job->database = database;
    job->group = to;
    roster_note(job, "waiting for its turn");
    return job;
}

/* ---- in the home group ---- */

typedef struct Order {
    Session *session;
    Oid database;
    GroupId to; /* 0: it cancels */
    bool must_wait;
    uint64_t result;
} Order;

/* The job is claimed until the change of the owner has committed, so the row read here is not about to change. */
static Status cancel_job(Order *order, Ctx *cx, RosterJob *job)
{
    CatDatabaseOwner row;
    TRY(catalog_database_owner(cx, &order->session->view, order->database, &row));
    order->result = job != NULL && row.owner != job->group;
    if (order->result != 0) {
        roster_end_job(job, JOB_CANCELLED, os_wall_us(), "cancelled; the database stays in group %u",
                       MAX(row.owner, GROUP_HOME));
    }
    return ST_OK;
}

static Status edit_jobs(void *arg, Ctx *cx, Roster *r)
{
    Order *order = arg;
    RosterJob *job = roster_database_move(r, order->database);
    order->must_wait = job != NULL && job->group != order->to &&
                       job->id == atomic_load(&order->session->engine->partitioner->claimed_job);
    if (order->must_wait) {
        return ST_OK;
    }
    if (order->to == 0) {
        return cancel_job(order, cx, job);
    }
    job = roster_start_database_move(r, order->database, order->to, os_wall_us());
    if (job == NULL) {
        (void)err_set(cx->err, ST_CONFIGURATION_LIMIT, "%d moves are waiting already", ROSTER_MOVES_MAX);
        err_hint(cx->err, "Call rustdb_cluster_wait() first.");
        return ST_CONFIGURATION_LIMIT;
    }
    order->result = (uint64_t)job->id;
    return ST_OK;
}

static Status carry_out(Order *order, StrBuf *answer)
{
    Session *s = order->session;
    Lsn gate = LSN_NONE;
    if (s->engine->partitioner == NULL) {
        return move_malformed(&s->cx);
    }
    TRY(jobs_edit(&s->cx, s->engine, edit_jobs, order, NULL, &gate));
    while (order->must_wait) {
        TRY(partitioner_pause(&s->cx, CLAIM_POLL_US));
        TRY(jobs_edit(&s->cx, s->engine, edit_jobs, order, NULL, &gate));
    }
    TRY(engine_await_log(&s->cx, s->engine, gate));
    partitioner_wake(s->engine);
    move_put(answer, order->result);
    return ST_OK;
}

Status database_op_order(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    Order order = {.session = s, .database = database, .to = move_take32(request)};
    request->failed |= order.to == 0;
    TRY(move_took_all(&s->cx, request));
    return carry_out(&order, answer);
}

Status database_op_cancel(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    TRY(move_took_all(&s->cx, request));
    return carry_out(&(Order){.session = s, .database = database}, answer);
}

/* ---- in the client's session ---- */

static Status order_move(MoveCall *call, Oid database, GroupId to, uint64_t *out_job)
{
    Session *s = call->session;
    CatDatabaseOwner row;
    TRY(catalog_database_owner(&s->cx, &s->view, database, &row));
    const GroupId from = MAX(row.owner, GROUP_HOME);
    if (from != to) {
        TRY(database_check_move(call, database, from, to));
    }
    move_put(database_call_begin(call, DB_ORDER, database), to);
    TRY(move_call_group(call, GROUP_HOME, 0));
    return move_call_numbers(call, 1, out_job);
}

Status database_move_order(Session *s, Oid database, GroupId to, int64_t *out_job)
{
    MoveCall call;
    uint64_t job = 0;
    database_call_init(&call, s);
    const Status st = order_move(&call, database, to, &job);
    move_call_done(&call);
    *out_job = (int64_t)job;
    return st;
}

Status database_move_cancel(Session *s, Oid database, bool *out_has_cancelled)
{
    MoveCall call;
    uint64_t has_cancelled = false;
    database_call_init(&call, s);
    (void)database_call_begin(&call, DB_CANCEL, database);
    Status st = move_call_group(&call, GROUP_HOME, 0);
    if (st == ST_OK) {
        st = move_call_numbers(&call, 1, &has_cancelled);
    }
    move_call_done(&call);
    *out_has_cancelled = has_cancelled != 0;
    return st;
}
