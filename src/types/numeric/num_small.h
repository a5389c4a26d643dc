/*
 * types/numeric/num_small.h: division and square roots of numbers that machine integers hold. Private.
 *
 * The results are those of num_div and num_sqrt_scale, in value and display scale. A function that answers false has found its
 * operands too long, and the caller goes the general way.
 */
#ifndef RDB_TYPES_NUM_SMALL_H
#define RDB_TYPES_NUM_SMALL_H

#include "types/numeric/numeric.h"

/* coefficient * 10^-scale, where scale is the display scale. */
typedef struct NumSmall {
    Int128 coefficient;
    int scale;
} NumSmall;

enum { NUM_SMALL_LIMBS = 6 }; /* 39 digits, shifted by up to 8 */

/* The result's limbs lie in `room`. */
Num num_small_unpack(NumSmall x, uint32_t room[NUM_SMALL_LIMBS]);
/* Of a value in any form. False: it is no finite number, or may be too long. */
MUST_CHECK bool num_small_of(const ValueType *t, const void *value, NumSmall *out);
/* The variable form. */
STATUS num_small_to_view(Ctx *cx, Arena *heap, NumSmall x, StrView *out);
/* Also false for a divisor of zero, and for the NaN of either fixed form. */
MUST_CHECK bool num_small_divide(NumSmall x, NumSmall y, NumSmall *out);
/* Of x >= 0, rounded to `scale` digits behind the point. */
MUST_CHECK bool num_small_sqrt(NumSmall x, int scale, NumSmall *out);

#endif
