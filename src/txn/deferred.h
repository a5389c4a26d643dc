/*
 * txn/deferred.h: buffering index entries in memory, so that they are inserted in the order of their indexes.
 *
 * Only the transaction that made the entries can see their rows, so only its later commands could miss the entries. A
 * caller that defers entries calls txn_write_deferred before its statement ends. So does a caller that starts a
 * statement in the middle of another.
 */
#ifndef RDB_TXN_DEFERRED_H
#define RDB_TXN_DEFERRED_H

#include "txn/txn.h"

/*
 * Buffers an index entry that needs no unique check, to be inserted later as by txn_index_insert. All buffered entries
 * are inserted at once if the buffer is full, memory is short or the key is too long.
 *
 * The handles must stay open until the entry is written or its row is rolled back. A rollback must undo either all rows
 * with buffered entries or none.
 */
STATUS txn_index_defer(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, const BTreeEntry *e);

/*
 * Inserts all buffered entries into their indexes, in key order. After a failure they stay buffered, for another call
 * or for the rollback of their statement.
 */
STATUS txn_write_deferred(Ctx *cx, Txn *t);

#endif
