/*
 * access/copy/tid_map.h: a map from the TIDs of a table's rows to their TIDs in a copy of the table.
 *
 * A row keeps its slot and generation in the copy of its page. So the map has one entry for a page, and a bit for each
 * slot only if the page has gaps. The few rows that are inserted anew have entries of their own.
 */
#ifndef RDB_ACCESS_COPY_TID_MAP_H
#define RDB_ACCESS_COPY_TID_MAP_H

#include "access/heap/heap.h"
#include "base/map.h"

typedef struct MappedPage {
    PageId from, to;
    uint32_t n_slots;     /* 0: the page was not copied */
    const uint64_t *used; /* NULL: all of those slots have a row */
} MappedPage;

/* The map. Only one thread may use it, even for look-ups. */
typedef struct TidMap {
    U64Map pages, rows;
    VEC(uint64_t) words; /* for each page with gaps: the id of its copy, then its bitmap */
    MappedPage last;     /* the page that was looked up last */
} TidMap;

/* Initializes an empty map that will allocate from `budget`. */
void tid_map_init(TidMap *map, Budget *budget);

/* Frees the memory of the map. */
void tid_map_done(TidMap *map);

/*
 * Records that the rows of page `from` are in the same slots of the page `copy`, which must have no delete marks. Fails
 * only for lack of memory.
 */
STATUS tid_map_add_page(Ctx *cx, TidMap *map, PageId from, const HeapPage *copy);

/* Records that the single row `from` was inserted into the copy as `to`. Fails only for lack of memory. */
STATUS tid_map_add_row(Ctx *cx, TidMap *map, Tid from, Tid to);

/* Looks up page `from` and caches the result in map->last, whose n_slots is 0 if the page was not copied. */
void tid_map_seek(TidMap *map, PageId from);

/* Returns whether the map has neither pages nor rows. */
static inline bool tid_map_is_empty(const TidMap *map)
{
    return map->pages.count == 0 && map->rows.count == 0;
}

/* Stores in *out_tid the TID that row `from` has in the copy. Returns false if no row of that slot was copied. */
static inline bool tid_map_get(TidMap *map, Tid from, Tid *out_tid)
{
    const unsigned slot = tid_slot(from);
    const MappedPage *page = &map->last;
    if (!page_eq(page->from, tid_page(from))) {
        tid_map_seek(map, tid_page(from));
    }
    if (slot >= page->n_slots || (page->used != NULL && (page->used[slot / 64] >> slot % 64 & 1) == 0)) {
        return u64map_get(&map->rows, from.v, &out_tid->v);
    }
    *out_tid = tid_make(page->to, slot, tid_generation(from));
    return true;
}

#endif
