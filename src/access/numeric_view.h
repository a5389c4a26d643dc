/*
 * access/numeric_view.h: conversion between fixed-point numbers and the values of a numeric column of variable width
 * (types/numeric/numeric.h).
 *
 * Such a column may have pages from when it had a fixed width (heap_width.h). Their readers have no memory for strings,
 * so each converted value must fit inline in its string view. A number of up to two limbs does. A longer one gets the
 * *dense* form, of 12 bytes:
 *
 *     offset 0  u16  3 << 14 | scale << 8 | bits 80 to 87 of the coefficient, in two's complement
 *     offset 2  u16  bits 64 to 79
 *     offset 4  u64  bits 0 to 63
 *
 * Nothing else makes that form, but it is copied and stored like any other value.
 */
#ifndef RDB_ACCESS_NUMERIC_VIEW_H
#define RDB_ACCESS_NUMERIC_VIEW_H

#include "access/heap/heap.h"

enum {
    DENSE_DIGITS_MAX = 26,
    DENSE_SCALE_MAX = 38,
    DENSE_LIMBS_MAX = 4,
    DENSE_KIND = 3,
};

/* The number coefficient * 10^-scale, or NaN. */
typedef struct FixedNumber {
    __int128 coefficient;
    uint8_t scale;
    bool is_nan;
} FixedNumber;

/* Encodes a number as a numeric value that lies inline in *out_view. Returns false if it has too many digits. */
MUST_CHECK bool numeric_view_make(const FixedNumber *number, HeapView *out_view);

/*
 * Decodes a view into a fixed-point number at the value's display scale. Returns false if the view is not one that
 * numeric_view_make produces.
 */
MUST_CHECK bool numeric_view_read(const HeapView *view, FixedNumber *out_number);

/* Returns whether the numeric value at `bytes` has the dense form. */
static inline bool numeric_is_dense(const char *bytes)
{
    return load_u16(bytes) >> 14 == DENSE_KIND;
}

/* Decodes the numeric value at `bytes`, which must have the dense form. */
FixedNumber numeric_dense_read(const char *bytes);

/* Converts a dense value to the ordinary form with limbs, in `out_words`, and returns its length in bytes. */
uint32_t numeric_dense_expand(const char *bytes, uint32_t out_words[1 + DENSE_LIMBS_MAX]);

/* Returns whether two numeric values are the same number with the same display scale, whichever form each has. */
bool numeric_views_match(const HeapView *a, const HeapView *b);

#endif
