/*
 * types/array/array_order.h: rearranging the slices of an array's first dimension.
 */
#ifndef RDB_TYPES_ARRAY_ORDER_H
#define RDB_TYPES_ARRAY_ORDER_H

#include "types/array/array.h"

/* Returns the identity permutation 0 .. n - 1 of the n slices of the first dimension, allocated in fx->arena. */
STATUS array_slices(FnCtx *fx, const ArrayView *a, uint32_t **out_order, uint32_t *out_n);
/* Builds in `heap` an array of the n slices of `a` that `order` lists. It has the lower bounds of `a`. */
STATUS array_of_slices(FnCtx *fx, const ArrayView *a, const uint32_t *order, uint32_t n, Arena *heap, StrView *out);

#endif
