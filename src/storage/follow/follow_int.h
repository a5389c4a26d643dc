/*
 * storage/follow/follow_int.h: what the rest of storage calls in this folder, and what the folder needs from it.
 */
#ifndef RDB_STORAGE_FOLLOW_INT_H
#define RDB_STORAGE_FOLLOW_INT_H

#include "storage/follow/follow.h"
#include "storage/storage_int.h"

/* role.c */
/* Refuses a follower's operation, and delays a throttled leader's. op_begin calls it for a store on a borrowed log. */
STATUS following_admit(Ctx *cx, Store *s, const OpNeed *need);
/*
 * Extends the data file over the extents that the record changes, and offers a checkpoint's end as a restartpoint.
 * Recovery on a borrowed log calls it before the record's pages are redone.
 */
STATUS following_recover(Ctx *cx, Store *s, const WalRecord *record);

/* handles.c */
/* Applies a REDO_OBJECT_MAP change to the handle of the page's object, if that is open. It may be repeated. */
STATUS handle_follow(Ctx *cx, Store *s, const ReplayedPage *page, const WalPage *change);
/*
 * Applies a REDO_OBJECT_HEADER change to the object's handle, if that is open: an object that was only a slot may be.
 */
void handle_follow_header(Store *s, const WalPage *change);

/* look_ahead.c */
/* Prefetches the pages of this and the next records, if a page of this one is not in the pool. No latch may be held. */
void look_ahead_if_missing(Store *s, const WalRecord *record);

/* object.c */
/* Returns the object's handle with a new reference, for object_close, or NULL if the object is not open. */
StoreObject *object_if_open(Store *s, ObjId id);
/* Returns the first ordinal that the object's header page (unit 0) or its map page number `unit` describes. */
uint32_t object_unit_first(uint32_t unit);

/* space_redo.c */
/* Returns the length of one entry of a REDO_OBJECT_MAP change. Redo must have accepted the entry. */
uint16_t map_op_bytes(const uint8_t *op);

/* buf.c */
/*
 * Latches a page exclusively for replay. buf_unfix_versions releases it. With `init` a page that is not resident is not
 * read, and its frame has no content. Returns ST_WOULD_BLOCK if the page is latched and `waits` is false.
 */
STATUS buf_fix_replay(Ctx *cx, Store *s, PageId id, bool init, bool waits, BufFrame **out_frame);

/* space.c */
/* Makes the data file long enough to hold the extent. It is for use before space_load. */
STATUS space_cover_extent(Ctx *cx, Store *s, uint32_t extent);
/* Makes the data file long enough to hold the extent, and allocates its disk blocks. It is for use after space_load. */
STATUS space_provide_extent(Ctx *cx, Store *s, uint32_t extent);
/*
 * Updates the in-memory bitmaps to the extent's new state in the extent map. A freed extent's disk blocks are released.
 * Its frames must have been discarded.
 */
void space_follow_extent(Store *s, uint32_t extent, ExtentState state, uint64_t used);

/* checkpoint.c */
/* Hands the end record of a checkpoint of the leader to the checkpointer, which is to make it a restartpoint. */
void restartpoint_offer(Store *s, const WalRecord *checkpoint_end);

/* One entry of the data of a REDO_EXTENT_MAP change. */
typedef struct ExtentChange {
    uint32_t extent;
    ExtentState state;
    uint64_t used;
} ExtentChange;

/* Returns the number of entries in a REDO_EXTENT_MAP change, or 0 for a change of another kind. */
static inline uint32_t extent_change_count(const WalPage *change)
{
    return change->redo == REDO_EXTENT_MAP ? change->len / EXTENT_CHANGE_BYTES : 0;
}

/* Decodes entry `i` of a REDO_EXTENT_MAP change. */
static inline ExtentChange extent_change_at(const WalPage *change, uint32_t i)
{
    const uint8_t *at = change->data + (size_t)i * EXTENT_CHANGE_BYTES;
    const uint32_t first = (uint32_t)(page_number(change->id) / EXTENT_PAGES);
    return (ExtentChange){first + load_u32(at) % MAP_EXTENTS, (ExtentState)load_u32(at + 4), load_u64(at + 16)};
}

#endif
