/*
 * txn/shared/birth.h: since when a row exists.
 */
#ifndef RDB_TXN_SHARED_BIRTH_H
#define RDB_TXN_SHARED_BIRTH_H

#include "txn/txn.h"

/*
 * For a row that the transaction sees and that has never been updated: the least snapshot that sees it. TS_NONE if all snapshots
 * do, or if the row is the transaction's own.
 */
STATUS txn_row_birth(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, Ts *out_birth);

#endif
