/*
 * txn/undo/versions_spill.h: latching a table page together with its version table, whose entries may be in the spill file. Private to txn/.
 */
#ifndef RDB_TXN_VERSIONS_SPILL_H
#define RDB_TXN_VERSIONS_SPILL_H

#include "txn/txn_int.h"

STATUS versions_spill_open(Ctx *cx, TxnSystem *ts);
void versions_spill_close(TxnSystem *ts);     /* every version table has been freed */
uint64_t versions_file_used(TxnSystem *ts);   /* bytes */
uint64_t versions_spill_count(TxnSystem *ts); /* how often a table has left memory */

/* Like buf_fix and buf_fix_versions; the entries of the page's version table are in memory until the unfix. No latch is held. */
STATUS table_page_fix(Ctx *cx, TxnSystem *ts, PageId page, ObjId object, LatchMode mode, BufFrame **out_frame);
STATUS table_page_fix_versions(Ctx *cx, TxnSystem *ts, PageId page, BufFrame **out_frame);

/* Reads spilled entries back. The page is latched in either mode; `v` may be NULL. Never fails for memory_limit or disk space. */
STATUS versions_load(Ctx *cx, TxnSystem *ts, PageVersions *v);
/* Spills tables until the rest fits the limit. A writer calls it before each change, with no latch held. Statuses: those of the file. */
STATUS versions_make_room(Ctx *cx, TxnSystem *ts);

/* For versions.c, under the exclusive latch: the arrays have been allocated or freed; the table is about to be freed. */
void versions_requeue(TxnSystem *ts, PageVersions *v);
void versions_drop_copy(TxnSystem *ts, PageVersions *v);

#endif
