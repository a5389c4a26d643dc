/*
 * types/range/value.c: bounds, canonical ranges, and the stored forms that range.h describes.
 */
#include "base/sort.h"
#include "base/try.h"
#include "base/work.h"
#include "types/numeric/numeric.h"
#include "types/range/range_int.h"

enum { WORD = sizeof(uint32_t) }; /* a count, offset or length in a stored form */

/* ---- bounds ---- */

static int64_t load_integer(const RangeKind *kind, const void *p)
{
    return kind->bound_bytes == sizeof(int32_t) ? (int32_t)load_u32(p) : (int64_t)load_u64(p);
}

RangeBound range_bound_at(const RangeKind *kind, const void *value, bool is_upper)
{
    RangeBound bound = {.is_upper = is_upper, .inclusive = value != NULL, .infinite = value == NULL};
    if (value != NULL && kind->bound_bytes == 0) {
        bound.bytes = kind->fixed_bytes != 0 ? (Str){value, kind->fixed_bytes} : strview_str(value);
    } else if (value != NULL) {
        bound.integer = load_integer(kind, value);
    }
    return bound;
}

void range_bound_value(const RangeKind *kind, const RangeBound *bound, void *out_value)
{
    ASSERT(!bound->infinite);
    if (kind->fixed_bytes != 0) {
        memcpy(out_value, bound->bytes.p, kind->fixed_bytes);
    } else if (kind->bound_bytes == 0) {
        store_view(out_value, bound->bytes.p, (uint32_t)bound->bytes.len);
    } else {
        memcpy(out_value, &bound->integer, kind->bound_bytes);
    }
}

static int three_way(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

/* -1 below all values, 1 above all, 0 for a finite bound. */
static int extremity(const RangeBound *bound)
{
    const int side = bound->is_upper ? 1 : -1;
    return bound->infinite ? side : 0;
}

/* -1 just below its value, 1 just above, 0 at it. */
static int displacement(const RangeBound *bound)
{
    const int side = bound->is_upper ? -1 : 1;
    return bound->inclusive ? 0 : side;
}

static int compare_values(const RangeKind *kind, const RangeBound *a, const RangeBound *b)
{
    if (a->infinite || b->infinite) {
        return three_way(extremity(a), extremity(b));
    }
    if (kind->bound_bytes != 0) {
        return three_way(a->integer, b->integer);
    }
    StrView x VALUE_ALIGNED, y VALUE_ALIGNED;
    range_bound_value(kind, a, &x);
    range_bound_value(kind, b, &y);
    if (kind->subtype == OID_NUMERIC) {
        return three_way(num_view_cmp(&x, &y), 0);
    }
    const ValueType subtype = value_type_of(kind->subtype);
    return three_way(type_cmp(&subtype, &x, &y), 0);
}

int range_bound_compare(const RangeKind *kind, const RangeBound *a, const RangeBound *b)
{
    const int order = compare_values(kind, a, b);
    return order != 0 ? order : three_way(displacement(a), displacement(b));
}

/* By G2, discrete bounds that touch have the same value too. */
bool range_bounds_touch(const RangeKind *kind, const RangeBound *upper, const RangeBound *lower)
{
    return upper->inclusive != lower->inclusive && compare_values(kind, upper, lower) == 0;
}

int range_compare(const RangeKind *kind, const Range *a, const Range *b)
{
    const int order = range_bound_compare(kind, &a->lower, &b->lower);
    return order != 0 ? order : range_bound_compare(kind, &a->upper, &b->upper);
}

/* ---- single ranges ---- */

/* Moves a discrete bound to the next value where G2 asks for it. */
static Status canonicalize(Error *err, const RangeKind *kind, RangeBound *bound)
{
    const bool is_date = kind->subtype == OID_DATE;
    if (!kind->discrete || bound->infinite || bound->inclusive != bound->is_upper ||
        (is_date && (bound->integer == DATE_INFINITY || bound->integer == DATE_NEG_INFINITY))) {
        return ST_OK;
    }
    if (is_date && !datetime_has(OID_DATE, bound->integer + 1)) {
        return err_set(err, ST_DATETIME_FIELD_OVERFLOW, "date out of range");
    }
    const bool is_big = kind->subtype == OID_INT8;
    if (bound->integer == (is_big ? INT64_MAX : INT32_MAX)) {
        return err_set(err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "%s out of range", is_big ? "bigint" : "integer");
    }
    bound->integer++;
    bound->inclusive = !bound->inclusive;
    return ST_OK;
}

Status range_make(Error *err, const RangeKind *kind, RangeBound lower, RangeBound upper, Range *out)
{
    ASSERT(!lower.is_upper && upper.is_upper);
    lower.inclusive = lower.inclusive && !lower.infinite;
    upper.inclusive = upper.inclusive && !upper.infinite;
    if (compare_values(kind, &lower, &upper) > 0) {
        return err_set(err, ST_DATA_EXCEPTION, "range lower bound must be less than or equal to range upper bound");
    }
    if (range_bound_compare(kind, &lower, &upper) <= 0) {
        TRY(canonicalize(err, kind, &lower));
        TRY(canonicalize(err, kind, &upper));
    }
    *out = (Range){lower, upper, range_bound_compare(kind, &lower, &upper) > 0};
    return ST_OK;
}

uint8_t range_flags(const Range *range)
{
    if (range->empty) {
        return RANGE_EMPTY;
    }
    return (uint8_t)((range->lower.inclusive ? RANGE_LOWER_INCLUSIVE : 0) |
                     (range->upper.inclusive ? RANGE_UPPER_INCLUSIVE : 0) |
                     (range->lower.infinite ? RANGE_LOWER_INFINITE : 0) |
                     (range->upper.infinite ? RANGE_UPPER_INFINITE : 0));
}

/* Returns the end of the bound. */
static const char *read_bound(const RangeKind *kind, const char *p, RangeBound *bound)
{
    if (bound->infinite) {
        return p;
    }
    if (kind->bound_bytes != 0) {
        bound->integer = load_integer(kind, p);
        return p + kind->bound_bytes;
    }
    bound->bytes = (Str){p + WORD, load_u32(p)};
    return p + WORD + bound->bytes.len;
}

Range range_of_flags(uint8_t flags)
{
    return (Range){
        .lower = {.inclusive = (flags & RANGE_LOWER_INCLUSIVE) != 0, .infinite = (flags & RANGE_LOWER_INFINITE) != 0},
        .upper = {.is_upper = true,
                  .inclusive = (flags & RANGE_UPPER_INCLUSIVE) != 0,
                  .infinite = (flags & RANGE_UPPER_INFINITE) != 0},
        .empty = (flags & RANGE_EMPTY) != 0};
}

Range range_load(const RangeKind *kind, Str stored)
{
    Range range = range_of_flags((uint8_t)stored.p[0]);
    if (!range.empty) {
        const char *end = read_bound(kind, read_bound(kind, stored.p + 1, &range.lower), &range.upper);
        ASSERT(end == stored.p + stored.len);
    }
    return range;
}

static size_t bound_bytes(const RangeKind *kind, const RangeBound *bound)
{
    if (bound->infinite) {
        return 0;
    }
    return kind->bound_bytes != 0 ? kind->bound_bytes : WORD + bound->bytes.len;
}

static size_t range_bytes(const RangeKind *kind, const Range *range)
{
    return range->empty ? 1 : 1 + bound_bytes(kind, &range->lower) + bound_bytes(kind, &range->upper);
}

static char *write_bound(const RangeKind *kind, const RangeBound *bound, char *p)
{
    if (!bound->infinite && kind->bound_bytes != 0) {
        range_bound_value(kind, bound, p);
    } else if (!bound->infinite) {
        store_u32(p, (uint32_t)bound->bytes.len);
        memcpy(p + WORD, bound->bytes.p, bound->bytes.len);
    }
    return p + bound_bytes(kind, bound);
}

/* Returns the end of what it wrote. */
static char *write_range(const RangeKind *kind, const Range *range, char *p)
{
    *p++ = (char)range_flags(range);
    return range->empty ? p : write_bound(kind, &range->upper, write_bound(kind, &range->lower, p));
}

Status range_store(Ctx *cx, const RangeKind *kind, const Range *range, Arena *heap, StrView *out)
{
    char small[STRVIEW_INLINE] = {0};
    const size_t bytes = range_bytes(kind, range);
    char *p = bytes <= sizeof small ? small : heap_bytes(heap, bytes);
    if (p == NULL) {
        return ctx_nomem(cx, bytes);
    }
    write_range(kind, range, p);
    *out = strview_make(p, (uint32_t)bytes);
    return ST_OK;
}

/* ---- sets ---- */

RangeSet range_set(Oid type, Str stored)
{
    const RangeKind *kind = range_kind(type);
    ASSERT(kind != NULL && stored.len > 0);
    if (type_is_range(type)) {
        return (RangeSet){.kind = kind, .count = stored.p[0] == RANGE_EMPTY ? 0 : 1, .ranges = stored};
    }
    const uint32_t count = load_u32(stored.p);
    const size_t head = WORD * ((size_t)count + 1);
    ASSERT(head <= stored.len);
    return (RangeSet){kind, count, stored.p + WORD, {stored.p + head, stored.len - head}};
}

Str range_set_bytes(const RangeSet *set, uint32_t index)
{
    ASSERT(index < set->count);
    if (set->ends == NULL) {
        return set->ranges;
    }
    const char *end = set->ends + (size_t)index * WORD;
    const uint32_t start = index == 0 ? 0 : load_u32(end - WORD);
    return (Str){set->ranges.p + start, load_u32(end) - start};
}

Range range_set_at(const RangeSet *set, uint32_t index)
{
    return range_load(set->kind, range_set_bytes(set, index));
}

Range range_set_hull(const RangeSet *set)
{
    if (set->count == 0) {
        return (Range){.empty = true};
    }
    Range hull = range_set_at(set, 0);
    if (set->count > 1) {
        hull.upper = range_set_at(set, set->count - 1).upper;
    }
    return hull;
}

/* ---- lists ---- */

void range_list_init(RangeList *list, Ctx *cx, const RangeKind *kind)
{
    *list = (RangeList){.cx = cx, .kind = kind};
    strbuf_init(&list->items, cx->budget);
}

Status range_list_add(RangeList *list, const Range *range)
{
    if (!range->empty) {
        strbuf_append(&list->items, range, sizeof *range);
    }
    return list->items.failed ? ctx_nomem(list->cx, list->items.len)
                              : ctx_work(list->cx, sizeof *range + range_bytes(list->kind, range));
}

Status range_list_add_set(RangeList *list, const RangeSet *set)
{
    for (uint32_t i = 0; i < set->count; i++) {
        const Range range = range_set_at(set, i);
        TRY(range_list_add(list, &range));
    }
    return ST_OK;
}

static int compare_items(const void *a, const void *b, void *list)
{
    return range_compare(((const RangeList *)list)->kind, a, b);
}

/* Establishes G3 among *io_count > 0 ranges. */
static Status normalize(RangeList *list, Range *items, size_t *io_count)
{
    const RangeKind *kind = list->kind;
    Range *last = items;
    TRY(sort_array(list->cx, items, *io_count, sizeof *items, compare_items, list));
    for (size_t i = 1; i < *io_count; i++) {
        if (range_bound_compare(kind, &last->upper, &items[i].lower) >= 0 ||
            range_bounds_touch(kind, &last->upper, &items[i].lower)) {
            *last = range_span(kind, last, &items[i]);
        } else {
            *++last = items[i];
        }
        TRY(ctx_round(list->cx, i));
    }
    *io_count = (size_t)(last - items) + 1;
    return ST_OK;
}

static Status store_multirange(RangeList *list, Arena *heap, StrView *out)
{
    size_t count = list->items.len / sizeof(Range);
    Range *items = count > 0 ? (Range *)(void *)list->items.p : NULL;
    TRY(items != NULL ? normalize(list, items, &count) : ST_OK);
    const size_t head = WORD * (count + 1);
    size_t bytes = head;
    for (size_t i = 0; i < count; i++) {
        bytes += range_bytes(list->kind, &items[i]);
    }
    if (bytes > VALUE_BYTES_MAX) {
        return err_set(list->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "multirange size exceeds the maximum allowed (%u)",
                       VALUE_BYTES_MAX);
    }
    char *p = heap_bytes(heap, bytes);
    if (p == NULL) {
        return ctx_nomem(list->cx, bytes);
    }
    char *end = p + head;
    store_u32(p, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        end = write_range(list->kind, &items[i], end);
        store_u32(p + WORD * (i + 1), (uint32_t)(end - (p + head)));
        TRY(ctx_round(list->cx, i));
    }
    *out = strview_make(p, (uint32_t)bytes);
    return ST_OK;
}

Status range_list_store(RangeList *list, Status filled, Arena *heap, StrView *out)
{
    const Status st = filled == ST_OK ? store_multirange(list, heap, out) : filled;
    strbuf_done(&list->items);
    return st;
}
