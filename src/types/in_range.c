/*
 * types/in_range.c: in_range(value, base, offset, minus, less): is the value within `offset` of the base? Window frames with RANGE ask it.
 *
 * It is value <= base + offset with `less`, value >= base + offset without, base - offset with `minus`; and a sum that its type cannot hold
 * is still larger than all values.
 */
#include <math.h>

#include "types/datetime/datetime.h"
#include "types/datetime/datetime_fn.h"
#include "types/datetime/infinity.h"
#include "types/kernels.h"
#include "types/numeric/num_kernels.h"

#define NEGATIVE_OFFSET()                                                                                              \
    FAIL(ST_INVALID_PRECEDING_OR_FOLLOWING_SIZE, "invalid preceding or following size in window function")

/* The code sets `order`: how value stands to the bound, as compare functions say it. */
#define IN_RANGE(name, TV, TO, ...)                                                                                    \
    KERNEL_FN(name)                                                                                                    \
    {                                                                                                                  \
        for (uint32_t i = 0; i < n; i++) {                                                                             \
            uint32_t row = sel_row(sel, i);                                                                            \
            const TV value = *(const TV *)vec_at(args[0], row);                                                        \
            const TV base = *(const TV *)vec_at(args[1], row);                                                         \
            const TO offset = *(const TO *)vec_at(args[2], row);                                                       \
            const bool minus = *(const uint8_t *)vec_at(args[3], row) != 0;                                            \
            const bool less = *(const uint8_t *)vec_at(args[4], row) != 0;                                             \
            int order = 0;                                                                                             \
            __VA_ARGS__((uint8_t *)out->data)[row] = less ? order <= 0 : order >= 0;                                   \
        }                                                                                                              \
        return ST_OK;                                                                                                  \
    }

#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

/* ---- integers ---- */

#define IN_RANGE_INT(name, TV, TO)                                                                                     \
    IN_RANGE(                                                                                                          \
        name, TV, TO,                                                                                                  \
        if (offset < 0) { NEGATIVE_OFFSET(); } Int128 bound = minus ? (Int128)base - offset : (Int128)base + offset;   \
        order = ORDER(value, bound);)
IN_RANGE_INT(k_int2_int2, int16_t, int16_t)
IN_RANGE_INT(k_int2_int4, int16_t, int32_t)
IN_RANGE_INT(k_int2_int8, int16_t, int64_t)
IN_RANGE_INT(k_int4_int2, int32_t, int16_t)
IN_RANGE_INT(k_int4_int4, int32_t, int32_t)
IN_RANGE_INT(k_int4_int8, int32_t, int64_t)
IN_RANGE_INT(k_int8_int8, int64_t, int64_t)

/* ---- floating point ---- */

/* NaN comes after all others. An infinite offset from the infinity on its own side reaches everything. */
static int order_of_floats(double value, double base, double offset, bool minus, bool less)
{
    if (isnan(value) || isnan(base)) {
        return isnan(value) - isnan(base);
    }
    if (isinf(offset) && isinf(base) && (minus ? base > 0 : base < 0)) {
        return less ? -1 : 1;
    }
    double bound = minus ? base - offset : base + offset;
    return ORDER(value, bound);
}

#define IN_RANGE_FLOAT(name, TV)                                                                                       \
    IN_RANGE(                                                                                                          \
        name, TV, double, if (isnan(offset) || offset < 0) {                                                           \
            NEGATIVE_OFFSET();                                                                                         \
        } order = order_of_floats((double)value, (double)base, offset, minus, less);)
IN_RANGE_FLOAT(k_float8_float8, double)
IN_RANGE_FLOAT(k_float4_float8, float)

/* ---- numeric, in any form ---- */

static Status order_of_numerics(FnCtx *fx, const Num *value, const Num *base, const Num *offset, bool minus, bool less,
                                int *out_order)
{
    Num bound;
    if (value->kind == NUM_NAN || base->kind == NUM_NAN) {
        *out_order = (value->kind == NUM_NAN) - (base->kind == NUM_NAN);
        return ST_OK;
    }
    if (offset->kind == NUM_INF && base->kind == (minus ? NUM_INF : NUM_NEG_INF)) {
        *out_order = less ? -1 : 1;
        return ST_OK;
    }
    Status st =
        minus ? num_sub(fx->cx, fx->arena, base, offset, &bound) : num_add(fx->cx, fx->arena, base, offset, &bound);
    *out_order = st == ST_OK ? num_cmp(value, &bound) : 0;
    return st;
}

KERNEL_FN(k_numeric_numeric)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArenaMark mark = arena_mark(fx->arena);
        const bool less = *(const uint8_t *)vec_at(args[4], row) != 0;
        const bool minus = *(const uint8_t *)vec_at(args[3], row) != 0;
        Num v[3];
        int order;
        for (uint32_t k = 0; k < 3; k++) {
            FAIL_IF(num_load(fx->cx, fx->arena, &fx->call->args[k], vec_at(args[k], row), &v[k]));
        }
        if (v[2].kind == NUM_NAN || num_sign(&v[2]) < 0) {
            NEGATIVE_OFFSET();
        }
        FAIL_IF(order_of_numerics(fx, &v[0], &v[1], &v[2], minus, less, &order));
        ((uint8_t *)out->data)[row] = less ? order <= 0 : order >= 0;
        arena_rewind(fx->arena, mark);
    }
    return ST_OK;
}

/* ---- dates and times ---- */

static int order_of(Oid type, const void *a, const void *b)
{
    const ValueType t = value_type_of(type);
    return type_cmp(&t, a, b);
}

static bool is_negative(const Interval *v)
{
    static const Interval zero = {0};
    return order_of(OID_INTERVAL, v, &zero) < 0;
}

/* An infinite offset that leads back from an infinite base reaches every value. */
static bool reaches_all(int base_infinite, const Interval *offset, bool minus)
{
    return interval_infinite(offset) != 0 && base_infinite == (minus ? 1 : -1);
}

/* The bound is `value` itself where every value is in range. */
static Status move(FnCtx *fx, bool is_tz, int64_t value, int64_t base, const Interval *offset, bool minus, int64_t *out)
{
    static const Interval zero = {0};
    Interval back = *offset;
    if (minus && !interval_sub(&zero, offset, &back)) {
        return err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "interval out of range");
    }
    *out = value;
    return reaches_all(timestamp_infinite(base), offset, minus) ? ST_OK : timestamp_add(fx, is_tz, base, &back, out);
}

#define IN_RANGE_SPAN(name, is_tz)                                                                                     \
    IN_RANGE(                                                                                                          \
        name, int64_t, Interval, int64_t bound = 0;                                                                    \
        if (is_negative(&offset)) { NEGATIVE_OFFSET(); } FAIL_IF(move(fx, is_tz, value, base, &offset, minus, &bound));\
        order = ORDER(value, bound);)
IN_RANGE_SPAN(k_timestamp_interval, false)
IN_RANGE_SPAN(k_timestamptz_interval, true)

IN_RANGE(
    k_date_interval, int32_t, Interval, int64_t at = 0; int64_t from = 0; int64_t bound = 0;
    if (is_negative(&offset)) { NEGATIVE_OFFSET(); } FAIL_IF(date_to_timestamp(fx, value, &at));
    FAIL_IF(date_to_timestamp(fx, base, &from)); FAIL_IF(move(fx, false, at, from, &offset, minus, &bound));
    order = ORDER(at, bound);)

/* Of times of day only the offset's time part counts, and midnight is not passed. */
IN_RANGE(
    k_time_interval, int64_t, Interval,
    if (offset.time_us < 0) { NEGATIVE_OFFSET(); } Int128 bound = minus ? (Int128)base - offset.time_us
                                                                        : (Int128)base + offset.time_us;
    order = ORDER(value, bound);)

static TimeTz move_timetz(TimeTz base, int64_t us)
{
    const int64_t far = INT64_MAX / 4; /* beyond all times of day in all zones, and no sum of it overflows */
    base.time_us += us > far ? far : us < -far ? -far : us;
    return base;
}
IN_RANGE(
    k_timetz_interval, TimeTz, Interval,
    if (offset.time_us < 0) {
        NEGATIVE_OFFSET();
    } const TimeTz bound = move_timetz(base, minus ? -offset.time_us : offset.time_us);
    order = order_of(OID_TIMETZ, &value, &bound);)

IN_RANGE(
    k_interval_interval, Interval, Interval, Interval bound = value; if (is_negative(&offset)) {
        NEGATIVE_OFFSET();
    } if (!reaches_all(interval_infinite(&base), &offset, minus) &&
          !(minus ? interval_sub(&base, &offset, &bound) : interval_add(&base, &offset, &bound))) {
        FAIL(ST_DATETIME_FIELD_OVERFLOW, "interval out of range");
    } order = order_of(OID_INTERVAL, &value, &bound);)

KERNEL_LIST(in_range_kernel_list, K("in_range_int2_int2", k_int2_int2), K("in_range_int2_int4", k_int2_int4),
            K("in_range_int2_int8", k_int2_int8), K("in_range_int4_int2", k_int4_int2),
            K("in_range_int4_int4", k_int4_int4), K("in_range_int4_int8", k_int4_int8),
            K("in_range_int8_int8", k_int8_int8), K("in_range_float8_float8", k_float8_float8),
            K("in_range_float4_float8", k_float4_float8),
            {.src = "in_range_numeric_numeric", .kernel = k_numeric_numeric, .resolve = num_resolve_any},
            K("in_range_timestamp_interval", k_timestamp_interval),
            K("in_range_timestamptz_interval", k_timestamptz_interval, FN_READS_SETTINGS),
            K("in_range_date_interval", k_date_interval), K("in_range_time_interval", k_time_interval),
            K("in_range_timetz_interval", k_timetz_interval), K("in_range_interval_interval", k_interval_interval))
