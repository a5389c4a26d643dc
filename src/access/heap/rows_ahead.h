/*
 * access/heap/rows_ahead.h: read-ahead of the pages of rows that are about to be fetched.
 *
 * Like a page stream, these functions are only hints: they never fail and change no data. The caller must hold no
 * latch.
 */
#ifndef RDB_ACCESS_ROWS_AHEAD_H
#define RDB_ACCESS_ROWS_AHEAD_H

#include "access/btree/btree_ahead.h"
#include "access/heap/heap.h"
#include "base/observe/relation_tally.h"

/* Says what will be fetched. The columns matter for frozen rows, whose columns lie in different pages. */
typedef struct RowsWanted {
    StoreObject *table;
    const HeapLayout *layout;
    const uint16_t *columns; /* NULL: all, as when the rows will be locked or changed */
    unsigned n_columns;
    RelationCounts *counts; /* is charged with the table's pages; may be NULL */
    bool will_change;       /* the rows will be changed, so their pages are needed again */
} RowsWanted;

/* Reads the pages that hold the `n` rows `tids` into the buffer pool, many at a time. */
void rows_read_ahead(Ctx *cx, const RowsWanted *rows, const Tid *tids, uint32_t n);

/*
 * Reads the pages of the next rows of `tids` into the buffer pool, if *io_window says that a read is due. A loop over
 * TIDs that are grouped by page calls it before it fetches number `at`.
 */
void rows_read_listed_ahead(Ctx *cx, const RowsWanted *rows, const Tid *tids, size_t n, size_t at,
                            ReadWindow *io_window);

/*
 * Sorts `keys` and reads their leaves of `index` into the buffer pool. Unless `rows` is NULL, it also reads the pages
 * of the rows that those keys point to. The index's pages are counted in `index_counts`.
 */
void rows_read_ahead_by_keys(Ctx *cx, BTree *index, RelationCounts *index_counts, EntryList *keys,
                             const RowsWanted *rows);

/*
 * Adds to `stream` the page that a long value's reference names. That page holds the whole value, unless the value is
 * longer than a page.
 */
void long_value_read_ahead(PageStream *stream, PageId ref);

/*
 * Appends `key` to a list that serves only for read-ahead. The key is silently left out if it is empty or too long, or
 * if there is no memory.
 */
void ahead_list_add(EntryList *keys, BTreeBytes key);

#endif
