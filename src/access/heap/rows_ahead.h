/*
 * access/heap/rows_ahead.h: reading the pages of rows that are about to be fetched, many at a time.
 *
 * These are hints, as a page stream is: they never fail and change nothing. No latch may be held.
 */
#ifndef RDB_ACCESS_ROWS_AHEAD_H
#define RDB_ACCESS_ROWS_AHEAD_H

#include "access/btree/btree_ahead.h"
#include "access/heap/heap.h"
#include "base/observe/relation_tally.h"

/* The columns matter for frozen rows, which have each in other pages. */
typedef struct RowsWanted {
    StoreObject *table;
    const HeapLayout *layout;
    const uint16_t *columns; /* NULL: all, as when the rows will be locked or changed */
    unsigned n_columns;
    RelationCounts *counts; /* is charged with the table's pages; may be NULL */
    bool will_change;       /* so their pages are needed once more */
} RowsWanted;

void rows_read_ahead(Ctx *cx, const RowsWanted *rows, const Tid *tids, uint32_t n);
/* For a loop over TIDs that are grouped by page, before it fetches number `at`. */
void rows_read_listed_ahead(Ctx *cx, const RowsWanted *rows, const Tid *tids, size_t n, size_t at,
                            ReadWindow *io_window);
/* The leaves of the keys, and the rows that they lead to unless `rows` is NULL. Sorts the list. */
void rows_read_ahead_by_keys(Ctx *cx, BTree *index, RelationCounts *index_counts, EntryList *keys,
                             const RowsWanted *rows);

/* The page that a long value's reference names. It holds the whole value, unless that is longer than a page. */
void long_value_read_ahead(PageStream *stream, PageId ref);

/* For a list that is only read ahead: a key that is too long or finds no memory is left out. */
void ahead_list_add(EntryList *keys, BTreeBytes key);

#endif
