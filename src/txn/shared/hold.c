/*
 * txn/shared/hold.c: holding back the commits of a group, so that several groups can end a backup at one moment.
 *
 * Key idea: a hold does not wait for the commits that have passed it. Whatever one of them depends on was committed before the
 * hold began, and whatever depends on one of them meets the hold.
 */
#include <limits.h>

#include "base/try.h"
#include "txn/distributed.h"
#include "txn/txn_int.h"

enum { INTERRUPT_LOOK_US = 20000 };

void txn_hold_commits(TxnSystem *ts)
{
    atomic_fetch_add(&ts->shared.n_holds, 1);
}

void txn_release_commits(TxnSystem *ts)
{
    const uint32_t before = atomic_fetch_sub(&ts->shared.n_holds, 1);
    ASSERT(before > 0);
    os_unpark(&ts->shared.n_holds, UINT_MAX);
}

static Status sleep_while_held(Ctx *cx, TxnSystem *ts)
{
    for (uint32_t n; (n = atomic_load(&ts->shared.n_holds)) > 0;) {
        TRY(ctx_interrupted(cx));
        TRY(store_state(ts->store, cx->err));
        os_park(&ts->shared.n_holds, n, INTERRUPT_LOOK_US);
    }
    return ST_OK;
}

Status commit_hold_wait(Ctx *cx, TxnSystem *ts)
{
    ctx_wait_begin(cx, WAIT_GROUP);
    const Status st = sleep_while_held(cx, ts);
    ctx_wait_end(cx);
    return st;
}
