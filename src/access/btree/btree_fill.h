/*
 * access/btree/btree_fill.h: how full splits leave the nodes of a B+tree.
 */
#ifndef RDB_ACCESS_BTREE_FILL_H
#define RDB_ACCESS_BTREE_FILL_H

#include "access/btree/btree.h"

/*
 * New keys mostly follow the ones inserted before, in one or a few places of the tree. All inserts through this handle then
 * split as BTreeRun.bulk does. To be called before other threads have the handle.
 */
void btree_expect_ascending(BTree *t);

/*
 * The index is not unique, so a full leaf takes the shared form as soon as that pays. Otherwise most of its keys must
 * repeat, and the two versions of rows that have just moved leave it plain. To be called as the function above.
 */
void btree_expect_repeats(BTree *t);

#endif
