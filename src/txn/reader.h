/*
 * txn/reader.h: reading what a transaction sees on other threads, for parallel workers.
 *
 * Reads change a Txn: they raise its gate and cache what they last found in undo. So each thread reads through a Txn of
 * its own, a *reader*, which borrows the transaction's snapshot. Between txn_reader_begin and txn_reader_end, a reader
 * may be passed to txn_scan_page, txn_fetch_stamped, txn_fetch_overflow and the functions that ask about the snapshot.
 * The transaction itself must do nothing meanwhile.
 */
#ifndef RDB_TXN_READER_H
#define RDB_TXN_READER_H

#include "txn/txn.h"

/* Allocates a reader from cx->budget, and gives it the current snapshot of `t` as txn_reader_begin does. */
STATUS txn_reader_new(Ctx *cx, const Txn *t, Txn **out_reader);

/* Frees a reader, which may be NULL. `budget` is the one from which txn_reader_new allocated it. */
void txn_reader_free(Budget *budget, Txn *reader);

/* Gives the reader the current id, snapshot and command number of `t`. The transaction's own thread calls it. */
void txn_reader_begin(Txn *reader, const Txn *t);

/*
 * Passes the commits that the reader has seen back to `t`, and raises the gate of `t` to them. The transaction's own
 * thread calls it.
 */
void txn_reader_end(const Txn *reader, Txn *t);

#endif
