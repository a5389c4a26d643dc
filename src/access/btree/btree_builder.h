/*
 * access/btree/btree_builder.h: bulk loading of a B+tree by a caller that pushes runs of one key, or whole leaves. It
 * is private to access/.
 */
#ifndef RDB_ACCESS_BTREE_BUILDER_H
#define RDB_ACCESS_BTREE_BUILDER_H

#include "access/btree/btree_node.h"

typedef struct Builder BTreeBuilder;

/* Adds all entries of the new tree to `b`, in ascending order. */
typedef Status BTreeFill(void *arg, Ctx *cx, BTreeBuilder *b);

/*
 * Bulk-loads the empty tree `t`, as btree_build does, with the entries that `fill` adds to the builder. *out receives
 * the number of entries, the number of pages and the height.
 */
STATUS btree_build_with(Ctx *cx, BTree *t, BTreeFill *fill, void *arg, BTreeBuilt *out);

/* Appends `n` entries to the tree that is being built. They all have the same key, and their TIDs ascend. */
STATUS btree_builder_add_run(Ctx *cx, BTreeBuilder *b, const BTreeEntry *entries, uint32_t n);

/*
 * Appends a copy of a whole leaf, with its fence keys, to the tree that is being built. The leaf must be valid and have
 * a high fence, and its fences must lie between the earlier and the later entries. Sets *out_taken to false if the leaf
 * does not begin where the previous one ends; the caller then adds its entries one by one.
 */
STATUS btree_builder_add_leaf(Ctx *cx, BTreeBuilder *b, const Node *leaf, bool *out_taken);

#endif
