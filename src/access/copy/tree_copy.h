/*
 * access/copy/tree_copy.h: copying an index for the copy of its table. No key is computed.
 *
 * A plain leaf whose entries keep their order and length is taken whole, with the new TIDs written into it.
 *
 * The entries of one key are ordered by TID, and the copy's pages need not be in the order of the original's. So they
 * are sorted again, a bounded number at a time. An entry is *late* if it belongs before one of an earlier batch. The
 * tree is built without those, and a second pass, which forms the same batches, inserts them.
 */
#ifndef RDB_ACCESS_COPY_TREE_COPY_H
#define RDB_ACCESS_COPY_TREE_COPY_H

#include "access/btree/btree.h"
#include "access/copy/tid_map.h"

/*
 * Fills the empty tree `to` with those entries of `from` whose rows are in `map`, with their TIDs translated by the
 * map. Others may change `from` meanwhile, except for those entries. The copy writes no undo, so `to` must be a tree
 * that a rollback drops.
 */
STATUS tree_copy(Ctx *cx, BTree *from, TidMap *map, BTree *to);

#endif
