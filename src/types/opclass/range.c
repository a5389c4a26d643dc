/*
 * types/opclass/range.c: the class of ranges and multiranges.
 *
 * The key of a value is the closed interval around it (interval.h): the size class, then the lower and the upper
 * coordinate, big-endian. An empty value has no key.
 */
#include "base/try.h"
#include "types/numeric/numeric.h"
#include "types/opclass/interval.h"
#include "types/range/range_int.h"

enum { KEY_LOW_AT = 1, KEY_HIGH_AT = 9, KEY_BYTES = 17 };
enum { OVERLAPS, CONTAINS, CONTAINS_ELEMENT, CONTAINED, EQUALS, BEFORE, AFTER, OVERLEFT, OVERRIGHT, ADJACENT };

/* ---- keys ---- */

/* Keeps the sign, the weight and the first limb, then the second limb as far as it fits. */
static uint64_t coordinate_of_number(const Num *x)
{
    enum { WEIGHT_BIAS = 32, WEIGHT_MAX = 63, WEIGHT_SHIFT = 56, FIRST_SHIFT = 26, SECOND_CUT = 4 };
    const uint64_t middle = UINT64_C(1) << 63;
    if (num_is_special(x)) {
        return x->kind == NUM_NEG_INF ? 0 : UINT64_MAX;
    }
    const int32_t weight = x->weight + WEIGHT_BIAS;
    if (x->n == 0 || weight < 0) {
        return middle;
    }
    const uint64_t second = x->n > 1 ? x->limbs[1] >> SECOND_CUT : 0;
    const uint64_t distance = weight > WEIGHT_MAX
                                  ? middle - 1
                                  : (uint64_t)weight << WEIGHT_SHIFT | (uint64_t)x->limbs[0] << FIRST_SHIFT | second;
    return x->kind == NUM_NEG ? middle - distance : middle + distance;
}

/* In seconds, with the 30-day months that intervals are ordered by. */
static uint64_t coordinate_of_interval(const Interval *interval)
{
    enum { MONTH_DAYS = 30, DAY_SECONDS = 86400, SECOND_US = 1000000 };
    const Int128 days = (Int128)interval->months * MONTH_DAYS + interval->days;
    const int64_t seconds = (int64_t)((days * DAY_SECONDS * SECOND_US + interval->time_us) / SECOND_US);
    return (uint64_t)seconds ^ UINT64_C(1) << 63;
}

/* The first eight bytes of the value's key. */
static Status coordinate_of_key(FnCtx *fx, Oid subtype, const void *value, uint64_t *out)
{
    const ValueType type = value_type_of(subtype);
    const uint64_t padding = 0;
    StrBuf key;
    strbuf_init(&key, fx->cx->budget);
    type_key(&type, value, &key);
    strbuf_append(&key, &padding, sizeof padding);
    const bool failed = key.failed;
    *out = failed ? 0 : load_be64(key.p);
    strbuf_done(&key);
    return failed ? ctx_nomem(fx->cx, sizeof padding) : ST_OK;
}

typedef union BoundValue {
    float f32;
    double f64;
    Interval interval;
    StrView view;
} BoundValue;

static Status coordinate_of_bound(FnCtx *fx, const RangeKind *kind, const RangeBound *bound, uint64_t *out)
{
    if (bound->infinite) {
        *out = bound->is_upper ? UINT64_MAX : 0;
        return ST_OK;
    }
    if (kind->bound_bytes != 0) {
        *out = (uint64_t)bound->integer ^ UINT64_C(1) << 63;
        return ST_OK;
    }
    BoundValue value;
    Num number;
    range_bound_value(kind, bound, &value);
    switch (kind->subtype) {
    case OID_FLOAT4: *out = coordinate_of_double((double)value.f32); return ST_OK;
    case OID_FLOAT8: *out = coordinate_of_double(value.f64); return ST_OK;
    case OID_INTERVAL: *out = coordinate_of_interval(&value.interval); return ST_OK;
    case OID_NUMERIC: break;
    default: return coordinate_of_key(fx, kind->subtype, &value, out);
    }
    TRY(num_from_view(fx->cx, fx->arena, &value.view, &number));
    *out = coordinate_of_number(&number);
    return ST_OK;
}

static Status extent_of(FnCtx *fx, Oid type, const void *value, Extent *out, bool *out_empty)
{
    const RangeSet set = range_set(type, strview_str(value));
    const Range hull = range_set_hull(&set);
    *out_empty = hull.empty;
    TRY(hull.empty ? ST_OK : coordinate_of_bound(fx, set.kind, &hull.lower, &out->from));
    return hull.empty ? ST_OK : coordinate_of_bound(fx, set.kind, &hull.upper, &out->to);
}

static Status range_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    char key[KEY_BYTES];
    Extent extent = {0};
    bool empty = false;
    TRY(extent_of(fx, t->oid, value, &extent, &empty));
    if (!empty) {
        ASSERT(extent.from <= extent.to);
        key[0] = (char)size_class(extent.to - extent.from);
        store_be64(key + KEY_LOW_AT, extent.from);
        store_be64(key + KEY_HIGH_AT, extent.to);
        index_keys_add(out_keys, (Str){key, sizeof key});
    }
    return ST_OK;
}

/* ---- search ---- */

static bool ends_within(const void *arg, Str key)
{
    return key.len == KEY_BYTES && extent_has(*(const Extent *)arg, load_be64(key.p + KEY_HIGH_AT));
}

static Status add_ends(IndexSearch *s, Ends ends, KeyTest *any)
{
    const Extent *high = arena_copy(s->fx->arena, &ends.high, sizeof ends.high);
    if (high == NULL) {
        return ctx_nomem(s->fx->cx, sizeof *high);
    }
    for (unsigned size = 0; size < SIZE_CLASSES; size++) {
        char from[KEY_HIGH_AT] = {(char)size}, to[KEY_HIGH_AT] = {(char)size};
        const Extent low = lower_ends(&ends, size);
        if (low.from <= low.to) {
            store_be64(from + KEY_LOW_AT, low.from);
            store_be64(to + KEY_LOW_AT, low.to);
            key_add(any, key_between(s, (KeyBound){.bytes = {from, sizeof from}}, (KeyBound){.bytes = {to, sizeof to}},
                                     ends_within, high));
        }
    }
    return ST_OK;
}

static Ends wanted_ends(int strategy, Extent query)
{
    Ends ends = ENDS_ANYWHERE;
    switch (strategy) {
    case OVERLAPS: return (Ends){{0, query.to}, {query.from, UINT64_MAX}};
    case CONTAINED: return (Ends){query, query};
    case EQUALS: return (Ends){{query.from, query.from}, {query.to, query.to}};
    case BEFORE: ends.high.to = query.from; return ends;
    case AFTER: ends.low.from = query.to; return ends;
    case OVERLEFT: ends.high.to = query.to; return ends;
    case OVERRIGHT: ends.low.from = query.from; return ends;
    default: return (Ends){{0, query.from}, {query.to, UINT64_MAX}};
    }
}

/* Two bounds of a discrete type also touch when they are one step apart. */
static Extent around(uint64_t at)
{
    return (Extent){at > 0 ? at - 1 : 0, at < UINT64_MAX ? at + 1 : UINT64_MAX};
}

static Status read_query(IndexSearch *s, Extent *out, bool *out_empty)
{
    if (s->strategy != CONTAINS_ELEMENT) {
        return extent_of(s->fx, s->query_type->oid, s->query, out, out_empty);
    }
    const RangeKind *kind = range_kind(s->column->oid);
    const RangeBound at = range_bound_at(kind, s->query, false);
    TRY(coordinate_of_bound(s->fx, kind, &at, &out->from));
    out->to = out->from;
    return ST_OK;
}

static Status range_search(IndexSearch *s, KeyTest **out_test)
{
    Extent query = {0};
    bool empty = false;
    TRY(read_query(s, &query, &empty));
    KeyTest *any = key_test(s, empty && s->strategy == CONTAINS ? KEY_ALL : KEY_OR);
    *out_test = any;
    if (s->strategy == CONTAINED || (empty && s->strategy == EQUALS)) {
        key_add(any, key_test(s, KEY_KEYLESS));
    }
    if (empty) {
        return ST_OK;
    }
    if (s->strategy == ADJACENT) {
        TRY(add_ends(s, (Ends){EXTENT_ALL, around(query.from)}, any));
        return add_ends(s, (Ends){around(query.to), EXTENT_ALL}, any);
    }
    return add_ends(s, wanted_ends(s->strategy, query), any);
}

/* clang-format off */
#define PAIRS(name, arg, strategy) \
    {"range_" name, arg, strategy}, {"range_" name "_multirange", arg, strategy}, \
    {"multirange_" name "_range", arg, strategy}, {"multirange_" name "_multirange", arg, strategy}
static const IndexOperator operators[] = {
    PAIRS("overlaps", 0, OVERLAPS), PAIRS("overlaps", 1, OVERLAPS),
    PAIRS("contains", 0, CONTAINS), PAIRS("contains", 1, CONTAINED),
    PAIRS("contained_by", 0, CONTAINED), PAIRS("contained_by", 1, CONTAINS),
    PAIRS("before", 0, BEFORE), PAIRS("before", 1, AFTER), PAIRS("after", 0, AFTER), PAIRS("after", 1, BEFORE),
    PAIRS("overleft", 0, OVERLEFT), PAIRS("overright", 0, OVERRIGHT),
    PAIRS("adjacent", 0, ADJACENT), PAIRS("adjacent", 1, ADJACENT),
    {"range_contains_elem", 0, CONTAINS_ELEMENT}, {"elem_contained_by_range", 1, CONTAINS_ELEMENT},
    {"multirange_contains_elem", 0, CONTAINS_ELEMENT}, {"elem_contained_by_multirange", 1, CONTAINS_ELEMENT},
    {"range_eq", 0, EQUALS}, {"range_eq", 1, EQUALS}, {"multirange_eq", 0, EQUALS}, {"multirange_eq", 1, EQUALS},
};
/* clang-format on */

const IndexClass INDEX_CLASS_RANGE = {.keys = range_keys,
                                      .search = range_search,
                                      .operators = operators,
                                      .n_operators = ARRAY_LEN(operators),
                                      .one_key = true};
