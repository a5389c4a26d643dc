/*
 * net/gate.c: replies that wait for the log, and which thread sends them.
 *
 * In general a commit passes three threads: its worker wakes the log's flusher, which wakes a worker to send the reply.
 * A connection that has only its reply left to do can take a shorter way:
 *
 *   - While the log and the other workers are idle, its own worker flushes the log and sends the reply.
 *   - While few replies wait, the thread that has flushed the log sends them.
 *
 * G1  Either thread owns the connection meanwhile (N1), and sends by connection_flush, which compares the gates.
 * G2  The flusher never waits for a socket and runs no code of a protocol. It leaves the rest to a worker.
 */
#include "net/server_int.h"
#include "storage/wal/lone_flush.h"

enum { SENT_BY_FLUSHER_MAX = 8 }; /* replies after one flush; more would hold up the next flush */

/* False: the connection needs a turn. */
static bool send_last_reply(Connection *c)
{
    if (!c->has_only_reply_left || c->deadline != DEADLINE_NONE || c->fd < 0) {
        return false;
    }
    Scratch scratch; /* sending uses only its error */
    err_clear(&scratch.err);
    c->scratch = &scratch;
    (void)connection_flush(c, false);
    c->scratch = NULL;
    return !c->broken && outq_queued_bytes(&c->out) == 0;
}

static void on_durable(WalWaiter *w, bool durable)
{
    Connection *c = (Connection *)(void *)((char *)w - offsetof(Connection, log_waiter));
    Server *s = c->server;
    const uint32_t waiting = atomic_fetch_sub_explicit(&s->awaiting_log, 1, memory_order_relaxed); /* relaxed: a hint */
    if (!durable) {
        server_failed(s);
    }
    if (UNLIKELY(atomic_load(&c->wakes_watch))) {
        atomic_store(&c->wakes_watch, false);
        watch_wake(s);
    }
    if (!durable || waiting > SENT_BY_FLUSHER_MAX || !connection_try_own(c)) {
        connection_poke(c, SIGNAL_DURABLE);
        return;
    }
    c->log_pending = false;
    if (!send_last_reply(c)) {
        connection_poke(c, SIGNAL_DURABLE);
    }
    if (!connection_let_go(c)) {
        queue_push(s, c);
    }
}

void connection_await_log(Connection *c, Lsn gate)
{
    ASSERT(!c->log_pending);
    c->log_pending = true;
    atomic_fetch_add_explicit(&c->server->awaiting_log, 1, memory_order_relaxed); /* relaxed: a hint */
    wal_on_durable(c->server->store, gate, &c->log_waiter, on_durable);
}

/* Only the connection's own turn can pass its fence, so a reply that still waits for anything needs another turn. */
static bool has_passed_fence(Connection *c, Lsn gate)
{
    return !c->log_pending && lsn_le(gate, wal_durable(c->server->store)) && !server_is_deposed(c->server) &&
           (!c->fence.guards_output || (outq_queued_bytes(&c->out) > 0 && fence_lets_out(c)));
}

void connection_flush_last(Connection *c)
{
    Server *s = c->server;
    const Lsn gate = outq_last_gate(&c->out);
    c->has_only_reply_left = c->tunnel == NULL && !c->ending && (s->cluster.ops == NULL || has_passed_fence(c, gate));
    c->defers_reply = worker_has_batch(c->worker) && batch_io_suits_reply(c);
    if (c->defers_reply) {
        return;
    }
    if (c->has_only_reply_left && lsn_lt(wal_durable(s->store), gate) && worker_is_alone(c->worker) &&
        wal_claim_lone_flush(s->store)) {
        worker_wait_begin(c);
        wal_lone_flush(s->store, gate);
        worker_wait_end(c);
    }
    (void)connection_flush(c, true);
}
