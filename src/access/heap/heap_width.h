/*
 * access/heap/heap_width.h: columns whose stored width is not that of the layout.
 *
 * A column of signed integers is widened in its layouts alone: among 2, 4 and 8 bytes, or from 8 to 16. Pages, row groups,
 * packed rows and before images tell their own widths, and readers convert. Between 8 and 16 bytes the least number of
 * one width stands for that of the other, because that is a numeric's NaN.
 *
 * A numeric of 8 or 16 bytes can also become a string (numeric_view.h), for which the layout keeps its scale. Its pages of the
 * fixed width then take no new value.
 *
 * Any other narrower page takes the values that fit it; a row with another value goes elsewhere. A page may also be wider than the
 * layout, if the widening was rolled back. It is read, but takes no new value.
 */
#ifndef RDB_ACCESS_HEAP_WIDTH_H
#define RDB_ACCESS_HEAP_WIDTH_H

#include "access/heap/heap.h"

/* Can one column have both widths? */
static inline bool heap_widths_convert(unsigned a, unsigned b)
{
    const unsigned low = a < b ? a : b, high = a < b ? b : a;
    return LIKELY(a == b) || (low >= HEAP_W2 && high <= HEAP_W8) || (low >= HEAP_W8 && high <= HEAP_STRING);
}

/* Can this column have values of that width? */
static inline bool heap_column_reads(const HeapColumn *column, unsigned stored)
{
    return LIKELY(stored == column->width) ||
           (heap_widths_convert(stored, column->width) && (column->width != HEAP_STRING || column->fixed_scale != 0));
}

/* Converts n values between two different widths; those that do not fit are cut. The arrays do not overlap. */
void heap_resize(unsigned from, const void *values, unsigned n, const HeapColumn *to, void *out_values);
/* false: the widths do not convert, or the value does not fit. */
MUST_CHECK bool heap_resize_value(unsigned from, const HeapColumn *to, HeapValue *io_value);
/* Is `stored` narrower than `width`, and are the value's first bytes the same value at that width? */
bool heap_fits_narrower(unsigned width, const HeapValue *v, unsigned stored);
/* Can the predicate be applied as it is to values of the width `stored`? */
bool heap_predicate_fits(const HeapPredicate *pred, unsigned width, unsigned stored);
/* If not: heap_filter_values for such values. */
void heap_filter_resized(const HeapPredicate *pred, const HeapColumn *column, unsigned stored, const void *values,
                         const uint64_t *nulls, unsigned n, uint64_t *io_words);

#endif
