/*
 * exec/sort/max_heap.h: the n least numbers so far, as a binary heap with the greatest of them first. Private.
 */
#ifndef RDB_EXEC_SORT_MAX_HEAP_H
#define RDB_EXEC_SORT_MAX_HEAP_H

#include "types/value.h"

static inline void max_heap_replace_first(UInt128 *heap, uint32_t n, UInt128 number)
{
    uint32_t at = 0;
    for (uint32_t child = 1; child < n; at = child, child = 2 * at + 1) {
        child += child + 1 < n && heap[child + 1] > heap[child];
        if (heap[child] <= number) {
            break;
        }
        heap[at] = heap[child];
    }
    heap[at] = number;
}

#endif
