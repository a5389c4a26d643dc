/*
 * txn/losers/losers.h: rolling back, in the background, what a crash or a former leader left unfinished.
 *
 * Such a transaction is a *loser*, as in ARIES. A large one stays a running writer after the start, so others read the
 * versions before its changes, and wait only for its rows. It holds no table locks: the functions here stand in for
 * them.
 */
#ifndef RDB_TXN_LOSERS_H
#define RDB_TXN_LOSERS_H

#include "txn/txn.h"

/* Returns whether any loser is still being rolled back. It costs one atomic load. */
bool txn_has_losers(const TxnSystem *ts);

/*
 * Waits until all losers are rolled back. After a promotion it must precede every table lock that conflicts with ROW
 * EXCLUSIVE or waits for writers. Fails for an interrupt or with ST_CRASH_SHUTDOWN.
 */
STATUS txn_wait_losers(Ctx *cx, TxnSystem *ts);

/*
 * Waits, as for a lock, for each loser that has changed rows of both `table` and `other`, which may be the same. It
 * serves after the start of a single server. Fails as lock_acquire does.
 */
STATUS txn_wait_losers_of(Ctx *cx, TxnSystem *ts, ObjId table, ObjId other, LockWait wait);

#endif
