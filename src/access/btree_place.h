/*
 * access/btree_place.h: where a cursor stands, for who moves it past entries that it need not deliver.
 */
#ifndef RDB_ACCESS_BTREE_PLACE_H
#define RDB_ACCESS_BTREE_PLACE_H

#include "access/btree.h"

/* The gap just before the entry with this key and TID, whether or not there is one. */
typedef struct BTreePlace {
    BTreeBytes key;
    uint64_t tid;
} BTreePlace;

int btree_place_cmp(BTreePlace a, BTreePlace b);
bool btree_cursor_is_backward(const BTreeCursor *c);
/* The bytes are the cursor's. False: it is at its end, or stands behind all keys that there can be. */
bool btree_cursor_place(const BTreeCursor *c, BTreePlace *out_place);
/* Goes on from there, also after the end was reached. The place is not before the cursor's start, in its direction. */
void btree_cursor_move(BTreeCursor *c, BTreePlace place);

#endif
