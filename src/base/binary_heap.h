/*
 * base/binary_heap.h: a binary heap in the caller's array, with an inlined comparison.
 *
 * An array v of n items is a heap if no item comes before its parent, which for v[i] is v[(i - 1) / 2]. So no item
 * comes before v[0]. Equal items leave a heap in no particular order. The caller owns the array and its count.
 *
 * DEFINE_BINARY_HEAP(name, Item, is_before) defines three functions. Each passes its `context` on to
 *
 *     bool is_before(const Item *a, const Item *b, const void *context)
 *
 * which must be a strict weak order.
 *
 *     void name_sift_up(Item *v, size_t at, Item item, const void *context)
 *         Overwrites v[at] with the item, and moves it towards the root until its parent does not come after it.
 *         No item below `at` may come before it. To push: name_sift_up(v, n++, item, context).
 *
 *     void name_sift_down(Item *v, size_t n, size_t at, Item item, const void *context)
 *         Overwrites v[at] with the item, and moves it towards the leaves until no child comes before it. The subtrees
 *         below `at` must be heaps. To pop: take v[0], n--, and name_sift_down(v, n, 0, v[n], context); n may be 0.
 *
 *     void name_build(Item *v, size_t n, const void *context)
 *         Reorders any n items into a heap, in linear time.
 *
 * DEFINE_INDEXED_BINARY_HEAP(name, Item, is_before, note_index) also calls note_index(const Item *item, size_t index)
 * for each item that it stores. An item that knows its index can be removed from the middle of the heap.
 */
#ifndef RDB_BASE_BINARY_HEAP_H
#define RDB_BASE_BINARY_HEAP_H

#include <stddef.h>

#define DEFINE_BINARY_HEAP(name, Item, is_before)                                                                      \
    DEFINE_INDEXED_BINARY_HEAP(name, Item, is_before, BINARY_HEAP_NO_INDEX)
#define BINARY_HEAP_NO_INDEX(item, index) ((void)0)

/* NOLINTBEGIN(bugprone-macro-parentheses): Item is a type. */
#define DEFINE_INDEXED_BINARY_HEAP(name, Item, is_before, note_index)                                                  \
    __attribute__((unused)) static inline void name##_sift_up(Item *v, size_t at, Item item, const void *context)      \
    {                                                                                                                  \
        for (; at > 0 && is_before(&item, &v[(at - 1) / 2], context); at = (at - 1) / 2) {                             \
            v[at] = v[(at - 1) / 2];                                                                                   \
            note_index(&v[at], at);                                                                                    \
        }                                                                                                              \
        v[at] = item;                                                                                                  \
        note_index(&v[at], at);                                                                                        \
    }                                                                                                                  \
                                                                                                                       \
    __attribute__((unused)) static inline void name##_sift_down(Item *v, size_t n, size_t at, Item item,               \
                                                                const void *context)                                   \
    {                                                                                                                  \
        for (size_t child = 2 * at + 1; child < n; at = child, child = 2 * at + 1) {                                   \
            child += child + 1 < n && is_before(&v[child + 1], &v[child], context);                                    \
            if (!is_before(&v[child], &item, context)) {                                                               \
                break;                                                                                                 \
            }                                                                                                          \
            v[at] = v[child];                                                                                          \
            note_index(&v[at], at);                                                                                    \
        }                                                                                                              \
        v[at] = item;                                                                                                  \
        note_index(&v[at], at);                                                                                        \
    }                                                                                                                  \
                                                                                                                       \
    __attribute__((unused)) static inline void name##_build(Item *v, size_t n, const void *context)                    \
    {                                                                                                                  \
        for (size_t at = n / 2; at-- > 0;) {                                                                           \
            name##_sift_down(v, n, at, v[at], context);                                                                \
        }                                                                                                              \
    }
/* NOLINTEND(bugprone-macro-parentheses) */

#endif
