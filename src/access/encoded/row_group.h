/*
 * access/encoded/row_group.h: the rows of an extent's pages, encoded by column.
 *
 * Storage keeps the bytes (storage/frozen/frozen.h). Here they are made from table pages, and turned into rows or pages again.
 */
#ifndef RDB_ACCESS_ENCODED_ROW_GROUP_H
#define RDB_ACCESS_ENCODED_ROW_GROUP_H

#include "access/heap/heap.h"
#include "storage/frozen/frozen.h"

/* ---- making one ---- */

/*
 * Can a row group describe this page, of whatever type? It must be a table page with rows, and without delete marks, long values, packed
 * rows or a shared fill string.
 */
bool row_group_takes(const uint8_t *page);
/* About such a page: one transaction wrote all its rows; at most half of it is free. */
bool row_group_page_is_uniform(const uint8_t *page);
bool row_group_page_is_dense(const uint8_t *page);

/*
 * `pages` has copies of an extent's pages by their index; those in *io_taken are ones that row_group_takes. Pages whose columns differ
 * from the others' are taken out of that set. The bytes and all scratch memory come from `arena`. Each column is decoded again and compared.
 * `previous` is the extent's present row group, or empty. A column whose values have not changed keeps its encoding.
 * ST_CORRUPTED for a page that contradicts itself.
 */
STATUS row_group_encode(Ctx *cx, Arena *arena, const uint8_t *const pages[GROUP_PAGES], Str previous,
                        uint64_t *io_taken, Str *out_bytes);

Status row_group_rebuild_page(Ctx *cx, const GroupReader *group, unsigned index, uint8_t *page); /* a RebuildFn */

/*
 * Some columns of one row of a scannable page, without rebuilding the page. Strings go to cx->arena. No latch is held.
 * ST_NOT_FOUND: the page is not scannable.
 */
STATUS row_group_fetch(Ctx *cx, StoreObject *o, const HeapLayout *layout, Tid tid, const uint16_t *columns, unsigned n,
                       HeapValue *out_values, bool *out_found);
/*
 * Adds the pages that such a fetch would read next, and returns whether there are any. They may point to further ones, about
 * ROW_READ_ROUNDS deep. `columns` NULL: all.
 */
enum { ROW_READ_ROUNDS = 4 };
bool row_group_find_missing(PageStream *stream, StoreObject *o, const HeapLayout *layout, Tid tid,
                            const uint16_t *columns, unsigned n);

/* ---- scanning ---- */

/*
 * A scan's place in one row group. It copies the columns that it needs, when it first needs them, and holds no latch between calls.
 */
typedef struct GroupScan GroupScan;
STATUS group_scan_new(Ctx *cx, Budget *budget, GroupScan **out_scan);
void group_scan_free(GroupScan *g);
void group_scan_reset(GroupScan *g); /* leaves its row group; the strings that it returned become invalid */

/* What a scan reads. `columns` are as for heap_copy. */
typedef struct GroupQuery {
    StoreObject *object;
    const HeapLayout *layout;
    const HeapPredicate *preds;
    unsigned n_preds;
    HeapColumnOut *columns;
    unsigned n_columns;
    /*
     * Only the least and the greatest value of each column matter, as signed integers, and no TID. Two rows may then stand for a row
     * group, also more than once. Their columns of more than 8 bytes are NULL.
     */
    bool wants_extremes;
    /* Only the number of rows that pass matters. There are no columns and no TIDs, and a batch may have any number of rows. */
    bool wants_count;
} GroupQuery;

/*
 * Resets the scan and moves it to the row group of the extent that begins at ordinal `start`. *out_pages are those that it can give: their rows
 * are visible to every valid snapshot that exists now, whatever happens to the pages afterwards. The predicates are copied, not what they point to.
 */
STATUS group_scan_enter(Ctx *cx, GroupScan *g, const GroupQuery *query, uint32_t start, uint64_t *out_pages);

typedef struct GroupBatch {
    Tid *tids;                /* room for HEAP_SLOTS_MAX; NULL: not wanted */
    Arena *strings;           /* for strings that do not stand in the scan's own memory */
    uint32_t n_pages, n_rows; /* results: pages that are done, and their rows that pass */
    uint32_t n_covered;       /* all rows of those pages, including rows decided by a summary alone */
    uint32_t n_rejected;      /* those of them that fail the predicates */
} GroupBatch;

/*
 * Gives the rows that pass of pages first..first+n-1 of the extent, which the scan can give, in their order: of as many pages as have at most
 * `rows_max` <= HEAP_SLOTS_MAX rows, and of one at least. ST_RETRY: the row group is gone, so the pages are to be read instead.
 */
STATUS group_scan_next(Ctx *cx, GroupScan *g, unsigned first, unsigned n, uint32_t rows_max, GroupBatch *io_batch);

#endif
