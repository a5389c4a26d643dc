/*
 * access/btree/btree_root.h: trees that get their root with their first entry.
 *
 * The root of every tree is its object's page with ordinal 0. A tree whose object has a slot (storage/object/object_slot.h) begins
 * without any page. Its BTreeRef, as btree_create gives it, and its user area have BTREE_ROOT_LATER for good. btree_ref
 * has the real root as soon as the handle has met it, and log records name only that.
 */
#ifndef RDB_ACCESS_BTREE_ROOT_H
#define RDB_ACCESS_BTREE_ROOT_H

#include "base/ids.h"

/* No page has this id, and it is no likely position of a sequence: a salvage knows an index by it. */
#define BTREE_ROOT_LATER ((PageId){UINT64_C(0x7bee000000000000)})

#endif
