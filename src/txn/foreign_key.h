/*
 * txn/foreign_key.h: what the checks and actions of foreign keys need of transactions.
 */
#ifndef RDB_TXN_FOREIGN_KEY_H
#define RDB_TXN_FOREIGN_KEY_H

#include "txn/txn.h"

/* What a transaction that has one snapshot for all its statements makes of rows committed since. At READ COMMITTED it sees them. */
typedef enum TxnNewerRows {
    TXN_NEWER_SEEN,
    TXN_NEWER_HIDDEN, /* for finding the referenced row, and for a query that fills a table */
    TXN_NEWER_REFUSED, /* seen, but changing one is 40001: for actions such as CASCADE (PostgreSQL's crosscheck snapshot) */
} TxnNewerRows;
/* As txn_fresh_begin, which is the case TXN_NEWER_SEEN; txn_fresh_end ends it. */
MUST_CHECK TxnFresh txn_fresh_begin_with(Txn *t, TxnNewerRows newer);

/*
 * Locks the row with this key of a unique index FOR KEY SHARE. It sees as TXN_NEWER_HIDDEN does, so it never waits for an insert.
 * *out_locked false: there is no such row, or it changed during a wait and only a new search can tell. Statuses: those of txn_lock_row.
 * `in_savepoint`: a rollback may release the lock, so a SERIALIZABLE transaction has to record the read.
 */
STATUS txn_lock_key(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, BTreeBytes key, bool in_savepoint, bool *out_locked);

#endif
