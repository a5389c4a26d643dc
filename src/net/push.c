/*
 * net/push.c: output that must leave while its statement runs.
 *
 * A statement cannot be parked in the middle of a routine, so its thread waits, as it would for a lock. The signals that
 * arrive meanwhile are left for the connection's next turn.
 */
#include "base/try.h"
#include "net/server_int.h"

enum { SOCKET_LOOK_MS = 20, FENCE_LOOK_US = 500 };

static bool is_given_up(const Connection *c)
{
    const uint32_t endings = SIGNAL_DROP | (c->relayed != NULL ? SIGNAL_UNLINK : 0);
    return c->broken || (atomic_load(&c->signals) & endings) != 0 || atomic_load(&c->server->failed) ||
           server_is_deposed(c->server) || c->fence.state == FENCE_FAILED;
}

/* Waits a while for what has held the output back. */
static Status await_progress(Ctx *cx, Connection *c)
{
    const Lsn gate = outq_last_gate(&c->out);
    Status st = ST_OK;
    TRY(ctx_interrupted(cx));
    if (lsn_lt(wal_durable(c->server->store), gate)) {
        return wal_force(cx, c->server->store, gate);
    }
    ctx_wait_begin(cx, WAIT_CLIENT_WRITE);
    if (c->unwritable) {
        st = net_wait(c->fd, true, SOCKET_LOOK_MS, cx->err);
        c->unwritable = st != ST_OK;
    } else {
        os_sleep_us(FENCE_LOOK_US);
    }
    ctx_wait_end(cx);
    return st == ST_WOULD_BLOCK ? ST_OK : st;
}

static bool flush_all(Connection *c)
{
    (void)connection_flush(c, false);
    return outq_queued_bytes(&c->out) == 0;
}

bool connection_push(Connection *c)
{
    Error ignored; /* the statement meets the same interrupt or failure by itself */
    Ctx cx;
    ASSERT(c->cx != NULL && c->fd >= 0);
    err_clear(&ignored);
    ctx_init(&cx, &ignored, &c->server->budget, NULL);
    cx.intr = c->cx->intr;
    cx.tally = c->cx->tally;
    cx.owner = c->cx->owner;
    cx.wait_begin = c->cx->wait_begin;
    cx.wait_end = c->cx->wait_end;
    while (!flush_all(c)) {
        if (is_given_up(c) || await_progress(&cx, c) != ST_OK) {
            return false;
        }
    }
    return true;
}
