/*
 * auth/hash_gate.c: a counting semaphore whose wait can be interrupted.
 */
#include "auth/hash_gate.h"

#include <sodium.h>

#include "base/minmax.h"

enum { POLL_US = 100 * 1000 };

void hash_gate_init(HashGate *gate, uint32_t width)
{
    const int initialized = sodium_init(); /* it picks the code for this processor, once */
    ASSERT(initialized >= 0 && width > 0);
    mutex_init(&gate->mutex, RANK_LEAF);
    cond_init(&gate->has_room);
    gate->vacant = MIN(width, HASH_GATE_WIDTH_MAX);
}

void hash_gate_done(HashGate *gate)
{
    cond_done(&gate->has_room);
    mutex_done(&gate->mutex);
}

static bool try_enter(HashGate *gate)
{
    mutex_lock(&gate->mutex);
    if (gate->vacant == 0) {
        (void)cond_wait_for(&gate->has_room, &gate->mutex, POLL_US);
    }
    const bool entered = gate->vacant > 0;
    gate->vacant -= entered;
    mutex_unlock(&gate->mutex);
    return entered;
}

Status hash_gate_enter(HashGate *gate, Ctx *cx)
{
    const int64_t deadline_us = os_monotonic_us() + HASH_GATE_WAIT_US;
    Status st = ST_OK;
    ctx_wait_begin(cx, WAIT_NONE);
    while (st == ST_OK && !try_enter(gate)) {
        st = os_monotonic_us() < deadline_us
                 ? ctx_poll(cx)
                 : err_set(cx->err, ST_TOO_MANY_CONNECTIONS, "too many passwords are being checked at once");
    }
    if (st != ST_OK) {
        ctx_wait_end(cx);
    }
    return st;
}

void hash_gate_leave(HashGate *gate, Ctx *cx)
{
    mutex_lock(&gate->mutex);
    gate->vacant++;
    cond_signal(&gate->has_room);
    mutex_unlock(&gate->mutex);
    ctx_wait_end(cx);
}
