/*
 * net/batch_io.c: one system call receives the requests of a worker's batch, and one sends their replies.
 *
 * Key idea: a connection whose short reply is ready goes to the end of its worker's batch once more, with SIGNAL_WRITE.
 * So replies gather there, and whoever takes a batch over (K4, K5) gets them too. Both calls only do early what a turn
 * would do. A connection for which they do less than all gets its turn, which deals with errors and full sockets.
 *
 * B1  The worker has its seat, so the batch is its own, and it waits for nothing here.
 * B2  SIGNAL_READ is taken before the socket is read, so no event for later bytes is lost.
 * B3  Only bytes that the log has released are sent (outq_vectors), and in a cluster the fence too (gate.c).
 */
#include "net/protocol_guard.h"
#include "net/server_int.h"

enum { TRANSFERS_MIN = 2 };

typedef struct Transfers {
    unsigned n;
    Connection *of[NET_RING_TRANSFERS_MAX];
    NetTransfer v[NET_RING_TRANSFERS_MAX];
} Transfers;

/* ---- rings ---- */

void batch_io_init(Server *s)
{
    atomic_init(&s->batches_io, engine_setting(s->engine, "io_uring") != 0);
}

void batch_io_done(Server *s)
{
    for (unsigned i = 0; i < RINGS_MAX; i++) {
        net_ring_free(s->rings[i].ring);
    }
}

/* Threads may be many more than seats, so they share the rings. NULL: all are in use. */
static SharedRing *take_ring(Worker *w)
{
    for (unsigned i = 0; i < RINGS_MAX; i++) {
        const unsigned at = i == 0 ? w->ring_at : i - (i <= w->ring_at); /* its last one, then the lowest */
        SharedRing *shared = &w->server->rings[at];
        if (!atomic_exchange_explicit(&shared->in_use, true, memory_order_acquire)) { /* acquire: as for a lock */
            w->ring_at = at;
            return shared;
        }
    }
    return NULL;
}

static void transfer(Worker *w, NetDirection direction, Transfers *t)
{
    Server *s = w->server;
    SharedRing *shared = t->n >= TRANSFERS_MIN ? take_ring(w) : NULL;
    if (shared == NULL) {
        return;
    }
    shared->ring = shared->ring != NULL ? shared->ring : net_ring_new(&s->budget);
    if (shared->ring == NULL || !net_ring_transfer(shared->ring, direction, t->v, t->n)) {
        net_ring_free(shared->ring);
        shared->ring = NULL;
        atomic_store(&s->batches_io, false);
    }
    atomic_store_explicit(&shared->in_use, false, memory_order_release); /* release: as for a lock */
}

static void add_transfer(Transfers *t, Connection *c, void *p, size_t bytes)
{
    t->of[t->n] = c;
    t->v[t->n++] = (NetTransfer){.fd = c->fd, .p = p, .bytes = bytes};
}

static bool may_batch(const Connection *c)
{
    return atomic_load_explicit(&c->server->batches_io, memory_order_relaxed) && /* relaxed: either way is right */
           c->fd >= 0 && c->tls == NULL && c->tunnel == NULL && !c->hung_up && !c->ending && !c->broken &&
           !atomic_load(&c->server->cluster.is_deposed);
}

/* ---- receiving ---- */

static Status offer_room(Transfers *t, Connection *c)
{
    char *p = NULL;
    size_t room = 0;
    if (c->protocol->request_room(c, &p, &room)) {
        add_transfer(t, c, p, room);
    }
    return ST_OK;
}

static Status tell_read(Connection *c, size_t bytes)
{
    c->protocol->request_read(c, bytes);
    return ST_OK;
}

/* Before the read with `t`, and after it without. A broken connection is closed by its turn. */
static void call_protocol(Connection *c, Transfers *t, size_t read_bytes)
{
    ProtocolGuard guard;
    protocol_guard_init(&guard, c->server);
    if (GUARDED(&guard.cx, t != NULL ? offer_room(t, c) : tell_read(c, read_bytes)) != ST_OK) {
        c->broken = true;
    }
}

void batch_io_receive(Worker *w)
{
    Transfers t;
    t.n = 0;
    for (Connection *c = w->first; c != NULL && w->first != w->last && t.n < NET_RING_TRANSFERS_MAX; c = c->next) {
        if (may_batch(c) && c->protocol != NULL && c->protocol->request_room != NULL &&
            connection_swap_signals(c, SIGNAL_READ, SIGNAL_RECEIVED) != 0) { /* B2 */
            c->unread = true;
            call_protocol(c, &t, 0);
        }
    }
    transfer(w, NET_RECEIVE, &t);
    for (unsigned i = 0; i < t.n; i++) {
        if (t.v[i].done_bytes > 0) {
            call_protocol(t.of[i], NULL, t.v[i].done_bytes);
            t.of[i]->unread = t.v[i].done_bytes == t.v[i].bytes;
        }
    }
}

/* ---- sending ---- */

bool batch_io_suits_reply(const Connection *c)
{
    return c->has_only_reply_left && may_batch(c) && !c->unwritable && !c->watch_write &&
           c->deadline == DEADLINE_NONE && outq_queued_bytes(&c->out) > 0 && c->out.head == c->out.tail &&
           lsn_le(outq_last_gate(&c->out), wal_durable(c->server->store)) && !atomic_load(&c->server->failed);
}

static void note_sent(Worker *w, Connection *c, size_t bytes)
{
    outq_consume(&c->out, bytes);
    c->has_only_reply_left = false;
    const bool is_done = outq_queued_bytes(&c->out) == 0;
    c->is_mid_message = !is_done && (bytes > 0 || c->is_mid_message);
    if (is_done && (connection_swap_signals(c, SIGNAL_WRITE | SIGNAL_DURABLE, 0) & SIGNAL_DURABLE) != 0) {
        c->log_pending = false;
    }
    if (!is_done || !connection_let_go(c)) {
        batch_add(w, c);
    }
}

void batch_io_send(Worker *w)
{
    Transfers t;
    t.n = 0;
    while (w->first != NULL && t.n < NET_RING_TRANSFERS_MAX && batch_io_suits_reply(w->first)) {
        Connection *c = batch_take(w);
        struct iovec reply;
        const unsigned pieces = outq_vectors(&c->out, wal_durable(c->server->store), &reply, 1); /* B3 */
        ASSERT(pieces == 1);
        add_transfer(&t, c, reply.iov_base, reply.iov_len);
    }
    if (t.n == 1) {
        err_reuse(&w->scratch.err);
        (void)!net_write(t.v[0].fd, t.v[0].p, t.v[0].bytes, &w->scratch.err, &t.v[0].done_bytes);
    }
    transfer(w, NET_SEND, &t);
    for (unsigned i = 0; i < t.n; i++) {
        note_sent(w, t.of[i], t.v[i].done_bytes);
    }
}
