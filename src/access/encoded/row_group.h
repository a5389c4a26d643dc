/*
 * access/encoded/row_group.h: the rows of an extent's pages, encoded by column.
 *
 * The storage module keeps the bytes (storage/frozen/frozen.h). These functions build them from table pages, and turn
 * them into rows or pages again.
 */
#ifndef RDB_ACCESS_ENCODED_ROW_GROUP_H
#define RDB_ACCESS_ENCODED_ROW_GROUP_H

#include "access/heap/heap.h"
#include "storage/frozen/frozen.h"

/* ---- building ---- */

/*
 * Returns whether a page, which may be of any type, can be stored in a row group. It must be a table page that has
 * rows, and has no delete marks, long values, packed rows or shared fill string.
 */
bool row_group_takes(const uint8_t *page);

/* Returns whether one transaction wrote all rows of a page that row_group_takes accepts. */
bool row_group_page_is_uniform(const uint8_t *page);

/* Returns whether at most half of a page that row_group_takes accepts is free. */
bool row_group_page_is_dense(const uint8_t *page);

/*
 * Encodes pages of an extent as a row group, and returns its bytes in *out_bytes. `pages` has copies of the pages by
 * their index. *io_taken has a bit for each page to encode, at least one, and row_group_takes must accept these. The
 * bits of pages whose columns differ from those of the others are cleared.
 *
 * `previous` is the extent's present row group, or empty; a column whose values have not changed keeps its encoding.
 * Each column is decoded again and compared. The result and all scratch memory come from `arena`. Fails with
 * ST_CORRUPTED for an inconsistent page.
 */
STATUS row_group_encode(Ctx *cx, Arena *arena, const uint8_t *const pages[GROUP_PAGES], Str previous,
                        uint64_t *io_taken, Str *out_bytes);

/*
 * Reconstructs the table page with this index in its extent from the row group, into `page`. If the store's memory
 * budget is exhausted, it tries again without a limit. It is the store's RebuildFn.
 */
Status row_group_rebuild_page(Ctx *cx, const GroupReader *group, unsigned index, uint8_t *page);

/*
 * Reads `n` columns of the row `tid` directly from its row group, without rebuilding the page. *out_found tells whether
 * the row exists. Strings are allocated in cx->arena. The caller must hold no latch. Returns ST_NOT_FOUND if the page
 * is not scannable (storage/frozen/frozen.h).
 */
STATUS row_group_fetch(Ctx *cx, StoreObject *o, const HeapLayout *layout, Tid tid, const uint16_t *columns, unsigned n,
                       HeapValue *out_values, bool *out_found);

/* The number of rounds of dependent reads that one row needs, roughly. */
enum { ROW_READ_ROUNDS = 4 };

/*
 * Adds to `stream` the pages that row_group_fetch would have to read from disk next, and returns whether there are any.
 * Those pages may point to further ones, about ROW_READ_ROUNDS deep. If `columns` is NULL, all columns count.
 */
bool row_group_find_missing(PageStream *stream, StoreObject *o, const HeapLayout *layout, Tid tid,
                            const uint16_t *columns, unsigned n);

/* ---- scanning ---- */

/*
 * The state of a scan in one row group. It copies each column when it first needs it, and holds no latch between calls.
 */
typedef struct GroupScan GroupScan;

/* Allocates a scan from `budget`. It is in no row group until group_scan_enter. */
STATUS group_scan_new(Ctx *cx, Budget *budget, GroupScan **out_scan);

/* Frees a scan and its memory. `g` may be NULL. */
void group_scan_free(GroupScan *g);

/* Makes the scan leave its row group and drop its copied columns. The strings that it returned become invalid. */
void group_scan_reset(GroupScan *g);

/* What a scan reads. `columns` are as for heap_copy. */
typedef struct GroupQuery {
    StoreObject *object;
    const HeapLayout *layout;
    const HeapPredicate *preds;
    unsigned n_preds;
    HeapColumnOut *columns;
    unsigned n_columns;
    /*
     * Only the least and the greatest value of each column matter, as signed integers, and no TID. Two rows may then
     * stand for a row group, also more than once. Their columns of more than 8 bytes are NULL.
     */
    bool wants_extremes;
    /*
     * Only the number of rows that pass matters. There are no columns and no TIDs, and a batch may have any number of
     * rows.
     */
    bool wants_count;
} GroupQuery;

/*
 * Resets the scan and moves it to the row group of the extent that begins at ordinal `start`. *out_pages has a bit for
 * each page whose rows the scan can return, and is 0 if the extent has no row group. Those rows are visible to every
 * valid snapshot that exists now, whatever happens to the pages afterwards. The predicates are copied, but not what
 * they point to.
 */
STATUS group_scan_enter(Ctx *cx, GroupScan *g, const GroupQuery *query, uint32_t start, uint64_t *out_pages);

typedef struct GroupBatch {
    Tid *tids;                /* room for HEAP_SLOTS_MAX; NULL: not wanted */
    Arena *strings;           /* for strings that are not in the scan's own memory */
    uint32_t n_pages, n_rows; /* results: pages that are done, and their rows that pass */
    uint32_t n_covered;       /* all rows of those pages, including rows decided by a summary alone */
    uint32_t n_rejected;      /* those of them that fail the predicates */
} GroupBatch;

/*
 * Filters the next pages and decodes the rows that pass, in order, into the query's columns. It covers the first few of
 * the pages `first` to `first` + n - 1, which group_scan_enter must have offered: as many as have at most `rows_max` <=
 * HEAP_SLOTS_MAX rows together, and at least one. *io_batch receives the counts and the TIDs. Returns ST_RETRY if the
 * row group is gone; the caller then reads the pages instead.
 */
STATUS group_scan_next(Ctx *cx, GroupScan *g, unsigned first, unsigned n, uint32_t rows_max, GroupBatch *io_batch);

#endif
