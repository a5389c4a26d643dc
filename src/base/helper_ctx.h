/*
 * base/helper_ctx.h: the context of a thread that does a part of another thread's statement.
 */
#ifndef RDB_BASE_HELPER_CTX_H
#define RDB_BASE_HELPER_CTX_H

#include "base/guard.h"

/*
 * Returns a copy of the leader's context without what only the leader's thread may use: its session, its tally and its
 * hooks. The helper has its own error, arena (which may be NULL) and copy of the GuardOwner, stored in `guard`. The
 * leader must not change its context meanwhile.
 */
static inline Ctx helper_ctx(const Ctx *leader, Error *err, Arena *arena, GuardOwner *guard)
{
    Ctx cx = *leader;
    cx.err = err;
    cx.arena = arena;
    cx.tally = NULL;
    cx.session = NULL;
    cx.poll_hook = cx.wait_begin = cx.wait_end = NULL;
    cx.guard = leader->guard != NULL ? guard : NULL;
    *guard = leader->guard != NULL ? *leader->guard : (GuardOwner){0};
    return cx;
}

/*
 * Gives a helper's context the leader's poll and wait hooks. It is for a helper's work that the leader's own thread
 * does.
 */
static inline void helper_ctx_borrow_hooks(Ctx *cx, const Ctx *leader)
{
    cx->poll_hook = leader->poll_hook;
    cx->wait_begin = leader->wait_begin;
    cx->wait_end = leader->wait_end;
}

#endif
