/*
 * txn/index_merge.h: adding the entries of existing rows to an index that writers already maintain.
 */
#ifndef RDB_TXN_INDEX_MERGE_H
#define RDB_TXN_INDEX_MERGE_H

#include "txn/txn.h"

/*
 * Inserts entries, strictly ascending by key and TID, of committed rows that t's snapshot sees; that snapshot keeps purge away from the
 * rows until their entries are in place (N1). An entry that is already there is skipped. The entries belong to their rows, not to t: they
 * have no undo, nobody waits for t because of them, and they stay when t aborts.
 *
 * With `unique`, ST_UNIQUE_VIOLATION (no error text) says that two committed rows have one of the keys; *out_duplicate is the row of the
 * entry with that key. Waits for transactions that decide this. ST_SNAPSHOT_TOO_OLD: the snapshot was cancelled.
 */
STATUS txn_index_merge(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, const BTreeEntry *entries, uint32_t n, bool unique,
                       Tid *out_duplicate);

#endif
