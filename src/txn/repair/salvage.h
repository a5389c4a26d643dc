/*
 * txn/repair/salvage.h: the transaction system's part in the salvage of a damaged store (storage/salvage/salvage.h). No
 * other thread may use the system meanwhile.
 */
#ifndef RDB_TXN_SALVAGE_H
#define RDB_TXN_SALVAGE_H

#include "txn/txn.h"

/*
 * Prepares the transaction system for a salvage, right after txn_open. It reports up to when commits are kept, drops
 * the pending cleanup and the prepared transactions that refer to pages newer than the log, and then makes those pages
 * readable.
 */
STATUS txn_salvage_begin(Ctx *cx, TxnSystem *ts);
/*
 * Rolls back, and reports, the prepared transactions that have changed or locked rows of a table that is to be
 * replaced.
 */
STATUS txn_salvage_release_table(Ctx *cx, TxnSystem *ts, ObjId table);

#endif
