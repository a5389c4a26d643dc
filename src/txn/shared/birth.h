/*
 * txn/shared/birth.h: the timestamp from which a row is visible.
 */
#ifndef RDB_TXN_SHARED_BIRTH_H
#define RDB_TXN_SHARED_BIRTH_H

#include "txn/txn.h"

/*
 * Finds the oldest snapshot that sees the insert of row `tid`. The transaction must see the row, which must never have
 * been updated. *out_birth is TS_NONE if all snapshots see the row, or if it is the transaction's own.
 */
STATUS txn_row_birth(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, Ts *out_birth);

#endif
