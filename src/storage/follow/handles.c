/*
 * storage/follow/handles.c: keeping the open handles of objects equal to their map pages.
 *
 * Key idea: a handle may be loading while replay changes the maps. Replay therefore waits for the load, with no latch held, and
 * then applies the change unless the load has seen it. It goes no further meanwhile, so a load overlaps one record at most (F2).
 * The changes that free an object are left out, as on the leader: nobody reads the object any more.
 */
#include "base/try.h"
#include "storage/follow/follow_int.h"
#include "storage/object/shrink_int.h"

/* 0 for the header. */
static uint32_t unit_of_page(const ReplayedPage *page)
{
    return page->type == PAGE_OBJECT_MAP ? page->index + 1 : 0;
}

static void follow_class(StoreObject *o, uint32_t ordinal, bool given)
{
    if (ordinal >= object_page_count(o) || object_uses_ordinal(o, ordinal) != given) {
        return;
    }
    object_apply_change(o, ordinal, given);
    if (!given) { /* On the leader the reservation has counted this. */
        spin_lock(&o->lock);
        o->n_free--;
        spin_unlock(&o->lock);
    }
}

static Status follow_extent(Ctx *cx, StoreObject *o, uint32_t unit, uint32_t index, uint32_t extent)
{
    const uint32_t before = unit == 0 ? 0 : HEADER_EXTENTS + (unit - 1) * UNIT_EXTENTS;
    if (before + index == o->n_extents) {
        TRY(object_note_extent_room(cx, o));
        object_note_extent(o, extent);
    } else if (before + index < o->n_extents && o->extents[before + index].extent != extent) {
        object_set_extent(o, before + index, extent);
    }
    return ST_OK;
}

static Status follow_map(Ctx *cx, StoreObject *o, size_t index, PageId map)
{
    if (index == o->maps.n) {
        TRY(object_note_map_room(cx, o));
        spin_lock(&o->lock);
        const bool had_room = VEC_PUSH(&o->maps, map) && VEC_PUSH(&o->unit_max, (UnitMax){0});
        spin_unlock(&o->lock);
        ASSERT(had_room);
    }
    return ST_OK;
}

/* The caller holds load_mutex. Nobody else changes a loaded handle on a follower. */
static Status follow_op(Ctx *cx, StoreObject *o, const ReplayedPage *page, const uint8_t *op)
{
    const uint16_t index = load_u16(op + 2);
    switch (op[0]) {
    case MAP_CLASS: follow_class(o, object_unit_first(unit_of_page(page)) + index, op[1] == CLASS_FREE); return ST_OK;
    case MAP_ADD_SINGLE:
        if (index == o->n_singles) {
            object_note_single(o, (PageId){load_u64(op + 8)});
        }
        return ST_OK;
    case MAP_SET_EXTENT:
    case MAP_ADD_EXTENT: return follow_extent(cx, o, unit_of_page(page), index, load_u32(op + 4));
    case MAP_ADD_DIR: o->dirs_made += index == o->dirs_made && load_u64(op + 8) != 0; return ST_OK;
    case MAP_ADD_MAP: return follow_map(cx, o, (size_t)page->index * DIR_MAPS + index, (PageId){load_u64(op + 8)});
    case MAP_CUT_SINGLES:
    case MAP_CUT_EXTENTS: atomic_store(&o->is_dropped, true); return ST_OK; /* or a promotion would change it */
    default: return ST_OK;
    }
}

void handle_follow_header(Store *s, const WalPage *change)
{
    StoreObject *o = object_if_open(s, (ObjId){load_u64(change->data)});
    if (o != NULL) {
        mutex_lock(&o->load_mutex);
        atomic_store(&o->header, change->id.v);
        mutex_unlock(&o->load_mutex);
        object_close(o);
    }
}

Status handle_follow(Ctx *cx, Store *s, const ReplayedPage *page, const WalPage *change)
{
    StoreObject *o = object_if_open(s, page->object);
    Status st = ST_OK;
    if (o == NULL) {
        return ST_OK;
    }
    mutex_lock(&o->load_mutex);
    for (uint32_t at = 0; o->loaded && st == ST_OK && at < change->len; at += map_op_bytes(change->data + at)) {
        st = follow_op(cx, o, page, change->data + at);
    }
    mutex_unlock(&o->load_mutex);
    object_close(o);
    return st;
}
