/*
 * net/connection.c: slots, signals, and the bytes of a connection: read, send, close.
 */
#include <string.h>

#include "net/server_int.h"

enum { GENERATION_SHIFT = 32, VECTORS_MAX = 32, ACCEPTED_AT_ONCE = 64 };

/* ---- signals ---- */

static uint32_t generation_of(uint64_t signals)
{
    return (uint32_t)(signals >> GENERATION_SHIFT);
}

/* Generations of slots in use are odd. */
static bool in_use(uint64_t signals)
{
    return (generation_of(signals) & 1) != 0;
}

uint64_t connection_key(const Connection *c)
{
    uint64_t signals = atomic_load_explicit(&c->signals, memory_order_relaxed); /* the owner asks: it does not change */
    return (uint64_t)generation_of(signals) << GENERATION_SHIFT | c->slot;
}

Connection *connection_of_key(Server *s, uint64_t key, uint32_t *out_generation)
{
    uint32_t slot = (uint32_t)key;
    *out_generation = generation_of(key);
    return &s->blocks[slot / SLOTS_PER_BLOCK][slot % SLOTS_PER_BLOCK];
}

bool connection_signal(Connection *c, uint32_t generation, uint32_t bits)
{
    uint64_t old = atomic_load_explicit(&c->signals, memory_order_relaxed);
    do {
        if (generation_of(old) != generation) {
            return false;
        }
        /* Acquire and release: the new owner sees what the last one left, and the bits come after what they stand for. */
    } while (!atomic_compare_exchange_weak_explicit(&c->signals, &old, old | bits | OWNED, memory_order_acq_rel,
                                                    memory_order_relaxed));
    return (old & OWNED) == 0;
}

void connection_poke(Connection *c, uint32_t bits)
{
    uint64_t now = atomic_load_explicit(&c->signals, memory_order_relaxed);
    if (in_use(now) && connection_signal(c, generation_of(now), bits)) {
        queue_push(c->server, c);
    }
}

void connection_interrupted(void *owner, uint32_t bits)
{
    connection_poke(owner, (bits & (INTR_TERMINATE | INTR_SHUTDOWN)) != 0 ? SIGNAL_TERMINATE : SIGNAL_INTERRUPT);
}

void connection_notified(void *owner)
{
    connection_poke(owner, SIGNAL_NOTIFY);
}

static uint32_t take_signals(Connection *c)
{
    uint64_t keep = ~(uint64_t)UINT32_MAX | OWNED;
    return (uint32_t)atomic_fetch_and_explicit(&c->signals, keep, memory_order_acq_rel) & ~(uint32_t)OWNED;
}

/* False: there are new signals, and the caller owns it still. */
static bool let_go(Connection *c)
{
    uint64_t generation = atomic_load_explicit(&c->signals, memory_order_relaxed) & ~(uint64_t)UINT32_MAX;
    uint64_t expected = generation | OWNED;
    return atomic_compare_exchange_strong_explicit(&c->signals, &expected, generation, memory_order_acq_rel,
                                                   memory_order_relaxed);
}

/* ---- slots ---- */

static MUST_CHECK bool add_block_locked(Server *s)
{
    if (s->n_blocks == s->blocks_max) {
        return false;
    }
    Connection *block = mem_alloc0(&s->budget, SLOTS_PER_BLOCK * sizeof *block);
    if (block == NULL) {
        return false;
    }
    for (uint32_t i = SLOTS_PER_BLOCK; i-- > 0;) {
        block[i].server = s;
        block[i].slot = s->n_blocks * SLOTS_PER_BLOCK + i;
        block[i].fd = -1;
        block[i].next = s->free_slots;
        s->free_slots = &block[i];
    }
    s->blocks[s->n_blocks] = block;
    s->n_blocks++;
    return true;
}

/* A slot that the caller owns, or NULL: all are taken, or no memory. */
static Connection *take_slot(Server *s)
{
    Connection *c = NULL;
    mutex_lock(&s->table);
    if (s->free_slots != NULL || add_block_locked(s)) {
        c = s->free_slots;
        s->free_slots = c->next;
        s->connections++;
        uint64_t next = (uint64_t)(generation_of(atomic_load_explicit(&c->signals, memory_order_relaxed)) + 1);
        atomic_store_explicit(&c->signals, next << GENERATION_SHIFT | OWNED, memory_order_release);
    }
    mutex_unlock(&s->table);
    return c;
}

static void give_slot_back(Connection *c)
{
    Server *s = c->server;
    mutex_lock(&s->table);
    uint64_t next = (uint64_t)(generation_of(atomic_load_explicit(&c->signals, memory_order_relaxed)) + 1);
    atomic_store_explicit(&c->signals, next << GENERATION_SHIFT, memory_order_release);
    c->next = s->free_slots;
    s->free_slots = c;
    s->connections--;
    mutex_unlock(&s->table);
}

void connections_each(Server *s, void (*fn)(void *arg, Connection *c), void *arg)
{
    mutex_lock(&s->table);
    uint32_t n = s->n_blocks;
    mutex_unlock(&s->table);
    for (uint32_t i = 0; i < n * SLOTS_PER_BLOCK; i++) {
        Connection *c = &s->blocks[i / SLOTS_PER_BLOCK][i % SLOTS_PER_BLOCK];
        if (in_use(atomic_load_explicit(&c->signals, memory_order_relaxed))) {
            fn(arg, c);
        }
    }
}

void connections_free(Server *s)
{
    for (uint32_t i = 0; i < s->n_blocks; i++) {
        mem_free(&s->budget, s->blocks[i], SLOTS_PER_BLOCK * sizeof(Connection));
    }
    mem_free(&s->budget, s->blocks, s->blocks_max * sizeof(Connection *));
}

/* ---- accepting ---- */

static void reset(Connection *c, int fd, const NetAddr *peer)
{
    Server *s = c->server;
    /* What others look at without owning it stays: signals, server, slot. */
    memset(&c->worker, 0, sizeof *c - offsetof(Connection, worker));
    c->fd = fd;
    c->peer = *peer;
    c->order = order_start();
    wire_in_init(&c->in, &s->budget);
    outq_init(&c->out, &s->budget);
    c->since_us = os_monotonic_us();
    atomic_store_explicit(&c->resting, true, memory_order_relaxed);
}

static void take_connection(Worker *w, int fd, const NetAddr *peer)
{
    Server *s = w->server;
    Connection *c = take_slot(s);
    if (c == NULL) {
        log_line(s->log, LOG_WARNING, "too many connections that have not logged in: one was refused");
        net_close(fd);
        return;
    }
    reset(c, fd, peer);
    if (engine_setting(s->engine, "log_connections") != 0) {
        char host[SOCKET_ADDR_TEXT_BYTES];
        net_addr_text(peer, host);
        log_line(s->log, LOG_INFO, "connection received: host=%s port=%u", host, peer->port);
    }
    c->keepalive = (NetKeepalive){
        .idle_s = (int)(engine_setting(s->engine, "tcp_keepalives_idle") / 1000000),
        .interval_s = (int)(engine_setting(s->engine, "tcp_keepalives_interval") / 1000000),
        .count = (int)engine_setting(s->engine, "tcp_keepalives_count"),
        .user_timeout_ms = (int)(engine_setting(s->engine, "tcp_user_timeout") / 1000),
    };
    connection_set_deadline(c, DEADLINE_LOGIN, engine_setting(s->engine, "authentication_timeout"));
    err_reuse(&w->err);
    if ((peer->family != NET_UNIX && net_set_keepalive(fd, &c->keepalive, &w->err) != ST_OK) ||
        net_poller_watch(&s->poller, fd, connection_key(c), true, false, &w->err) != ST_OK) {
        log_error(s->log, LOG_WARNING, &w->err, "taking a connection");
        connection_close(c);
    }
    /* Bytes that are there already come as an event: it may have set a bit by now. Not run at once: a login can wait, see K3. */
    batch_add(w, c);
}

void connection_accept(Worker *w, unsigned listener)
{
    Server *s = w->server;
    for (int i = 0; i < ACCEPTED_AT_ONCE; i++) {
        int fd;
        NetAddr peer;
        err_reuse(&w->err);
        Status st = net_accept(&s->listen.v[listener], &w->err, &fd, &peer);
        if (st == ST_OK) {
            take_connection(w, fd, &peer);
        } else {
            if (st == ST_TOO_MANY_CONNECTIONS) {
                for (unsigned k = 0; k < s->listen.n; k++) { /* level-triggered: they would wake us all the time */
                    net_poller_remove(&s->poller, s->listen.v[k].fd);
                }
                if (!atomic_exchange(&s->accept_paused, true)) { /* last: from here on the clock adds them again */
                    log_error(s->log, LOG_WARNING, &w->err, "taking a connection");
                }
            }
            return;
        }
    }
}

/* ---- bytes ---- */

/* False: nothing came, or the connection is closed. */
static bool read_more(Connection *c)
{
    Error *err = &c->worker->err;
    char *p;
    size_t room, n = 0;
    if (!c->unread) {
        return false;
    }
    err_reuse(err);
    if (wire_space(&c->in, err, &p, &room) != ST_OK) {
        connection_end(c, err);
        return false;
    }
    Status st = c->tls != NULL ? tls_read(c->tls, p, room, err, &n) : net_read(c->fd, p, room, err, &n);
    if (st == ST_WOULD_BLOCK) {
        c->unread = false;
        if (c->tls != NULL && tls_wants_write(c->tls)) {
            connection_await_room(c);
        }
        return false;
    }
    if (st != ST_OK) {
        if (st != ST_END) {
            log_error(c->server->log, LOG_INFO, err, "reading from a client");
        }
        connection_close(c);
        return false;
    }
    wire_filled(&c->in, n);
    /* Edge-triggered: a short read means empty, and what comes later is told. The end of the stream was told already. */
    c->unread = c->tls != NULL ? tls_may_have_more(c->tls) : n == room || c->hung_up;
    return true;
}

static void on_durable(WalWaiter *w, bool durable)
{
    Connection *c = (Connection *)(void *)((char *)w - offsetof(Connection, log_waiter));
    if (!durable) {
        server_failed(c->server);
    }
    connection_poke(c, SIGNAL_DURABLE);
}

static void watch_write(Connection *c, bool on)
{
    Error *err = &c->worker->err;
    if (c->watch_write == on) {
        return;
    }
    err_reuse(err);
    if (net_poller_watch(&c->server->poller, c->fd, connection_key(c), false, on, err) != ST_OK) {
        log_error(c->server->log, LOG_WARNING, err, "watching a connection");
        c->broken = true;
    }
    c->watch_write = on;
}

void connection_await_room(Connection *c)
{
    c->unwritable = true;
    watch_write(c, true);
}

/* Writes what the log has released. */
static void write_ready(Connection *c, Lsn durable)
{
    Error *err = &c->worker->err;
    while (!c->unwritable && !c->broken && outq_ready_bytes(&c->out, durable) > 0) {
        struct iovec iov[VECTORS_MAX];
        size_t sent = 0;
        unsigned n = outq_vectors(&c->out, durable, iov, VECTORS_MAX);
        err_reuse(err);
        /* What is said before TLS is open is its beginning, in clear. */
        Status st =
            tls_is_open(c->tls) ? tls_writev(c->tls, iov, n, err, &sent) : net_writev(c->fd, iov, n, err, &sent);
        if (st == ST_OK) {
            outq_consume(&c->out, sent);
        } else if (st == ST_WOULD_BLOCK) {
            c->unwritable = true;
        } else {
            c->broken = true;
        }
    }
    if (c->broken) {
        outq_consume(&c->out, outq_queued_bytes(&c->out)); /* nobody reads it */
        return;
    }
    watch_write(c, c->unwritable);
}

bool connection_flush(Connection *c, bool all)
{
    uint64_t queued = outq_queued_bytes(&c->out);
    if (queued == 0 || atomic_load_explicit(&c->server->failed, memory_order_acquire)) {
        return false;
    }
    /*
     * A batch of replies leaves in one write, when the log has released the last of them: otherwise a client would see that a statement is
     * done before its commit is safe, and each commit would cost two writes.
     */
    Lsn durable = wal_durable(c->server->store);
    if (lsn_le(outq_last_gate(&c->out), durable) || queued >= SEND_BYTES) {
        write_ready(c, durable);
        queued = outq_queued_bytes(&c->out);
    }
    if (queued > 0 && !c->unwritable && !c->log_pending && (all || queued >= QUEUED_BYTES_MAX)) {
        c->log_pending = true;
        wal_on_durable(c->server->store, outq_last_gate(&c->out), &c->log_waiter, on_durable);
    }
    return queued >= QUEUED_BYTES_MAX;
}

void connection_sent(Connection *c, Status st)
{
    if (st != ST_OK && !c->ending) {
        log_line(c->server->log, LOG_WARNING, "no memory for a reply: the connection is closed");
        c->broken = true;
    }
}

/* ---- the end ---- */

static void log_disconnection(const Connection *c)
{
    if (engine_setting(c->server->engine, "log_disconnections") != 0) {
        char host[SOCKET_ADDR_TEXT_BYTES];
        net_addr_text(&c->peer, host);
        log_line(c->server->log, LOG_INFO, "disconnection: pid=%d host=%s port=%u session time: %.3f s", c->pid, host,
                 c->peer.port, (double)(os_monotonic_us() - c->since_us) / 1e6);
    }
}

static void close_session(Connection *c)
{
    if (c->session != NULL) {
        query_abandon(c);
        worker_statement_begin(c->worker);
        session_close(c->session);
        worker_statement_end(c->worker);
        c->session = NULL;
        log_disconnection(c);
    }
    session_counted_out(c);
    login_free(c);
}

void connection_end(Connection *c, const Error *problem)
{
    if (c->ending || c->fd < 0) {
        return;
    }
    if (c->tls != NULL && !tls_is_open(c->tls)) {
        secure_give_up(c, problem->message);
        return;
    }
    Error err;
    err_clear(&err);
    c->ending = true;
    order_event(&c->order, ORDER_CLOSE);
    connection_sent(c, reply_problem(&c->out, LSN_NONE, REPLY_FATAL, problem, &err));
    close_session(c);
    connection_set_deadline(c, DEADLINE_GOODBYE, GOODBYE_US);
}

void connection_close(Connection *c)
{
    if (c->fd < 0) {
        return;
    }
    close_session(c);
    connection_set_deadline(c, DEADLINE_NONE, 0);
    net_poller_remove(&c->server->poller, c->fd);
    tls_free(c->tls);
    c->tls = NULL;
    net_close(c->fd);
    c->fd = -1;
    wire_in_done(&c->in);
    outq_done(&c->out);
}

void connection_set_deadline(Connection *c, Deadline why, int64_t after_us)
{
    int64_t at = why == DEADLINE_NONE ? 0 : os_monotonic_us() + after_us;
    c->deadline = why;
    atomic_store_explicit(&c->deadline_us, at, memory_order_relaxed); /* the clock looks again and again */
    if (at != 0) {
        clock_look(c->server, at);
    }
}

/* ---- a turn ---- */

/* Does the connection wait for its client, with nothing begun? */
static bool is_idle(const Connection *c)
{
    return c->session != NULL && c->work == WORK_NONE && c->order.state == ORDER_IDLE;
}

static void end_with(Connection *c, Status why, const char *text)
{
    Error problem;
    err_clear(&problem);
    err_set(&problem, why, "%s", text);
    connection_end(c, &problem);
}

/* Out of patience with a client: the log says so too, for whoever looks for lost connections. */
static void give_up(Connection *c, Status why, const char *text)
{
    char host[SOCKET_ADDR_TEXT_BYTES];
    net_addr_text(&c->peer, host);
    log_line(c->server->log, LOG_NOTICE, "pid %d, host=%s: %s", c->pid, host, text);
    end_with(c, why, text);
}

static void deadline_passed(Connection *c)
{
    int64_t at = atomic_load_explicit(&c->deadline_us, memory_order_relaxed);
    if (at == 0 || os_monotonic_us() < at) {
        return; /* it was moved meanwhile */
    }
    if (c->tls != NULL && !tls_is_open(c->tls)) {
        secure_give_up(c, "timeout expired");
    } else if (c->deadline == DEADLINE_GOODBYE || (c->deadline == DEADLINE_LOGIN && c->order.state == ORDER_STARTUP)) {
        connection_close(c);
    } else if (c->deadline == DEADLINE_LOGIN) {
        give_up(c, ST_QUERY_CANCELED, "canceling authentication due to timeout");
    } else if (c->deadline == DEADLINE_IDLE && session_status(c->session) != 'I') {
        give_up(c, ST_IDLE_IN_TRANSACTION_TIMEOUT, "terminating connection due to idle-in-transaction timeout");
    } else if (c->deadline == DEADLINE_IDLE) {
        give_up(c, ST_IDLE_SESSION_TIMEOUT, "terminating connection due to idle-session timeout");
    }
}

static void note(Connection *c, uint32_t bits)
{
    c->unread |= (bits & (SIGNAL_READ | SIGNAL_HANGUP)) != 0;
    c->hung_up |= (bits & SIGNAL_HANGUP) != 0;
    if (c->tls != NULL && (bits & (SIGNAL_READ | SIGNAL_HANGUP)) != 0) {
        tls_arrived(c->tls, c->hung_up);
    }
    c->unread |= (bits & SIGNAL_WRITE) != 0 && c->tls != NULL; /* a read of TLS can wait for room to write */
    c->unwritable &= (bits & SIGNAL_WRITE) == 0;
    c->log_pending &= (bits & SIGNAL_DURABLE) == 0;
    c->terminated |= (bits & SIGNAL_TERMINATE) != 0;
    c->draining |= (bits & SIGNAL_DRAIN) != 0;
}

static void take_message(Connection *c, const WireFrame *frame)
{
    Error *err = &c->worker->err;
    OrderState before = c->order.state;
    c->only_notified = false;
    if (UNLIKELY(c->deadline == DEADLINE_IDLE)) { /* the time starts anew even if a notification follows in this turn */
        connection_set_deadline(c, DEADLINE_NONE, 0);
    }
    switch (order_message(&c->order, frame->type, err)) {
    case ORDER_HANDLE:
        if (before == ORDER_STARTUP) {
            login_start(c, frame->body);
        } else if (before == ORDER_AUTH) {
            login_answer(c, frame->body);
        } else {
            query_message(c, frame);
        }
        break;
    case ORDER_PASS_OVER: break;
    case ORDER_END: connection_close(c); break;
    case ORDER_WAIT:
    case ORDER_VIOLATION: connection_end(c, err); break;
    }
}

/* Works until the client, the socket or the log must do something first. True: others wait, and it should go on later. */
static bool serve(Connection *c)
{
    Error *err = &c->worker->err;
    for (unsigned n = 0; c->fd >= 0 && !c->ending && !c->broken;) {
        if (outq_queued_bytes(&c->out) >= SEND_BYTES && connection_flush(c, false)) {
            return false;
        }
        if (c->work != WORK_NONE && c->copy != COPY_IN) {
            if (!query_advance(c)) {
                return false;
            }
            continue;
        }
        if (n == MESSAGES_PER_TURN && worker_is_wanted(c->worker)) {
            return true;
        }
        if (c->order.state == ORDER_STARTUP && !secure_advance(c)) {
            return false;
        }
        WireFrame frame;
        err_reuse(err);
        Status st = wire_next(&c->in, err, &frame);
        if (st == ST_OK) {
            n = n < MESSAGES_PER_TURN ? n + 1 : n;
            take_message(c, &frame);
        } else if (st != ST_WOULD_BLOCK) {
            connection_end(c, err);
        } else if ((c->terminated || c->draining) && (is_idle(c) || c->terminated)) {
            end_with(c, ST_ADMIN_SHUTDOWN, "terminating connection due to administrator command");
        } else if (!read_more(c)) {
            if (c->session != NULL && c->order.state == ORDER_EXTENDED) {
                session_awaits_request(c->session);
            }
            return false;
        }
    }
    return false;
}

/*
 * Notifications for a client that has asked for nothing. They are queued only when all earlier output has left: a stream of ever newer gates
 * would hold that back, and the socket or the log brings another turn anyway. True: more can be sent at once.
 */
static bool send_notifications(Connection *c)
{
    if (c->session == NULL || c->work != WORK_NONE || outq_queued_bytes(&c->out) > 0) {
        return false;
    }
    bool more = query_notifications(c, SEND_BYTES);
    c->only_notified |= outq_queued_bytes(&c->out) > 0;
    connection_flush(c, true);
    return more && outq_queued_bytes(&c->out) == 0;
}

/* Before it waits for its client: how long it may. Only traffic starts the time anew; a cancel request or a notification does not. */
static void watch_idle(Connection *c, uint32_t bits)
{
    bool traffic = (bits & (SIGNAL_READ | SIGNAL_WRITE | SIGNAL_DURABLE)) != 0 && !c->only_notified;
    if (c->deadline == DEADLINE_IDLE && !traffic && is_idle(c)) {
        return;
    }
    int64_t patience = is_idle(c) ? session_idle_timeout_us(c->session) : 0;
    if (patience > 0) {
        connection_set_deadline(c, DEADLINE_IDLE, patience);
    } else if (c->deadline == DEADLINE_IDLE) {
        connection_set_deadline(c, DEADLINE_NONE, 0);
    }
}

/* What the session has set for its socket. */
static void watch_keepalive(Connection *c)
{
    SessionKeepalive k;
    if (c->session == NULL || !session_keepalive(c->session, &c->settings_seen, &k) || c->peer.family == NET_UNIX) {
        return;
    }
    if (k.idle_s != c->keepalive.idle_s || k.interval_s != c->keepalive.interval_s || k.count != c->keepalive.count ||
        k.user_timeout_ms != c->keepalive.user_timeout_ms) {
        Error *err = &c->worker->err;
        err_reuse(err);
        c->keepalive = (NetKeepalive){k.idle_s, k.interval_s, k.count, k.user_timeout_ms};
        if (net_set_keepalive(c->fd, &c->keepalive, err) != ST_OK) {
            log_error(c->server->log, LOG_WARNING, err, "tcp_keepalives of a session");
        }
    }
}

void connection_lost(Connection *c, uint32_t generation)
{
    Server *s = c->server;
    if (!atomic_load_explicit(&c->needs_client,
                              memory_order_relaxed)) { /* as set when the statement began, or before */
        return;
    }
    mutex_lock(&s->table); /* guards pid, and the slot against being given back */
    if (generation_of(atomic_load_explicit(&c->signals, memory_order_relaxed)) == generation && c->pid != 0) {
        engine_interrupt(s->engine, c->pid, INTR_TERMINATE);
    }
    mutex_unlock(&s->table);
}

static void rest(Connection *c)
{
    wire_idle(&c->in);
    if (is_idle(c)) {
        session_rest(c->session);
    }
}

void connections_resume(ThrottleEntry *released)
{
    while (released != NULL) {
        Connection *c = (Connection *)(void *)((char *)released - offsetof(Connection, throttle));
        released = released->next;
        /* Its answer is still to be sent, which a lone SIGNAL_REST would not do. Relaxed: it is ours. */
        atomic_fetch_or_explicit(&c->signals, SIGNAL_WRITE, memory_order_relaxed);
        queue_push(c->server, c);
    }
}

/* Tells the throttle where a marked connection stands. true: it owns the connection now. */
static bool is_held(Connection *c)
{
    if (c->fd < 0 || c->ending || !is_idle(c)) {
        return false;
    }
    if (c->throttle.admitted && session_status(c->session) == 'I') {
        connections_resume(throttle_ended(&c->server->throttle, &c->throttle));
        return false;
    }
    return !c->throttle.admitted && session_has_only_begun(c->session) &&
           throttle_hold(&c->server->throttle, &c->throttle);
}

typedef enum Turn {
    TURN_DONE,
    TURN_MORE, /* messages are left, and others are to have a turn first */
    TURN_HELD, /* the connection is no longer the caller's */
} Turn;

static Turn turn(Connection *c, uint32_t bits)
{
    bool more = false;
    note(c, bits);
    if (c->fd < 0) {
        return TURN_DONE;
    }
    if (atomic_load_explicit(&c->server->failed, memory_order_acquire) || (bits & SIGNAL_DROP) != 0) {
        connection_close(c); /* without a reply: nobody knows what will be found after recovery */
        return TURN_DONE;
    }
    if (c->terminated && c->unwritable && outq_queued_bytes(&c->out) >= QUEUED_BYTES_MAX) {
        connection_close(c); /* the client does not read: no message would reach it */
        return TURN_DONE;
    }
    if (bits == SIGNAL_REST) {
        rest(c);
        return TURN_DONE;
    }
    if ((bits & SIGNAL_DEADLINE) != 0) {
        deadline_passed(c);
    }
    if ((bits & SIGNAL_INTERRUPT) != 0 && c->session != NULL) {
        query_interrupted(c);
    }
    if (c->fd >= 0 && !c->ending) {
        more = serve(c);
    }
    if (UNLIKELY(c->throttle.marked > 0) && !more && is_held(c)) {
        return TURN_HELD;
    }
    if (c->fd >= 0) {
        connection_flush(c, true);
        more |= send_notifications(c);
    }
    if (c->fd >= 0 && (c->broken || (c->ending && outq_queued_bytes(&c->out) == 0))) {
        connection_close(c);
    }
    if (c->fd >= 0 && !c->ending) {
        watch_keepalive(c);
        watch_idle(c, bits);
        if (c->session != NULL && c->unwritable) {
            ctx_note_wait(session_ctx(c->session), WAIT_CLIENT_WRITE);
        }
        bool needs_client = c->session != NULL && session_needs_client(c->session);
        atomic_store_explicit(&c->needs_client, needs_client, memory_order_relaxed);
    }
    return more && c->fd >= 0 ? TURN_MORE : TURN_DONE;
}

void connection_run(Worker *w, Connection *c)
{
    c->worker = w;
    for (;;) {
        uint32_t bits = take_signals(c);
        if ((bits & ~(uint32_t)SIGNAL_REST) != 0) {
            atomic_fetch_add_explicit(&c->turns, 1, memory_order_relaxed); /* for the clock */
            atomic_store_explicit(&c->resting, false, memory_order_relaxed);
        }
        const Turn outcome = turn(c, bits);
        if (outcome == TURN_HELD) {
            return;
        }
        if (outcome == TURN_MORE) {
            /* Messages are left in the buffer, for which no event will come: a lone SIGNAL_REST would put them to sleep. */
            atomic_fetch_or_explicit(&c->signals, SIGNAL_READ, memory_order_relaxed); /* we hold the connection */
            queue_push(c->server, c);
            return;
        }
        if (c->fd < 0 && !c->log_pending) { /* N4 */
            give_slot_back(c);
            return;
        }
        if (let_go(c)) {
            return;
        }
    }
}
