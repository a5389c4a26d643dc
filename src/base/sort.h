/*
 * base/sort.h: sorting an array whose length the client decides, where one call of qsort could keep an interrupt waiting for seconds.
 */
#ifndef RDB_BASE_SORT_H
#define RDB_BASE_SORT_H

#include "base/ctx.h"

typedef int SortCompare(const void *a, const void *b, void *arg);

/*
 * As qsort_r, for n items of item_bytes each. A long array needs as much again of cx->budget meanwhile. Statuses: ST_OUT_OF_MEMORY and those of
 * ctx_poll; the array then holds the same items in some order.
 */
STATUS sort_array(Ctx *cx, void *items, size_t n, size_t item_bytes, SortCompare *compare, void *arg);

#endif
