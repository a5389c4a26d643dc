/*
 * types/place.c: where a value of one type stands among those of another (see place.h).
 *
 * Key idea: the values of most types here are integers (numbers, days, microseconds). So a foreign value is brought to the least
 * integer that is not less than it, and that one into the type's range.
 */
#include "types/place.h"

#include <math.h>

#include "types/datetime/datetime.h"
#include "types/numeric/num_kernels.h"
#include "types/datetime/timezone.h"

typedef struct Ceiling {
    Int128 v;
    bool exact;
} Ceiling;

/* Greater and less than whatever the types hold; far from the ends, so that sums with days do not overflow. */
static const Int128 huge = (Int128)1 << 100;

static bool is_integer(Oid oid)
{
    return oid == OID_INT2 || oid == OID_INT4 || oid == OID_INT8;
}

bool type_has_place(Oid from, Oid to)
{
    switch (to) {
    case OID_INT2:
    case OID_INT4: return from != to && (is_integer(from) || from == OID_NUMERIC || from == OID_FLOAT8);
    case OID_INT8: return from != to && (is_integer(from) || from == OID_NUMERIC);
    case OID_FLOAT4: return from == OID_FLOAT8;
    case OID_FLOAT8: return from == OID_FLOAT4;
    case OID_DATE: return from == OID_TIMESTAMP || from == OID_TIMESTAMPTZ;
    case OID_TIMESTAMP: return from == OID_DATE || from == OID_TIMESTAMPTZ;
    case OID_TIMESTAMPTZ: return from == OID_DATE || from == OID_TIMESTAMP;
    default: return false;
    }
}

bool type_place_is_loose(Oid from, Oid to)
{
    return from == OID_TIMESTAMPTZ && (to == OID_DATE || to == OID_TIMESTAMP);
}

bool type_place_needs_zone(Oid from, Oid to)
{
    return type_has_place(from, to) && (from == OID_TIMESTAMPTZ || to == OID_TIMESTAMPTZ);
}

static Int128 floor_to(Int128 v, Int128 unit)
{
    return v / unit - (v % unit < 0);
}

static Ceiling ceiling_of_num(const Num *x)
{
    Ceiling c = {0, true};
    if (num_is_special(x)) {
        return (Ceiling){x->kind == NUM_NEG_INF ? -huge : huge, false};
    }
    if (x->weight > 3) {
        return (Ceiling){x->kind == NUM_NEG ? -huge : huge, false};
    }
    for (int32_t i = 0; i <= x->weight; i++) {
        c.v = c.v * NUM_BASE + ((uint32_t)i < x->n ? x->limbs[i] : 0);
    }
    c.exact = x->n == 0 || (int64_t)x->n <= (int64_t)x->weight + 1;
    c.v = x->kind == NUM_NEG ? -c.v : c.v + !c.exact;
    return c;
}

static Ceiling ceiling_of_numeric(const ValueType *t, const void *v)
{
    if (t->phys == P_STR) {
        Num x;
        uint32_t scratch[64];
        num_peek(v, &x, scratch, ARRAY_LEN(scratch));
        return ceiling_of_num(&x);
    }
    if (num_fixed_is_nan(t, v)) {
        return (Ceiling){huge, false};
    }
    Int128 c = num_fixed_value(t, v);
    Int128 unit = pow10_i128[t->scale];
    return (Ceiling){-floor_to(-c, unit), c % unit == 0};
}

static Ceiling ceiling_of_float(double v)
{
    if (isnan(v) || fabs(v) > 0x1p99) {
        return (Ceiling){v < 0 ? -huge : huge, false};
    }
    return (Ceiling){(Int128)ceil(v), ceil(v) == v};
}

static Ceiling ceiling_of(const ValueType *t, const void *v)
{
    switch (t->oid) {
    case OID_NUMERIC: return ceiling_of_numeric(t, v);
    case OID_FLOAT8: return ceiling_of_float(*(const double *)v);
    case OID_INT2: return (Ceiling){*(const int16_t *)v, true};
    case OID_INT4: return (Ceiling){*(const int32_t *)v, true};
    default: return (Ceiling){*(const int64_t *)v, true};
    }
}

/* Puts c among the integers from `least` to `greatest`, which have `bytes` bytes each. */
static TypePlace place_integer(Ceiling c, Int128 least, Int128 greatest, size_t bytes, void *out)
{
    if (c.v > greatest) {
        return PLACE_ABOVE_ALL;
    }
    int64_t v = (int64_t)(c.v < least ? least : c.v);
    memcpy(out, &v, bytes); /* little-endian */
    return c.exact && c.v >= least ? PLACE_EQUAL : PLACE_BELOW;
}

static TypePlace place_float4(double v, float *out)
{
    *out = (float)v;
    if (isnan(v) || (double)*out == v) {
        return PLACE_EQUAL;
    }
    *out = (double)*out < v ? nextafterf(*out, INFINITY) : *out;
    return PLACE_BELOW;
}

/* ---- dates and times ---- */

static TypePlace place_timestamp(Int128 us, bool exact, int64_t *out)
{
    *out = us >= TIMESTAMP_END ? TIMESTAMP_INFINITY : us < TIMESTAMP_MIN ? TIMESTAMP_MIN : (int64_t)us;
    return exact && *out == us ? PLACE_EQUAL : PLACE_BELOW;
}

/* Moved by more than any change of a zone's offset towards the side that is asked for. */
static int64_t loosely_local(const TimeZone *tz, int64_t utc_us, TypeSide side)
{
    int64_t utc_s = utc_us / US_PER_SEC - (utc_us % US_PER_SEC < 0) + SECS_1970_TO_2000;
    bool dst;
    const char *abbreviation;
    Int128 us = (Int128)utc_us + (Int128)tz_offset_at(tz, utc_s, &dst, &abbreviation) * US_PER_SEC;
    int64_t out;
    int days = side == SIDE_LOWER ? -2 : side == SIDE_UPPER ? 2 : 0;
    (void)place_timestamp(us + days * US_PER_DAY, true, &out);
    return out;
}

static TypePlace place_date(int64_t us, int32_t *out)
{
    if (!timestamp_is_finite(us)) {
        *out = us == TIMESTAMP_INFINITY ? DATE_INFINITY : DATE_NEG_INFINITY;
        return PLACE_EQUAL;
    }
    *out = (int32_t)-floor_to(-(Int128)us, US_PER_DAY);
    return us % US_PER_DAY == 0 ? PLACE_EQUAL : PLACE_BELOW;
}

/* A local time as the moment that comparisons take it for. One that is out of the range of moments stands as it is. */
static TypePlace place_local(const TimeZone *tz, int64_t local_us, int64_t *out)
{
    int64_t utc_us;
    return place_timestamp(local_to_utc(NULL, tz, local_us, &utc_us) == ST_OK ? utc_us : local_us, true, out);
}

static TypePlace place_time(const TimeZone *tz, const ValueType *from, const void *v, Oid to, TypeSide side, void *out)
{
    if (from->oid == OID_DATE) {
        int32_t day = *(const int32_t *)v;
        if (day == DATE_INFINITY || day == DATE_NEG_INFINITY) {
            *(int64_t *)out = day == DATE_INFINITY ? TIMESTAMP_INFINITY : TIMESTAMP_NEG_INFINITY;
            return PLACE_EQUAL;
        }
        return to == OID_TIMESTAMPTZ && day < TIMESTAMP_END / US_PER_DAY
                   ? place_local(tz, day * US_PER_DAY, out)
                   : place_timestamp((Int128)day * US_PER_DAY, true, out);
    }
    int64_t us = *(const int64_t *)v;
    if (to == OID_TIMESTAMPTZ && timestamp_is_finite(us)) {
        return place_local(tz, us, out);
    }
    if (from->oid == OID_TIMESTAMPTZ && timestamp_is_finite(us)) {
        us = loosely_local(tz, us, side);
    }
    if (to == OID_DATE) {
        return place_date(us, out);
    }
    *(int64_t *)out = us;
    return PLACE_EQUAL;
}

TypePlace type_place(const TimeZone *tz, const ValueType *from, const void *v, Oid to, TypeSide side, void *out)
{
    ASSERT(type_has_place(from->oid, to));
    switch (to) {
    case OID_INT2: return place_integer(ceiling_of(from, v), INT16_MIN, INT16_MAX, 2, out);
    case OID_INT4: return place_integer(ceiling_of(from, v), INT32_MIN, INT32_MAX, 4, out);
    case OID_INT8: return place_integer(ceiling_of(from, v), INT64_MIN, INT64_MAX, 8, out);
    case OID_FLOAT4: return place_float4(*(const double *)v, out);
    case OID_FLOAT8: *(double *)out = (double)*(const float *)v; return PLACE_EQUAL;
    default: return place_time(tz, from, v, to, side, out);
    }
}
