/*
 * types/fused.h: kernels that do the work of several calls, where the values between those would cost more than the result.
 */
#ifndef RDB_TYPES_FUSED_H
#define RDB_TYPES_FUSED_H

#include "types/func.h"

/*
 * floor(x / y) of numerics, with the results and errors of the two calls. x may also be a timestamp, with or without time zone, which
 * stands for extract(epoch from x).
 */
FnKernel k_floor_quotient;

/*
 * Comparisons of numerics in any forms: of x with y, or with y * z; and of x * y with z. aux[0] of the call says for which orders the
 * result is true.
 */
enum { ORDER_LESS = 1, ORDER_EQUAL = 2, ORDER_GREATER = 4 };
FnKernel k_compare_with_product, k_product_compared;

/* Computes extract(epoch from t) of a timestamp as a numeric in variable form (datetime/datetime_part.c). */
STATUS timestamp_epoch(FnCtx *fx, int64_t us, Arena *heap, StrView *out);

#endif
