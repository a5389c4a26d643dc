/*
 * txn/purge/dead_ranges.h: letting index scans skip entries that only older snapshots need.
 *
 * A queue that is read from its head meets the entries of all rows that were deleted since the oldest snapshot. Scans
 * remember such stretches of an index in memory, so that each entry is looked at about once (SNAPSHOTS.md).
 */
#ifndef RDB_TXN_DEAD_RANGES_H
#define RDB_TXN_DEAD_RANGES_H

#include "txn/txn.h"

/* A scan calls txn_skip_dead after so many consecutive entries have led to no row. */
enum { DEAD_SKIP_AFTER = 16 };

/*
 * Advances a cursor on `index` past the next entries, as long as their rows were deleted by commits that the snapshot
 * sees, and remembers that range for later scans. It raises the gate as if the rows had been read, and does nothing on
 * a follower. Fails as btree_cursor_next or txn_fetch does; the cursor is then unusable.
 */
STATUS txn_skip_dead(Ctx *cx, Txn *t, TxnTable *tb, BTree *index, BTreeCursor *cursor);

#endif
