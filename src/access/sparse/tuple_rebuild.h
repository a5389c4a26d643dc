/*
 * access/sparse/tuple_rebuild.h: making the tuples of a page from its sparse columns, which a row group gives one by one.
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

/* The page has its skeleton, the flag HEAP_TUPLES, and empty tuples. A result of false means that the values do not fit it. */
void tuple_rebuild_begin(TupleRebuild *r, uint8_t *page);
/* Columns come in ascending order, each with a value for every row in use. */
MUST_CHECK bool tuple_rebuild_add(TupleRebuild *r, unsigned column, const HeapColumnOut *values);
MUST_CHECK bool tuple_rebuild_finish(const TupleRebuild *r);

#endif
