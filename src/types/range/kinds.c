/*
 * types/range/kinds.c: which types are ranges, and of what.
 *
 * The OID of a user's range type says its subtype, so that no value needs the catalog. Counted from OID_USER_RANGE_FIRST,
 * bit 0 is set for an array, bit 1 for a multirange, bits 2-5 are the place in USER_KINDS, and the rest tells apart the
 * types of one subtype. Stored values contain these OIDs: the order of USER_KINDS stays.
 */
#include "types/range/range.h"

enum { MULTIRANGE_BIT = 2, KIND_SHIFT = 2, KINDS_MAX = 16 };

static const struct {
    Oid range, multirange;
    RangeKind kind;
} BUILT_IN[] = {
    {OID_INT4RANGE, OID_INT4MULTIRANGE, {OID_INT4, sizeof(int32_t), 0, true}},
    {OID_INT8RANGE, OID_INT8MULTIRANGE, {OID_INT8, sizeof(int64_t), 0, true}},
    {OID_NUMRANGE, OID_NUMMULTIRANGE, {OID_NUMERIC, 0, 0, false}},
    {OID_DATERANGE, OID_DATEMULTIRANGE, {OID_DATE, sizeof(int32_t), 0, true}},
    {OID_TSRANGE, OID_TSMULTIRANGE, {OID_TIMESTAMP, sizeof(int64_t), 0, false}},
    {OID_TSTZRANGE, OID_TSTZMULTIRANGE, {OID_TIMESTAMPTZ, sizeof(int64_t), 0, false}},
};

static const RangeKind USER_KINDS[KINDS_MAX] = {
    {OID_INT2, .fixed_bytes = sizeof(int16_t)},
    {OID_INT4, .bound_bytes = sizeof(int32_t)},
    {OID_INT8, .bound_bytes = sizeof(int64_t)},
    {OID_FLOAT4, .fixed_bytes = sizeof(float)},
    {OID_FLOAT8, .fixed_bytes = sizeof(double)},
    {OID_NUMERIC, .bound_bytes = 0},
    {OID_DATE, .bound_bytes = sizeof(int32_t)},
    {OID_TIME, .bound_bytes = sizeof(int64_t)},
    {OID_TIMETZ, .fixed_bytes = sizeof(TimeTz)},
    {OID_TIMESTAMP, .bound_bytes = sizeof(int64_t)},
    {OID_TIMESTAMPTZ, .bound_bytes = sizeof(int64_t)},
    {OID_INTERVAL, .fixed_bytes = sizeof(Interval)},
    {OID_TEXT, .bound_bytes = 0},
    {OID_VARCHAR, .bound_bytes = 0},
    {OID_INET, .bound_bytes = 0},
    {OID_UUID, .fixed_bytes = sizeof(Uuid)},
};
STATIC_ASSERT(USER_RANGES_MAX *KINDS_MAX << KIND_SHIFT == OID_USER_RANGE_END - OID_USER_RANGE_FIRST,
              "the OIDs fill their block");

static bool is_users(Oid type)
{
    return type >= OID_USER_RANGE_FIRST && type < OID_USER_RANGE_END && type % 2 == 0;
}

/* ARRAY_LEN(BUILT_IN): it is none of them. */
static size_t built_in_place(Oid type)
{
    size_t i = 0;
    while (i < ARRAY_LEN(BUILT_IN) && BUILT_IN[i].range != type && BUILT_IN[i].multirange != type) {
        i++;
    }
    return i;
}

const RangeKind *range_kind(Oid type)
{
    if (is_users(type)) {
        return &USER_KINDS[(type >> KIND_SHIFT) % KINDS_MAX];
    }
    const size_t i = built_in_place(type);
    return i < ARRAY_LEN(BUILT_IN) ? &BUILT_IN[i].kind : NULL;
}

Oid range_type_of(Oid type)
{
    if (is_users(type)) {
        return type & ~(Oid)MULTIRANGE_BIT;
    }
    const size_t i = built_in_place(type);
    return i < ARRAY_LEN(BUILT_IN) ? BUILT_IN[i].range : 0;
}

Oid multirange_type_of(Oid type)
{
    if (is_users(type)) {
        return type | MULTIRANGE_BIT;
    }
    const size_t i = built_in_place(type);
    return i < ARRAY_LEN(BUILT_IN) ? BUILT_IN[i].multirange : 0;
}

Oid user_range_type(Oid subtype, uint32_t number)
{
    ASSERT(number < USER_RANGES_MAX);
    for (uint32_t i = 0; i < KINDS_MAX; i++) {
        if (USER_KINDS[i].subtype == subtype) {
            return OID_USER_RANGE_FIRST + ((number * KINDS_MAX + i) << KIND_SHIFT);
        }
    }
    return 0;
}
