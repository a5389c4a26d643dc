/*
 * txn/purge/pace.h: slowing the writers that make dead rows faster than purge frees them.
 *
 * Key idea: purge frees in one batch what has died during the batch before, and measures its time for a row. Each delete or move
 * of a row adds that time to a debt, which shrinks as time passes, somewhat slower than purge works. While the debt exceeds a few
 * seconds, the writers wait. No debt is kept while batches are short, so rows that an old snapshot keeps slow nobody.
 *
 * Relaxed, all: these are measurements.
 */
#ifndef RDB_TXN_PURGE_PACE_H
#define RDB_TXN_PURGE_PACE_H

#include "base/ctx.h"

/* Starts as zeros. Times are monotonic. */
typedef struct PurgePace {
    _Atomic int64_t row_ns;       /* what a row adds to the debt; 0: none is kept */
    _Atomic int64_t until_us;     /* row_ns holds no longer, unless purge renews it */
    _Atomic int64_t next_turn_ns; /* when the debt will be gone */
    _Atomic int64_t lag_since_us; /* what was committed later may be unpurged; 0 after a pass that left no rows */
    _Atomic int64_t batch_began_us;
    _Atomic int64_t batch_rows; /* 0: no batch is being measured */
    int64_t last_pass_us;       /* its duration; guarded by purge_mutex, as the next */
    int64_t pass_began_us;
} PurgePace;

/* For purge. Its thread calls pace_batch_check often, also while it waits for the pass of a VACUUM. */
void pace_pass_begin(PurgePace *p, int64_t now_us);
void pace_pass_end(PurgePace *p, int64_t now_us, bool leaves_rows);
void pace_batch_begin(PurgePace *p, size_t rows, int64_t now_us);
void pace_batch_check(PurgePace *p, int64_t now_us);
void pace_batch_end(PurgePace *p, int64_t now_us);
void pace_batch_ignore(PurgePace *p); /* its time does not depend on its rows, so fewer would not help */

/* An upper bound on how long the oldest removable row version has waited. */
int64_t pace_lag_us(const PurgePace *p, int64_t now_us);

/* Adds a row to the debt, and returns how long its writer is to wait. */
int64_t pace_take_turn_us(PurgePace *p, int64_t now_us);
STATUS pace_wait(Ctx *cx, PurgePace *p);

/* Before a row is deleted or moved. No latch is held. */
MUST_CHECK static inline Status pace_delete(Ctx *cx, PurgePace *p)
{
    return UNLIKELY(atomic_load_explicit(&p->row_ns, memory_order_relaxed) != 0) ? pace_wait(cx, p) : ST_OK;
}

#endif
