/*
 * storage/object/gaps.c: the gaps in a handle's list of extents, and pages that have left their object (shrink.h).
 *
 * The list never gets shorter. All pages of a gap count as busy, so that none is reserved.
 */
#include "base/minmax.h"
#include "storage/object/page_owner.h"
#include "storage/object/shrink_int.h"

/* Linear probing has no tombstones, so the entries behind the removed one are placed anew. */
static void unlist_locked(StoreObject *o, uint32_t extent)
{
    uint32_t *table = o->extent_table;
    const size_t mask = 2 * (size_t)o->cap_extents - 1;
    size_t at = (size_t)(extent_table_slot(o, table, o->cap_extents, extent) - table);
    table[at] = 0;
    for (at = (at + 1) & mask; table[at] != 0; at = (at + 1) & mask) {
        const uint32_t entry = table[at];
        table[at] = 0;
        *extent_table_slot(o, table, o->cap_extents, o->extents[entry - 1].extent) = entry;
    }
}

static void make_gap_locked(StoreObject *o, uint32_t index)
{
    struct ObjectExtent *e = &o->extents[index];
    uint32_t end = o->extents_end;
    ASSERT(e->extent != EXTENT_GAP && e->used == 0);
    unlist_locked(o, e->extent);
    o->n_free -= (uint32_t)__builtin_popcountll(~e->busy);
    *e = (struct ObjectExtent){.extent = EXTENT_GAP, .busy = UINT64_MAX};
    o->n_gaps++;
    o->gap_hint = MIN(index, o->gap_hint);
    while (end > 0 && o->extents[end - 1].extent == EXTENT_GAP) {
        end--;
    }
    o->extents_end = end;
}

static void fill_gap_locked(StoreObject *o, uint32_t index, uint32_t extent)
{
    ASSERT(o->extents[index].extent == EXTENT_GAP);
    o->extents[index] = (struct ObjectExtent){.extent = extent};
    *extent_table_slot(o, o->extent_table, o->cap_extents, extent) = index + 1;
    o->n_free += EXTENT_PAGES;
    o->n_gaps--;
    o->extent_hint = MIN(index, o->extent_hint);
    if (index >= o->extents_end) {
        o->extents_end = index + 1;
    }
}

void object_set_extent(StoreObject *o, uint32_t index, uint32_t extent)
{
    spin_lock(&o->lock);
    ASSERT(index < o->n_extents);
    if (extent == EXTENT_GAP) {
        make_gap_locked(o, index);
    } else {
        fill_gap_locked(o, index, extent);
    }
    spin_unlock(&o->lock);
}

uint32_t object_first_gap_locked(StoreObject *o)
{
    if (o->n_gaps == 0) {
        return o->n_extents;
    }
    while (o->extents[o->gap_hint].extent != EXTENT_GAP) {
        o->gap_hint++;
    }
    return o->gap_hint;
}

uint32_t object_owned_pages(StoreObject *o)
{
    spin_lock(&o->lock);
    const uint32_t pages = o->n_extents > 0 ? extent_start(o->n_extents - o->n_gaps) : o->n_singles;
    spin_unlock(&o->lock);
    return pages;
}

uint32_t object_length(StoreObject *o, bool counts_gaps)
{
    spin_lock(&o->lock);
    uint32_t pages = o->n_singles;
    if (o->extents_end > 0) {
        const uint64_t used = o->extents[o->extents_end - 1].used;
        pages = extent_start(counts_gaps ? o->extents_end : o->n_extents - o->n_gaps);
        pages -= used != 0 ? (uint32_t)__builtin_clzll(used) : EXTENT_PAGES;
    }
    spin_unlock(&o->lock);
    return pages;
}

/* What is found counts only if the page was in use all the time. Each further round needs another freed page. */
Status object_fix_page(Ctx *cx, StoreObject *o, PageId id, LatchMode mode, BufFrame **out_frame)
{
    for (;;) {
        const uint64_t freed = atomic_load(&o->pages_freed);
        if (!o->mapless && page_space(id) == SPACE_MAIN && !object_has_page(o, id)) {
            return ST_NOT_FOUND;
        }
        const Status st = buf_fix(cx, o->store, id, o->ref.id, mode, out_frame);
        if (st == ST_OK && !o->mapless && !object_has_page(o, id)) {
            buf_unfix(*out_frame);
            return ST_NOT_FOUND;
        }
        if (st != ST_CORRUPTED || atomic_load(&o->pages_freed) == freed) {
            return st;
        }
        err_clear(cx->err);
    }
}
