/*
 * txn/deferred.h: index entries that wait in memory, to be inserted in the order of their indexes.
 *
 * Only the transaction that made the entries can see their rows, so only its later commands could miss the entries. A
 * caller that defers entries calls txn_write_deferred before its statement ends. So does a caller that starts a
 * statement in the middle of another.
 */
#ifndef RDB_TXN_DEFERRED_H
#define RDB_TXN_DEFERRED_H

#include "txn/txn.h"

/*
 * txn_index_insert without a unique check, now or later. The handles stay open until the entry is written or its row rolled back; a
 * rollback takes back all rows with waiting entries or none.
 */
STATUS txn_index_defer(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, const BTreeEntry *e);
/* After a failure they still wait, for another call or for the rollback of their statement. */
STATUS txn_write_deferred(Ctx *cx, Txn *t);

#endif
