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

/* extract(epoch from t) of a timestamp, as a numeric in variable form (datetime/datetime_part.c). */
STATUS timestamp_epoch(FnCtx *fx, int64_t us, Arena *heap, StrView *out);

#endif
