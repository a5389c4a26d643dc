/*
 * storage/follow/follow_int.h: what the rest of storage calls in this folder, and what the folder needs from it.
 */
#ifndef RDB_STORAGE_FOLLOW_INT_H
#define RDB_STORAGE_FOLLOW_INT_H

#include "storage/follow/follow.h"
#include "storage/storage_int.h"

/* role.c */
/* For op_begin on a borrowed log: refuses a follower's operation, and delays a throttled leader's. */
STATUS following_admit(Ctx *cx, Store *s, const OpNeed *need);
/* For recovery on a borrowed log, before the record's pages are redone. */
STATUS following_recover(Ctx *cx, Store *s, const WalRecord *record);

/* handles.c: applies a REDO_OBJECT_MAP change to the handle of the page's object, if that is open. May be repeated. */
STATUS handle_follow(Ctx *cx, Store *s, const ReplayedPage *page, const WalPage *change);
/* The same for a REDO_OBJECT_HEADER change: an object that was only a slot may be open. */
void handle_follow_header(Store *s, const WalPage *change);

/* look_ahead.c: if a page of the record is not resident, reads it together with those of the next records. No latch is held. */
void look_ahead_if_missing(Store *s, const WalRecord *record);

/* object.c */
StoreObject *object_if_open(Store *s, ObjId id); /* with a reference, for object_close; NULL: it has no handle */
uint32_t object_unit_first(uint32_t unit);       /* the first ordinal that the header (0) or a map page describes */

/* space_redo.c */
uint16_t map_op_bytes(const uint8_t *op); /* of an entry that redo has accepted */

/* buf.c */
/*
 * Latches exclusively, and ends with buf_unfix_versions. With `init` a page that is not resident is not read, and its frame is
 * bare. ST_WOULD_BLOCK: it is latched, and `waits` is false.
 */
STATUS buf_fix_replay(Ctx *cx, Store *s, PageId id, bool init, bool waits, BufFrame **out_frame);

/* space.c */
/* Before space_load: makes the file long enough to hold the extent. */
STATUS space_cover_extent(Ctx *cx, Store *s, uint32_t extent);
/* After it: the same, and the extent has blocks. */
STATUS space_provide_extent(Ctx *cx, Store *s, uint32_t extent);
/* Makes the bitmaps say what the extent map says now. The blocks of a freed extent go back; its frames were discarded. */
void space_follow_extent(Store *s, uint32_t extent, ExtentState state, uint64_t used);

/* checkpoint.c: the checkpointer is to make this checkpoint of the leader the store's own. */
void restartpoint_offer(Store *s, const WalRecord *checkpoint_end);

/* One entry of the data of a REDO_EXTENT_MAP change. */
typedef struct ExtentChange {
    uint32_t extent;
    ExtentState state;
    uint64_t used;
} ExtentChange;

static inline uint32_t extent_change_count(const WalPage *change)
{
    return change->redo == REDO_EXTENT_MAP ? change->len / EXTENT_CHANGE_BYTES : 0;
}

static inline ExtentChange extent_change_at(const WalPage *change, uint32_t i)
{
    const uint8_t *at = change->data + (size_t)i * EXTENT_CHANGE_BYTES;
    const uint32_t first = (uint32_t)(page_number(change->id) / EXTENT_PAGES);
    return (ExtentChange){first + load_u32(at) % MAP_EXTENTS, (ExtentState)load_u32(at + 4), load_u64(at + 16)};
}

#endif
