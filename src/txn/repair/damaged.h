/*
 * txn/repair/damaged.h: what rollback, recovery and purge do about damaged pages. Private to txn.
 *
 * In all functions cx->err holds the error that the damage gave. It is logged and cleared when they return ST_OK. No
 * latch may be held.
 */
#ifndef RDB_TXN_DAMAGED_H
#define RDB_TXN_DAMAGED_H

#include "storage/pool/damage.h"
#include "txn/txn_int.h"

/* Flag of WAL_TXN_SKIPPED: the body is the number of an overflow chain, and not the LSN of one record. */
enum { SKIPPED_CHAIN = 1 };

/*
 * A table page that holds uncommitted changes cannot be read: sets it aside, so that these never show, and frees its
 * version table. If the page can be read, the damage is elsewhere, and its status is returned.
 */
STATUS damaged_give_up_page(Ctx *cx, TxnSystem *ts, PageId page, ObjId table);
/*
 * Precedes that outside of recovery, without the undo mutex. Puts the page on the sweep list if it has deleted rows, since
 * those keep their index entries (V5). It leaves cx->err as it is.
 */
STATUS damaged_list_deletes(Ctx *cx, TxnSystem *ts, PageId page);
/* Undoing the record has failed. ST_OK: it is safe to leave it out, and the log says that it was. */
STATUS damaged_skip_undo(Ctx *cx, Txn *t, const UndoRec *rec);
/*
 * A deleted row cannot be purged. It keeps its delete mark and loses its version, so that nobody sees it and purge goes
 * on; the sweep of the next start tries again. Logs only if *io_said is false, and sets it.
 */
STATUS damaged_leave_row(Ctx *cx, TxnSystem *ts, const DeadRow *row, bool *io_said);

/* Frees the page's version table, whatever it holds. The page is not read, and no latch is held. */
STATUS damaged_drop_versions(Ctx *cx, TxnSystem *ts, PageId page);

#endif
