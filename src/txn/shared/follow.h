/*
 * txn/shared/follow.h: what a follower waits for before it reads, so that it misses no distributed commit.
 */
#ifndef RDB_TXN_SHARED_FOLLOW_H
#define RDB_TXN_SHARED_FOLLOW_H

#include "txn/txn.h"

/*
 * Waits, on a follower that has replayed up to `lsn`, until every part of a distributed transaction that was prepared
 * by then has ended. If `staleness_us` is above 0, younger parts do not count, since their commit cannot be older. It
 * returns at once on a leader. Fails as txn_wait_replayed does, so with ST_WOULD_BLOCK after `timeout_us`, which may be
 * 0 but not negative.
 */
STATUS txn_wait_parts(Ctx *cx, TxnSystem *ts, Lsn lsn, int64_t staleness_us, int64_t timeout_us);

#endif
