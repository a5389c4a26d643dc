/*
 * http/subscribe/subscription.c: see subscription.h.
 */
#include "base/minmax.h"
#include "base/observe/metrics_text.h"
#include "http/http_int.h"
#include "http/subscribe/source.h"
#include "session/feed/subscriber.h"

enum {
    LOOK_EVERY_US = 500 * 1000, /* for DDL, which wakes nobody (U4) */
    REST_AFTER_US = 2 * 1000 * 1000,
    KEEPALIVES_PER_TIMEOUT = 4, /* within authentication_timeout */
    KEEPALIVE_US_MAX = 15 * 1000 * 1000,
};

static const SubscriptionSource *const SOURCES[SUBSCRIPTION_KINDS] = {&SOURCE_CHANGES, &SOURCE_LIVE};

STATIC_ASSERT(ARRAY_LEN(((HttpService *)NULL)->subscriptions) == SUBSCRIPTION_KINDS, "counts of each kind");

static const SubscriptionSource *source_of(const Subscription *sub)
{
    return SOURCES[sub->request.kind];
}

static SubscriptionCounts *counts_of(const Subscription *sub)
{
    return &service_of(sub->server)->subscriptions[sub->request.kind];
}

/* ---- for sources ---- */

void subscription_wake(void *arg)
{
    Subscription *sub = arg;
    atomic_store(&sub->has_updates, true);
    connection_wake(sub->server, sub->task, SIGNAL_WAKE);
}

void subscription_reach(Subscription *sub, Lsn lsn)
{
    HttpExchange *x = sub->writer.x;
    if (lsn_lt(sub->cursor.lsn, lsn)) {
        cursor_make(subscription_store(sub), lsn, &sub->cursor);
        x->gate = lsn_max(x->gate, lsn); /* U3: after a crash, other commits could take positions below it */
    }
}

void subscription_tell_position(Subscription *sub)
{
    ASSERT(!sub->writer.is_in_event);
    if (sub->cursor.lsn.v != 0) {
        sub->request.format->position(&sub->writer, &sub->cursor);
    }
}

/* ---- beginning and end ---- */

void subscription_init(Subscription *sub, HttpExchange *x, const SubscriptionRequest *request)
{
    ASSERT(sub->request.format == NULL && request->format != NULL);
    sub->request = *request;
    sub->writer.x = x;
    sub->writer.cursor = &sub->cursor;
    strbuf_init(&sub->writer.text, x->cx.budget);
    sub->server = x->server;
    sub->task = connection_key(x->task);
}

static void put_off_keepalive(Subscription *sub)
{
    const int64_t after_us = service_patience_us(sub->server) / KEEPALIVES_PER_TIMEOUT;
    sub->keepalive_us = os_monotonic_us() + MIN(after_us, KEEPALIVE_US_MAX);
}

static Status open_source(Subscription *sub)
{
    HttpExchange *x = sub->writer.x;
    Session *session = NULL;
    TRY(http_session(x, &session));
    sub->source_state = arena_alloc0(&x->arena, source_of(sub)->state_bytes);
    if (sub->source_state == NULL) {
        return ctx_nomem(&x->cx, source_of(sub)->state_bytes);
    }
    sub->session = session;
    sub->definitions = UINT64_MAX; /* the role may have changed while the request waited for its session */
    atomic_fetch_add(&counts_of(sub)->open, 1);
    put_off_keepalive(sub);
    return source_of(sub)->open(sub);
}

static void count_rows(Subscription *sub)
{
    atomic_fetch_add_explicit(&counts_of(sub)->rows, sub->n_rows, memory_order_relaxed); /* relaxed: a statistic */
    sub->n_rows = 0;
}

void subscription_done(Subscription *sub)
{
    if (sub->session != NULL) {
        source_of(sub)->close(sub);
        count_rows(sub);
        atomic_fetch_add(&counts_of(sub)->lost, http_error(sub->writer.x)->status == ST_SNAPSHOT_TOO_OLD);
        atomic_fetch_sub(&counts_of(sub)->open, 1);
    }
    if (sub->request.format != NULL) {
        strbuf_done(&sub->writer.text);
    }
}

/* ---- a step ---- */

static Status check_may_go_on(Subscription *sub)
{
    HttpExchange *x = sub->writer.x;
    const uint64_t definitions = engine_definitions(server_engine(sub->server));
    subscriber_await(sub->session);
    if (server_is_draining(sub->server)) {
        return http_refuse(x, 503, ST_ADMIN_SHUTDOWN, "the database system is shutting down");
    }
    if (subscriber_poll(sub->session) != ST_OK) {
        return http_session_failed(x);
    }
    if (definitions != sub->definitions) {
        sub->definitions = definitions;
        sub->is_caught_up = false; /* the source checks its own privileges in a round */
        TRY(subscriber_check_login(sub->session) == ST_OK ? ST_OK : http_session_failed(x));
    }
    return ST_OK;
}

static bool wants_round(Subscription *sub)
{
    const int64_t now_us = os_monotonic_us();
    const bool has_updates = atomic_exchange(&sub->has_updates, false);
    return has_updates || !sub->is_caught_up || now_us >= sub->keepalive_us ||
           (sub->round_us != 0 && now_us >= sub->round_us);
}

static Status run_round(Subscription *sub)
{
    sub->round_us = 0;
    sub->rest_us = os_monotonic_us() + REST_AFTER_US;
    const Status st = source_of(sub)->round(sub);
    sub->is_caught_up = st == ST_END;
    if (sub->n_rows > 0) {
        count_rows(sub);
        put_off_keepalive(sub);
    } else if (sub->is_caught_up && os_monotonic_us() >= sub->keepalive_us) {
        subscription_tell_position(sub);
        put_off_keepalive(sub);
    }
    TRY(sub->is_caught_up ? ST_OK : st);
    subscriber_await(sub->session);
    return ST_OK;
}

static Status pass_on(Subscription *sub)
{
    HttpExchange *x = sub->writer.x;
    return x->out.len > 0 || x->out.failed || !x->has_begun ? http_push(x) : ST_OK;
}

/*
 * One round for each step, so that a subscriber with a long backlog sees its signals, and its route the client's input.
 * A round follows only when the last one's output has been passed on: until then the exchange's gate must not rise, or
 * a stream of commits could keep it ahead of the log for ever.
 */
static Status advance(Subscription *sub)
{
    HttpExchange *x = sub->writer.x;
    TRY(check_may_go_on(sub));
    TRY(x->has_begun || sub->is_primed ? pass_on(sub) : ST_OK);
    if (wants_round(sub)) {
        sub->is_primed = true;
        TRY(run_round(sub));
        TRY(pass_on(sub));
    } else if (sub->rest_us != 0 && os_monotonic_us() >= sub->rest_us) {
        sub->rest_us = 0;
        session_rest(sub->session);
    }
    if (!sub->is_caught_up) {
        connection_wake(sub->server, sub->task, SIGNAL_WAKE);
    }
    return ST_OK;
}

static void set_alarm(const Subscription *sub, bool is_blocked)
{
    const int64_t look_us = (os_monotonic_us() / LOOK_EVERY_US + 1) * LOOK_EVERY_US; /* all tasks at the same times */
    const bool has_round = !is_blocked && sub->round_us != 0 && sub->round_us < look_us;
    task_wake_at(http_task(sub->writer.x), has_round ? sub->round_us : look_us);
}

Status subscription_step(Subscription *sub)
{
    if (sub->session == NULL) {
        TRY(open_source(sub));
    }
    const Status st = advance(sub);
    TRY(st == ST_WOULD_BLOCK ? ST_OK : st);
    set_alarm(sub, st == ST_WOULD_BLOCK);
    return ST_WOULD_BLOCK;
}

/* ---- metrics ---- */

static void write_family(const Server *server, MetricKind kind, const char *name, size_t offset, const char *help,
                         StrBuf *out)
{
    metrics_write_family(out, kind, name, help);
    for (size_t i = 0; i < SUBSCRIPTION_KINDS; i++) {
        _Atomic uint64_t *count = (void *)((char *)&service_of(server)->subscriptions[i] + offset);
        metrics_write_sample(out, name, "kind", SOURCES[i]->name, (double)atomic_load(count));
    }
}

void subscriptions_write_metrics(const Server *server, StrBuf *out)
{
    write_family(server, METRIC_GAUGE, "rustdb_subscriptions", offsetof(SubscriptionCounts, open),
                 "Open subscriptions over HTTP, WebSocket and gRPC.", out);
    write_family(server, METRIC_COUNTER, "rustdb_subscription_rows_total", offsetof(SubscriptionCounts, rows),
                 "Changes, and rows of snapshots and deltas, that were sent to subscribers.", out);
    write_family(server, METRIC_COUNTER, "rustdb_subscriptions_lost_total", offsetof(SubscriptionCounts, lost),
                 "Subscriptions that were refused or ended because their changes are no longer kept.", out);
}
