/*
 * types/range/histogram.c: see histogram.h.
 */
#include "types/range/histogram.h"

#include <math.h>

#include "base/minmax.h"
#include "base/sort.h"
#include "base/try.h"
#include "types/array/array.h"
#include "types/numeric/numeric.h"
#include "types/range/range_int.h"

/* ---- bounds as numbers ---- */

static double integer_position(const RangeKind *kind, int64_t value)
{
    const double microseconds = 1e6;
    if (kind->subtype == OID_DATE && (value == INT32_MIN || value == INT32_MAX)) {
        return (double)value * INFINITY;
    }
    if (kind->subtype != OID_TIMESTAMP && kind->subtype != OID_TIMESTAMPTZ && kind->subtype != OID_TIME) {
        return (double)value;
    }
    return value == INT64_MIN || value == INT64_MAX ? (double)value * INFINITY : (double)value / microseconds;
}

/* Returns the bound in the unit of lengths, or NaN if it is no number. */
static double position_of(const RangeKind *kind, const RangeBound *bound)
{
    uint64_t value[2] VALUE_ALIGNED;
    uint32_t scratch[64];
    double real;
    Num number;
    if (bound->infinite) {
        return bound->is_upper ? INFINITY : -INFINITY;
    }
    if (kind->bound_bytes != 0) {
        return integer_position(kind, bound->integer);
    }
    range_bound_value(kind, bound, value);
    if (kind->subtype == OID_FLOAT8) {
        memcpy(&real, value, sizeof real);
        return real;
    }
    if (kind->subtype != OID_NUMERIC) {
        return NAN;
    }
    num_peek((const StrView *)value, &number, scratch, ARRAY_LEN(scratch));
    return num_to_f64(&number);
}

/* As in PostgreSQL, a range whose bounds are no numbers has the length 1. */
static double length_of(const RangeKind *kind, const Range *range)
{
    if (range->lower.infinite || range->upper.infinite) {
        return INFINITY;
    }
    const double length = position_of(kind, &range->upper) - position_of(kind, &range->lower);
    return isnan(length) ? 1 : length;
}

/* ---- making them ---- */

/* The parts of the ranges that are not empty, each to be sorted by itself. */
typedef struct RangeParts {
    RangeBound *lowers, *uppers;
    double *lengths;
    uint32_t n;
} RangeParts;

static int compare_bounds(const void *a, const void *b, void *kind)
{
    return range_bound_compare(kind, a, b);
}

static int compare_lengths(const void *a, const void *b, void *arg)
{
    (void)arg;
    const double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

static Status sort_parts(Ctx *cx, Oid type, const StrView *values, uint32_t n, RangeParts *out)
{
    const RangeKind *kind = range_kind(type);
    RangeParts parts = {ARENA_ARRAY(cx->arena, RangeBound, n), ARENA_ARRAY(cx->arena, RangeBound, n),
                        ARENA_ARRAY(cx->arena, double, n), 0};
    if (parts.lowers == NULL || parts.uppers == NULL || parts.lengths == NULL) {
        return ctx_nomem(cx, n * sizeof(RangeBound));
    }
    for (uint32_t i = 0; i < n; i++) {
        const RangeSet set = range_set(type, strview_str(&values[i]));
        const Range range = range_set_hull(&set);
        if (!range.empty) {
            parts.lowers[parts.n] = range.lower;
            parts.uppers[parts.n] = range.upper;
            parts.lengths[parts.n++] = length_of(kind, &range);
        }
    }
    TRY(sort_array(cx, parts.lowers, parts.n, sizeof(RangeBound), compare_bounds, (void *)(uintptr_t)kind));
    TRY(sort_array(cx, parts.uppers, parts.n, sizeof(RangeBound), compare_bounds, (void *)(uintptr_t)kind));
    TRY(sort_array(cx, parts.lengths, parts.n, sizeof(double), compare_lengths, NULL));
    *out = parts;
    return ST_OK;
}

Status range_histograms_make(Ctx *cx, Oid type, const StrView *values, uint32_t n, uint32_t parts, RangeHistograms *out)
{
    RangeParts sorted = {0};
    ArrayBuilder bounds, lengths;
    ASSERT(n > 0 && parts > 0 && range_kind(type) != NULL);
    TRY(sort_parts(cx, type, values, n, &sorted));
    RangeHistograms h = {.empty_fraction = (float)((double)(n - sorted.n) / n)};
    array_builder_init(&bounds, cx->arena, range_type_of(type));
    array_builder_init(&lengths, cx->arena, OID_FLOAT8);
    const uint32_t quantiles = sorted.n < 2 ? 0 : MIN(sorted.n, parts + 1);
    for (uint32_t i = 0; i < quantiles; i++) {
        const uint32_t at = (uint32_t)((uint64_t)i * (sorted.n - 1) / (quantiles - 1));
        StrView range;
        TRY(range_store(cx, range_kind(type), &(Range){sorted.lowers[at], sorted.uppers[at], false}, cx->arena,
                        &range));
        if (!array_builder_add(&bounds, &range, true) || !array_builder_add(&lengths, &sorted.lengths[at], true)) {
            return ctx_nomem(cx, range.len);
        }
    }
    if (quantiles > 0) {
        TRY(array_builder_finish(&bounds, cx, cx->arena, &h.bounds));
    }
    TRY(array_builder_finish(&lengths, cx, cx->arena, &h.lengths));
    *out = h;
    return ST_OK;
}

/* ---- estimating ---- */

typedef struct Histograms {
    const RangeKind *kind;
    ArrayView bounds, lengths;
} Histograms;

/* `storage` must outlive the bound. */
static RangeBound quantile(const Histograms *h, uint32_t i, bool is_upper, StrView *storage)
{
    array_element(&h->bounds, i, storage);
    const Range range = range_load(h->kind, strview_str(storage));
    if (range.empty) { /* Statistics that were restored may hold anything. */
        return range_bound_at(h->kind, NULL, is_upper);
    }
    return is_upper ? range.upper : range.lower;
}

static double quantile_position(const Histograms *h, uint32_t i, bool is_upper)
{
    StrView storage;
    const RangeBound bound = quantile(h, i, is_upper, &storage);
    return position_of(h->kind, &bound);
}

/* Returns the part of the bounds that lie below the position `x`, given that `n_below` of the quantiles do. */
static double interpolate(const Histograms *h, bool is_upper, uint32_t n_below, double x)
{
    if (n_below == 0 || n_below == h->bounds.n) {
        return n_below > 0;
    }
    const double low = quantile_position(h, n_below - 1, is_upper), high = quantile_position(h, n_below, is_upper);
    double within = low == -INFINITY ? 1 : (x - low) / (high - low);
    if (isnan(within)) {
        within = 0.5;
    }
    return (n_below - 1 + fmin(fmax(within, 0), 1)) / (h->bounds.n - 1);
}

/* Returns the part of the lower or of the upper bounds that are less than `bound`, or with `or_equal` not greater. */
static double part_below(const Histograms *h, bool is_upper, const RangeBound *bound, bool or_equal)
{
    uint32_t low = 0, high = h->bounds.n;
    while (low < high) {
        const uint32_t middle = (low + high) / 2;
        StrView storage;
        const RangeBound own = quantile(h, middle, is_upper, &storage);
        if (range_bound_compare(h->kind, &own, bound) < or_equal) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return interpolate(h, is_upper, low, position_of(h->kind, bound));
}

static double lowers_below(const Histograms *h, double x)
{
    uint32_t low = 0, high = h->bounds.n;
    while (low < high) {
        const uint32_t middle = (low + high) / 2;
        if (quantile_position(h, middle, false) < x) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return interpolate(h, false, low, x);
}

/*
 * Returns the part of the ranges that begin no later than `query` and end no earlier, or with `is_inside` the reverse.
 * Their lengths are taken to be independent of where they begin. Returns 0 if the bounds are no finite numbers.
 */
static double nested_by_lengths(const Histograms *h, const Range *query, bool is_inside)
{
    enum { LENGTHS_MAX = 16 };
    const double begin = position_of(h->kind, &query->lower), end = position_of(h->kind, &query->upper);
    const uint32_t n = MIN(h->lengths.n, LENGTHS_MAX);
    if (n == 0 || !isfinite(end - begin)) {
        return 0;
    }
    const double earlier = lowers_below(h, begin);
    double sum = 0;
    for (uint32_t i = 0; i < n; i++) {
        double length;
        array_element(&h->lengths, (uint32_t)((2 * (uint64_t)i + 1) * h->lengths.n / (2 * (uint64_t)n)), &length);
        const double ending_earlier = lowers_below(h, end - length);
        sum += fmax(0, is_inside ? ending_earlier - earlier : earlier - ending_earlier);
    }
    return sum / n;
}

/*
 * Estimates among the ranges that are not empty. For containment, a difference of two look-ups is a lower limit. It
 * is exact if all ranges have one length.
 */
static double part_in_relation(const Histograms *h, RangeRelation relation, const Range *query)
{
    const RangeBound *lower = &query->lower, *upper = &query->upper;
    switch (relation) {
    case RANGE_OVERLAPS: return part_below(h, false, upper, true) - part_below(h, true, lower, false);
    case RANGE_IS_BEFORE: return part_below(h, true, lower, false);
    case RANGE_IS_AFTER: return 1 - part_below(h, false, upper, true);
    case RANGE_ENDS_NO_LATER: return part_below(h, true, upper, true);
    case RANGE_BEGINS_NO_EARLIER: return 1 - part_below(h, false, lower, false);
    case RANGE_CONTAINS:
    case RANGE_IS_CONTAINED: break;
    }
    const bool is_inside = relation == RANGE_IS_CONTAINED;
    const double around = part_below(h, false, lower, !is_inside) - part_below(h, true, upper, is_inside);
    const double likely = fmax(is_inside ? -around : around, nested_by_lengths(h, query, is_inside));
    return fmin(likely, part_in_relation(h, RANGE_OVERLAPS, query));
}

static bool read_query(Oid type, Oid value_type, const void *value, Range *out)
{
    const RangeKind *kind = range_kind(type);
    if (value_type == kind->subtype) {
        *out = (Range){range_bound_at(kind, value, false), range_bound_at(kind, value, true), false};
        return true;
    }
    if (range_type_of(value_type) != range_type_of(type)) {
        return false;
    }
    const RangeSet set = range_set(value_type, strview_str(value));
    *out = range_set_hull(&set);
    return true;
}

double range_histograms_estimate(const RangeHistograms *h, Oid type, RangeRelation relation, Oid value_type,
                                 const void *value)
{
    Histograms views = {.kind = range_kind(type)};
    Range query;
    ASSERT(views.kind != NULL);
    if (h->bounds.len == 0 || !read_query(type, value_type, value, &query)) {
        return -1;
    }
    array_view(&h->bounds, &views.bounds);
    if (h->lengths.len > 0) {
        array_view(&h->lengths, &views.lengths);
    }
    if (views.bounds.elem != range_type_of(type) || views.bounds.n < 2) {
        return -1;
    }
    const double empty =
        relation == RANGE_IS_CONTAINED ? h->empty_fraction : 0; /* Every range contains an empty one. */
    if (query.empty) {
        return relation == RANGE_CONTAINS ? 1 : empty;
    }
    return empty + (1 - h->empty_fraction) * fmin(fmax(part_in_relation(&views, relation, &query), 0), 1);
}
