/*
 * base/work.h: polls for work of which a single value can be much.
 *
 * ctx_poll belongs into loops over rows and pages. But a value can be a gigabyte long, or a number of 100,000 digits, and so can each value
 * of a batch. Code that works on such values tells ctx_work what it has done, and is interrupted after some milliseconds of it.
 */
#ifndef RDB_BASE_WORK_H
#define RDB_BASE_WORK_H

#include "base/ctx.h"

/* What handles bytes by the gigabyte does it in pieces of WORK_PIECE, with a call after each. */
enum { WORK_PIECE = 1 << 18, WORK_POLL = 1 << 20 };
/* Steps to count for an access to memory that is in no cache, and for binding, planning or compiling one node of a tree. */
enum { WORK_CACHE_MISS = 32, WORK_NODE = 256 };

/* Steps done by this thread since it polled last. A Ctx belongs to one thread at a time, and several of them share the count. */
extern _Thread_local size_t work_done;

/* `steps` of a few nanoseconds were done: a byte looked at, a digit multiplied. */
MUST_CHECK static inline Status ctx_work(Ctx *cx, size_t steps)
{
    work_done += steps;
    if (LIKELY(work_done < WORK_POLL)) {
        return ST_OK;
    }
    work_done = 0;
    return ctx_poll(cx);
}

/* For the tightest loops over rows, where even counting would show: polls in every WORK_ROUNDS-th round. */
enum { WORK_ROUNDS = 1 << 12 };
MUST_CHECK static inline Status ctx_round(Ctx *cx, size_t round)
{
    return UNLIKELY(round % WORK_ROUNDS == WORK_ROUNDS - 1) ? ctx_poll(cx) : ST_OK;
}

#endif
