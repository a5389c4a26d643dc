/*
 * storage/object/shrink_int.h: what the rest of storage needs to know of gaps and released extents (shrink.h).
 */
#ifndef RDB_STORAGE_OBJECT_SHRINK_INT_H
#define RDB_STORAGE_OBJECT_SHRINK_INT_H

#include "storage/object/shrink.h"
#include "storage/storage_int.h"

enum { RELEASE_EXTENTS_MAX = 32 };

/* Returns the first ordinal of the extent at position `index` of an object. */
static inline uint32_t extent_start(uint32_t index)
{
    return SINGLES_MAX + index * EXTENT_PAGES;
}

/* ---- gaps.c. An `index` is a position in StoreObject.extents. ---- */

/*
 * Fills the gap at `index` with `extent`, or makes a gap there if `extent` is EXTENT_GAP. The caller holds grow_mutex,
 * or is replaying.
 */
void object_set_extent(StoreObject *o, uint32_t index, uint32_t extent);
/* Returns the index of the object's lowest gap, or n_extents if it has none. */
uint32_t object_first_gap_locked(StoreObject *o);

/* ---- shrink.c ---- */

/* Returns whether the object is due for shrinking, so that its handle must outlive its last reference. */
bool object_awaits_shrinking(const StoreObject *o);

/* ---- release.c ---- */

/*
 * Releases to the store those of the object's extents from..to-1 that have only free pages, as far as it can. They must
 * be in one unit, and at most RELEASE_EXTENTS_MAX.
 */
STATUS extents_release(Ctx *cx, StoreObject *o, uint32_t from, uint32_t to, bool at_once);
/*
 * Erases the pages of released extents in the file, and discards them from the buffer pool. `change` is the extent
 * map's part of a WAL_RELEASE record that ends at `lsn`.
 */
STATUS extents_erase(Ctx *cx, Store *s, const WalPage *change, Lsn lsn);
/* Erases, during recovery, what the file still has from before the extent was released at `lsn`. */
STATUS extent_erase_again(Ctx *cx, Store *s, uint32_t extent, Lsn lsn, bool stays_free);

#endif
