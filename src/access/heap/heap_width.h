/*
 * access/heap/heap_width.h: reading columns that were widened without a table rewrite, so that their stored width
 * differs from the layout's.
 *
 * Widening a column of signed integers changes only its layouts. It is possible among 2, 4 and 8 bytes, and from 8 to
 * 16. Pages, row groups, packed rows and before images record their own widths, and readers convert. Between 8 and 16
 * bytes, the least number of one width converts to the least of the other, because that is a numeric's NaN.
 *
 * A numeric of 8 or 16 bytes can also become a string (numeric_view.h), for which the layout keeps its scale. Its pages
 * of the fixed width then take no new value.
 *
 * Any other narrower page takes the values that fit it; a row with another value goes elsewhere. A page may also be
 * wider than the layout, if the widening was rolled back. It is read, but takes no new value.
 */
#ifndef RDB_ACCESS_HEAP_WIDTH_H
#define RDB_ACCESS_HEAP_WIDTH_H

#include "access/heap/heap.h"

/* Returns whether one column can have values of both widths (HeapWidth), so that readers convert between them. */
static inline bool heap_widths_convert(unsigned a, unsigned b)
{
    const unsigned low = a < b ? a : b, high = a < b ? b : a;
    return LIKELY(a == b) || (low >= HEAP_W2 && high <= HEAP_W8) || (low >= HEAP_W8 && high <= HEAP_STRING);
}

/* Returns whether `column` can read values that are stored with the width `stored`. */
static inline bool heap_column_reads(const HeapColumn *column, unsigned stored)
{
    return LIKELY(stored == column->width) ||
           (heap_widths_convert(stored, column->width) && (column->width != HEAP_STRING || column->fixed_scale != 0));
}

/*
 * Converts `n` values from the width `from` to the different width of column `to`. Values that do not fit are
 * truncated. The arrays must not overlap.
 */
void heap_resize(unsigned from, const void *values, unsigned n, const HeapColumn *to, void *out_values);

/*
 * Converts one value in place from the width `from` to that of column `to`. Returns false if the widths do not convert
 * or the value does not fit.
 */
MUST_CHECK bool heap_resize_value(unsigned from, const HeapColumn *to, HeapValue *io_value);

/*
 * Returns whether `v`, a value of `width`, can be stored with the narrower width `stored` by keeping only its first
 * bytes. Returns false if `stored` is not narrower.
 */
bool heap_fits_narrower(unsigned width, const HeapValue *v, unsigned stored);

/* Returns whether a predicate on a column of `width` can be applied unchanged to values of the width `stored`. */
bool heap_predicate_fits(const HeapPredicate *pred, unsigned width, unsigned stored);

/*
 * Converts `n` values of the width `stored` to the column's width, and clears in `io_words` the bits of those that fail
 * `pred`. It replaces heap_filter_values where heap_predicate_fits returns false.
 */
void heap_filter_resized(const HeapPredicate *pred, const HeapColumn *column, unsigned stored, const void *values,
                         const uint64_t *nulls, unsigned n, uint64_t *io_words);

#endif
