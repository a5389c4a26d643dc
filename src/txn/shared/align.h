/*
 * txn/shared/align.h: timestamps at which the order of a group's log agrees with the shared timestamps.
 * txn/distributed.h defines the terms. A *part* is the share of a distributed transaction in one group.
 *
 * A timestamp is *aligned* in a group if each distributed transaction has its shared timestamp and its arrival there on
 * the same side of it. A snapshot at it is a prefix of that group's log, and agrees with the other groups too.
 */
#ifndef RDB_TXN_SHARED_ALIGN_H
#define RDB_TXN_SHARED_ALIGN_H

#include "txn/txn.h"

/* A `patience_us` that never runs out. */
#define ALIGN_WITHOUT_LIMIT INT64_C(-1)

/*
 * Finds, on a leader, an aligned timestamp that is published and not below `least`. It waits until no transaction is
 * marked, and delays new marks meanwhile, but not while a part is in doubt. Returns ST_WOULD_BLOCK, without an error
 * message, if it has waited for `patience_us` or a part has been prepared for longer.
 */
STATUS txn_align(Ctx *cx, TxnSystem *ts, Ts least, int64_t patience_us, Ts *out_aligned);

/*
 * Raises a follower's published timestamp to `aligned`, so that txn_read_at can read there. The follower must have
 * replayed all that its leader had logged when it reached `aligned`.
 */
void txn_follow_aligned(TxnSystem *ts, Ts aligned);

/*
 * Returns whether a snapshot that the transaction shares with other groups must be aligned. That is so after
 * txn_read_in_log_order, and on a follower.
 */
bool txn_needs_alignment(const Txn *t);

/*
 * Waits until the parts that have events and are prepared now have ended. Their clients may already have heard of their
 * commits.
 */
STATUS txn_await_event_parts(Ctx *cx, TxnSystem *ts);

/*
 * Reserves a range of unique LSNs by appending a WAL record without effect. The LSNs from *out_first to below *out_end
 * lie inside it.
 */
STATUS txn_reserve_lsns(Ctx *cx, TxnSystem *ts, Lsn *out_first, Lsn *out_end);

#endif
