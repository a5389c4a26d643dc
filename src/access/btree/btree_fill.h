/*
 * access/btree/btree_fill.h: hints about a B+tree's keys, which decide how a full node is split or deduplicated.
 */
#ifndef RDB_ACCESS_BTREE_FILL_H
#define RDB_ACCESS_BTREE_FILL_H

#include "access/btree/btree.h"

/*
 * Declares that new keys mostly follow the ones inserted before, in one or a few places of the tree. All inserts
 * through this handle then split nodes as with BTreeRun.bulk, which leaves them fuller. Call it before other threads
 * have the handle.
 */
void btree_expect_ascending(BTree *t);

/*
 * Declares that the index is not unique, so that a full leaf is deduplicated (btree_shared.h) as soon as that saves
 * space. Without this hint most keys of the leaf must repeat, so the two versions of rows that have just moved do not
 * cause deduplication. Call it before other threads have the handle.
 */
void btree_expect_repeats(BTree *t);

#endif
