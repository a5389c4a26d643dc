/*
 * base/min_heap.h: a binary heap of numbers by a priority, the least first.
 */
#ifndef RDB_BASE_MIN_HEAP_H
#define RDB_BASE_MIN_HEAP_H

#include "base/map.h"

typedef struct MinItem {
    double priority; /* not NaN */
    uint64_t value;
} MinItem;

/* v[0] is the least item. Items may be appended with VEC_PUSH, if min_heap_order follows. */
typedef VEC(MinItem) MinHeap;

/* Puts the item in the place of the one at `at`, whose ancestors are not greater than it. */
static inline void min_heap_replace(MinHeap *h, size_t at, MinItem item)
{
    MinItem *v = h->v;
    const size_t n = h->n;
    for (size_t child = 2 * at + 1; child < n; child = 2 * at + 1) {
        child += child + 1 < n && v[child + 1].priority < v[child].priority;
        if (v[child].priority >= item.priority) {
            break;
        }
        v[at] = v[child];
        at = child;
    }
    v[at] = item;
}

static inline void min_heap_order(MinHeap *h)
{
    for (size_t at = h->n / 2; at-- > 0;) {
        min_heap_replace(h, at, h->v[at]);
    }
}

/* False: no memory. */
MUST_CHECK static inline bool min_heap_push(MinHeap *h, MinItem item)
{
    if (!VEC_RESERVE(h, 1)) {
        return false;
    }
    size_t at = h->n++;
    for (; at > 0 && item.priority < h->v[(at - 1) / 2].priority; at = (at - 1) / 2) {
        h->v[at] = h->v[(at - 1) / 2];
    }
    h->v[at] = item;
    return true;
}

/* The heap is not empty. */
static inline MinItem min_heap_pop(MinHeap *h)
{
    const MinItem least = h->v[0];
    h->n--;
    min_heap_replace(h, 0, h->v[h->n]);
    return least;
}

#endif
