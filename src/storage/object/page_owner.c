/*
 * storage/object/page_owner.c: whether a page belongs to an object (see page_owner.h).
 */
#include "storage/object/page_owner.h"

#include "storage/storage_int.h"

/* Returns n_extents if the object lacks it. Extents ascend unless freed ones were used again; only then does bisection miss one. */
static uint32_t find_extent_locked(const StoreObject *o, uint64_t extent)
{
    uint32_t low = 0;
    for (uint32_t high = o->n_extents; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        if (o->extents[middle].extent < extent) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (low < o->n_extents && o->extents[low].extent == extent) {
        return low;
    }
    uint32_t at = 0;
    while (at < o->n_extents && o->extents[at].extent != extent) {
        at++;
    }
    return at;
}

static bool has_page_locked(const StoreObject *o, PageId id)
{
    for (uint32_t i = 0; i < o->n_singles; i++) {
        if (page_eq(o->singles[i], id)) {
            return (o->singles_used >> i & 1) != 0;
        }
    }
    const uint32_t at = find_extent_locked(o, page_number(id) / EXTENT_PAGES);
    return at < o->n_extents && (o->extents[at].used >> page_number(id) % EXTENT_PAGES & 1) != 0;
}

bool object_has_page(StoreObject *o, PageId id)
{
    ASSERT(page_space(id) == SPACE_MAIN);
    spin_lock(&o->lock);
    const bool has = has_page_locked(o, id);
    spin_unlock(&o->lock);
    return has;
}
