/*
 * access/btree/btree_place.h: where a cursor stands, for a caller that moves the cursor past entries which it need not
 * deliver.
 */
#ifndef RDB_ACCESS_BTREE_PLACE_H
#define RDB_ACCESS_BTREE_PLACE_H

#include "access/btree/btree.h"

/* The gap just before the entry with this key and TID, whether or not there is one. */
typedef struct BTreePlace {
    BTreeBytes key;
    uint64_t tid;
} BTreePlace;

int btree_place_cmp(BTreePlace a, BTreePlace b);
bool btree_cursor_is_backward(const BTreeCursor *c);
/* The place's bytes belong to the cursor. False: the cursor is at its end, or stands behind all possible keys. */
bool btree_cursor_place(const BTreeCursor *c, BTreePlace *out_place);
/*
 * Moves the cursor to the place, even if it had reached its end. In the cursor's direction, the place must not lie
 * before the cursor's start.
 */
void btree_cursor_move(BTreeCursor *c, BTreePlace place);
/*
 * As btree_cursor_next, but stops before a key of at least `stop_len` bytes; 0: before none. After an empty batch the
 * cursor is at its end, or btree_cursor_place has that key.
 */
STATUS btree_cursor_next_shorter(Ctx *cx, BTreeCursor *c, uint32_t stop_len, BTreeBatch *io_batch);

#endif
