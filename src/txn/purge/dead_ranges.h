/*
 * txn/purge/dead_ranges.h: index scans jump over entries that only older snapshots need.
 *
 * A queue that is read from its head meets the entries of all rows that were deleted since the oldest snapshot. Scans remember such
 * stretches of an index in memory, so that each entry is looked at about once (SNAPSHOTS.md).
 */
#ifndef RDB_TXN_DEAD_RANGES_H
#define RDB_TXN_DEAD_RANGES_H

#include "txn/txn.h"

enum { DEAD_SKIP_AFTER = 16 }; /* entries in a row that led to no row: then a scan calls txn_skip_dead */

/*
 * Moves a cursor on `index` past the entries that come next, as far as commits that the snapshot sees have deleted their rows. The gate
 * is raised as if the rows had been read. Statuses: those of btree_cursor_next and txn_fetch; the cursor is then of no further use.
 */
STATUS txn_skip_dead(Ctx *cx, Txn *t, TxnTable *tb, BTree *index, BTreeCursor *cursor);

#endif
