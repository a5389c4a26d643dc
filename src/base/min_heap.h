/*
 * base/min_heap.h: a growing priority queue of numbers, the least priority first.
 */
#ifndef RDB_BASE_MIN_HEAP_H
#define RDB_BASE_MIN_HEAP_H

#include "base/binary_heap.h"
#include "base/map.h"

typedef struct MinItem {
    double priority; /* not NaN */
    uint64_t value;
} MinItem;

/* v[0] is the least item. Items may be appended with VEC_PUSH, if min_heap_order follows. */
typedef VEC(MinItem) MinHeap;

/* Returns whether `a` has a lower priority value than `b`. */
static inline bool min_item_is_before(const MinItem *a, const MinItem *b, const void *context)
{
    (void)context;
    return a->priority < b->priority;
}

DEFINE_BINARY_HEAP(min_items, MinItem, min_item_is_before)

/* Replaces the item with the least priority. The heap is not empty. */
static inline void min_heap_replace_first(MinHeap *h, MinItem item)
{
    min_items_sift_down(h->v, h->n, 0, item, NULL);
}

/* Makes a heap of items that were appended in any order. */
static inline void min_heap_order(MinHeap *h)
{
    min_items_build(h->v, h->n, NULL);
}

/* Adds an item. Returns false if there is no memory for it. */
MUST_CHECK static inline bool min_heap_push(MinHeap *h, MinItem item)
{
    if (!VEC_RESERVE(h, 1)) {
        return false;
    }
    min_items_sift_up(h->v, h->n++, item, NULL);
    return true;
}

/* Removes and returns the item with the least priority. The heap is not empty. */
static inline MinItem min_heap_pop(MinHeap *h)
{
    const MinItem least = h->v[0];
    h->n--;
    min_items_sift_down(h->v, h->n, 0, h->v[h->n], NULL);
    return least;
}

#endif
