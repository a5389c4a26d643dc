/*
 * access/sparse/tuple_rebuild.h: rebuilding the tuples of a frozen page from its sparse columns, which a row group
 * supplies one by one.
 *
 * The length of a tuple is known only after the last column. So the entries are collected first, and then distributed.
 */
#ifndef RDB_ACCESS_SPARSE_TUPLE_REBUILD_H
#define RDB_ACCESS_SPARSE_TUPLE_REBUILD_H

#include "access/heap/heap.h"

typedef struct TupleRebuild {
    uint8_t *page;
    uint32_t n_entries;
    uint32_t n_bytes;
    struct {
        uint16_t slot;
        uint16_t len;
    } entries[PAGE_BYTES / 2];
    uint8_t bytes[PAGE_BYTES];
} TupleRebuild;

/* Begins to rebuild the tuples of `page`, which must have its skeleton, the flag HEAP_TUPLES and empty tuples. */
void tuple_rebuild_begin(TupleRebuild *r, uint8_t *page);

/*
 * Collects the values of one sparse column. Columns must come in ascending order, each with a value for every row in
 * use. Returns false if the values do not fit the page.
 */
MUST_CHECK bool tuple_rebuild_add(TupleRebuild *r, unsigned column, const HeapColumnOut *values);

/* Allocates each row's tuple in the page and copies the collected entries into it. Returns false if they do not fit. */
MUST_CHECK bool tuple_rebuild_finish(const TupleRebuild *r);

#endif
