/*
 * access/copy/tid_map.c: see tid_map.h.
 */
#include "access/copy/tid_map.h"

#include "base/check.h"

/* A value of `pages` has the number of slots, and above it the copy's id or, with HAS_GAPS, a subscript of `words`. */
enum { HAS_GAPS = 1 << 12, PLACE_SHIFT = 13 };
STATIC_ASSERT((int)HEAP_SLOTS_MAX < (int)HAS_GAPS, "the number of slots fits");

void tid_map_init(TidMap *map, Budget *budget)
{
    *map = (TidMap){.words = {.budget = budget}};
    u64map_init(&map->pages, budget);
    u64map_init(&map->rows, budget);
}

void tid_map_done(TidMap *map)
{
    u64map_done(&map->pages);
    u64map_done(&map->rows);
    VEC_DONE(&map->words);
}

Status tid_map_add_page(Ctx *cx, TidMap *map, PageId from, const HeapPage *copy)
{
    const uint64_t to = page_header_const(copy->page)->id;
    uint64_t value = to << PLACE_SHIFT | copy->n_slots;
    ASSERT(copy->n_deleted == 0);
    map->last = (MappedPage){0};
    if (copy->n_used < copy->n_slots) {
        HeapSelection used;
        (void)heap_select_used(copy, &used);
        if (!VEC_RESERVE(&map->words, 1 + used.n_words)) {
            return ctx_nomem(cx, map->words.n * sizeof to);
        }
        value = map->words.n << PLACE_SHIFT | HAS_GAPS | copy->n_slots;
        map->words.v[map->words.n++] = to;
        memcpy(&map->words.v[map->words.n], used.bits, used.n_words * sizeof to);
        map->words.n += used.n_words;
    }
    return u64map_put(&map->pages, from.v, value) ? ST_OK : ctx_nomem(cx, map->pages.count * sizeof value);
}

Status tid_map_add_row(Ctx *cx, TidMap *map, Tid from, Tid to)
{
    return u64map_put(&map->rows, from.v, to.v) ? ST_OK : ctx_nomem(cx, map->rows.count * sizeof to);
}

void tid_map_seek(TidMap *map, PageId from)
{
    uint64_t value = 0;
    (void)u64map_get(&map->pages, from.v, &value);
    map->last = (MappedPage){.from = from, .to = {value >> PLACE_SHIFT}, .n_slots = (uint32_t)(value % HAS_GAPS)};
    if ((value & HAS_GAPS) != 0) {
        const uint64_t *words = &map->words.v[value >> PLACE_SHIFT];
        map->last.to.v = words[0];
        map->last.used = words + 1;
    }
}
