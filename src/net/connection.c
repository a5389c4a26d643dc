/*
 * net/connection.c: slots, signals, and the bytes of a connection: read, send, close.
 */
#include <string.h>

#include "base/observe/log_record.h"
#include "net/cluster/uplink.h"
#include "net/connection_log.h"
#include "net/protocol_guard.h"
#include "net/server_int.h"
#include "tls/tls_node.h"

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

ConnectionKey connection_key(const Connection *c)
{
    /* Acquire: when the clock finds a new generation, it no longer finds the deadline of the one before. */
    uint64_t signals = atomic_load_explicit(&c->signals, memory_order_acquire);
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

bool connection_let_go(Connection *c)
{
    uint64_t generation = atomic_load_explicit(&c->signals, memory_order_relaxed) & ~(uint64_t)UINT32_MAX;
    uint64_t expected = generation | OWNED;
    return atomic_compare_exchange_strong_explicit(&c->signals, &expected, generation, memory_order_acq_rel,
                                                   memory_order_relaxed);
}

bool connection_try_own(Connection *c)
{
    const uint64_t now = atomic_load_explicit(&c->signals, memory_order_relaxed);
    return in_use(now) && connection_signal(c, generation_of(now), 0);
}

uint32_t connection_swap_signals(Connection *c, uint32_t taken, uint32_t given)
{
    /* Acquire and release: as in connection_signal. */
    taken &= (uint32_t)atomic_fetch_and_explicit(&c->signals, ~(uint64_t)taken, memory_order_acq_rel);
    if (taken != 0 && given != 0) {
        atomic_fetch_or_explicit(&c->signals, given, memory_order_relaxed); /* relaxed: it is ours */
    }
    return taken;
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

typedef enum SlotKind { SLOT_CLIENT, SLOT_SURPLUS, SLOT_TASK, SLOT_PROBE, SLOT_RELAYED } SlotKind;

/*
 * For each session that max_connections allows, another connection may be logging in, and another task may wait. Sessions
 * above a lowered limit count too, or there would be no room for a cancel request.
 */
static bool has_room_locked(const Server *s, SlotKind kind)
{
    const uint32_t sessions = s->sessions > s->connections_max ? s->sessions : s->connections_max;
    switch (kind) {
    case SLOT_CLIENT: return s->connections - s->tasks - s->relayed - s->surplus < 2 * sessions + SLOTS_PER_BLOCK;
    case SLOT_SURPLUS: return s->surplus < 2 * SURPLUS_KEPT;
    case SLOT_TASK: return s->tasks < 2 * sessions + TASKS_SPARE;
    case SLOT_PROBE: return s->tasks < 2 * sessions + TASKS_SPARE + TASKS_OF_PROBES;
    case SLOT_RELAYED: return s->relayed < 2 * sessions + TASKS_SPARE;
    }
    UNREACHABLE();
}

/* A slot that the caller owns, or NULL: all are taken, or no memory. */
static Connection *take_slot(Server *s, SlotKind kind)
{
    Connection *c = NULL;
    mutex_lock(&s->table);
    if (has_room_locked(s, kind) && (s->free_slots != NULL || add_block_locked(s))) {
        c = s->free_slots;
        s->free_slots = c->next;
        s->connections++;
        c->is_task = kind == SLOT_TASK || kind == SLOT_PROBE;
        c->is_surplus = kind == SLOT_SURPLUS;
        s->tasks += c->is_task;
        s->surplus += c->is_surplus;
        s->relayed += kind == SLOT_RELAYED;
        uint64_t next = (uint64_t)(generation_of(atomic_load_explicit(&c->signals, memory_order_relaxed)) + 1);
        atomic_store_explicit(&c->signals, next << GENERATION_SHIFT | OWNED, memory_order_release);
    }
    mutex_unlock(&s->table);
    return c;
}

static void give_slot_back(Connection *c)
{
    Server *s = c->server;
    if (c->protocol != NULL) {
        mem_free(&s->budget, c->state, c->protocol->state_bytes);
    }
    const bool is_relayed = c->relayed != NULL;
    if (is_relayed) {
        atomic_store(&c->linked_node, 0);
        mem_free(&s->budget, c->relayed, sizeof *c->relayed);
    }
    mutex_lock(&s->table);
    uint64_t next = (uint64_t)(generation_of(atomic_load_explicit(&c->signals, memory_order_relaxed)) + 1);
    atomic_store_explicit(&c->signals, next << GENERATION_SHIFT, memory_order_release);
    c->next = s->free_slots;
    s->free_slots = c;
    s->connections--;
    s->tasks -= c->is_task;
    s->surplus -= c->is_surplus;
    s->relayed -= is_relayed;
    mutex_unlock(&s->table);
}

/* The oldest surplus client gives way, so silent ones cannot keep a probe out. */
static Connection *take_surplus_slot(Server *s)
{
    Connection *c = take_slot(s, SLOT_SURPLUS);
    if (c != NULL) {
        mutex_lock(&s->table);
        ConnectionKey *kept = &s->newest_surplus[s->surplus_at++ % SURPLUS_KEPT];
        const ConnectionKey oldest = *kept;
        *kept = connection_key(c);
        mutex_unlock(&s->table);
        connection_wake(s, oldest, SIGNAL_EVICT);
    }
    return c;
}

Status connection_has_place(Connection *c, Error *err)
{
    Server *s = c->server;
    if (LIKELY(!c->is_surplus)) {
        return ST_OK;
    }
    mutex_lock(&s->table);
    c->is_surplus = !has_room_locked(s, SLOT_CLIENT);
    s->surplus -= !c->is_surplus;
    mutex_unlock(&s->table);
    if (!c->is_surplus) {
        return ST_OK;
    }
    if (err == NULL) {
        return ST_TOO_MANY_CONNECTIONS;
    }
    const Status st = err_set(err, ST_TOO_MANY_CONNECTIONS, "sorry, too many clients already");
    err_detail(err, "Too many connections are open, counting those that have no session.");
    return st;
}

/* Why take_slot has failed. */
static Status lack_of_slots(Server *s)
{
    mutex_lock(&s->table);
    const bool has_room = has_room_locked(s, SLOT_SURPLUS);
    mutex_unlock(&s->table);
    return has_room ? ST_OUT_OF_MEMORY : ST_TOO_MANY_CONNECTIONS;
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
    outq_init(&c->out, &s->budget);
    c->since_us = os_monotonic_us();
    /* Relaxed: a late look does no harm. */
    atomic_store_explicit(&c->needs_client, false, memory_order_relaxed);
    atomic_store_explicit(&c->resting, true, memory_order_relaxed);
    atomic_store_explicit(&c->led_group, 0, memory_order_relaxed);
}

Connection *connection_new_task(Server *s, TaskKind kind)
{
    Connection *c = take_slot(s, kind == TASK_PROBE ? SLOT_PROBE : SLOT_TASK);
    if (c != NULL) {
        reset(c, -1, &(NetAddr){.family = NET_UNIX});
    }
    return c;
}

Connection *connection_new_relayed(Server *s, int fd, const NetAddr *peer)
{
    Connection *c = take_slot(s, SLOT_RELAYED);
    if (c != NULL) {
        reset(c, fd, peer);
    }
    return c;
}

Connection *connection_new_client(Server *s, int fd, const NetAddr *peer)
{
    if (firewall_enter(&s->firewall, peer) != NULL) {
        return NULL;
    }
    Connection *c = take_slot(s, SLOT_CLIENT);
    if (c != NULL) {
        reset(c, fd, peer);
    } else {
        firewall_leave(&s->firewall, peer);
    }
    return c;
}

/* The socket of a relayed client leads to another node, and keeps the keepalive of such connections. */
static bool takes_keepalive(const Connection *c)
{
    return c->peer.family != NET_UNIX && !tls_has_watcher(c->tls);
}

Status connection_watch(Connection *c, Error *err)
{
    Server *s = c->server;
    connection_share_socket(c, true);
    c->keepalive = (NetKeepalive){
        .idle_s = (int)(engine_setting(s->engine, "tcp_keepalives_idle") / 1000000),
        .interval_s = (int)(engine_setting(s->engine, "tcp_keepalives_interval") / 1000000),
        .count = (int)engine_setting(s->engine, "tcp_keepalives_count"),
        .user_timeout_ms = (int)(engine_setting(s->engine, "tcp_user_timeout") / 1000),
    };
    connection_set_deadline(c, DEADLINE_LOGIN, engine_setting(s->engine, "authentication_timeout"));
    Status st = takes_keepalive(c) ? net_set_keepalive(c->fd, &c->keepalive, err) : ST_OK;
    if (st == ST_OK) {
        st = net_poller_watch(&s->poller, c->fd, connection_key(c), true, false, err);
    }
    if (st != ST_OK) {
        connection_close(c);
    }
    return st;
}

/* The caller owns the result, which may be closed already. NULL: the client was refused. */
static Connection *take_connection(Server *s, int fd, const NetAddr *peer, Error *err)
{
    const char *refusal = firewall_enter(&s->firewall, peer);
    if (refusal != NULL) {
        if (refusal == FIREWALL_NO_MEMORY) { /* a client that the firewall itself refuses is told nothing */
            choose_refusal(s, fd, ST_OUT_OF_MEMORY);
        }
        net_close(fd);
        login_report_filtered(s, peer, refusal);
        return NULL;
    }
    Connection *c = take_slot(s, SLOT_CLIENT);
    c = c != NULL ? c : take_surplus_slot(s);
    if (c == NULL) {
        const Status why = lack_of_slots(s);
        firewall_leave(&s->firewall, peer);
        log_line(s->log, LOG_WARNING, "a connection was refused: %s", status_text(why));
        choose_refusal(s, fd, why);
        net_close(fd);
        return NULL;
    }
    reset(c, fd, peer);
    atomic_store(&c->traits, CLIENT_LOGS_IN);
    const bool is_logged = engine_setting(s->engine, "log_connections") != 0;
    if (is_logged && log_is_postgres(s->log)) {
        connection_log_received(c);
    } else if (is_logged) {
        char host[SOCKET_ADDR_TEXT_BYTES];
        net_addr_text(peer, host);
        log_line(s->log, LOG_INFO, "connection received: host=%s port=%u", host, peer->port);
    }
    err_reuse(err);
    if (connection_watch(c, err) != ST_OK) {
        log_error(s->log, LOG_WARNING, err, "taking a connection");
    }
    return c;
}

void connection_take_held(Server *s, const HeldClient *held)
{
    Error err;
    err_clear(&err);
    Connection *c = take_connection(s, held->fd, &held->peer, &err);
    if (c != NULL) {
        queue_push(s, c);
    }
}

/* Evicted clients close when a worker comes to them. Until then new ones wait in the backlog, or a probe might be refused. */
static bool evictions_lag(Server *s)
{
    mutex_lock(&s->table);
    const bool lag = s->surplus >= SURPLUS_KEPT + SURPLUS_KEPT / 2 && !has_room_locked(s, SLOT_CLIENT);
    mutex_unlock(&s->table);
    return lag;
}

void connection_accept(Worker *w, unsigned listener)
{
    Server *s = w->server;
    for (int i = 0; i < ACCEPTED_AT_ONCE && !evictions_lag(s); i++) {
        int fd;
        NetAddr peer;
        err_reuse(&w->scratch.err);
        Status st = net_accept(&s->listen.v[listener], &w->scratch.err, &fd, &peer);
        if (st == ST_OK) {
            Connection *c = take_connection(s, fd, &peer, &w->scratch.err);
            /* Bytes that are there already come as an event: it may have set a bit by now. Not run at once: a login can wait, see K3. */
            if (c != NULL) {
                batch_add(w, c);
            }
        } else {
            if (st == ST_TOO_MANY_CONNECTIONS) {
                for (unsigned k = 0; k < s->listen.n; k++) { /* level-triggered: they would wake us all the time */
                    net_poller_remove(&s->poller, s->listen.v[k].fd);
                }
                if (!atomic_exchange(&s->accept_paused, true)) { /* last: from here on the clock adds them again */
                    log_error(s->log, LOG_WARNING, &w->scratch.err, "taking a connection");
                }
            }
            return;
        }
    }
}

/* ---- bytes ---- */

size_t connection_read_socket(Connection *c, char *p, size_t room)
{
    Error *err = &c->scratch->err;
    size_t n = 0;
    err_reuse(err);
    Status st = c->tls != NULL ? tls_read(c->tls, p, room, err, &n) : net_read(c->fd, p, room, err, &n);
    if (st == ST_WOULD_BLOCK) {
        c->unread = false;
        if (c->tls != NULL && tls_wants_write(c->tls)) {
            connection_await_room(c);
        }
        return 0;
    }
    if (st != ST_OK) {
        if (st != ST_END) {
            log_error(c->server->log, LOG_INFO, err, "reading from a client");
        }
        connection_close(c);
        return 0;
    }
    /* Edge-triggered: a short read means empty, and what comes later is told. The end of the stream was told already. */
    c->unread = c->tls != NULL ? tls_may_have_more(c->tls) : n == room || c->hung_up;
    return n;
}

size_t connection_read(Connection *c, char *p, size_t room)
{
    return UNLIKELY(c->tunnel != NULL) ? c->tunnel->read(c, p, room) : connection_read_socket(c, p, room);
}

Status connection_write_socket(Connection *c, const struct iovec *iov, unsigned n, Error *err, size_t *out_bytes)
{
    /* What is said before TLS is open is its beginning, in clear. */
    return tls_is_open(c->tls) ? tls_writev(c->tls, iov, n, err, out_bytes) : net_writev(c->fd, iov, n, err, out_bytes);
}

static void watch_write(Connection *c, bool on, Error *err)
{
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
    watch_write(c, true, &c->scratch->err);
}

void connection_note_room(Connection *c, uint32_t signals)
{
    if ((signals & SIGNAL_WRITE) != 0) {
        c->unwritable = false;
        c->unread |= c->tls != NULL; /* a read of TLS can wait for room to write */
    }
}

void connection_write_ready(Connection *c, Lsn durable)
{
    connection_write_up_to(c, c->out.consumed + outq_ready_bytes(&c->out, durable), &c->scratch->err);
}

void connection_write_up_to(Connection *c, uint64_t end, Error *err)
{
    ASSERT(end <= c->out.committed);
    if (end > c->out.offered) { /* After a write that would block, TLS must be offered no fewer bytes. */
        c->out.offered = end;
    }
    while (!c->unwritable && !c->broken && c->out.consumed < c->out.offered) {
        struct iovec iov[VECTORS_MAX];
        size_t sent = 0;
        unsigned n = outq_first_vectors(&c->out, c->out.offered - c->out.consumed, iov, VECTORS_MAX);
        err_reuse(err);
        Status st = UNLIKELY(c->tunnel != NULL) ? c->tunnel->writev(c, iov, n, err, &sent)
                                                : connection_write_socket(c, iov, n, err, &sent);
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
    c->is_mid_message = c->unwritable;
    watch_write(c, c->unwritable, err);
}

static bool is_abandoned(const Connection *c)
{
    return c->protocol != NULL && c->protocol->abandon != NULL &&
           (server_is_deposed(c->server) || (c->fence.guards_output && c->fence.state == FENCE_FAILED));
}

static bool cluster_holds_output(Connection *c)
{
    return is_abandoned(c) || (c->fence.guards_output && !fence_lets_out(c));
}

bool connection_flush(Connection *c, bool all)
{
    uint64_t queued = outq_queued_bytes(&c->out);
    if (queued == 0 || atomic_load_explicit(&c->server->failed, memory_order_acquire)) {
        return false;
    }
    if (UNLIKELY(c->server->cluster.ops != NULL) && cluster_holds_output(c)) {
        return queued >= QUEUED_BYTES_MAX;
    }
    /*
     * A batch of replies leaves in one write, when the log has released the last of them: otherwise a client would see that a statement is
     * done before its commit is safe, and each commit would cost two writes.
     */
    Lsn durable = wal_durable(c->server->store);
    if (lsn_le(outq_last_gate(&c->out), durable) || queued >= SEND_BYTES) {
        connection_write_ready(c, durable);
        queued = outq_queued_bytes(&c->out);
    }
    if (queued > 0 && !c->unwritable && !c->log_pending && (all || queued >= QUEUED_BYTES_MAX)) {
        connection_await_log(c, outq_last_gate(&c->out));
    }
    return queued >= QUEUED_BYTES_MAX;
}

void connection_sent(Connection *c, Status st)
{
    /* During the login nothing has run, so the refusal denies no commit. */
    if (UNLIKELY(st != ST_OK) && c->deadline == DEADLINE_LOGIN && c->uplink == NULL && outq_queued_bytes(&c->out) == 0) {
        connection_refuse(c, ST_OUT_OF_MEMORY);
    }
    if (st != ST_OK && !c->ending) {
        log_line(c->server->log, LOG_WARNING, "no memory for a reply: the connection is closed");
        c->broken = true;
    }
}

/* ---- the end ---- */

void connection_end(Connection *c, const Error *problem)
{
    if (c->ending || c->fd < 0) {
        return;
    }
    if (c->tls != NULL && !tls_is_open(c->tls)) {
        secure_give_up(c, problem->message);
        return;
    }
    c->ending = true;
    c->protocol->fail(c, problem);
    connection_finish(c);
}

void connection_refuse(Connection *c, Status why)
{
    ASSERT(outq_queued_bytes(&c->out) == 0);
    if (c->fd >= 0 && !c->broken && c->tunnel == NULL && c->tls == NULL && c->protocol == NULL) {
        choose_refusal(c->server, c->fd, why);
    } else if (c->fd >= 0 && !c->broken && c->tunnel == NULL && c->protocol != NULL && c->protocol->refusal != NULL &&
               (c->tls == NULL || tls_is_open(c->tls))) {
        const Str bytes = c->protocol->refusal(why);
        const struct iovec all = {(void *)(uintptr_t)bytes.p, bytes.len};
        Error ignored;
        size_t sent = 0;
        err_clear(&ignored);
        (void)!connection_write_socket(c, &all, 1, &ignored, &sent); /* it fits any socket's buffer */
    }
    c->broken = true;
}

void connection_finish(Connection *c)
{
    c->ending = true;
    connection_set_deadline(c, DEADLINE_GOODBYE, GOODBYE_US);
}

static void release(Connection *c)
{
    guard_hold();
    if (c->protocol != NULL) {
        c->protocol->close(c);
    }
    if (c->tunnel != NULL) {
        c->tunnel->close(c);
    }
    atomic_store(&c->traits, 0);
    connection_set_deadline(c, DEADLINE_NONE, 0);
    uplink_close(c);
    if (c->relayed == NULL) {
        firewall_leave(&c->server->firewall, &c->peer);
    }
    outq_done(&c->out);
    guard_release();
}

void connection_close(Connection *c)
{
    if (c->fd < 0) {
        return;
    }
    release(c);
    connection_share_socket(c, false);
    net_poller_remove(&c->server->poller, c->fd);
    tls_free(c->tls);
    c->tls = NULL;
    net_close(c->fd);
    c->fd = -1;
}

void connection_give_up(Connection *c)
{
    connection_share_socket(c, false);
    c->tls = NULL;
    c->fd = -1;
    release(c);
}

void connection_set_deadline(Connection *c, Deadline why, int64_t after_us)
{
    int64_t at = why == DEADLINE_NONE ? 0 : os_monotonic_us() + after_us;
    c->deadline = why;
    atomic_store(&c->deadline_us, at); /* seq_cst: see clock_look */
    if (at != 0) {
        clock_look(c->server, at);
    }
}

/* ---- a turn ---- */

/* Handles the deadlines that need no protocol. True: one has passed that the protocol must answer. */
static bool deadline_passed(Connection *c)
{
    int64_t at = atomic_load_explicit(&c->deadline_us, memory_order_relaxed);
    if (at == 0 || os_monotonic_us() < at) {
        return false; /* it was moved meanwhile */
    }
    if (c->tls != NULL && !tls_is_open(c->tls)) {
        secure_give_up(c, "timeout expired");
    } else if (c->deadline == DEADLINE_GOODBYE || c->protocol == NULL) {
        connection_close(c);
    }
    return c->fd >= 0;
}

static void note(Connection *c, uint32_t bits)
{
    c->unread |= (bits & (SIGNAL_READ | SIGNAL_HANGUP)) != 0;
    c->hung_up |= (bits & SIGNAL_HANGUP) != 0;
    if (c->tls != NULL && (bits & (SIGNAL_READ | SIGNAL_HANGUP)) != 0) {
        tls_arrived(c->tls, c->hung_up);
    }
    connection_note_room(c, bits);
    c->log_pending &= (bits & SIGNAL_DURABLE) == 0;
    c->terminated |= (bits & SIGNAL_TERMINATE) != 0;
    c->has_only_reply_left = c->defers_reply = false;
    c->draining |= (bits & SIGNAL_DRAIN) != 0;
    if (UNLIKELY(c->uplink != NULL)) {
        uplink_note(c->uplink, bits);
    }
}

void connection_set_keepalive(Connection *c, const NetKeepalive *k)
{
    if (!takes_keepalive(c) || memcmp(k, &c->keepalive, sizeof *k) == 0) {
        return;
    }
    Error *err = &c->scratch->err;
    err_reuse(err);
    c->keepalive = *k;
    if (net_set_keepalive(c->fd, k, err) != ST_OK) {
        log_error(c->server->log, LOG_WARNING, err, "tcp_keepalives of a session");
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

void connection_overdue(Connection *c, uint32_t generation)
{
    mutex_lock(&c->server->table);
    const bool is_task = c->is_task;
    mutex_unlock(&c->server->table);
    if (is_task) {
        connection_lost(c, generation); /* a running statement would not see the signal */
    }
    connection_poke(c, SIGNAL_DEADLINE);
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

bool connection_hold(Connection *c)
{
    return throttle_hold(&c->server->throttle, &c->throttle);
}

void connection_leave_throttle(Connection *c)
{
    connections_resume(throttle_ended(&c->server->throttle, &c->throttle));
}

/* Ends the connection if its server is deposed, its fence has failed or its relay is gone. */
static void heed_cluster(Connection *c, uint32_t bits)
{
    if (c->fd >= 0 && is_abandoned(c)) {
        connection_abandon(c);
    } else if (c->relayed != NULL && (bits & SIGNAL_UNLINK) != 0) {
        connection_close(c);
    }
}

static Status protocol_turn(Connection *c, uint32_t bits, Turn *out_outcome)
{
    if (UNLIKELY(c->tunnel != NULL) && (bits & SIGNAL_WRITE) != 0) {
        c->tunnel->resume(c);
    }
    *out_outcome = c->protocol->turn(c, bits);
    return ST_OK;
}

static Status send_last_error(Connection *c, const Error *problem)
{
    outq_drop(&c->out);
    connection_end(c, problem);
    (void)connection_flush(c, true);
    return ST_OK;
}

/* The queue of a relay may end within a message, and a tunnel may have been left within a frame. */
static __attribute__((noinline)) void end_after_assertion(Connection *c, const Error *problem)
{
    connection_reclaim_output(c);
    const bool can_tell = c->fd >= 0 && !c->ending && c->protocol != NULL && c->protocol->fail != NULL &&
                          c->uplink == NULL && c->tunnel == NULL;
    ProtocolGuard guard;
    protocol_guard_init(&guard, c->server);
    worker_statement_end(c->worker);
    if (!can_tell || GUARDED(&guard.cx, send_last_error(c, problem)) != ST_OK) {
        c->broken = true;
    }
}

static Turn guarded_turn(Connection *c, uint32_t bits)
{
    ProtocolGuard guard;
    Turn outcome = TURN_DONE;
    protocol_guard_init(&guard, c->server);
    if (UNLIKELY(GUARDED(&guard.cx, protocol_turn(c, bits, &outcome)) != ST_OK)) {
        end_after_assertion(c, &guard.err);
        return TURN_DONE;
    }
    return outcome;
}

static Turn turn(Connection *c, uint32_t bits)
{
    const bool is_member = c->server->cluster.ops != NULL;
    note(c, bits);
    bits |= (bits & SIGNAL_RECEIVED) != 0 ? SIGNAL_READ : 0u;
    if (UNLIKELY(is_member)) {
        heed_cluster(c, bits);
    }
    if (c->fd < 0) {
        return TURN_DONE;
    }
    if (atomic_load_explicit(&c->server->failed, memory_order_acquire) || (bits & SIGNAL_DROP) != 0) {
        connection_close(c); /* without a reply: nobody knows what will be found after recovery */
        return TURN_DONE;
    }
    if (UNLIKELY((bits & SIGNAL_EVICT) != 0) && connection_has_place(c, NULL) != ST_OK) {
        if (outq_queued_bytes(&c->out) == 0) {
            connection_refuse(c, ST_TOO_MANY_CONNECTIONS);
        }
        connection_close(c);
        return TURN_DONE;
    }
    if (c->terminated && c->unwritable && outq_queued_bytes(&c->out) >= QUEUED_BYTES_MAX) {
        connection_close(c); /* the client does not read: no message would reach it */
        return TURN_DONE;
    }
    if ((bits & SIGNAL_DEADLINE) != 0 && !deadline_passed(c)) {
        bits &= ~(uint32_t)SIGNAL_DEADLINE;
    }
    if (c->fd < 0 || (UNLIKELY(c->protocol == NULL) && !choose_protocol(c))) {
        return TURN_DONE;
    }
    const Turn outcome = guarded_turn(c, bits);
    if (outcome == TURN_HELD) {
        return TURN_HELD;
    }
    if (UNLIKELY(is_member)) {
        heed_cluster(c, 0);
    }
    if (c->fd >= 0 && (c->broken || (c->ending && outq_queued_bytes(&c->out) == 0))) {
        connection_close(c);
    }
    return c->fd >= 0 ? outcome : TURN_DONE;
}

static Turn task_turn(Connection *task, uint32_t bits)
{
    note(task, bits);
    if (atomic_load_explicit(&task->server->failed, memory_order_acquire)) {
        bits |= SIGNAL_DROP;
    }
    return task->run != NULL ? task->run(task, bits) : TURN_DONE;
}

void connection_run(Worker *w, Connection *c)
{
    c->worker = w;
    c->scratch = &w->scratch;
    for (;;) {
        uint32_t bits = take_signals(c);
        if ((bits & ~(uint32_t)SIGNAL_REST) != 0) {
            atomic_fetch_add_explicit(&c->turns, 1, memory_order_relaxed); /* for the clock */
            atomic_store_explicit(&c->resting, false, memory_order_relaxed);
        }
        const Turn outcome = c->is_task ? task_turn(c, bits) : turn(c, bits);
        if (outcome == TURN_HELD) {
            return;
        }
        if (outcome == TURN_MORE) {
            /* Messages are left in the buffer, for which no event will come: a lone SIGNAL_REST would put them to sleep. */
            atomic_fetch_or_explicit(&c->signals, SIGNAL_READ, memory_order_relaxed); /* we hold the connection */
            queue_push(c->server, c);
            return;
        }
        if (c->fd < 0 && c->run == NULL && !c->log_pending) { /* N4 */
            give_slot_back(c);
            return;
        }
        if (c->defers_reply) {
            atomic_fetch_or_explicit(&c->signals, SIGNAL_WRITE, memory_order_relaxed); /* we hold the connection */
            worker_follow(w, c);
            return;
        }
        if (connection_let_go(c)) {
            return;
        }
        worker_queue_followers(w); /* the next turn may be long */
    }
}
