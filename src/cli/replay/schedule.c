/*
 * cli/replay/schedule.c: decides which request runs next.
 *
 * Each session has a queue. It is *active* while it has a queued or running request.
 *
 * In order, a request runs on one side and then on the other before the next is read. If it waits for a lock, the
 * other sessions go on, and its own later requests queue up. With --clients, a window of the file is read ahead, and
 * the oldest transactions in it start.
 */
#include "cli/replay/replay.h"
#include "os/signal.h"
#include "os/thread.h"

enum {
    LOCK_CHECK_US = 20 * 1000,
    QUERY_LOCK_CHECK_US = SECOND_US,
    LOCK_RECHECK_US = 1000,
    WAIT_MS = 20,
    WINDOW_PER_CLIENT = 64,
    LOG_SESSIONS_MAX = 40, /* A log may not tell when sessions end. Both sides can be one server of 100 connections. */
    EVENTS_MAX = 64,
};

typedef struct Schedule {
    Replay *r;
    TrafficReader *reader;
    Status read_status; /* ST_OK while there is more */
    U64Map sessions;
    VEC(ReplaySession *) active;
    size_t n_queued, queued_bytes;
    uint64_t n_read;
    bool may_have_unlocked;
    int64_t next_start_us, next_check_us;
    NetPoller poller;
} Schedule;

static Status check_signal(Replay *r)
{
    const OsSignal s = os_signal_wait(0);
    return s == OS_SIGNAL_INTERRUPT || s == OS_SIGNAL_TERMINATE || s == OS_SIGNAL_RELOAD
               ? err_set(&r->err, ST_QUERY_CANCELED, "interrupted")
               : ST_OK;
}

/* ---- queues ---- */

static size_t queued_size(const Traffic *t)
{
    return sizeof(QueuedTraffic) + t->data.len + t->keys.len;
}

/* Appends a copy of the entry to the session's queue, and makes the session active. */
static Status push(Schedule *q, ReplaySession *s, const Traffic *t)
{
    QueuedTraffic *e = VEC_RESERVE(&q->active, 1) ? mem_alloc(&q->r->budget, queued_size(t)) : NULL;
    if (e == NULL) {
        return replay_no_memory(q->r);
    }
    *e = (QueuedTraffic){.number = s->last_number = ++q->n_read, .traffic = *t};
    e->traffic.data.p = memcpy(e + 1, t->data.p, t->data.len);
    e->traffic.keys.p = memcpy((char *)(e + 1) + t->data.len, t->keys.p, t->keys.len);
    *(s->first != NULL ? &s->last->next : &s->first) = e;
    s->last = e;
    q->n_queued++;
    q->queued_bytes += queued_size(t);
    if (!s->is_active) {
        s->is_active = true;
        q->active.v[q->active.n++] = s;
    }
    if (t->kind == TRAFFIC_CLOSE) {
        (void)u64map_remove(&q->sessions, s->id, NULL);
    }
    return ST_OK;
}

static Status push_close(Schedule *q, ReplaySession *s)
{
    return push(q, s, &(Traffic){.kind = TRAFFIC_CLOSE, .data = STR_LIT(""), .keys = STR_LIT("")});
}

static void pop(Schedule *q, ReplaySession *s)
{
    QueuedTraffic *e = s->first;
    s->first = e->next;
    q->n_queued--;
    q->queued_bytes -= queued_size(&e->traffic);
    mem_free(&q->r->budget, e, queued_size(&e->traffic));
}

static ReplaySession *next_session(const Schedule *q, size_t *io_cursor)
{
    uint64_t id, address;
    return u64map_next(&q->sessions, io_cursor, &id, &address) ? (ReplaySession *)(uintptr_t)address : NULL;
}

static Status close_longest_idle(Schedule *q)
{
    ReplaySession *oldest = NULL;
    size_t at = 0;
    for (ReplaySession *s; (s = next_session(q, &at)) != NULL;) {
        if (!replay_in_transaction(q->r, s) && (oldest == NULL || s->last_number < oldest->last_number)) {
            oldest = s;
        }
    }
    return oldest != NULL ? push_close(q, oldest) : ST_OK;
}

static Status close_all(Schedule *q)
{
    for (size_t at = 0; q->sessions.count > 0; at = 0) {
        TRY(push_close(q, next_session(q, &at)));
    }
    return ST_OK;
}

static Status read_entry(Schedule *q)
{
    Traffic t;
    if ((q->read_status = traffic_next(q->reader, &t)) != ST_OK) {
        return close_all(q);
    }
    ReplaySession *s = pointer_at(&q->sessions, t.session);
    const bool is_logged = t.kind == TRAFFIC_REQUEST && (t.flags & TRAFFIC_FROM_LOG) != 0;
    if (s == NULL && (t.kind == TRAFFIC_OPEN || is_logged)) {
        if (is_logged && q->sessions.count >= LOG_SESSIONS_MAX) {
            TRY(close_longest_idle(q));
        }
        if (!u64map_reserve(&q->sessions, q->sessions.count + 1) ||
            (s = replay_session_new(q->r, t.session, is_logged ? STR_LIT("") : t.data)) == NULL ||
            !u64map_put(&q->sessions, t.session, (uintptr_t)s)) {
            return replay_no_memory(q->r);
        }
    }
    return s != NULL && t.kind != TRAFFIC_OPEN ? push(q, s, &t) : ST_OK;
}

static bool can_read(const Schedule *q)
{
    return q->read_status == ST_OK && q->queued_bytes < TRAFFIC_BYTES_MAX;
}

/* Frees the sessions that have reached their end, and drops those from the list that have nothing to do. */
static void sweep(Schedule *q)
{
    size_t kept = 0;
    for (size_t i = 0; i < q->active.n; i++) {
        ReplaySession *s = q->active.v[i];
        s->is_active = s->is_running || s->first != NULL;
        if (!s->is_running && s->first != NULL && s->first->traffic.kind == TRAFFIC_CLOSE) {
            pop(q, s);
            replay_session_free(q->r, s);
            q->may_have_unlocked = true;
        } else if (s->is_active) {
            q->active.v[kept++] = s;
        }
    }
    q->active.n = kept;
}

static bool can_start(const ReplaySession *s)
{
    return !s->is_running && s->first != NULL && s->first->traffic.kind == TRAFFIC_REQUEST;
}

static Status start(Schedule *q, ReplaySession *s)
{
    const Status st = replay_begin_request(q->r, s, &s->first->traffic);
    pop(q, s);
    if (s->is_running && q->r->rate > 0) {
        q->next_start_us = os_monotonic_us() + SECOND_US / (int64_t)q->r->rate;
    }
    return st;
}

/* Asking for locks costs the server CPU time that counts, and a plain query seldom waits for one. */
static int64_t lock_check_us(const ReplaySession *s)
{
    return (s->traits & (TRAIT_QUERY | TRAIT_WRITES | TRAIT_VOLATILE)) == TRAIT_QUERY ? QUERY_LOCK_CHECK_US
                                                                                      : LOCK_CHECK_US;
}

/* ---- in order ---- */

/* Runs the session's request on one server until it is answered. Returns ST_WOULD_BLOCK if it waits for a lock. */
static Status run_side(Replay *r, ReplaySession *s, unsigned side)
{
    ReplayExchange *x = &s->sides[side];
    int64_t check_after_us = s->was_blocked ? LOCK_RECHECK_US : lock_check_us(s);
    ASSERT(side == SIDE_FROM || s->sides[SIDE_FROM].is_answered || (s->flags & TRAFFIC_CONTINUES) != 0); /* R4 */
    if (!x->is_started) {
        replay_meter_charge(r, side, s->shape);
    }
    const int64_t begun_us = os_monotonic_us();
    while (!replay_exchange(r, x, s->flags, s->is_simple)) {
        if (r->allows_writes && os_monotonic_us() - begun_us >= check_after_us) {
            if (replay_waits_for_lock(&r->servers[side], x)) {
                return ST_WOULD_BLOCK;
            }
            check_after_us *= 4;
        }
        TRY(check_signal(r));
        replay_wait(x, s->was_blocked ? 1 : WAIT_MS);
    }
    return ST_OK;
}

/*
 * Runs the request on the source and then on the target, and finishes it unless it waits for a lock. If both got it at
 * once, each might grant a lock to another waiter.
 */
static Status run_on_both(Schedule *q, ReplaySession *s)
{
    s->is_blocked = false;
    for (unsigned side = 0; side < SIDES && !s->is_blocked; side++) {
        const Status st = run_side(q->r, s, side);
        if (st == ST_WOULD_BLOCK) {
            s->is_blocked = s->was_blocked = true;
        } else {
            TRY(st);
        }
    }
    if (!s->is_blocked) {
        TRY(replay_end_request(q->r, s));
        q->may_have_unlocked |= !replay_in_transaction(q->r, s) || s->sides[SIDE_FROM].reply.has_error ||
                                (s->traits & (TRAIT_TRANSACTION | TRAIT_VOLATILE)) != 0;
    }
    return ST_OK;
}

static Status resume_blocked(Schedule *q)
{
    do {
        q->may_have_unlocked = false;
        for (size_t i = 0; i < q->active.n; i++) {
            if (q->active.v[i]->is_blocked) {
                TRY(run_on_both(q, q->active.v[i]));
            }
        }
    } while (q->may_have_unlocked);
    return ST_OK;
}

/* Returns the session with the oldest request that can start, or NULL. */
static ReplaySession *oldest_ready(const Schedule *q, bool only_in_transaction)
{
    ReplaySession *oldest = NULL;
    for (size_t i = 0; i < q->active.n; i++) {
        ReplaySession *s = q->active.v[i];
        if (can_start(s) && (!only_in_transaction || replay_in_transaction(q->r, s)) &&
            (oldest == NULL || s->first->number < oldest->first->number)) {
            oldest = s;
        }
    }
    return oldest;
}

static Status step_in_order(Schedule *q)
{
    if (q->may_have_unlocked) {
        return resume_blocked(q);
    }
    ReplaySession *s = oldest_ready(q, false);
    if (s == NULL) {
        return can_read(q) ? read_entry(q) : resume_blocked(q);
    }
    const int64_t early_us = q->next_start_us - os_monotonic_us();
    if (early_us > 0) {
        replay_meter_pause(q->r);
        os_sleep_us(early_us);
    }
    TRY(start(q, s));
    return s->is_running ? run_on_both(q, s) : ST_OK;
}

/* ---- concurrently ---- */

static unsigned count_working(const Schedule *q)
{
    unsigned n = 0;
    for (size_t i = 0; i < q->active.n; i++) {
        n += q->active.v[i]->is_running && !q->active.v[i]->is_blocked;
    }
    return n;
}

static Status advance(Replay *r, ReplaySession *s)
{
    return s->is_running && replay_exchange(r, &s->sides[r->first_side], s->flags, s->is_simple)
               ? replay_end_request(r, s)
               : ST_OK;
}

static Status start_watched(Schedule *q, ReplaySession *s)
{
    const ReplayExchange *x = &s->sides[q->r->first_side];
    const bool was_connected = x->client != NULL;
    TRY(start(q, s));
    if (!was_connected && x->client != NULL) {
        TRY(net_poller_watch(&q->poller, x->client->stream.fd, (uintptr_t)s, true, true, &q->r->err));
    }
    return advance(q->r, s);
}

/* Applies timeouts. After a silence it also finds the requests that wait for locks, which then leave their places to others. */
static Status check_running(Schedule *q, bool is_silent)
{
    Replay *r = q->r;
    q->next_check_us = os_monotonic_us() + 5 * LOCK_CHECK_US;
    for (size_t i = 0; i < q->active.n; i++) {
        ReplaySession *s = q->active.v[i];
        TRY(advance(r, s));
        if (is_silent && s->is_running && !s->is_blocked && r->allows_writes &&
            os_monotonic_us() - s->sides[r->first_side].started_us >= lock_check_us(s)) {
            s->is_blocked = replay_waits_for_lock(&r->servers[r->first_side], &s->sides[r->first_side]);
        }
    }
    return ST_OK;
}

static Status take_events(Schedule *q, int wait_ms)
{
    NetEvent events[EVENTS_MAX];
    unsigned n = 0;
    TRY(net_poller_wait(&q->poller, events, EVENTS_MAX, wait_ms, &q->r->err, &n));
    for (unsigned i = 0; i < n; i++) {
        TRY(advance(q->r, (ReplaySession *)(uintptr_t)events[i].key));
    }
    return os_monotonic_us() >= q->next_check_us ? check_running(q, n == 0 && wait_ms > 0) : ST_OK;
}

static Status step_concurrently(Schedule *q)
{
    const unsigned n_working = count_working(q);
    ReplaySession *s = oldest_ready(q, true);
    if (s == NULL && n_working < q->r->n_clients) {
        s = oldest_ready(q, false);
    }
    if (can_read(q) && (q->n_queued < WINDOW_PER_CLIENT * q->r->n_clients || (s == NULL && n_working == 0))) {
        return read_entry(q);
    }
    if (s != NULL && os_monotonic_us() >= q->next_start_us) {
        TRY(start_watched(q, s));
        return take_events(q, 0);
    }
    return take_events(q, s != NULL ? 1 : WAIT_MS);
}

/* ---- a pass ---- */

static Status run(Schedule *q)
{
    while (q->read_status == ST_OK || q->active.n > 0) {
        TRY(check_signal(q->r));
        TRY((q->r->n_clients > 0 ? step_concurrently : step_in_order)(q));
        sweep(q);
    }
    ASSERT(q->n_queued == 0 && q->sessions.count == 0);
    if (q->read_status != ST_END) {
        return err_set(&q->r->err, q->read_status, "%s", q->reader->cx->err->message);
    }
    return ST_OK;
}

static void abandon_sessions(Schedule *q)
{
    size_t at = 0;
    for (ReplaySession *s; (s = next_session(q, &at)) != NULL;) {
        if (!s->is_active) {
            replay_session_free(q->r, s);
        }
    }
    for (size_t i = 0; i < q->active.n; i++) {
        while (q->active.v[i]->first != NULL) {
            pop(q, q->active.v[i]);
        }
        replay_session_free(q->r, q->active.v[i]);
    }
}

Status replay_traffic(Replay *r, TrafficReader *reader)
{
    Schedule q = {.r = r, .reader = reader, .active.budget = &r->budget};
    const int64_t begun_us = os_monotonic_us();
    TRY(net_poller_init(&q.poller, &r->err));
    u64map_init(&q.sessions, &r->budget);
    made_values_init(&r->made, &r->budget);
    replay_meter_start(r);
    const Status st = run(&q);
    abandon_sessions(&q);
    replay_meter_stop(r);
    for (unsigned side = r->first_side; side < r->end_side; side++) {
        r->servers[side].elapsed_us = os_monotonic_us() - begun_us;
    }
    r->is_cut = reader->is_cut;
    made_values_done(&r->made);
    u64map_done(&q.sessions);
    VEC_DONE(&q.active);
    net_poller_done(&q.poller);
    return st;
}
