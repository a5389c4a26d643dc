/*
 * access/btree/btree_builder.h: btree_build for a caller that pushes runs of one key, or whole leaves. Private to access/.
 */
#ifndef RDB_ACCESS_BTREE_BUILDER_H
#define RDB_ACCESS_BTREE_BUILDER_H

#include "access/btree/btree_node.h"

typedef struct Builder BTreeBuilder;

/* As btree_build. `fill` adds all entries, in ascending order. */
typedef Status BTreeFill(void *arg, Ctx *cx, BTreeBuilder *b);
STATUS btree_build_with(Ctx *cx, BTree *t, BTreeFill *fill, void *arg, BTreeBuilt *out);

STATUS btree_builder_add_run(Ctx *cx, BTreeBuilder *b, const BTreeEntry *entries, uint32_t n); /* of one key */
/*
 * Takes a sound leaf with its fences, which lie between the earlier and the later entries. If *out_taken is false, the
 * caller adds its entries instead.
 */
STATUS btree_builder_add_leaf(Ctx *cx, BTreeBuilder *b, const Node *leaf, bool *out_taken);

#endif
