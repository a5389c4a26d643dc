/*
 * txn/clock_watch.c: see clock_watch.h.
 */
#include "txn/clock_watch.h"

#include "storage/archive/clock_log.h"
#include "txn/commit_record.h"
#include "txn/distributed.h"
#include "txn/replay/replay_int.h"

/* Groups raise each other's timestamps, so among them the tolerance must cover the usual skew of their clocks. */
enum { TOLERANCE_US = 1000000, GROUPS_TOLERANCE_US = 10000000 };

void txn_watch_clock(Ctx *cx, TxnSystem *ts)
{
    const int64_t newest_us = commit_ts_time(txn_published(ts)); /* before the clock, which a later commit would pass */
    if (LIKELY(newest_us - os_wall_us() <= TOLERANCE_US && !clock_log_is_unsettled(ts->store)) || txn_is_follower(ts)) {
        return;
    }
    spin_lock(&ts->commit_lock);
    const bool has_groups = ts->shared.wanted != 0;
    spin_unlock(&ts->commit_lock);
    clock_log_compare(cx, ts->store, newest_us, has_groups ? GROUPS_TOLERANCE_US : TOLERANCE_US);
}
