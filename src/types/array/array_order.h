/*
 * types/array/array_order.h: rearranging the slices of an array's first dimension.
 */
#ifndef RDB_TYPES_ARRAY_ORDER_H
#define RDB_TYPES_ARRAY_ORDER_H

#include "types/array/array.h"

/* The numbers of all slices, from 0 and in their order; in fx->arena. */
STATUS array_slices(FnCtx *fx, const ArrayView *a, uint32_t **out_order, uint32_t *out_n);
/* The array of the n slices that `order` lists. The lower bounds stay. */
STATUS array_of_slices(FnCtx *fx, const ArrayView *a, const uint32_t *order, uint32_t n, Arena *heap, StrView *out);

#endif
