/*
 * distributed/move/locator.c: see locator.h.
 *
 * The buckets are chains, so that a million equal rows cost no more than a million different ones.
 */
#include "distributed/move/locator.h"

enum { ENTRIES_MIN = 1024, ENTRIES_MAX = 16 << 20 }; /* the most of a set, which then has 320 MiB */

/* Entries are numbered from 1, and 0 ends a chain. */
typedef struct Entry {
    Tid tid;
    uint32_t hash, next;
} Entry;

struct RowLocator {
    RowLocators *set;
    uint32_t capacity; /* of both arrays; 0 or a power of two */
    uint32_t n_used;
    uint32_t first_free;
    bool is_full;
    Entry *entries;
    uint32_t *buckets;
};

static void free_arrays(RowLocator *locator)
{
    mem_free(locator->set->budget, locator->entries, locator->capacity * sizeof *locator->entries);
    mem_free(locator->set->budget, locator->buckets, locator->capacity * sizeof *locator->buckets);
    locator->set->n_entries -= locator->capacity;
}

/* ---- sets ---- */

void locators_init(RowLocators *set, Budget *budget)
{
    *set = (RowLocators){.budget = budget};
    u64map_init(&set->by_table, budget);
}

void locators_done(RowLocators *set)
{
    uint64_t table = 0, address = 0;
    for (size_t cursor = 0; u64map_next(&set->by_table, &cursor, &table, &address);) {
        RowLocator *locator = (RowLocator *)(uintptr_t)address;
        free_arrays(locator);
        mem_free(set->budget, locator, sizeof *locator);
    }
    ASSERT(set->n_entries == 0);
    u64map_done(&set->by_table);
}

RowLocator *locators_find(const RowLocators *set, uint32_t table)
{
    uint64_t address = 0;
    return u64map_get(&set->by_table, table, &address) ? (RowLocator *)(uintptr_t)address : NULL;
}

Status locators_renew(Ctx *cx, RowLocators *set, uint32_t table, RowLocator **out_locator)
{
    RowLocator *locator = locators_find(set, table);
    if (locator != NULL) {
        free_arrays(locator);
    } else {
        locator = mem_alloc0(set->budget, sizeof *locator);
        if (locator == NULL || !u64map_put(&set->by_table, table, (uintptr_t)locator)) {
            mem_free(set->budget, locator, sizeof *locator);
            return ctx_nomem(cx, sizeof *locator);
        }
    }
    *locator = (RowLocator){.set = set};
    *out_locator = locator;
    return ST_OK;
}

/* ---- rows ---- */

static void link_entry(RowLocator *locator, uint32_t number, uint32_t hash, Tid tid)
{
    uint32_t *bucket = &locator->buckets[hash & (locator->capacity - 1)];
    locator->entries[number - 1] = (Entry){tid, hash, *bucket};
    *bucket = number;
}

/* No entry is free. */
static bool grow(RowLocator *locator)
{
    RowLocators *set = locator->set;
    RowLocator larger = {.set = set, .capacity = locator->capacity > 0 ? 2 * locator->capacity : ENTRIES_MIN};
    if (set->n_entries - locator->capacity + larger.capacity > ENTRIES_MAX) {
        return false;
    }
    larger.entries = mem_alloc0(set->budget, larger.capacity * sizeof *larger.entries);
    larger.buckets = mem_alloc0(set->budget, larger.capacity * sizeof *larger.buckets);
    set->n_entries += larger.capacity;
    if (larger.entries == NULL || larger.buckets == NULL) {
        free_arrays(&larger);
        return false;
    }
    for (uint32_t i = 0; i < locator->n_used; i++) {
        link_entry(&larger, ++larger.n_used, locator->entries[i].hash, locator->entries[i].tid);
    }
    free_arrays(locator);
    *locator = larger;
    return true;
}

void locator_add(RowLocator *locator, uint32_t hash, Tid tid)
{
    const uint32_t free = locator->first_free;
    if (free != 0) {
        locator->first_free = locator->entries[free - 1].next;
        link_entry(locator, free, hash, tid);
    } else if (locator->n_used < locator->capacity || (!locator->is_full && grow(locator))) {
        link_entry(locator, ++locator->n_used, hash, tid);
    } else {
        locator->is_full = true;
    }
}

bool locator_is_full(const RowLocator *locator)
{
    return locator->is_full;
}

LocatorCursor locator_seek(RowLocator *locator, uint32_t hash)
{
    return (LocatorCursor){.locator = locator,
                           .hash = hash,
                           .link = locator->capacity > 0 ? &locator->buckets[hash & (locator->capacity - 1)] : NULL};
}

bool locator_next(LocatorCursor *cursor, Tid *out_tid)
{
    Entry *entries = cursor->locator->entries;
    if (cursor->link == NULL) {
        return false;
    }
    while (*cursor->link != 0 && (cursor->is_at_entry || entries[*cursor->link - 1].hash != cursor->hash)) {
        cursor->link = &entries[*cursor->link - 1].next;
        cursor->is_at_entry = false;
    }
    cursor->is_at_entry = *cursor->link != 0;
    if (cursor->is_at_entry) {
        *out_tid = entries[*cursor->link - 1].tid;
    }
    return cursor->is_at_entry;
}

void locator_remove(LocatorCursor *cursor)
{
    ASSERT(cursor->is_at_entry);
    const uint32_t number = *cursor->link;
    Entry *entry = &cursor->locator->entries[number - 1];
    *cursor->link = entry->next;
    entry->next = cursor->locator->first_free;
    cursor->locator->first_free = number;
    cursor->is_at_entry = false;
}
