/*
 * txn/replay/conflict.c: between the leader's purge and the followers' snapshots.
 *
 * A follower has its own versions, so the leader may forget its own at any time. What a follower cannot keep is what purge takes out of
 * the pages: deleted rows, their index entries, long values and dropped objects. The leader logs a HORIZON before that (R3). To
 * make conflicts rare it also counts the followers' oldest snapshot as one of its own.
 */
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "txn/purge/purge.h"
#include "txn/replay/replay_int.h"

enum { READERS_LOOK_US = 2000, GRACE_LOOK_US = 100 };
#define THROTTLE_BYTES (UINT64_C(256) << 20)

/* ---- on the leader ---- */

/* Relaxed, here and in follower_floor: a floor that comes late only costs a conflict. */
void txn_set_follower_floor(TxnSystem *ts, Ts floor)
{
    ASSERT(txn_is_replicated(ts));
    atomic_store_explicit(&ts->replayer->floor, floor.v, memory_order_relaxed);
}

uint64_t follower_floor(const TxnSystem *ts)
{
    return ts->replayer != NULL && !txn_is_follower(ts)
               ? atomic_load_explicit(&ts->replayer->floor, memory_order_relaxed)
               : 0;
}

void txn_set_followers_replayed(TxnSystem *ts, Lsn replayed)
{
    const Lsn end = wal_end(ts->store);
    store_set_throttle(ts->store, lsn_lt(replayed, end) && end.v - replayed.v > THROTTLE_BYTES);
}

Status horizon_announce(Ctx *cx, TxnSystem *ts, uint64_t horizon)
{
    uint8_t body[sizeof horizon];
    if (ts->replayer == NULL || horizon <= ts->replayer->announced || PLANTED("no_horizon")) {
        return ST_OK;
    }
    store_u64(body, horizon);
    TRY(log_record(cx, ts, true, WAL_TXN_HORIZON, 0, TXN_NONE, body,
                   sizeof body)); /* purge makes room on a full disk */
    ts->replayer->announced = horizon;
    return ST_OK;
}

/* ---- on a follower ---- */

Ts txn_oldest_snapshot(TxnSystem *ts)
{
    Census census;
    census_take(ts, &census);
    VEC_DONE(&census.old);
    return (Ts){census.horizon};
}

void txn_set_replay_delay(TxnSystem *ts, int64_t delay_us)
{
    if (ts->replayer != NULL) {
        atomic_store_explicit(&ts->replayer->delay_us, delay_us, memory_order_relaxed); /* relaxed: a setting */
    }
}

void txn_hurry_replay(TxnSystem *ts, bool hurries)
{
    ASSERT(txn_is_replicated(ts));
    atomic_store(&ts->replayer->promoting, hurries);
}

int64_t txn_replay_deadline_us(TxnSystem *ts)
{
    Replayer *r = ts->replayer;
    const int64_t delay_us = atomic_load_explicit(&r->delay_us, memory_order_relaxed); /* relaxed: a setting */
    if (r->blocked_since_us == 0) {
        r->blocked_since_us = os_monotonic_us();
    }
    return atomic_load(&r->promoting) ? r->blocked_since_us : delay_us < 0 ? INT64_MAX : r->blocked_since_us + delay_us;
}

static void readers_have_left(void *arg, EpochNode *node)
{
    Replayer *r = arg;
    (void)node;
    horizon_revoke(r->ts, atomic_load(&r->cancelled_below));
    atomic_store(&r->grace_over, true);
}

/* O1 of horizon.c: a reader that has passed its check still finds everything until it leaves the epoch. */
static Status cancel_snapshots(Ctx *cx, Replayer *r, uint64_t horizon)
{
    TxnSystem *ts = r->ts;
    atomic_store(&r->grace_over, false);
    atomic_store(&r->cancelled_below, horizon); /* first: it chooses the error */
    horizon_invalidate(ts, horizon);
    epoch_retire(ts->epoch, &r->grace, readers_have_left, r);
    for (epoch_poll(ts->epoch); !atomic_load(&r->grace_over); epoch_poll(ts->epoch)) {
        TRY(ctx_poll(cx));
        os_sleep_us(GRACE_LOOK_US);
    }
    return ST_OK;
}

Status replay_horizon(Ctx *cx, TxnSystem *ts, uint64_t horizon)
{
    const uint64_t published = atomic_load_explicit(&ts->published, memory_order_relaxed); /* relaxed: replay's own */
    horizon = MIN(horizon, published);
    while (txn_oldest_snapshot(ts).v < horizon) {
        const int64_t deadline_us = txn_replay_deadline_us(ts);
        if (os_monotonic_us() >= deadline_us) {
            log_line(ts->log, LOG_INFO, "replay: cancelling the snapshots that are older than commit %llu",
                     (unsigned long long)horizon);
            return cancel_snapshots(cx, ts->replayer, horizon);
        }
        TRY(ctx_poll(cx));
        os_sleep_us(READERS_LOOK_US);
    }
    return ST_OK;
}
