/*
 * access/btree/btree_place.h: reading and setting the position of a B+tree cursor, for a caller that skips entries
 * which it does not need (a skip scan).
 */
#ifndef RDB_ACCESS_BTREE_PLACE_H
#define RDB_ACCESS_BTREE_PLACE_H

#include "access/btree/btree.h"

/* A position in the tree: the gap just before the entry with this key and TID, whether or not that entry exists. */
typedef struct BTreePlace {
    BTreeBytes key;
    uint64_t tid;
} BTreePlace;

/*
 * Compares two positions by key and then by TID. Returns a negative number, zero or a positive number, as memcmp does.
 */
int btree_place_cmp(BTreePlace a, BTreePlace b);

/* Returns whether the cursor scans in descending order. */
bool btree_cursor_is_backward(const BTreeCursor *c);

/*
 * Stores the cursor's current position in *out_place, whose key points into the cursor. Returns false if the cursor has
 * reached its end, or if it is a backward cursor that still stands after all possible keys.
 */
bool btree_cursor_place(const BTreeCursor *c, BTreePlace *out_place);

/*
 * Moves the cursor to `place`, even if it had reached its end. In the cursor's direction, `place` must not lie before
 * the cursor's start.
 */
void btree_cursor_move(BTreeCursor *c, BTreePlace place);

/*
 * Fills the batch with the cursor's next entries, as btree_cursor_next does, but stops before a key of at least
 * `stop_len` bytes. A `stop_len` of 0 sets no limit. After an empty batch, either the cursor is at its end or
 * btree_cursor_place returns that long key. After an error the batch is empty and the cursor has not moved.
 */
STATUS btree_cursor_next_shorter(Ctx *cx, BTreeCursor *c, uint32_t stop_len, BTreeBatch *io_batch);

#endif
