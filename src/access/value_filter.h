/*
 * access/value_filter.h: applying the predicates of table scans to values in a plain array.
 */
#ifndef RDB_ACCESS_VALUE_FILTER_H
#define RDB_ACCESS_VALUE_FILTER_H

#include "access/heap/heap.h"

/*
 * Tests `n` <= HEAP_SLOTS_MAX values, and clears in `io_words` the bits of those that fail the predicate. `nulls` may
 * be NULL. Strings are views with pointers, and only those of selected values are followed. The bits from `n` on must
 * be zero.
 */
void heap_filter_values(const HeapPredicate *pred, unsigned width, const void *values, const uint64_t *nulls,
                        unsigned n, uint64_t *io_words);

#endif
