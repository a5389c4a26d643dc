/*
 * txn/clock_watch.h: notices a wall clock that is behind the newest commit (storage/archive/clock_log.h).
 */
#ifndef RDB_TXN_CLOCK_WATCH_H
#define RDB_TXN_CLOCK_WATCH_H

#include "txn/txn.h"

/*
 * Compares the clock with the newest commit timestamp, and records a doubtful period if it is behind. Each commit that
 * writes calls it. So does the background work whose results are later looked up by time, because a clock can be set
 * back and catch up without a commit. It does nothing in a follower, and takes no lock while the clock is right.
 */
void txn_watch_clock(Ctx *cx, TxnSystem *ts);

#endif
