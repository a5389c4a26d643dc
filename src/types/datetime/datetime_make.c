/*
 * types/datetime/datetime_make.c: dates and times from numbers (make_time, make_timestamp, make_interval, to_timestamp), and date_bin.
 */
#include <math.h>

#include "types/datetime/datetime_fn.h"
#include "types/datetime/infinity.h"
#include "types/kernels.h"

static Status make_time(FnCtx *fx, int32_t hour, int32_t minute, double second, int64_t *out)
{
    double us = rint(second * (double)US_PER_SEC);
    bool ok = hour >= 0 && hour <= 24 && minute >= 0 && minute <= 59 && us >= 0 && us <= 60.0 * (double)US_PER_SEC;
    int64_t time = ok ? (hour * 60 + minute) * 60 * US_PER_SEC + (int64_t)us : US_PER_DAY + 1;
    if (time > US_PER_DAY) {
        return err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "time field value out of range: %d:%02d:%02g", hour,
                       minute, second);
    }
    *out = time;
    return ST_OK;
}
KERNEL3(k_make_time, int32_t, int32_t, double, int64_t, FAIL_IF(make_time(fx, a, b, c, &r));)

static Status make_timestamp(FnCtx *fx, const Vector *const *args, uint32_t row, int64_t *out)
{
    int32_t v[5];
    int32_t date = 0;
    int64_t time = 0;
    for (int i = 0; i < 5; i++) {
        v[i] = *(const int32_t *)vec_at(args[i], row);
    }
    double second = *(const double *)vec_at(args[5], row);
    Status st = date_make(fx, v[0], v[1], v[2], &date);
    st = st != ST_OK ? st : make_time(fx, v[3], v[4], second, &time);
    int64_t us = 0;
    if (st == ST_OK && (__builtin_mul_overflow((int64_t)date, US_PER_DAY, &us) ||
                        __builtin_add_overflow(us, time, &us) || !timestamp_in_range(us))) {
        st = err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "timestamp out of range: %d-%02d-%02d %d:%02d:%02g", v[0],
                     v[1], v[2], v[3], v[4], second);
    }
    *out = us;
    return st;
}

static Status in_zone(FnCtx *fx, Str zone, int64_t local, int64_t *out)
{
    int32_t west = 0;
    bool overflow;
    if (zone.len > 0 && zone.p[0] >= '0' && zone.p[0] <= '9') {
        Status st = err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid input syntax for type %s: \"%.*s\"",
                            "numeric time zone", (int)zone.len, zone.p);
        err_hint(fx->cx->err, "Numeric time zones must have \"-\" or \"+\" as first character.");
        return st;
    }
    if (datetime_offset(zone, &west, &overflow)) {
        *out = local + west * US_PER_SEC;
        return timestamp_in_range(*out) ? ST_OK : timestamp_range_error(fx->cx->err);
    }
    if (overflow) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "numeric time zone \"%.*s\" out of range",
                       (int)zone.len, zone.p);
    }
    StrView name = strview_make(zone.p, (uint32_t)zone.len);
    return timestamp_at_zone(fx, &name, local, true, out);
}

static Status each_timestamp(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out,
                             bool zoned)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        int64_t *r = vec_at(out, row);
        FAIL_IF(make_timestamp(fx, args, row, r));
        if (zoned && fx->call->nargs == 7) {
            FAIL_IF(in_zone(fx, strview_str(vec_at(args[6], row)), *r, r));
        } else if (zoned) {
            FAIL_IF(local_to_utc(fx->cx->err, fx->facts->timezone, *r, r));
        }
    }
    return ST_OK;
}
KERNEL_FN(k_make_timestamp)
{
    return each_timestamp(fx, args, sel, n, out, false);
}
KERNEL_FN(k_make_timestamptz)
{
    return each_timestamp(fx, args, sel, n, out, true);
}

/* Years, months, weeks, days, hours, minutes, seconds. */
static bool make_interval(const int32_t v[6], double seconds, Interval *out)
{
    double us = rint(seconds * (double)US_PER_SEC);
    int32_t months;
    int32_t days;
    int64_t time = ((int64_t)v[4] * 60 + v[5]) * 60 * US_PER_SEC;
    bool ok = fabs(us) < 9.2e18 && !__builtin_mul_overflow(v[0], 12, &months) &&
              !__builtin_add_overflow(months, v[1], &out->months) && !__builtin_mul_overflow(v[2], 7, &days) &&
              !__builtin_add_overflow(days, v[3], &out->days);
    return ok && !__builtin_add_overflow(time, (int64_t)us, &out->time_us);
}
KERNEL_FN(k_make_interval)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        int32_t v[6];
        for (int k = 0; k < 6; k++) {
            v[k] = *(const int32_t *)vec_at(args[k], row);
        }
        if (!make_interval(v, *(const double *)vec_at(args[6], row), vec_at(out, row))) {
            FAIL(ST_DATETIME_FIELD_OVERFLOW, "interval out of range");
        }
    }
    return ST_OK;
}

/* to_timestamp(seconds since 1970). */
static Status from_seconds(FnCtx *fx, double seconds, int64_t *out)
{
    if (isnan(seconds)) {
        return err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "timestamp cannot be NaN");
    }
    if (isinf(seconds)) {
        *out = seconds > 0 ? TIMESTAMP_INFINITY : TIMESTAMP_NEG_INFINITY;
        return ST_OK;
    }
    double us = rint((seconds - (double)SECS_1970_TO_2000) * (double)US_PER_SEC);
    if (us < (double)TIMESTAMP_MIN || us >= (double)TIMESTAMP_END) {
        return err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "timestamp out of range: \"%g\"", seconds);
    }
    *out = (int64_t)us;
    return ST_OK;
}
KERNEL1(k_from_seconds, double, int64_t, FAIL_IF(from_seconds(fx, a, &r));)

/* The start of the stretch of time that holds ts; stretches begin at the origin. */
static Status date_bin(FnCtx *fx, const Interval *stride, int64_t ts, int64_t origin, int64_t *out)
{
    Error *err = fx->cx->err;
    int64_t step;
    *out = ts;
    if (!timestamp_is_finite(ts)) {
        return ST_OK;
    }
    if (!timestamp_is_finite(origin)) {
        return err_set(err, ST_DATETIME_FIELD_OVERFLOW, "origin out of range");
    }
    if (interval_infinite(stride) != 0) {
        return err_set(err, ST_DATETIME_FIELD_OVERFLOW, "timestamps cannot be binned into infinite intervals");
    }
    if (stride->months != 0) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED,
                       "timestamps cannot be binned into intervals containing months or years");
    }
    if (__builtin_mul_overflow((int64_t)stride->days, US_PER_DAY, &step) ||
        __builtin_add_overflow(step, stride->time_us, &step)) {
        return err_set(err, ST_DATETIME_FIELD_OVERFLOW, "interval out of range");
    }
    if (step <= 0) {
        return err_set(err, ST_DATETIME_FIELD_OVERFLOW, "stride must be greater than zero");
    }
    int64_t rest;
    if (__builtin_sub_overflow(ts, origin, &rest)) {
        return err_set(err, ST_DATETIME_FIELD_OVERFLOW, "interval out of range");
    }
    rest %= step;
    rest += rest < 0 ? step : 0;
    if (__builtin_sub_overflow(ts, rest, out) || !timestamp_in_range(*out)) {
        return timestamp_range_error(err);
    }
    return ST_OK;
}
KERNEL3(k_date_bin, Interval, int64_t, int64_t, int64_t, FAIL_IF(date_bin(fx, &a, b, c, &r));)

KERNEL_LIST(datetime_make_kernel_list, K("make_time", k_make_time), K("make_timestamp", k_make_timestamp),
            K("make_timestamptz", k_make_timestamptz, FN_READS_SETTINGS),
            K("make_timestamptz_at_timezone", k_make_timestamptz, FN_READS_SETTINGS),
            K("make_interval", k_make_interval), K("float8_timestamptz", k_from_seconds),
            K("timestamp_bin", k_date_bin), K("timestamptz_bin", k_date_bin))
