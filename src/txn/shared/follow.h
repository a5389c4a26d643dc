/*
 * txn/shared/follow.h: what a follower waits for before it reads, so that it misses no distributed commit.
 */
#ifndef RDB_TXN_SHARED_FOLLOW_H
#define RDB_TXN_SHARED_FOLLOW_H

#include "txn/txn.h"

/*
 * On a follower that has replayed up to `lsn`: waits until each part of a distributed transaction has ended that was prepared by
 * then. With `staleness_us` above 0, parts younger than that do not count: their commit cannot be older.
 * Returns at once on a leader. Statuses: those of txn_wait_replayed, so ST_WOULD_BLOCK after `timeout_us`, which may be 0.
 */
STATUS txn_wait_parts(Ctx *cx, TxnSystem *ts, Lsn lsn, int64_t staleness_us, int64_t timeout_us);

#endif
