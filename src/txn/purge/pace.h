/*
 * txn/purge/pace.h: throttling the writers that make dead rows faster than purge frees them.
 *
 * Key idea: purge frees in one batch what has died during the batch before, and measures its time for a row. Each
 * delete or move of a row adds that time to a debt, which shrinks as time passes, somewhat slower than purge works.
 * While the debt exceeds a few seconds, the writers wait. No debt is kept while batches are short, so rows that an old
 * snapshot keeps slow nobody.
 *
 * All atomics are relaxed, because they are only measurements.
 */
#ifndef RDB_TXN_PURGE_PACE_H
#define RDB_TXN_PURGE_PACE_H

#include "base/ctx.h"

/* The state of the throttle. It starts as zeros, and its times are monotonic. */
typedef struct PurgePace {
    _Atomic int64_t row_ns;       /* what a row adds to the debt; 0: none is kept */
    _Atomic int64_t until_us;     /* row_ns expires then, unless purge renews it */
    _Atomic int64_t next_turn_ns; /* when the debt will be gone */
    _Atomic int64_t lag_since_us; /* what was committed later may be unpurged; 0 after a pass that left no rows */
    _Atomic int64_t batch_began_us;
    _Atomic int64_t batch_rows; /* 0: no batch is being measured */
    int64_t last_pass_us;       /* the duration of the last pass; purge_mutex guards it and the next */
    int64_t pass_began_us;
} PurgePace;

/* Records that a pass of purge begins, and starts to measure the lag unless that is being measured already. */
void pace_pass_begin(PurgePace *p, int64_t now_us);

/* Records the duration of the pass that has ended, and resets the lag to 0 unless the pass `leaves_rows` unpurged. */
void pace_pass_end(PurgePace *p, int64_t now_us, bool leaves_rows);

/* Starts to time a batch of `rows` dead rows. */
void pace_batch_begin(PurgePace *p, size_t rows, int64_t now_us);

/*
 * Raises the cost of a row to what the running batch has taken so far, and renews the throttle. Purge's thread calls it
 * often, also while it waits for the pass of a VACUUM.
 */
void pace_batch_check(PurgePace *p, int64_t now_us);

/* Ends the timing of a batch, and sets the cost of a row to what it measured, or to 0 if the batch was short. */
void pace_batch_end(PurgePace *p, int64_t now_us);

/*
 * Stops timing the running batch without using the result. It is for a batch whose time does not depend on its rows, so
 * that throttling would not help.
 */
void pace_batch_ignore(PurgePace *p);

/* Returns an upper bound on how long the oldest removable row version has waited for purge. */
int64_t pace_lag_us(const PurgePace *p, int64_t now_us);

/*
 * Adds the cost of one row to the debt, and returns how long its writer is to wait. It does not wait itself. An expired
 * throttle is turned off.
 */
int64_t pace_take_turn_us(PurgePace *p, int64_t now_us);

/* Adds the cost of one row to the debt, and sleeps as long as pace_take_turn_us says. Fails only for an interrupt. */
STATUS pace_wait(Ctx *cx, PurgePace *p);

/*
 * Throttles a writer that is about to delete or move a row, if purge is behind; otherwise it returns at once. The
 * caller must hold no latch.
 */
MUST_CHECK static inline Status pace_delete(Ctx *cx, PurgePace *p)
{
    return UNLIKELY(atomic_load_explicit(&p->row_ns, memory_order_relaxed) != 0) ? pace_wait(cx, p) : ST_OK;
}

#endif
