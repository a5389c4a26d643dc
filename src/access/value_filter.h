/*
 * access/value_filter.h: the predicates of table pages, for values that lie in an array.
 */
#ifndef RDB_ACCESS_VALUE_FILTER_H
#define RDB_ACCESS_VALUE_FILTER_H

#include "access/heap/heap.h"

/*
 * Clears in `io_words` the bits of those among n <= HEAP_SLOTS_MAX values that fail the predicate. `nulls` may be NULL.
 * Strings are views with pointers, and only selected ones are followed. Bits beyond n are zero.
 */
void heap_filter_values(const HeapPredicate *pred, unsigned width, const void *values, const uint64_t *nulls,
                        unsigned n, uint64_t *io_words);

#endif
