/*
 * txn/serial/serial.h: what a SERIALIZABLE transaction has to be told of its reads. serial/README.md has the argument.
 *
 * Key idea (Neumann, Mühlbauer, Kemper: Fast Serializable Multi-Version Concurrency Control for Main-Memory Database Systems, SIGMOD 2015):
 * the transaction reads by its snapshot and records what it asked for. If it has changed anything, its commit checks that no serializable
 * transaction has committed a change to those reads since the snapshot, and fails with ST_SERIALIZATION_FAILURE otherwise.
 *
 * Recording cannot fail: past TxnConfig.read_set_bytes, or without memory, more is recorded than was read. Arguments are copied. The
 * caller holds a lock on the table. All of it requires txn_records_reads.
 */
#ifndef RDB_TXN_SERIAL_H
#define RDB_TXN_SERIAL_H

#include "txn/txn.h"

/* A set of physical columns. Columns 64 apart share a bit. A read of none has only learned that the row exists. */
typedef uint64_t TxnColumns;
#define TXN_ALL_COLUMNS UINT64_MAX

static inline TxnColumns txn_column(uint16_t column)
{
    return UINT64_C(1) << (column % 64);
}

bool txn_records_reads(const Txn *t);
/* Before the first statement: the transaction will change nothing that others can see, so it records and validates nothing. */
void txn_forgo_validation(Txn *t);

/* These columns of a row were read. */
void txn_read_row(Txn *t, const TxnTable *tb, Tid tid, TxnColumns columns);
/* A range of an index was read, which is to get no new entries. The rows that it led to need txn_read_row. */
void txn_read_keys(Txn *t, const BTree *index, const BTreeRange *range);
/* These columns were read of all rows that pass the predicates (AND; none: of every row). The predicates' columns are among them. */
void txn_read_table(Txn *t, const TxnTable *tb, const HeapShape *shape, const HeapPredicate *preds, unsigned n_preds,
                    TxnColumns columns);

#endif
