/*
 * storage/object/page_owner.c: where a page stands in an object (see page_owner.h).
 */
#include "storage/object/page_owner.h"

#include "base/rng.h"
#include "storage/storage_int.h"

/* Linear probing. At least half of the slots are empty. */
uint32_t *extent_table_slot(const StoreObject *o, uint32_t *table, uint32_t cap, uint64_t extent)
{
    const uint64_t mask = 2 * (uint64_t)cap - 1;
    uint64_t at = mix64(extent) & mask;
    while (table[at] != 0 && o->extents[table[at] - 1].extent != extent) {
        at = (at + 1) & mask;
    }
    return &table[at];
}

static uint32_t ordinal_locked(const StoreObject *o, PageId id, bool *out_is_used)
{
    const uint32_t in_extent = page_number(id) % EXTENT_PAGES;
    const uint32_t found =
        o->n_extents > 0 ? *extent_table_slot(o, o->extent_table, o->cap_extents, page_number(id) / EXTENT_PAGES) : 0;
    if (found > 0) {
        *out_is_used = (o->extents[found - 1].used >> in_extent & 1) != 0;
        return SINGLES_MAX + (found - 1) * EXTENT_PAGES + in_extent;
    }
    for (uint32_t i = 0; i < o->n_singles; i++) {
        if (page_eq(o->singles[i], id)) {
            *out_is_used = (o->singles_used >> i & 1) != 0;
            return i;
        }
    }
    *out_is_used = false;
    return ORDINAL_NONE;
}

static uint32_t find_page(StoreObject *o, PageId id, bool *out_is_used)
{
    ASSERT(page_space(id) == SPACE_MAIN);
    spin_lock(&o->lock);
    const uint32_t ordinal = ordinal_locked(o, id, out_is_used);
    spin_unlock(&o->lock);
    return ordinal;
}

bool object_has_page(StoreObject *o, PageId id)
{
    bool is_used = false;
    find_page(o, id, &is_used);
    return is_used;
}

uint32_t object_page_ordinal(StoreObject *o, PageId id)
{
    bool is_used = false;
    return find_page(o, id, &is_used);
}
