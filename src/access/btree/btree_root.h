/*
 * access/btree/btree_root.h: B+trees whose root page is allocated only when the first entry is inserted.
 *
 * The root of every tree is its object's page with ordinal 0. A tree whose object has a slot
 * (storage/object/object_slot.h) begins without any page. The BTreeRef that btree_create returns for it, and the
 * object's user area, keep BTREE_ROOT_LATER permanently. btree_ref returns the real root as soon as the handle has
 * found it, and WAL records name only the real root.
 */
#ifndef RDB_ACCESS_BTREE_ROOT_H
#define RDB_ACCESS_BTREE_ROOT_H

#include "base/ids.h"

/*
 * Stands for a root that is allocated later. No page has this id, and a sequence is unlikely to have it as its value,
 * so salvage recognizes an index by it.
 */
#define BTREE_ROOT_LATER ((PageId){UINT64_C(0x7bee000000000000)})

#endif
