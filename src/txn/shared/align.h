/*
 * txn/shared/align.h: where the order of a group's log has to agree with the shared timestamps.
 *
 * A timestamp is *aligned* in a group if each distributed transaction has its shared timestamp and its arrival there on
 * the same side of it. A snapshot at it is a prefix of that group's log, and agrees with the other groups too.
 */
#ifndef RDB_TXN_SHARED_ALIGN_H
#define RDB_TXN_SHARED_ALIGN_H

#include "txn/txn.h"

/*
 * On a leader: finds an aligned timestamp that is published and not below `least`. It waits until no transaction is
 * marked, and delays new marks meanwhile, but not while a part is in doubt. ST_WOULD_BLOCK, with no error recorded: it
 * has waited for `patience_us`, or a part has been prepared for longer.
 */
#define ALIGN_WITHOUT_LIMIT INT64_C(-1)
STATUS txn_align(Ctx *cx, TxnSystem *ts, Ts least, int64_t patience_us, Ts *out_aligned);
/* On a follower that has replayed all that its leader had logged when it reached `aligned`: allows txn_read_at there. */
void txn_follow_aligned(TxnSystem *ts, Ts aligned);
/* Must a snapshot that the transaction shares with other groups be aligned? True after txn_read_in_log_order, and on a follower. */
bool txn_needs_alignment(const Txn *t);

/* Waits until the parts with events that are prepared now have ended. Their clients may have heard of their commits. */
STATUS txn_await_event_parts(Ctx *cx, TxnSystem *ts);

/* Appends a record without effect. The LSNs from *out_first to below *out_end lie inside it. */
STATUS txn_reserve_lsns(Ctx *cx, TxnSystem *ts, Lsn *out_first, Lsn *out_end);

#endif
