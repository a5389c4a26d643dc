/*
 * txn/reader.h: reading what a transaction sees, on other threads.
 *
 * Reads change a Txn: they raise its gate and keep what they last found in undo. So each thread reads through a Txn of its
 * own, which borrows the transaction's snapshot. It is good for txn_scan_page, txn_fetch_stamped, txn_fetch_overflow and the
 * questions about the snapshot, between txn_reader_begin and txn_reader_end. The transaction does nothing meanwhile.
 */
#ifndef RDB_TXN_READER_H
#define RDB_TXN_READER_H

#include "txn/txn.h"

STATUS txn_reader_new(Ctx *cx, const Txn *t, Txn **out_reader);
void txn_reader_free(Budget *budget, Txn *reader); /* the budget of that Ctx; NULL is allowed */
/* Both by the transaction's thread. The end raises the transaction's gate to the commits that the reader has met. */
void txn_reader_begin(Txn *reader, const Txn *t);
void txn_reader_end(const Txn *reader, Txn *t);

#endif
