/*
 * exec/sort/max_heap.h: the n least numbers so far, as a binary heap with the greatest of them first. Private.
 */
#ifndef RDB_EXEC_SORT_MAX_HEAP_H
#define RDB_EXEC_SORT_MAX_HEAP_H

#include "base/binary_heap.h"
#include "types/value.h"

/* Returns whether `a` belongs nearer the root than `b`, that is, whether it is greater. */
static inline bool max_heap_is_before(const UInt128 *a, const UInt128 *b, const void *context)
{
    (void)context;
    return *a > *b;
}

DEFINE_BINARY_HEAP(max_heap, UInt128, max_heap_is_before)

#endif
