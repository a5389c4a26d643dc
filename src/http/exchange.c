/*
 * http/exchange.c: the task of an exchange: it steps the route, keeps its time limits, and delivers the end.
 *
 *     step ... step --complete or failed--> ended --log durable--> delivered
 *                   --client gone, server dropped--------------------^
 */
#include "http/cluster/cluster.h"
#include "http/http_int.h"
#include "net/protocol_guard.h"
#include "session/replica/replica.h"

enum { EXCHANGE_ARENA_BYTES = 2048 };

static void each_buffer(HttpExchange *x, void (*fn)(StrBuf *b, Budget *budget))
{
    StrBuf *const all[] = {&x->head,    &x->mailbox.in, &x->mailbox.out, &x->link.sending, &x->body, &x->piece,
                           &x->headers, &x->trailers,   &x->out,         &x->returned,     &x->kept};
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        fn(all[i], server_budget(x->server));
    }
}

static void free_buffer(StrBuf *b, Budget *budget)
{
    (void)budget;
    strbuf_done(b);
}

HttpExchange *exchange_new(Connection *c, const Client *client, bool is_http2)
{
    Budget *budget = server_budget(c->server);
    HttpExchange *x = mem_alloc(budget, sizeof *x);
    if (x == NULL) {
        return NULL;
    }
    memset(x, 0, offsetof(HttpExchange, error));
    err_clear(&x->error);
    x->server = c->server;
    x->connection = connection_key(c);
    memcpy(&x->client, client, sizeof *client);
    x->is_http2 = is_http2;
    x->status = 200;
    atomic_init(&x->owners, 1);
    mutex_init(&x->mailbox.mutex, RANK_LEAF);
    each_buffer(x, strbuf_init);
    arena_init(&x->arena, budget, EXCHANGE_ARENA_BYTES);
    ctx_init(&x->cx, &x->error, budget, &x->arena);
    return x;
}

void exchange_release(HttpExchange *x)
{
    if (atomic_fetch_sub_explicit(&x->owners, 1, memory_order_acq_rel) > 1) { /* the last one sees all writes */
        return;
    }
    each_buffer(x, free_buffer);
    arena_done(&x->arena);
    mutex_done(&x->mailbox.mutex);
    mem_free(server_budget(x->server), x, sizeof *x);
}

/* ---- time ---- */

/* The task's deadline is the earliest time at which something is due. */
static void set_alarm(HttpExchange *x)
{
    int64_t at = x->has_ended ? 0 : x->deadline_us;
    if (!x->has_ended && x->awaited != AWAITS_NOTHING && (at == 0 || x->awaited_until_us < at)) {
        at = x->awaited_until_us;
    }
    if (at != 0) {
        connection_set_deadline(x->task, DEADLINE_IDLE, at - os_monotonic_us());
    } else if (x->task->deadline != DEADLINE_NONE) {
        connection_set_deadline(x->task, DEADLINE_NONE, 0);
    }
}

void http_set_deadline(HttpExchange *x, int64_t after_us)
{
    x->deadline_us = os_monotonic_us() + after_us;
    set_alarm(x);
}

void http_clear_deadline(HttpExchange *x)
{
    x->deadline_us = 0;
    set_alarm(x);
}

Status exchange_await(HttpExchange *x, Awaited what)
{
    if (x->awaited != what) {
        const SettingId queue = SETTING_connection_queue_timeout;
        x->awaited = what;
        x->awaited_until_us =
            os_monotonic_us() + (what == AWAITS_PLACE ? setting_scaled(queue, service_setting(x->server, queue).i)
                                                      : service_patience_us(x->server));
    }
    x->awaits_again = true;
    return ST_WOULD_BLOCK;
}

void exchange_progress(HttpExchange *x)
{
    if (x->awaited != AWAITS_NOTHING) {
        x->awaited = AWAITS_NOTHING;
        set_alarm(x);
    }
}

static Status check_time(HttpExchange *x)
{
    const int64_t now = os_monotonic_us();
    if (x->deadline_us != 0 && now >= x->deadline_us) {
        err_clear(&x->error);
        return err_set(&x->error, ST_QUERY_CANCELED, "canceling statement because the request's deadline has passed");
    }
    if (x->awaited == AWAITS_NOTHING || now < x->awaited_until_us) {
        return ST_OK;
    }
    err_clear(&x->error);
    if (x->awaited == AWAITS_PLACE) {
        const Status st = err_set(&x->error, ST_TOO_MANY_CONNECTIONS, NULL);
        err_detail(&x->error, "No session became free within connection_queue_timeout.");
        return st;
    }
    return http_refuse(x, 408, ST_QUERY_CANCELED, "the client has %s nothing for authentication_timeout",
                       x->awaited == AWAITS_BODY ? "sent" : "read");
}

/* ---- a turn ---- */

static Status step(HttpExchange *x, uint32_t signals)
{
    if ((signals & SIGNAL_DEADLINE) != 0) {
        TRY(check_time(x));
    }
    if ((signals & SIGNAL_TERMINATE) != 0 && (x->is_placed || !server_is_deposed(x->server))) {
        if (UNLIKELY(x->is_fenced) && server_is_deposed(x->server)) {
            TRY(cluster_admit(x)); /* It tells the client if nothing has run. */
        }
        return err_set(&x->error, ST_ADMIN_SHUTDOWN, "terminating connection due to administrator command");
    }
    if ((signals & SIGNAL_INTERRUPT) != 0 && x->session != NULL && session_poll(pool_session(x->session)) != ST_OK) {
        return http_session_failed(x);
    }
    TRY(anonymous_check(x));
    if (x->route == NULL) {
        TRY(route_choose(x));
    }
    if (UNLIKELY(server_cluster(x->server) != NULL) && !x->is_placed) {
        TRY(cluster_place(x));
    }
    x->awaits_again = false;
    const Status st = UNLIKELY(x->relay != NULL) ? relay_step(x) : x->route->step(x);
    if (!x->awaits_again) {
        exchange_progress(x);
    }
    return st;
}

static void answer_error(HttpExchange *x, Status st)
{
    if (x->relay != NULL) {
        cluster_answer_unknown(x);
        return;
    }
    if (st == ST_ADMIN_SHUTDOWN) {
        (void)check_time(x); /* a deadline terminates the session: the error then names the deadline */
    }
    if (x->error.status == ST_OK) {
        (void)err_set(&x->error, st, NULL);
    }
    if (x->route != NULL && x->route->fail != NULL) {
        x->route->fail(x);
    } else {
        http_answer_problem(x, http_error_status(x));
    }
}

static Status step_and_answer(HttpExchange *x, uint32_t signals)
{
    const Status st = step(x, signals);
    if (UNLIKELY(x->is_declined) && st != ST_OK && st != ST_WOULD_BLOCK && cluster_start_over(x)) {
        return ST_WOULD_BLOCK;
    }
    if (st != ST_OK && st != ST_WOULD_BLOCK) {
        answer_error(x, st);
    }
    return st;
}

/* The session is rolled back, and refuses all further work, so it does not return to the pool. */
static void fail_session(Session *s, const ProtocolGuard *guard)
{
    GuardOwner *owner = session_ctx(s)->guard;
    owner->failed = true;
    owner->failure = guard->owner.failure;
    session_fail(s, &guard->err);
}

static Status guarded_step(HttpExchange *x, uint32_t signals)
{
    ProtocolGuard guard;
    protocol_guard_init(&guard, x->server);
    const Status st = GUARDED(&guard.cx, step_and_answer(x, signals));
    if (UNLIKELY(guard.owner.failed)) {
        x->cx.arena = &x->arena;
        http_abort(x); /* X4 */
        if (x->session != NULL) {
            fail_session(pool_session(x->session), &guard);
        }
    }
    return st;
}

static void end(HttpExchange *x)
{
    if (x->route != NULL && x->route->close != NULL) {
        x->route->close(x);
    }
    if (x->relay != NULL) {
        relay_close(x);
    }
    pool_release(x);
    task_leave_queue(x->task);
    x->has_ended = true;
}

Status exchange_pass_gate(HttpExchange *x, Error *err)
{
    if (UNLIKELY(x->is_fenced)) {
        return fence_pass_with(x->task, x->gate, err);
    }
    return task_is_durable(x->task, x->gate) ? ST_OK : ST_WOULD_BLOCK;
}

static void advance(HttpExchange *x, uint32_t signals, bool is_dropped)
{
    worker_statement_begin(x->task->worker);
    const Status st = is_dropped ? ST_OK : guarded_step(x, signals);
    if (st != ST_WOULD_BLOCK) {
        end(x);
    }
    if (UNLIKELY(x->is_fenced)) {
        cluster_end_step(x);
    }
    /* In a cluster it may wait for a leader instead, or for the node that logs its client in. */
    const bool is_served_here = x->relay == NULL && (x->is_placed || server_cluster(x->server) == NULL);
    anonymous_note(x, !x->has_ended && !x->has_principal && is_served_here);
    worker_statement_end(x->task->worker);
}

Turn exchange_run(Connection *task, uint32_t signals)
{
    HttpExchange *x = task->state;
    const bool is_dropped = (signals & SIGNAL_DROP) != 0 || atomic_load(&x->abandoned);
    x->task = task;
    x->cx.owner = task;
    x->cx.wait_begin = worker_wait_begin;
    x->cx.wait_end = worker_wait_end;
    x->is_aborted |= is_dropped;
    if (!x->has_ended) {
        advance(x, signals, is_dropped);
    }
    bool is_done = x->has_ended && (x->is_aborted || exchange_pass_gate(x, NULL) == ST_OK);
    if (UNLIKELY(x->is_fenced) && x->has_ended && !is_dropped) {
        is_done |= cluster_overrules(x, is_done);
    }
    if (!is_done) {
        set_alarm(x);
        return TURN_DONE;
    }
    (void)answer_hand_over(x, true);
    if (UNLIKELY(x->owes_answer)) {
        engine_note_answered(server_engine(x->server));
    }
    atomic_store_explicit(&task->traits, 0,
                          memory_order_relaxed); /* Relaxed: a late look only makes a switchover wait. */
    task_end(task);
    connection_wake_after(task, x->connection, SIGNAL_WAKE);
    exchange_release(x);
    return TURN_DONE;
}

void exchange_run_at_once(HttpExchange *x)
{
    Status st = route_choose(x);
    if (st == ST_OK) {
        st = x->route->step(x);
    }
    ASSERT(st != ST_WOULD_BLOCK);
    if (st != ST_OK) {
        answer_error(x, st);
    }
    (void)answer_hand_over(x, true);
}

/* ---- small things ---- */

void *http_state(HttpExchange *x)
{
    return x->state;
}

Ctx *http_ctx(HttpExchange *x)
{
    return &x->cx;
}

Error *http_error(HttpExchange *x)
{
    return &x->error;
}

Server *http_server(const HttpExchange *x)
{
    return x->server;
}

Connection *http_task(const HttpExchange *x)
{
    return x->task;
}

void *http_grpc_state(const HttpExchange *x)
{
    return service_of(x->server)->grpc_state;
}
