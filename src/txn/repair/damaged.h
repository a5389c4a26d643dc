/*
 * txn/repair/damaged.h: what rollback, recovery and purge do about damaged pages. Private to txn.
 *
 * On entry to a function that handles a failure, cx->err holds the error that the damage caused. The function logs and
 * clears it when it returns ST_OK. The caller must hold no latch.
 */
#ifndef RDB_TXN_DAMAGED_H
#define RDB_TXN_DAMAGED_H

#include "storage/pool/damage.h"
#include "txn/txn_int.h"

/* Flag of WAL_TXN_SKIPPED: the body is the number of an overflow chain, and not the LSN of one record. */
enum { SKIPPED_CHAIN = 1 };

/*
 * Sets aside (marks as lost) an unreadable table page that holds uncommitted changes, so that these never become
 * visible, and frees its version table. If the page can be read after all, the damage is elsewhere, and its status is
 * returned. A follower succeeds only if its leader has set the page aside.
 */
STATUS damaged_give_up_page(Ctx *cx, TxnSystem *ts, PageId page, ObjId table);

/*
 * Puts a damaged page on the sweep list if its version table shows deleted rows, since those keep their index entries.
 * Outside recovery it precedes damaged_give_up_page, without the undo mutex. It leaves cx->err as it is.
 */
STATUS damaged_list_deletes(Ctx *cx, TxnSystem *ts, PageId page);

/*
 * Skips an undo record whose undoing has met damage: sets the page of a row change aside, and logs WAL_TXN_SKIPPED in
 * place of a compensation record. ST_OK means that the rollback may go on. The undo of an index insert cannot be
 * skipped, and returns the original error.
 */
STATUS damaged_skip_undo(Ctx *cx, Txn *t, const UndoRec *rec);

/*
 * Gives up purging a deleted row for now. The row keeps its delete mark and loses its version, so that nobody sees it
 * and purge goes on; the sweep of the next start tries again. It logs a warning only if *io_said is false, and sets it.
 */
STATUS damaged_leave_row(Ctx *cx, TxnSystem *ts, const DeadRow *row, bool *io_said);

/* Frees the page's version table, whatever it holds. The page is not read, and no latch is held. */
STATUS damaged_drop_versions(Ctx *cx, TxnSystem *ts, PageId page);

#endif
