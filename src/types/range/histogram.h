/*
 * types/range/histogram.h: the statistics of a column of ranges or multiranges, and the estimates that follow from them.
 *
 * Key idea: lower bounds, upper bounds and lengths each have a histogram of their own, in PostgreSQL's form. A range
 * fails to overlap another only by ending before it or by beginning after it, so two look-ups estimate an overlap. A
 * multirange counts as the smallest range that contains it.
 */
#ifndef RDB_TYPES_RANGE_HISTOGRAM_H
#define RDB_TYPES_RANGE_HISTOGRAM_H

#include "types/range/range.h"

/* The histograms are arrays, or have the length 0. They describe the values that are neither NULL nor empty. */
typedef struct RangeHistograms {
    StrView bounds;  /* of ranges: the i-th has the i-th quantile of the lower bounds, and that of the upper bounds */
    StrView lengths; /* of float8, ascending: in days for dates, and in seconds for times */
    float empty_fraction; /* of the values that are not NULL */
} RangeHistograms;

/*
 * Describes `n` values of a range or multirange type, at least one, by histograms of at most `parts` parts. The result
 * is in cx->arena. `lengths` is an empty array if fewer than two values are not empty.
 */
STATUS range_histograms_make(Ctx *cx, Oid type, const StrView *values, uint32_t n, uint32_t parts,
                             RangeHistograms *out);

/* How a value of the column lies to another: the operators &&, @>, <@, <<, >>, &< and &>. */
typedef enum RangeRelation {
    RANGE_OVERLAPS,
    RANGE_CONTAINS,
    RANGE_IS_CONTAINED,
    RANGE_IS_BEFORE,
    RANGE_IS_AFTER,
    RANGE_ENDS_NO_LATER,
    RANGE_BEGINS_NO_EARLIER
} RangeRelation;

/*
 * Estimates which part of the values of a column of `type` that are not NULL lie so to `value`, a physical value of
 * `value_type`. That is a range, a multirange or a bound. Returns a negative number if the histograms cannot tell.
 */
double range_histograms_estimate(const RangeHistograms *h, Oid type, RangeRelation relation, Oid value_type,
                                 const void *value);

#endif
