/*
 * txn/repair/salvage.h: the part of transactions in the salvage of a damaged store (storage/salvage/salvage.h). Nobody else is at work.
 */
#ifndef RDB_TXN_SALVAGE_H
#define RDB_TXN_SALVAGE_H

#include "txn/txn.h"

/*
 * Right after txn_open. Reports up to when commits are kept, lets go of all that refers to pages newer than the log, and
 * then makes those pages readable.
 */
STATUS txn_salvage_begin(Ctx *cx, TxnSystem *ts);
/* Rolls back, and reports, the prepared transactions that have changed or locked rows of a table that is to be replaced. */
STATUS txn_salvage_release_table(Ctx *cx, TxnSystem *ts, ObjId table);

#endif
