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

/* Converts `x` to a Num whose limbs are stored in `room`. */
Num num_small_unpack(NumSmall x, uint32_t room[NUM_SMALL_LIMBS]);
/* Converts a numeric value in any stored form to a NumSmall. Returns false if it is not finite or may be too long. */
MUST_CHECK bool num_small_of(const ValueType *t, const void *value, NumSmall *out);
/* Stores `x` as a numeric value in the variable-length form, using `heap` if it does not fit inline. */
STATUS num_small_to_view(Ctx *cx, Arena *heap, NumSmall x, StrView *out);
/* Computes x / y. Returns false if an operand is too long, y is zero, or an operand is the NaN of a fixed-width
 * form. */
MUST_CHECK bool num_small_divide(NumSmall x, NumSmall y, NumSmall *out);
/* Computes the square root of x >= 0, rounded to `scale` decimal places. Returns false if it needs too many digits. */
MUST_CHECK bool num_small_sqrt(NumSmall x, int scale, NumSmall *out);

#endif
