/*
 * types/datetime/datetime_fn.c: arithmetic, casts and functions on dates, times and intervals.
 */
#include <math.h>
#include <stdio.h>

#include "os/thread.h"
#include "types/datetime/datetime_fn.h"
#include "types/datetime/infinity.h"
#include "types/kernels.h"
#include "types/numeric/num_kernels.h"
#include "types/datetime/timezone.h"

#define RANGE_FAIL() return fn_fail(fx, row, timestamp_range_error(fx->cx->err))
#define INTERVAL_FAIL() FAIL(ST_DATETIME_FIELD_OVERFLOW, "interval out of range")

/* ---- timestamp + interval ---- */

static bool add_months(DateParts *p, int32_t months)
{
    int64_t total = (int64_t)p->year * 12 + (p->month - 1) + months;
    int64_t year = total >= 0 ? total / 12 : -((-total + 11) / 12);
    if (year < -5000 || year > 6000000) {
        return false;
    }
    p->year = (int)year;
    p->month = (int)(total - year * 12) + 1;
    int last = days_in_month(p->year, p->month);
    p->day = p->day > last ? last : p->day;
    return true;
}

/* Months and days on the wall clock of the zone, then microseconds on the time line. */
/* Moves the date on the calendar and keeps the time that clocks show. */
static Status move_date(FnCtx *fx, bool is_tz, int32_t months, int32_t days, int64_t *io)
{
    Error *err = fx->cx->err;
    int64_t local = *io;
    int32_t east;
    const char *zone;
    DateParts p = {0};
    Status st = is_tz ? utc_to_local(err, fx->facts->timezone, *io, &local, &east, &zone) : ST_OK;
    if (st != ST_OK) {
        return st;
    }
    timestamp_split(local, &p);
    if (months != 0 && !add_months(&p, months)) {
        return timestamp_range_error(err);
    }
    if (days != 0) {
        int64_t julian = (int64_t)date_to_julian(p.year, p.month, p.day) + days;
        if (julian < 0 || julian > INT32_MAX) {
            return timestamp_range_error(err);
        }
        julian_to_date((int)julian, &p.year, &p.month, &p.day);
    }
    if (!timestamp_join(&p, &local)) {
        return timestamp_range_error(err);
    }
    *io = local;
    return is_tz ? local_to_utc(err, fx->facts->timezone, local, io) : ST_OK;
}

Status timestamp_add(FnCtx *fx, bool is_tz, int64_t ts, const Interval *span, int64_t *out)
{
    Error *err = fx->cx->err;
    if (UNLIKELY(!timestamp_is_finite(ts) || interval_infinite(span) != 0)) {
        const int sign = timestamp_infinite(ts) + interval_infinite(span);
        *out = sign > 0 ? TIMESTAMP_INFINITY : TIMESTAMP_NEG_INFINITY;
        return sign != 0 ? ST_OK : timestamp_range_error(err);
    }
    /* In two steps: the months may lead into an hour that a change of clocks skips, and the days count from the hour after it. */
    Status st = span->months != 0 ? move_date(fx, is_tz, span->months, 0, &ts) : ST_OK;
    st = st == ST_OK && span->days != 0 ? move_date(fx, is_tz, 0, span->days, &ts) : st;
    if (st != ST_OK) {
        return st;
    }
    if (__builtin_add_overflow(ts, span->time_us, &ts) || !timestamp_in_range(ts)) {
        return timestamp_range_error(err);
    }
    *out = ts;
    return ST_OK;
}

static bool interval_neg(const Interval *v, Interval *out)
{
    return interval_sub(&(Interval){0}, v, out);
}

#define ADD_SPAN(name, is_tz)                                                                                          \
    KERNEL2(name##_pl, int64_t, Interval, int64_t, FAIL_IF(timestamp_add(fx, is_tz, a, &b, &r));)                      \
    KERNEL2(                                                                                                           \
        name##_mi, int64_t, Interval, int64_t, Interval minus;                                                         \
        if (!interval_neg(&b, &minus)) { INTERVAL_FAIL(); } FAIL_IF(timestamp_add(fx, is_tz, a, &minus, &r));)         \
    KERNEL2(name##_lp, Interval, int64_t, int64_t, FAIL_IF(timestamp_add(fx, is_tz, b, &a, &r));)
ADD_SPAN(k_timestamp, false)
ADD_SPAN(k_timestamptz, true)

/* ---- intervals ---- */

/* Whole days out of the time part, signs kept alike. */
static bool justify_hours(Interval *v)
{
    int64_t whole = v->time_us / US_PER_DAY;
    v->time_us -= whole * US_PER_DAY;
    int64_t days = v->days + whole;
    if (days > 0 && v->time_us < 0) {
        v->time_us += US_PER_DAY;
        days--;
    } else if (days < 0 && v->time_us > 0) {
        v->time_us -= US_PER_DAY;
        days++;
    }
    v->days = (int32_t)days;
    return days >= INT32_MIN && days <= INT32_MAX;
}

static bool justify_days(Interval *v)
{
    int64_t whole = v->days / 30;
    int64_t days = v->days - whole * 30;
    int64_t months = v->months + whole;
    if (months > 0 && days < 0) {
        days += 30;
        months--;
    } else if (months < 0 && days > 0) {
        days -= 30;
        months++;
    }
    v->days = (int32_t)days;
    v->months = (int32_t)months;
    return months >= INT32_MIN && months <= INT32_MAX;
}

static bool justify_interval(Interval *v)
{
    int64_t months = v->months;
    int64_t days = v->days;
    int64_t us = v->time_us;
    if ((days > 0 && us > 0) || (days < 0 && us < 0)) {
        int64_t whole = days / 30;
        days -= whole * 30;
        months += whole;
    }
    int64_t whole = us / US_PER_DAY;
    us -= whole * US_PER_DAY;
    days += whole;
    whole = days / 30;
    days -= whole * 30;
    months += whole;
    if (months > 0 && (days < 0 || (days == 0 && us < 0))) {
        days += 30;
        months--;
    } else if (months < 0 && (days > 0 || (days == 0 && us > 0))) {
        days -= 30;
        months++;
    }
    if (days > 0 && us < 0) {
        us += US_PER_DAY;
        days--;
    } else if (days < 0 && us > 0) {
        us -= US_PER_DAY;
        days++;
    }
    *v = (Interval){us, (int32_t)days, (int32_t)months};
    return months >= INT32_MIN && months <= INT32_MAX;
}

/* Of an operation with an infinite operand. The sign 0 stands for no number, as that of infinity - infinity. */
static bool infinite_result(int sign, Interval *out)
{
    *out = interval_infinity(sign);
    return sign != 0;
}

static bool finite_result(Int128 time_us, int64_t days, int64_t months, Interval *out)
{
    *out = (Interval){.time_us = (int64_t)time_us, .days = (int32_t)days, .months = (int32_t)months};
    return out->time_us == time_us && out->days == days && out->months == months && interval_infinite(out) == 0;
}

bool interval_add(const Interval *a, const Interval *b, Interval *out)
{
    if (UNLIKELY(interval_infinite(a) != 0 || interval_infinite(b) != 0)) {
        return infinite_result(interval_infinite(a) + interval_infinite(b), out);
    }
    return finite_result((Int128)a->time_us + b->time_us, (int64_t)a->days + b->days, (int64_t)a->months + b->months, out);
}
bool interval_sub(const Interval *a, const Interval *b, Interval *out)
{
    if (UNLIKELY(interval_infinite(a) != 0 || interval_infinite(b) != 0)) {
        return infinite_result(interval_infinite(a) - interval_infinite(b), out);
    }
    return finite_result((Int128)a->time_us - b->time_us, (int64_t)a->days - b->days, (int64_t)a->months - b->months, out);
}

/* Fractions of months go to days, of days to microseconds, both rounded to microseconds first (PostgreSQL's TSROUND). */
static double round_micro(double v)
{
    return rint(v * 1e6) / 1e6;
}

static bool spread(double months, double days, double us, Interval *out)
{
    if (isnan(months) || months > INT32_MAX || months < INT32_MIN || isnan(days) || days > INT32_MAX ||
        days < INT32_MIN) {
        return false;
    }
    out->months = (int32_t)months;
    out->days = (int32_t)days;
    double month_days = (months - out->months) * 30;
    month_days = round_micro(month_days);
    double seconds = (days - out->days + month_days - (double)(int64_t)month_days) * 86400;
    seconds = round_micro(seconds);
    const int64_t carried_days = (int64_t)(seconds / 86400);
    seconds -= (double)(carried_days * 86400);
    double total = rint(us + seconds * 1e6);
    if (isnan(total) || total >= 9223372036854775808.0 || total < -9223372036854775808.0) {
        return false;
    }
    return finite_result((int64_t)total, out->days + carried_days + (int64_t)month_days, out->months, out);
}

static bool interval_mul(const Interval *v, double f, Interval *out)
{
    if (interval_infinite(v) != 0) {
        return infinite_result(interval_infinite(v) * ((f > 0) - (f < 0)), out);
    }
    return spread(v->months * f, v->days * f, (double)v->time_us * f, out);
}
bool interval_divide(const Interval *v, double f, Interval *out)
{
    if (interval_infinite(v) != 0) {
        return !isinf(f) && interval_mul(v, f, out);
    }
    return spread(v->months / f, v->days / f, (double)v->time_us / f, out);
}

/* PostgreSQL 15 and 16 fail where 17 makes an infinite interval of an infinite number or timestamp. */
static bool makes_infinity(const FnCtx *fx)
{
    return fx->facts->postgres_version >= 17 && !fx->facts->has_older_nodes;
}

static bool interval_times(const FnCtx *fx, const Interval *v, double f, Interval *out)
{
    if (!isinf(f) || !makes_infinity(fx)) {
        return interval_mul(v, f, out);
    }
    const ValueType type = value_type_of(OID_INTERVAL);
    return infinite_result(type_cmp(&type, v, &(Interval){0}) * (f > 0 ? 1 : -1), out);
}

bool interval_between(const Interval *low, const Interval *high, double part, Interval *out)
{
    Interval step;
    return interval_sub(high, low, &step) && interval_mul(&step, part, &step) && interval_add(&step, low, out);
}

KERNEL1(
    k_interval_um, Interval, Interval, r = a; if (!interval_neg(&a, &r)) { INTERVAL_FAIL(); })
KERNEL2(
    k_interval_pl, Interval, Interval, Interval, if (!interval_add(&a, &b, &r)) { INTERVAL_FAIL(); })
KERNEL2(
    k_interval_mi, Interval, Interval, Interval, if (!interval_sub(&a, &b, &r)) { INTERVAL_FAIL(); })
KERNEL2(
    k_interval_mul, Interval, double, Interval, if (!interval_times(fx, &a, b, &r)) { INTERVAL_FAIL(); })
KERNEL2(
    k_mul_d_interval, double, Interval, Interval, if (!interval_times(fx, &b, a, &r)) { INTERVAL_FAIL(); })
KERNEL2(
    k_interval_div, Interval, double, Interval,
    if (b == 0) { FAIL(ST_DIVISION_BY_ZERO, "division by zero"); } if (!interval_divide(&a, b, &r)) {
        INTERVAL_FAIL();
    })
KERNEL1(
    k_justify_hours, Interval, Interval, r = a;
    if (interval_infinite(&a) == 0 && !justify_hours(&r)) { INTERVAL_FAIL(); })
KERNEL1(
    k_justify_days, Interval, Interval, r = a;
    if (interval_infinite(&a) == 0 && !justify_days(&r)) { INTERVAL_FAIL(); })
KERNEL1(
    k_justify_interval, Interval, Interval, r = a;
    if (interval_infinite(&a) == 0 && !justify_interval(&r)) { INTERVAL_FAIL(); })

/* ---- differences ---- */

/* a - b, of which one or both are infinite. */
static Status infinite_difference(FnCtx *fx, int64_t a, int64_t b, Interval *out)
{
    if (!makes_infinity(fx)) {
        return err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "cannot subtract infinite timestamps");
    }
    return infinite_result(timestamp_infinite(a) - timestamp_infinite(b), out)
               ? ST_OK
               : err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "interval out of range");
}

KERNEL2(
    k_timestamp_diff, int64_t, int64_t, Interval, r.time_us = (int64_t)((uint64_t)a - (uint64_t)b);
    if (!timestamp_is_finite(a) || !timestamp_is_finite(b)) {
        FAIL_IF(infinite_difference(fx, a, b, &r));
    } else if (!justify_hours(&r)) { INTERVAL_FAIL(); })
KERNEL2(
    k_date_diff, int32_t, int32_t, int32_t,
    if (a == DATE_INFINITY || a == DATE_NEG_INFINITY || b == DATE_INFINITY || b == DATE_NEG_INFINITY) {
        FAIL(ST_DATETIME_FIELD_OVERFLOW, "cannot subtract infinite dates");
    } r = a - b;)
KERNEL2(k_time_diff, int64_t, int64_t, Interval, r = ((Interval){a - b, 0, 0});)

static bool date_finite(int32_t d)
{
    return d != DATE_INFINITY && d != DATE_NEG_INFINITY;
}
static bool date_ok(int64_t d)
{
    return d >= -PG_EPOCH_JDATE && d < DATE_END;
}

static Status date_plus(FnCtx *fx, int32_t date, int64_t days, int32_t *out)
{
    if (!date_finite(date)) {
        *out = date;
        return ST_OK;
    }
    if (!date_ok(date + days)) {
        return err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "date out of range");
    }
    *out = (int32_t)(date + days);
    return ST_OK;
}
KERNEL2(k_date_pli, int32_t, int32_t, int32_t, FAIL_IF(date_plus(fx, a, b, &r));)
KERNEL2(k_date_mii, int32_t, int32_t, int32_t, FAIL_IF(date_plus(fx, a, -(int64_t)b, &r));)
KERNEL2(k_integer_pl_date, int32_t, int32_t, int32_t, FAIL_IF(date_plus(fx, b, a, &r));)

Status date_to_timestamp(FnCtx *fx, int32_t d, int64_t *out)
{
    if (!date_finite(d)) {
        *out = d == DATE_INFINITY ? TIMESTAMP_INFINITY : TIMESTAMP_NEG_INFINITY;
        return ST_OK;
    }
    if (d >= TIMESTAMP_END / US_PER_DAY) {
        return err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "date out of range for timestamp");
    }
    *out = d * US_PER_DAY;
    return ST_OK;
}
static Status date_to_timestamptz(FnCtx *fx, int32_t d, int64_t *out)
{
    int64_t local = 0;
    Status st = date_to_timestamp(fx, d, &local);
    if (st != ST_OK) {
        return st;
    }
    return local_to_utc(fx->cx->err, fx->facts->timezone, local, out) == ST_OK ? ST_OK : ST_DATETIME_FIELD_OVERFLOW;
}
static int32_t to_date(int64_t us)
{
    if (!timestamp_is_finite(us)) {
        return us == TIMESTAMP_INFINITY ? DATE_INFINITY : DATE_NEG_INFINITY;
    }
    return (int32_t)(us >= 0 ? us / US_PER_DAY : -((-us + US_PER_DAY - 1) / US_PER_DAY));
}
static Status to_local(FnCtx *fx, int64_t utc, int64_t *out)
{
    int32_t east;
    const char *zone;
    if (!timestamp_is_finite(utc)) {
        *out = utc;
        return ST_OK;
    }
    return utc_to_local(fx->cx->err, fx->facts->timezone, utc, out, &east, &zone);
}
static int64_t time_of_day(int64_t us)
{
    int64_t t = us % US_PER_DAY;
    return t < 0 ? t + US_PER_DAY : t;
}

KERNEL2(k_date_pl_interval, int32_t, Interval, int64_t, int64_t ts = 0; FAIL_IF(date_to_timestamp(fx, a, &ts));
        FAIL_IF(timestamp_add(fx, false, ts, &b, &r));)
KERNEL2(
    k_date_mi_interval, int32_t, Interval, int64_t, int64_t ts = 0; Interval minus;
    FAIL_IF(date_to_timestamp(fx, a, &ts));
    if (!interval_neg(&b, &minus)) { INTERVAL_FAIL(); } FAIL_IF(timestamp_add(fx, false, ts, &minus, &r));)
KERNEL2(k_interval_pl_date, Interval, int32_t, int64_t, int64_t ts = 0; FAIL_IF(date_to_timestamp(fx, b, &ts));
        FAIL_IF(timestamp_add(fx, false, ts, &a, &r));)
KERNEL2(
    k_datetime_pl, int32_t, int64_t, int64_t, FAIL_IF(date_to_timestamp(fx, a, &r)); if (timestamp_is_finite(r)) {
        r += b;
        if (!timestamp_in_range(r)) {
            RANGE_FAIL();
        }
    })
KERNEL2(
    k_timedate_pl, int64_t, int32_t, int64_t, FAIL_IF(date_to_timestamp(fx, b, &r)); if (timestamp_is_finite(r)) {
        r += a;
        if (!timestamp_in_range(r)) {
            RANGE_FAIL();
        }
    })
KERNEL2(
    k_datetimetz, int32_t, TimeTz, int64_t, FAIL_IF(date_to_timestamp(fx, a, &r)); if (timestamp_is_finite(r)) {
        r += b.time_us + b.zone_s * US_PER_SEC;
        if (!timestamp_in_range(r)) {
            RANGE_FAIL();
        }
    })
KERNEL2(
    k_timetzdate, TimeTz, int32_t, int64_t, FAIL_IF(date_to_timestamp(fx, b, &r)); if (timestamp_is_finite(r)) {
        r += a.time_us + a.zone_s * US_PER_SEC;
        if (!timestamp_in_range(r)) {
            RANGE_FAIL();
        }
    })

static Status move_time(FnCtx *fx, int64_t time_us, int sign, const Interval *span, int64_t *out_us)
{
    *out_us = time_of_day(time_us + sign * (span->time_us % US_PER_DAY));
    return interval_infinite(span) == 0
               ? ST_OK
               : err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "cannot %s infinite interval %s time",
                         sign > 0 ? "add" : "subtract", sign > 0 ? "to" : "from");
}
KERNEL2(k_time_pl, int64_t, Interval, int64_t, FAIL_IF(move_time(fx, a, 1, &b, &r));)
KERNEL2(k_time_mi, int64_t, Interval, int64_t, FAIL_IF(move_time(fx, a, -1, &b, &r));)
KERNEL2(k_interval_pl_time, Interval, int64_t, int64_t, FAIL_IF(move_time(fx, b, 1, &a, &r));)
KERNEL2(k_timetz_pl, TimeTz, Interval, TimeTz, r = a; FAIL_IF(move_time(fx, a.time_us, 1, &b, &r.time_us));)
KERNEL2(k_timetz_mi, TimeTz, Interval, TimeTz, r = a; FAIL_IF(move_time(fx, a.time_us, -1, &b, &r.time_us));)
KERNEL2(k_interval_pl_timetz, Interval, TimeTz, TimeTz, r = b; FAIL_IF(move_time(fx, b.time_us, 1, &a, &r.time_us));)

/* ---- casts ---- */

KERNEL1(k_date_timestamp, int32_t, int64_t, FAIL_IF(date_to_timestamp(fx, a, &r));)
KERNEL1(k_date_timestamptz, int32_t, int64_t, FAIL_IF(date_to_timestamptz(fx, a, &r));)
KERNEL1(k_timestamp_date, int64_t, int32_t, r = to_date(a);)
KERNEL1(k_timestamptz_date, int64_t, int32_t, int64_t local = 0; FAIL_IF(to_local(fx, a, &local)); r = to_date(local);)
KERNEL1(k_timestamp_time, int64_t, int64_t, if (!timestamp_is_finite(a)){NULL_RESULT} r = time_of_day(a);)
KERNEL1(k_timestamptz_time, int64_t, int64_t, int64_t local = 0;
        if (!timestamp_is_finite(a)){NULL_RESULT} FAIL_IF(to_local(fx, a, &local)); r = time_of_day(local);)
KERNEL1(k_timestamp_timestamptz, int64_t, int64_t, FAIL_IF(local_to_utc(fx->cx->err, fx->facts->timezone, a, &r));)
KERNEL1(k_timestamptz_timestamp, int64_t, int64_t, FAIL_IF(to_local(fx, a, &r));)
KERNEL1(k_timestamptz_timetz, int64_t, TimeTz, int64_t local = 0; int32_t east; const char *zone;
        if (!timestamp_is_finite(a)){NULL_RESULT} FAIL_IF(utc_to_local(fx->cx->err, fx->facts->timezone, a, &local,
                                                                       &east, &zone));
        r = ((TimeTz){time_of_day(local), -east, 0});)
KERNEL1(k_time_interval, int64_t, Interval, r = ((Interval){a, 0, 0});)
KERNEL1(
    k_interval_time, Interval, int64_t, r = time_of_day(a.time_us);
    if (interval_infinite(&a) != 0) { FAIL(ST_DATETIME_FIELD_OVERFLOW, "cannot convert infinite interval to time"); })
KERNEL1(k_timetz_time, TimeTz, int64_t, r = a.time_us;)
KERNEL1(k_time_timetz, int64_t, TimeTz, int64_t local = 0; int32_t east; const char *zone; int64_t today = 0;
        FAIL_IF(to_local(fx, fx->facts->transaction_us, &today)); today = (int64_t)to_date(today) * US_PER_DAY + a;
        FAIL_IF(local_to_utc(fx->cx->err, fx->facts->timezone, today, &local)); (void)zone;
        east = (int32_t)((today - local) / US_PER_SEC); r = ((TimeTz){a, -east, 0});)
KERNEL2(
    k_scale_timestamp, int64_t, int32_t, int64_t, if (timestamp_is_finite(a) && b != -1 && (b < 0 || b > 6)) {
        FAIL(ST_INVALID_PARAMETER_VALUE, "timestamp(%d) precision must be between 0 and 6", b);
    } r = timestamp_is_finite(a) ? round_us(a, b) : a;)
KERNEL2(k_scale_i64, int64_t, int32_t, int64_t, r = timestamp_is_finite(a) ? round_us(a, b) : a;)
KERNEL2(k_scale_timetz, TimeTz, int32_t, TimeTz, r = a; r.time_us = round_us(a.time_us, b);)
KERNEL2(k_scale_interval, Interval, int32_t, Interval, r = a; FAIL_IF(interval_apply_typmod(fx->cx->err, &r, b));)

/* ---- AT TIME ZONE ---- */

/* A zone by name or abbreviation: a TimeZone, or a fixed offset east. */
static Status zone_by_name(FnCtx *fx, const StrView *name, TimeZone *room, const TimeZone **out_zone, int32_t *out_east,
                           bool *out_fixed)
{
    Str s = strview_str(name);
    const TzAbbreviation *a = tz_abbreviation(s);
    Status st = a != NULL ? tz_of_abbreviation(fx->facts->tz_cache, a, fx->cx->err, room, out_zone)
                          : tz_find(fx->facts->tz_cache, s, fx->cx->err, room, out_zone);
    *out_fixed = *out_zone == NULL;
    *out_east = a != NULL ? a->east_s : 0;
    if (st == ST_OK && *out_zone == NULL && a == NULL) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "time zone \"%.*s\" not recognized", (int)s.len, s.p);
    }
    return st;
}

Status timestamp_at_zone(FnCtx *fx, const StrView *name, int64_t ts, bool to_utc, int64_t *out)
{
    const TimeZone *zone = NULL;
    int32_t east = 0;
    bool fixed;
    const char *abbreviation;
    *out = ts;
    if (!timestamp_is_finite(ts)) {
        return ST_OK; /* in any zone, even in one that is not there */
    }
    TimeZone room;
    Status st = zone_by_name(fx, name, &room, &zone, &east, &fixed);
    if (st != ST_OK) {
        return st;
    }
    if (fixed) {
        *out = to_utc ? ts - east * US_PER_SEC : ts + east * US_PER_SEC;
    } else {
        st = to_utc ? local_to_utc(fx->cx->err, zone, ts, out)
                    : utc_to_local(fx->cx->err, zone, ts, out, &east, &abbreviation);
    }
    return st == ST_OK && !timestamp_in_range(*out) ? timestamp_range_error(fx->cx->err) : st;
}
KERNEL2(k_timestamp_zone, StrView, int64_t, int64_t, FAIL_IF(timestamp_at_zone(fx, &a, b, true, &r));)
KERNEL2(k_timestamptz_zone, StrView, int64_t, int64_t, FAIL_IF(timestamp_at_zone(fx, &a, b, false, &r));)

static TimeTz timetz_moved(const TimeTz *t, int32_t east)
{
    int64_t us = (t->time_us + ((int64_t)t->zone_s + east) * US_PER_SEC) % US_PER_DAY;
    return (TimeTz){us < 0 ? us + US_PER_DAY : us, -east, 0};
}

/* The same moment of the day elsewhere; a named zone has the offset that it has today. */
static Status timetz_at_zone(FnCtx *fx, const StrView *name, const TimeTz *t, TimeTz *out)
{
    const TimeZone *zone = NULL;
    const char *abbreviation;
    int32_t east = 0;
    int64_t local;
    bool fixed;
    TimeZone room;
    Status st = zone_by_name(fx, name, &room, &zone, &east, &fixed);
    if (st == ST_OK && !fixed) {
        st = utc_to_local(fx->cx->err, zone, fx->facts->transaction_us, &local, &east, &abbreviation);
    }
    *out = timetz_moved(t, east);
    return st;
}
KERNEL2(k_timetz_zone, StrView, TimeTz, TimeTz, FAIL_IF(timetz_at_zone(fx, &a, &b, &r));)

Status time_zone_named(FnCtx *fx, const StrView *name, TimeZone *room, const TimeZone **out_zone)
{
    int32_t east = 0;
    bool fixed = false;
    *out_zone = NULL;
    const Status st = zone_by_name(fx, name, room, out_zone, &east, &fixed);
    if (st == ST_OK && fixed) {
        *room = (TimeZone){.rule = {.std_east = east}};
        *out_zone = room;
    }
    return st;
}

Status timestamp_add_in_zone(FnCtx *fx, const TimeZone *zone, int64_t ts, const Interval *span, int64_t *out)
{
    SessionFacts facts = *fx->facts;
    FnCtx there = *fx;
    facts.timezone = zone;
    there.facts = &facts;
    return timestamp_add(&there, true, ts, span, out);
}

/* date_add and date_subtract. */
static Status move_in_zone(FnCtx *fx, const Vector *const *args, uint32_t row, bool back, int64_t *out)
{
    const TimeZone *zone = fx->facts->timezone;
    const Interval *given = vec_at(args[1], row);
    Interval span = *given;
    TimeZone room;
    Status st = fx->call->nargs > 2 ? time_zone_named(fx, vec_at(args[2], row), &room, &zone) : ST_OK;
    if (st == ST_OK && back && !interval_neg(given, &span)) {
        st = timestamp_range_error(fx->cx->err);
    }
    return st != ST_OK ? st : timestamp_add_in_zone(fx, zone, *(const int64_t *)vec_at(args[0], row), &span, out);
}
KERNEL0(k_date_add, int64_t, FAIL_IF(move_in_zone(fx, args, row, false, &r));)
KERNEL0(k_date_subtract, int64_t, FAIL_IF(move_in_zone(fx, args, row, true, &r));)

static Status timetz_at_local(FnCtx *fx, const TimeTz *t, TimeTz *out)
{
    const char *abbreviation;
    int32_t east = 0;
    int64_t local;
    Status st = utc_to_local(fx->cx->err, fx->facts->timezone, fx->facts->transaction_us, &local, &east, &abbreviation);
    *out = timetz_moved(t, east);
    return st;
}
KERNEL1(k_timetz_local, TimeTz, TimeTz, FAIL_IF(timetz_at_local(fx, &a, &r));)

KERNEL_FN(k_at_local)
{
    const Oid type = fx->call->args[0].oid;
    FnKernel *kernel = type == OID_TIMETZ      ? k_timetz_local
                       : type == OID_TIMESTAMP ? k_timestamp_timestamptz
                                               : k_timestamptz_timestamp;
    return kernel(fx, args, sel, n, out);
}

static Status zone_interval(FnCtx *fx, const Interval *v, int64_t *out_us)
{
    if (v->months != 0 || v->days != 0) {
        StrBuf text;
        strbuf_init(&text, fx->cx->budget);
        interval_text(fx->facts, v, &text);
        Status st = err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE,
                            "interval time zone \"%s\" must %s", text.p,
                            interval_infinite(v) != 0 ? "be finite" : "not include months or days");
        strbuf_done(&text);
        return st;
    }
    *out_us = v->time_us / US_PER_SEC * US_PER_SEC;
    return ST_OK;
}
KERNEL2(
    k_timestamp_izone, Interval, int64_t, int64_t, int64_t z = 0; if (!timestamp_is_finite(b)) { r = b; } else {
        FAIL_IF(zone_interval(fx, &a, &z));
        if (__builtin_sub_overflow(b, z, &r) || !timestamp_in_range(r)) {
            RANGE_FAIL();
        }
    })

static Status timetz_at_offset(FnCtx *fx, const Interval *offset, const TimeTz *t, TimeTz *out)
{
    int64_t east_us = 0;
    const Status st = zone_interval(fx, offset, &east_us);
    if (st != ST_OK) {
        return st;
    }
    const int64_t east = east_us / US_PER_SEC;
    if (east < -INT32_MAX || east > INT32_MAX) {
        return err_set(fx->cx->err, ST_INVALID_TIME_ZONE_DISPLACEMENT_VALUE, "time zone displacement out of range");
    }
    *out = timetz_moved(t, (int32_t)east);
    return ST_OK;
}
KERNEL2(k_timetz_izone, Interval, TimeTz, TimeTz, FAIL_IF(timetz_at_offset(fx, &a, &b, &r));)
KERNEL2(
    k_timestamptz_izone, Interval, int64_t, int64_t, int64_t z = 0; if (!timestamp_is_finite(b)) { r = b; } else {
        FAIL_IF(zone_interval(fx, &a, &z));
        if (__builtin_add_overflow(b, z, &r) || !timestamp_in_range(r)) {
            RANGE_FAIL();
        }
    })

/* ---- age ---- */

static void age_parts(int64_t a, int64_t b, Interval *out)
{
    DateParts x = {0};
    DateParts y = {0};
    timestamp_split(a, &x);
    timestamp_split(b, &y);
    bool negative = a < b;
    if (negative) {
        DateParts t = x;
        x = y;
        y = t;
    }
    int64_t us = time_join(&x) - time_join(&y);
    int days = x.day - y.day;
    int months = (x.year - y.year) * 12 + x.month - y.month;
    if (us < 0) {
        us += US_PER_DAY;
        days--;
    }
    while (days < 0) {
        /* Days of the month of the earlier date, as PostgreSQL borrows. */
        days += days_in_month(y.year, y.month);
        months--;
    }
    *out = negative ? (Interval){-us, -days, -months} : (Interval){us, days, months};
}

static Status age(FnCtx *fx, int64_t a, int64_t b, Interval *out)
{
    if (!timestamp_is_finite(a) || !timestamp_is_finite(b)) {
        return makes_infinity(fx) ? infinite_difference(fx, a, b, out) : timestamp_range_error(fx->cx->err);
    }
    age_parts(a, b, out);
    return ST_OK;
}
KERNEL2(k_timestamp_age, int64_t, int64_t, Interval, FAIL_IF(age(fx, a, b, &r));)
KERNEL2(k_timestamptz_age, int64_t, int64_t, Interval, int64_t x = 0; int64_t y = 0; FAIL_IF(to_local(fx, a, &x));
        FAIL_IF(to_local(fx, b, &y)); FAIL_IF(age(fx, x, y, &r));)

/* ---- now ---- */

static int64_t clock_now(void)
{
    return os_wall_us() - SECS_1970_TO_2000 * US_PER_SEC;
}
KERNEL0(k_now, int64_t, r = fx->facts->transaction_us;)
KERNEL0(k_statement_now, int64_t, r = fx->facts->statement_us;)
KERNEL0(k_clock_now, int64_t, r = clock_now();)

/* "Thu Dec 17 19:43:47.075781 2026 UTC" */
static Status put_clock(FnCtx *fx, Arena *heap, StrView *out)
{
    char text[96];
    DateParts p = {0};
    int64_t local;
    int32_t east;
    const char *zone;
    Status st = utc_to_local(fx->cx->err, fx->facts->timezone, clock_now(), &local, &east, &zone);
    if (st != ST_OK) {
        return st;
    }
    timestamp_split(local, &p);
    int n = snprintf(text, sizeof text, "%.3s %.3s %02d %02d:%02d:%02d.%06d %04d %s",
                     day_names[julian_weekday(date_to_julian(p.year, p.month, p.day))], month_names[p.month - 1], p.day,
                     p.hour, p.minute, p.second, p.us, p.year, zone);
    return heap_str(heap, text, (size_t)n, out) ? ST_OK : ctx_nomem(fx->cx, (size_t)n);
}
KERNEL0(k_timeofday, StrView, FAIL_IF(put_clock(fx, &out->heap, &r));)

KERNEL1(k_isfinite_ts, int64_t, uint8_t, r = timestamp_is_finite(a);)
KERNEL1(k_isfinite_date, int32_t, uint8_t, r = date_finite(a);)
KERNEL1(k_isfinite_interval, Interval, uint8_t, r = interval_infinite(&a) == 0;)

/* Negative years are BC; inside, 1 BC is year 0, and so it shows in messages. */
Status date_make(FnCtx *fx, int32_t year, int32_t month, int32_t day, int32_t *out)
{
    Error *err = fx->cx->err;
    int32_t shown = year < -INT32_MAX ? 0 : year < 0 ? year + 1 : year;
    if (year == 0 || year < -INT32_MAX || month < 1 || month > 12 || day < 1 || day > days_in_month(shown, month)) {
        return err_set(err, ST_DATETIME_FIELD_OVERFLOW, "date field value out of range: %d-%02d-%02d", shown, month,
                       day);
    }
    if (!valid_julian(shown, month)) {
        return err_set(err, ST_DATETIME_FIELD_OVERFLOW, "date out of range: %d-%02d-%02d", shown, month, day);
    }
    *out = date_to_julian(shown, month, day) - PG_EPOCH_JDATE;
    return ST_OK;
}
KERNEL3(k_make_date, int32_t, int32_t, int32_t, int32_t, FAIL_IF(date_make(fx, a, b, c, &r));)

/* ---- comparisons across types: dates become timestamps, timestamps local time ---- */

static int64_t date_as_us(int32_t d)
{
    if (!date_finite(d)) {
        return d == DATE_INFINITY ? TIMESTAMP_INFINITY : TIMESTAMP_NEG_INFINITY;
    }
    return d >= TIMESTAMP_END / US_PER_DAY ? TIMESTAMP_END : d * US_PER_DAY;
}
static int64_t local_as_utc(FnCtx *fx, int64_t us)
{
    int64_t utc;
    return local_to_utc(NULL, fx->facts->timezone, us, &utc) == ST_OK ? utc : us;
}

#define CROSS(name, TA, TB, ea, eb)                                                                                    \
    KERNEL2(name##_eq, TA, TB, uint8_t, r = (ea) == (eb);)                                                             \
    KERNEL2(name##_ne, TA, TB, uint8_t, r = (ea) != (eb);)                                                             \
    KERNEL2(name##_lt, TA, TB, uint8_t, r = (ea) < (eb);)                                                              \
    KERNEL2(name##_le, TA, TB, uint8_t, r = (ea) <= (eb);)                                                             \
    KERNEL2(name##_gt, TA, TB, uint8_t, r = (ea) > (eb);)                                                              \
    KERNEL2(name##_ge, TA, TB, uint8_t, r = (ea) >= (eb);)                                                             \
    KERNEL2(name##_cmp, TA, TB, int32_t, r = ((ea) > (eb)) - ((ea) < (eb));)
CROSS(k_date_ts, int32_t, int64_t, date_as_us(a), b)
CROSS(k_ts_date, int64_t, int32_t, a, date_as_us(b))
CROSS(k_date_tz, int32_t, int64_t, local_as_utc(fx, date_as_us(a)), b)
CROSS(k_tz_date, int64_t, int32_t, a, local_as_utc(fx, date_as_us(b)))
CROSS(k_ts_tz, int64_t, int64_t, local_as_utc(fx, a), b)
CROSS(k_tz_ts, int64_t, int64_t, a, local_as_utc(fx, b))

#define CROSS_DEFS(sql1, sql2, k)                                                                                      \
    K(sql1 "_eq_" sql2, k##_eq, FN_READS_SETTINGS), K(sql1 "_ne_" sql2, k##_ne, FN_READS_SETTINGS),                    \
        K(sql1 "_lt_" sql2, k##_lt, FN_READS_SETTINGS), K(sql1 "_le_" sql2, k##_le, FN_READS_SETTINGS),                \
        K(sql1 "_gt_" sql2, k##_gt, FN_READS_SETTINGS), K(sql1 "_ge_" sql2, k##_ge, FN_READS_SETTINGS),                \
        K(sql1 "_cmp_" sql2, k##_cmp, FN_READS_SETTINGS)
/* ---- OVERLAPS ---- */

typedef struct Period {
    const void *start; /* the lesser end; NULL: both are unknown */
    const void *end;   /* NULL = unknown */
} Period;

/* The end that lies a span behind the start, which is a time or a timestamp. */
static Status end_after(FnCtx *fx, Oid type, int64_t start, const Interval *span, int64_t *out)
{
    if (type != OID_TIME) {
        return timestamp_add(fx, type == OID_TIMESTAMPTZ, start, span, out);
    }
    return move_time(fx, start, 1, span, out);
}

/* Of the arguments `first` and the next, which is the other end or a span; `room` takes the end in that case. */
static Status period_of(FnCtx *fx, const Vector *const *args, unsigned first, uint32_t row, int64_t *room, Period *out)
{
    const ValueType *t = fn_arg_type(fx->call, first);
    const Vector *a = args[first], *b = args[first + 1];
    const void *x = vec_is_null(a, row) ? NULL : vec_at(a, row), *y = vec_is_null(b, row) ? NULL : vec_at(b, row);
    if (y != NULL && fn_arg_type(fx->call, first + 1)->oid == OID_INTERVAL) {
        Status st = x != NULL ? end_after(fx, t->oid, *(const int64_t *)x, y, room) : ST_OK;
        if (st != ST_OK) {
            return st;
        }
        y = x != NULL ? room : NULL;
    }
    bool swap = x == NULL || (y != NULL && type_cmp(t, x, y) > 0);
    *out = swap ? (Period){y, x} : (Period){x, y};
    return ST_OK;
}

/* 1, 0, or -1: unknown. Of the two periods that which starts first must reach into the other. */
static int overlap(const ValueType *t, Period a, Period b)
{
    if (a.start == NULL || b.start == NULL) {
        return -1;
    }
    int c = type_cmp(t, a.start, b.start);
    if (c == 0) {
        return a.end == NULL || b.end == NULL ? -1 : 1;
    }
    Period first = c < 0 ? a : b, second = c < 0 ? b : a;
    if (first.end == NULL) {
        return -1;
    }
    return type_cmp(t, second.start, first.end) < 0 ? 1 : second.end == NULL ? -1 : 0;
}

KERNEL_FN(k_overlaps)
{
    const ValueType *t = fn_arg_type(fx->call, 0);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        int64_t ends[2];
        Period a, b;
        FAIL_IF(period_of(fx, args, 0, row, &ends[0], &a));
        FAIL_IF(period_of(fx, args, 2, row, &ends[1], &b));
        int r = overlap(t, a, b);
        if (r < 0) {
            vec_set_null(out, row);
        }
        ((uint8_t *)out->data)[row] = r > 0;
    }
    return ST_OK;
}

/* clang-format off */
/* PostgreSQL writes these in SQL. Their bodies name a start twice, so they cannot stand for a call with a volatile one. */
#define OVERLAPS_DEFS(t) \
    K("overlaps(" t ", interval, " t ", interval)", k_overlaps, FN_READS_SETTINGS), \
    K("overlaps(" t ", " t ", " t ", interval)", k_overlaps, FN_READS_SETTINGS), \
    K("overlaps(" t ", interval, " t ", " t ")", k_overlaps, FN_READS_SETTINGS)

KERNEL_LIST(datetime_kernel_list, K("overlaps_timestamp", k_overlaps), K("overlaps_time", k_overlaps),
    K("overlaps_timetz", k_overlaps), OVERLAPS_DEFS("time without time zone"),
    OVERLAPS_DEFS("timestamp without time zone"), OVERLAPS_DEFS("timestamp with time zone"),
    K("timestamp_pl_interval", k_timestamp_pl), K("timestamp_mi_interval", k_timestamp_mi),
    K("timestamptz_pl_interval", k_timestamptz_pl, FN_READS_SETTINGS), K("timestamptz_mi_interval", k_timestamptz_mi, FN_READS_SETTINGS),
    K("interval_pl_timestamp(interval, timestamp without time zone)", k_timestamp_lp),
    K("interval_pl_timestamptz(interval, timestamp with time zone)", k_timestamptz_lp, FN_READS_SETTINGS),
    K("interval_um", k_interval_um), K("interval_pl", k_interval_pl), K("interval_mi", k_interval_mi),
    K("interval_mul", k_interval_mul), K("mul_d_interval", k_mul_d_interval), K("interval_div", k_interval_div),
    K("interval_justify_hours", k_justify_hours), K("interval_justify_days", k_justify_days),
    K("interval_justify_interval", k_justify_interval), K("timestamp_mi", k_timestamp_diff),
    K("date_mi", k_date_diff), K("time_mi_time", k_time_diff), K("date_pli", k_date_pli), K("date_mii", k_date_mii),
    K("integer_pl_date(integer, date)", k_integer_pl_date), K("date_pl_interval", k_date_pl_interval),
    K("date_mi_interval", k_date_mi_interval), K("interval_pl_date(interval, date)", k_interval_pl_date),
    K("datetime_timestamp", k_datetime_pl), K("timedate_pl(time without time zone, date)", k_timedate_pl),
    K("datetimetz_timestamptz", k_datetimetz), K("timetzdate_pl(time with time zone, date)", k_timetzdate),
    K("time_pl_interval", k_time_pl), K("time_mi_interval", k_time_mi),
    K("interval_pl_time(interval, time without time zone)", k_interval_pl_time),
    K("timetz_pl_interval", k_timetz_pl), K("timetz_mi_interval", k_timetz_mi),
    K("interval_pl_timetz(interval, time with time zone)", k_interval_pl_timetz),
    K("date_timestamp", k_date_timestamp), K("date_timestamptz", k_date_timestamptz, FN_READS_SETTINGS),
    K("timestamp_date", k_timestamp_date), K("timestamptz_date", k_timestamptz_date, FN_READS_SETTINGS),
    K("timestamp_time", k_timestamp_time), K("timestamptz_time", k_timestamptz_time, FN_READS_SETTINGS),
    K("timestamp_timestamptz", k_timestamp_timestamptz, FN_READS_SETTINGS), K("timestamptz_timestamp", k_timestamptz_timestamp, FN_READS_SETTINGS),
    K("timestamptz_timetz", k_timestamptz_timetz, FN_READS_SETTINGS), K("time_interval", k_time_interval),
    K("interval_time", k_interval_time), K("timetz_time", k_timetz_time), K("time_timetz", k_time_timetz, FN_READS_CLOCK | FN_READS_SETTINGS),
    K("timestamp_scale", k_scale_timestamp), K("timestamptz_scale", k_scale_timestamp), K("time_scale", k_scale_i64),
    K("timetz_scale", k_scale_timetz), K("interval_scale", k_scale_interval),
    K("date_add", k_date_add, FN_READS_SETTINGS), K("date_subtract", k_date_subtract, FN_READS_SETTINGS), K("timezone", k_at_local, FN_READS_CLOCK | FN_READS_SETTINGS),
    K("timestamp_zone", k_timestamp_zone), K("timestamptz_zone", k_timestamptz_zone),
    K("timestamp_izone", k_timestamp_izone), K("timestamptz_izone", k_timestamptz_izone),
    K("timetz_zone", k_timetz_zone, FN_READS_CLOCK | FN_READS_SETTINGS), K("timetz_izone", k_timetz_izone), K("timestamp_age", k_timestamp_age), K("timestamptz_age", k_timestamptz_age, FN_NOT_FOLDED), K("now", k_now, FN_READS_CLOCK),
    K("statement_timestamp", k_statement_now, FN_READS_CLOCK), K("clock_timestamp", k_clock_now, FN_READS_CLOCK), K("timeofday", k_timeofday, FN_READS_CLOCK),
    K("timestamp_finite", k_isfinite_ts), K("date_finite", k_isfinite_date), K("interval_finite", k_isfinite_interval),
    K("make_date", k_make_date), CROSS_DEFS("date", "timestamp", k_date_ts), CROSS_DEFS("timestamp", "date", k_ts_date),
    CROSS_DEFS("date", "timestamptz", k_date_tz), CROSS_DEFS("timestamptz", "date", k_tz_date),
    CROSS_DEFS("timestamp", "timestamptz", k_ts_tz), CROSS_DEFS("timestamptz", "timestamp", k_tz_ts))
/* clang-format on */
