/*
 * storage/object/shrink_int.h: what the rest of storage needs to know of gaps and released extents (shrink.h).
 */
#ifndef RDB_STORAGE_OBJECT_SHRINK_INT_H
#define RDB_STORAGE_OBJECT_SHRINK_INT_H

#include "storage/object/shrink.h"
#include "storage/storage_int.h"

enum { RELEASE_EXTENTS_MAX = 32 };

static inline uint32_t extent_start(uint32_t index)
{
    return SINGLES_MAX + index * EXTENT_PAGES;
}

/* ---- gaps.c. An `index` is a position in StoreObject.extents. ---- */

/* The caller holds grow_mutex, or replays. Fills the gap at `index`, or with EXTENT_GAP makes one. */
void object_set_extent(StoreObject *o, uint32_t index, uint32_t extent);
/* The index of the lowest gap, or n_extents. */
uint32_t object_first_gap_locked(StoreObject *o);

/* ---- shrink.c ---- */

/* Is the handle to outlive its last reference? */
bool object_awaits_shrinking(const StoreObject *o);

/* ---- release.c ---- */

/* Releases what it can of the extents from..to-1, which are in one unit and at most RELEASE_EXTENTS_MAX. */
STATUS extents_release(Ctx *cx, StoreObject *o, uint32_t from, uint32_t to, bool at_once);
/* `change` is the extent map's part of a WAL_RELEASE record that ends at `lsn`. Erases and discards those pages. */
STATUS extents_erase(Ctx *cx, Store *s, const WalPage *change, Lsn lsn);
/* Recovery: erases what the file still has from before the extent was released at `lsn`. */
STATUS extent_erase_again(Ctx *cx, Store *s, uint32_t extent, Lsn lsn, bool stays_free);

#endif
