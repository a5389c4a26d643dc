/*
 * txn/undo/versions_spill.h: latching a table page together with its version table, whose entries may be in the spill
 * file. Private to txn/.
 */
#ifndef RDB_TXN_VERSIONS_SPILL_H
#define RDB_TXN_VERSIONS_SPILL_H

#include "txn/txn_int.h"

/* Initializes the spilling of version tables, and opens the temporary file `versions`. */
STATUS versions_spill_open(Ctx *cx, TxnSystem *ts);

/* Closes the spill file and frees the state. Every version table must have been freed. */
void versions_spill_close(TxnSystem *ts);

/* Returns the bytes of the spill file that are in use. */
uint64_t versions_file_used(TxnSystem *ts);

/* Returns how many times a version table has been spilled. */
uint64_t versions_spill_count(TxnSystem *ts);

/*
 * Pins and latches a table page as buf_fix does, and loads its version table's entries if they were spilled. They stay
 * in memory until the unfix. It may spill other version tables first, so the caller must hold no latch.
 */
STATUS table_page_fix(Ctx *cx, TxnSystem *ts, PageId page, ObjId object, LatchMode mode, BufFrame **out_frame);

/*
 * Latches only the page's version table as buf_fix_versions does, without reading the page, and loads its entries if
 * they were spilled. They stay in memory until the unfix. The caller must hold no latch.
 */
STATUS table_page_fix_versions(Ctx *cx, TxnSystem *ts, PageId page, BufFrame **out_frame);

/*
 * Reads the entries of `v` back from the spill file, if they are there. The page must be latched, in either mode, and
 * `v` may be NULL. It never fails because of memory_limit or disk space.
 */
STATUS versions_load(Ctx *cx, TxnSystem *ts, PageVersions *v);

/*
 * Writes the oldest version tables to the spill file while those in memory exceed their limit, up to a bounded number
 * for each call. A writer calls it before each change, with no latch held. It can fail with the file's I/O errors.
 */
STATUS versions_make_room(Ctx *cx, TxnSystem *ts);

/*
 * Updates the version table's size and membership in the queue of candidates for spilling. versions.c calls it, under
 * the exclusive latch, after it has allocated or freed the table's arrays.
 */
void versions_requeue(TxnSystem *ts, PageVersions *v);

/*
 * Releases the version table's space in the spill file, if it has any. versions.c calls it, under the exclusive latch,
 * before it frees the table.
 */
void versions_drop_copy(TxnSystem *ts, PageVersions *v);

#endif
