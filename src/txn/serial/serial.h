/*
 * txn/serial/serial.h: what a SERIALIZABLE transaction has to be told of its reads. serial/README.md has the argument.
 *
 * Key idea (Neumann, Mühlbauer, Kemper: Fast Serializable Multi-Version Concurrency Control for Main-Memory Database Systems, SIGMOD 2015):
 * the transaction reads by its snapshot and records what it asked for. Its commit looks for serializable transactions that have changed
 * those reads since the snapshot. It takes a place before them in the serial order, or fails with ST_SERIALIZATION_FAILURE.
 *
 * Recording cannot fail: past TxnConfig.read_set_bytes, or without memory, more is recorded than was read. Arguments are copied. The
 * caller holds a lock on the table. Without txn_records_reads nothing is recorded.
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

/*
 * Before the first serializable transaction: all that read this system's rows run in it, so there are no followers and no other
 * groups. Without this call the serial order is the order of commits, and one conflict fails a writer.
 */
void txn_allow_reordering(TxnSystem *ts);

typedef struct TxnSerialModes {
    bool read_only;  /* it will change nothing that others can see */
    bool deferrable; /* other transactions fail rather than take a place before its snapshot */
} TxnSerialModes;
/* Before the first statement. */
void txn_set_serial_modes(Txn *t, TxnSerialModes modes);
/*
 * Takes the snapshot of a read-only, deferrable transaction, which then records nothing. It waits while a prepared transaction
 * has a place before a commit. Does nothing for other transactions. Statuses: interrupts.
 */
STATUS txn_await_safe_snapshot(Ctx *cx, Txn *t);
/* The transaction reads the newest rows without recording that, under locks that keep writers out. */
void txn_read_unrecorded(Txn *t);
/* Writers are about to stop using a table's or an index's storage, which the reads of ended transactions may name. */
void txn_retire_storage(Txn *t);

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
