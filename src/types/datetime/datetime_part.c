/*
 * types/datetime/datetime_part.c: one field of a moment or a span (extract, date_part), and all below it set to its start (date_trunc).
 *
 * A field's value is an integer with a decimal scale, so extract gives it as numeric and date_part as float8.
 */
#include <math.h>

#include "types/datetime/datetime.h"
#include "types/datetime/infinity.h"
#include "types/fused.h"
#include "types/kernels.h"
#include "types/numeric/num_small.h"
#include "types/datetime/timezone.h"

typedef enum Unit {
    UNIT_NONE,
    /* from small to large, as date_trunc needs it */
    UNIT_MICROSECOND,
    UNIT_MILLISECOND,
    UNIT_SECOND,
    UNIT_MINUTE,
    UNIT_HOUR,
    UNIT_DAY,
    UNIT_WEEK,
    UNIT_MONTH,
    UNIT_QUARTER,
    UNIT_YEAR,
    UNIT_DECADE,
    UNIT_CENTURY,
    UNIT_MILLENNIUM,
    /* for extract alone */
    UNIT_DOW,
    UNIT_ISODOW,
    UNIT_DOY,
    UNIT_ISOYEAR,
    UNIT_JULIAN,
    UNIT_EPOCH,
    UNIT_TIMEZONE,
    UNIT_TIMEZONE_HOUR,
    UNIT_TIMEZONE_MINUTE
} Unit;

static Unit unit_named(Str name)
{
    static const struct {
        Unit unit;
        const char *words; /* each between blanks */
    } units[] = {
        {UNIT_MICROSECOND, " microsecond microseconds us usec usecs usecond useconds microsecon "},
        {UNIT_MILLISECOND, " millisecond milliseconds ms msec msecs millisecon "},
        {UNIT_SECOND, " second seconds s sec secs "},
        {UNIT_MINUTE, " minute minutes m min mins "},
        {UNIT_HOUR, " hour hours h hr hrs "},
        {UNIT_DAY, " day days d "},
        {UNIT_WEEK, " week weeks w "},
        {UNIT_MONTH, " month months mon mons "},
        {UNIT_QUARTER, " quarter qtr "},
        {UNIT_YEAR, " year years y yr yrs "},
        {UNIT_DECADE, " decade decades dec decs "},
        {UNIT_CENTURY, " century centuries c cent "},
        {UNIT_MILLENNIUM, " millennium millennia mil mils "},
        {UNIT_DOW, " dow "},
        {UNIT_ISODOW, " isodow "},
        {UNIT_DOY, " doy "},
        {UNIT_ISOYEAR, " isoyear "},
        {UNIT_JULIAN, " julian jd j "},
        {UNIT_EPOCH, " epoch "},
        {UNIT_TIMEZONE, " timezone "},
        {UNIT_TIMEZONE_HOUR, " timezone_hour timezone_h "},
        {UNIT_TIMEZONE_MINUTE, " timezone_minute timezone_m "},
    };
    char word[20] = " ";
    if (name.len == 0 || name.len > sizeof word - 3) {
        return UNIT_NONE;
    }
    for (size_t i = 0; i < name.len; i++) {
        char c = name.p[i];
        if (c == ' ') {
            return UNIT_NONE;
        }
        word[i + 1] = (char)(c >= 'A' && c <= 'Z' ? c + 'a' - 'A' : c);
    }
    word[name.len + 1] = ' ';
    word[name.len + 2] = '\0';
    for (size_t i = 0; i < ARRAY_LEN(units); i++) {
        if (strstr(units[i].words, word) != NULL) {
            return units[i].unit;
        }
    }
    return UNIT_NONE;
}

static Status bad_unit(FnCtx *fx, Unit unit, Str name, Oid type)
{
    char text[TYPE_NAME_BYTES];
    type_name_text(type, text);
    return unit == UNIT_NONE ? err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE,
                                       "unit \"%.*s\" not recognized for type %s", (int)name.len, name.p, text)
                             : err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "unit \"%.*s\" not supported for type %s",
                                       (int)name.len, name.p, text);
}

/* ---- the fields ---- */

typedef struct Field {
    Int128 value; /* times 10^-scale */
    int scale;
    bool known; /* false: the type has no such field */
    bool clock; /* value is microseconds of a minute: as a double the seconds and their fraction are added */
    bool is_null;
    int infinite;   /* sign */
    int64_t day_us; /* UNIT_JULIAN: what of the day has passed, added as a fraction */
} Field;

static Field whole(int64_t v)
{
    return (Field){.value = v, .known = true};
}

/* Days of ISO week 1's Monday. */
int iso_year_start(int year)
{
    int january4 = date_to_julian(year, 1, 4);
    return (int)((int64_t)january4 - (julian_weekday(january4) + 6) % 7); /* wraps for the years of a long interval */
}

int iso_year_of(int year, int julian)
{
    return julian < iso_year_start(year) ? year - 1 : julian >= iso_year_start(year + 1) ? year + 1 : year;
}

static Field of_date(Unit unit, const DateParts *p)
{
    int julian = date_to_julian(p->year, p->month, p->day), year = p->year;
    switch (unit) {
    case UNIT_DAY: return whole(p->day);
    case UNIT_WEEK: return whole((julian - iso_year_start(iso_year_of(year, julian))) / 7 + 1);
    case UNIT_MONTH: return whole(p->month);
    case UNIT_QUARTER: return whole((p->month - 1) / 3 + 1);
    case UNIT_YEAR: return whole(year > 0 ? year : year - 1); /* 1 BC is year 0 inside */
    case UNIT_DECADE: return whole(year >= 0 ? year / 10 : -((8 - (year - 1)) / 10));
    case UNIT_CENTURY: return whole(year > 0 ? (year + 99) / 100 : -((99 - (year - 1)) / 100));
    case UNIT_MILLENNIUM: return whole(year > 0 ? (year + 999) / 1000 : -((999 - (year - 1)) / 1000));
    case UNIT_DOW: return whole(julian_weekday(julian));
    case UNIT_ISODOW: return whole((julian_weekday(julian) + 6) % 7 + 1);
    case UNIT_DOY: return whole(julian - date_to_julian(year, 1, 1) + 1);
    case UNIT_JULIAN: return whole(julian);
    case UNIT_ISOYEAR: {
        int iso = iso_year_of(year, julian);
        return whole(iso > 0 ? iso : iso - 1);
    }
    default: return (Field){0};
    }
}

static Field of_clock(Unit unit, int64_t hour, int64_t minute, int64_t second_us)
{
    switch (unit) {
    case UNIT_MICROSECOND: return whole(second_us);
    case UNIT_MILLISECOND: return (Field){.value = second_us, .scale = 3, .known = true, .clock = true};
    case UNIT_SECOND: return (Field){.value = second_us, .scale = 6, .known = true, .clock = true};
    case UNIT_MINUTE: return whole(minute);
    case UNIT_HOUR: return whole(hour);
    default: return (Field){0};
    }
}

static Field of_zone(Unit unit, int32_t east_s)
{
    switch (unit) {
    case UNIT_TIMEZONE: return whole(east_s);
    case UNIT_TIMEZONE_HOUR: return whole(east_s / 3600);
    case UNIT_TIMEZONE_MINUTE: return whole(east_s % 3600 / 60);
    default: return (Field){0};
    }
}

enum { UNIX_EPOCH_DAYS = 10957 }; /* from 1970 to 2000 */

/* Of an infinite moment: fields that grow without bound are infinite, others unknown. */
static Field of_infinity(Unit unit, bool negative)
{
    bool grows =
        unit >= UNIT_YEAR && unit != UNIT_DOW && unit != UNIT_ISODOW && unit != UNIT_DOY && unit < UNIT_TIMEZONE;
    return (Field){.known = unit != UNIT_NONE, .is_null = !grows, .infinite = negative ? -1 : 1};
}

static Status of_timestamp(FnCtx *fx, Unit unit, int64_t us, bool zoned, Field *out)
{
    DateParts p;
    int64_t local = us;
    int32_t east_s = 0;
    const char *abbreviation;
    if (!timestamp_is_finite(us)) {
        *out = of_infinity(unit, us == TIMESTAMP_NEG_INFINITY);
        return ST_OK;
    }
    if (unit == UNIT_EPOCH) {
        Int128 since = (Int128)us + UNIX_EPOCH_DAYS * US_PER_DAY;
        /* Where PostgreSQL has to divide, it keeps sixteen digits. */
        since = since > INT64_MAX ? (since + 50) / 100 * 100 : since;
        *out = (Field){.value = since, .scale = 6, .known = true};
        return ST_OK;
    }
    if (zoned) {
        Status st = utc_to_local(fx->cx->err, fx->facts->timezone, us, &local, &east_s, &abbreviation);
        if (st != ST_OK) {
            return st;
        }
    }
    timestamp_split(local, &p);
    *out = of_date(unit, &p);
    if (unit == UNIT_JULIAN) {
        out->day_us = time_join(&p);
        out->scale = -1; /* has a fraction, be it zero */
    }
    if (!out->known) {
        *out = of_clock(unit, p.hour, p.minute, p.second * US_PER_SEC + p.us);
    }
    if (!out->known && zoned) {
        *out = of_zone(unit, east_s);
    }
    return ST_OK;
}

static Field of_date_value(Unit unit, int32_t days)
{
    DateParts p = {0};
    if (days == INT32_MAX || days == INT32_MIN) {
        Field f = of_infinity(unit, days == INT32_MIN);
        f.known &= unit >= UNIT_DAY && unit < UNIT_TIMEZONE;
        return f;
    }
    julian_to_date(days + date_to_julian(2000, 1, 1), &p.year, &p.month, &p.day);
    return unit == UNIT_EPOCH ? whole(((int64_t)days + UNIX_EPOCH_DAYS) * 86400) : of_date(unit, &p);
}

static Field of_time(Unit unit, int64_t us, const int32_t *zone_west_s)
{
    if (unit == UNIT_EPOCH) {
        return (Field){.value = us + (zone_west_s != NULL ? *zone_west_s * US_PER_SEC : 0), .scale = 6, .known = true};
    }
    Field f = of_clock(unit, us / (3600 * US_PER_SEC), us / (60 * US_PER_SEC) % 60, us % (60 * US_PER_SEC));
    return f.known || zone_west_s == NULL ? f : of_zone(unit, -*zone_west_s);
}

static Field of_interval(Unit unit, const Interval *v)
{
    if (interval_infinite(v) != 0) {
        return (Field){.known = of_interval(unit, &(Interval){0}).known,
                       .is_null = unit < UNIT_YEAR && unit != UNIT_HOUR && unit != UNIT_DAY,
                       .infinite = interval_infinite(v)};
    }
    int64_t us = v->time_us;
    int32_t years = v->months / 12, months = v->months % 12;
    switch (unit) {
    case UNIT_EPOCH: { /* a year is 365.25 days, a month 30: in quarters of a day */
        int64_t quarters = (int64_t)years * 1461 + (int64_t)months * 120 + (int64_t)v->days * 4;
        return (Field){.value = (Int128)quarters * 21600 * US_PER_SEC + us, .scale = 6, .known = true};
    }
    case UNIT_DAY: return whole(v->days);
    case UNIT_MONTH: return whole(months);
    case UNIT_QUARTER: return whole(months / 3 + 1);
    case UNIT_YEAR: return whole(years);
    case UNIT_DECADE: return whole(years / 10);
    case UNIT_CENTURY: return whole(years / 100);
    case UNIT_MILLENNIUM: return whole(years / 1000);
    default: return of_clock(unit, us / (3600 * US_PER_SEC), us / (60 * US_PER_SEC) % 60, us % (60 * US_PER_SEC));
    }
}

static Status field_of(FnCtx *fx, Unit unit, Oid type, const void *v, Field *out)
{
    switch (type) {
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return of_timestamp(fx, unit, *(const int64_t *)v, type == OID_TIMESTAMPTZ, out);
    case OID_DATE: *out = of_date_value(unit, *(const int32_t *)v); return ST_OK;
    case OID_TIME: *out = of_time(unit, *(const int64_t *)v, NULL); return ST_OK;
    case OID_TIMETZ: {
        const TimeTz *t = v;
        *out = of_time(unit, t->time_us, &t->zone_s);
        return ST_OK;
    }
    default: *out = of_interval(unit, v); return ST_OK;
    }
}

/* ---- extract, date_part ---- */

static Status as_numeric(FnCtx *fx, const Field *f, Arena *heap, StrView *out)
{
    Num n, us, day;
    Ctx *cx = fx->cx;
    if (f->infinite == 0 && f->scale >= 0) {
        return num_small_to_view(cx, heap, (NumSmall){f->value, f->scale}, out);
    }
    Status st = f->infinite != 0
                    ? num_parse(cx, fx->arena, f->infinite > 0 ? STR_LIT("Infinity") : STR_LIT("-Infinity"), &n)
                    : num_from_i128(cx, fx->arena, f->value, f->scale > 0 ? f->scale : 0, &n);
    if (st == ST_OK && f->scale < 0 && f->infinite == 0) {
        st = num_from_i128(cx, fx->arena, f->day_us, 0, &us);
        st = st != ST_OK ? st : num_from_i128(cx, fx->arena, US_PER_DAY, 0, &day);
        st = st != ST_OK ? st : num_div(cx, fx->arena, &us, &day, &us);
        st = st != ST_OK ? st : num_add(cx, fx->arena, &n, &us, &n);
    }
    return st != ST_OK ? st : num_to_view(cx, heap, &n, out);
}

Status timestamp_epoch(FnCtx *fx, int64_t us, Arena *heap, StrView *out)
{
    Field f;
    const Status st = of_timestamp(fx, UNIT_EPOCH, us, false, &f);
    return st != ST_OK ? st : as_numeric(fx, &f, heap, out);
}

static double as_double(const Field *f)
{
    static const double powers[] = {1, 10, 100, 1000, 1e4, 1e5, 1e6};
    if (f->clock) {
        double seconds = (double)(f->value / US_PER_SEC), us = (double)(f->value % US_PER_SEC);
        return f->scale == 6 ? seconds + us / 1e6 : seconds * 1000 + us / 1000;
    }
    double v =
        f->scale > 0 ? (double)f->value / powers[f->scale] : (double)f->value + (double)f->day_us / (double)US_PER_DAY;
    return f->infinite != 0 ? (f->infinite > 0 ? HUGE_VAL : -HUGE_VAL) : v;
}

static int64_t time_of_day(int64_t local_us)
{
    const int64_t us = local_us % US_PER_DAY;
    return us < 0 ? us + US_PER_DAY : us;
}

/* Local times that have the same value of some field. Rows mostly come in the order of time, so the next one is often among them. */
typedef struct Period {
    uint64_t start, length_us;
} Period;

/* The minute, hour or day around a time; empty for a smaller unit. */
static inline Period period_of(Unit unit, int64_t local_us)
{
    const int64_t time = time_of_day(local_us), minute = 60 * US_PER_SEC, hour = 60 * minute;
    return unit < UNIT_MINUTE    ? (Period){0}
           : unit == UNIT_MINUTE ? (Period){(uint64_t)(local_us - time % minute), (uint64_t)minute}
           : unit == UNIT_HOUR   ? (Period){(uint64_t)(local_us - time % hour), (uint64_t)hour}
                                 : (Period){(uint64_t)(local_us - time), US_PER_DAY};
}

static inline bool period_has(Period p, int64_t local_us)
{
    return (uint64_t)local_us - p.start < p.length_us;
}

/* The fields that queries mostly group by, of a finite local time; false for any other. */
static inline bool common_field(Unit unit, int64_t local_us, int *out)
{
    const int64_t time = time_of_day(local_us);
    if (unit == UNIT_MINUTE || unit == UNIT_HOUR) {
        *out = (int)(unit == UNIT_HOUR ? time / (3600 * US_PER_SEC) : time / (60 * US_PER_SEC) % 60);
        return true;
    }
    const int julian = (int)((local_us - time) / US_PER_DAY) + PG_EPOCH_JDATE;
    if (unit == UNIT_DOW || unit == UNIT_ISODOW) {
        *out = unit == UNIT_DOW ? julian_weekday(julian) : (julian_weekday(julian) + 6) % 7 + 1;
        return julian > 0;
    }
    int year, month, day;
    julian_to_date(julian, &year, &month, &day);
    *out = unit == UNIT_DAY ? day : unit == UNIT_MONTH ? month : unit == UNIT_YEAR ? year : (month - 1) / 3 + 1;
    return year > 0;
}

static inline bool local_time_of(const FnCtx *fx, Oid type, const void *values, uint32_t row, int64_t *out_us)
{
    if (type == OID_DATE) {
        return !__builtin_mul_overflow((int64_t)((const int32_t *)values)[row], US_PER_DAY, out_us) &&
               timestamp_in_range(*out_us);
    }
    int32_t east_s;
    const char *abbreviation;
    *out_us = ((const int64_t *)values)[row];
    return timestamp_in_range(*out_us) && (type == OID_TIMESTAMP || utc_to_local(fx->cx->err, fx->facts->timezone, *out_us,
                                                                                 out_us, &east_s, &abbreviation) == ST_OK);
}

/* The first rows of a batch with one unit, as long as common_field knows them. Returns how many those were. */
static uint32_t extract_common(const FnCtx *fx, Oid type, const Vector *const *args, const uint16_t *sel, uint32_t n,
                               Vector *out)
{
    if (args[0]->kind != VEC_CONSTANT || args[1]->kind != VEC_FLAT ||
        (type != OID_DATE && type != OID_TIMESTAMP && type != OID_TIMESTAMPTZ)) {
        return 0;
    }
    const Unit unit = unit_named(strview_str(args[0]->data));
    if (unit < (type == OID_DATE ? UNIT_DAY : UNIT_MINUTE) || unit == UNIT_WEEK ||
        (unit > UNIT_YEAR && unit != UNIT_DOW && unit != UNIT_ISODOW)) {
        return 0;
    }
    const void *moments = args[1]->data;
    const Vector results = *out;
    Period known = {0};
    int field = 0;
    StrView number = {0};
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        int64_t local_us = type == OID_TIMESTAMP ? ((const int64_t *)moments)[row] : 0;
        if (type != OID_TIMESTAMP || !period_has(known, local_us)) {
            if (!local_time_of(fx, type, moments, row, &local_us) ||
                (!period_has(known, local_us) && (!common_field(unit, local_us, &field) ||
                                                  (results.phys != P_F64 && !num_view_small(field, 0, &number))))) {
                return i;
            }
            known = period_of(unit, local_us);
        }
        if (results.phys == P_F64) {
            ((double *)results.data)[row] = field;
        } else {
            ((StrView *)results.data)[row] = number;
        }
    }
    return n;
}

KERNEL_FN(k_part)
{
    Oid type = fn_arg_type(fx->call, 1)->oid;
    const uint32_t first = extract_common(fx, type, args, sel, n, out);
    Unit unit = UNIT_NONE;
    for (uint32_t i = first; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        Str name = strview_str(vec_at(args[0], row));
        unit = i > first && args[0]->kind == VEC_CONSTANT ? unit : unit_named(name);
        Field f;
        Status st = field_of(fx, unit, type, vec_at(args[1], row), &f);
        if (st == ST_OK && !f.known) {
            st = bad_unit(fx, unit, name, type);
        }
        if (st == ST_OK && f.is_null) {
            vec_set_null(out, row);
        } else if (st == ST_OK && out->phys == P_F64) {
            ((double *)out->data)[row] = as_double(&f);
        } else if (st == ST_OK) {
            st = as_numeric(fx, &f, &out->heap, vec_at(out, row));
        }
        if (st != ST_OK) {
            return fn_fail(fx, row, st);
        }
    }
    return ST_OK;
}

/* ---- date_trunc ---- */

static int floor_to(int v, int step)
{
    return v - ((v % step) + step) % step;
}

static void trunc_date(Unit unit, DateParts *p)
{
    switch (unit) {
    case UNIT_WEEK: {
        int julian = date_to_julian(p->year, p->month, p->day);
        julian_to_date(julian - (julian_weekday(julian) + 6) % 7, &p->year, &p->month, &p->day);
        return;
    }
    case UNIT_MILLENNIUM: p->year = floor_to(p->year - 1, 1000) + 1; break; /* the third one began in 2001 */
    case UNIT_CENTURY: p->year = floor_to(p->year - 1, 100) + 1; break;
    case UNIT_DECADE: p->year = floor_to(p->year, 10); break;
    default: break;
    }
    if (unit >= UNIT_YEAR) {
        p->month = 1;
    }
    if (unit == UNIT_QUARTER) {
        p->month = floor_to(p->month - 1, 3) + 1;
    }
    if (unit >= UNIT_MONTH) {
        p->day = 1;
    }
}

static inline int64_t trunc_time(Unit unit, int64_t us)
{
    switch (unit) { /* constant divisors become multiplications */
    case UNIT_MICROSECOND: return us;
    case UNIT_MILLISECOND: return us - us % 1000;
    case UNIT_SECOND: return us - us % US_PER_SEC;
    case UNIT_MINUTE: return us - us % (60 * US_PER_SEC);
    case UNIT_HOUR: return us - us % (3600 * US_PER_SEC);
    default: return 0;
    }
}

/* For a unit of at most a day: the date stays. */
static inline int64_t trunc_within_day(Unit unit, int64_t us)
{
    return us - time_of_day(us) + trunc_time(unit, time_of_day(us));
}

static Status trunc_local(FnCtx *fx, Unit unit, int64_t us, int64_t *out)
{
    if (unit <= UNIT_DAY && timestamp_in_range(us)) {
        *out = trunc_within_day(unit, us);
        return ST_OK;
    }
    DateParts p;
    timestamp_split(us, &p);
    int64_t time = trunc_time(unit, time_join(&p));
    trunc_date(unit, &p);
    p.hour = p.minute = p.second = 0;
    p.us = 0;
    if (!timestamp_join(&p, out)) {
        return timestamp_range_error(fx->cx->err);
    }
    *out += time;
    return ST_OK;
}

static Status trunc_to_unit(FnCtx *fx, Unit unit, Str name, int64_t us, Oid type, const TimeZone *tz, int64_t *out)
{
    int64_t local = us;
    int32_t east_s;
    const char *abbreviation;
    *out = us;
    if (!timestamp_is_finite(us)) {
        return ST_OK;
    }
    if (unit == UNIT_NONE || unit > UNIT_MILLENNIUM) {
        return bad_unit(fx, unit < UNIT_TIMEZONE ? UNIT_NONE : unit, name, type);
    }
    Status st = type == OID_TIMESTAMPTZ ? utc_to_local(fx->cx->err, tz, us, &local, &east_s, &abbreviation) : ST_OK;
    st = st != ST_OK ? st : trunc_local(fx, unit, local, &local);
    if (st != ST_OK || type == OID_TIMESTAMP) {
        *out = local;
        return st;
    }
    if (unit <= UNIT_HOUR) { /* keeps the offset: an hour may come twice */
        *out = local - east_s * US_PER_SEC;
        return ST_OK;
    }
    return local_to_utc(fx->cx->err, tz, local, out);
}

static Status trunc_moment(FnCtx *fx, Str name, int64_t us, Oid type, const TimeZone *tz, int64_t *out)
{
    return trunc_to_unit(fx, unit_named(name), name, us, type, tz, out);
}

static Status trunc_rows(FnCtx *fx, Oid type, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    Unit unit = UNIT_NONE;
    bool needs_no_calendar = false; /* known from the first row on */
    Period known = {0};
    int64_t *results = out->data;
    KERNEL_ARG(int64_t, 1, moment)
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        if (period_has(known, moment_data[row & moment_mask])) {
            results[row] = (int64_t)known.start;
            continue;
        }
        if (needs_no_calendar && timestamp_in_range(moment_data[row & moment_mask])) {
            known = period_of(unit, moment_data[row & moment_mask]);
            results[row] = trunc_within_day(unit, moment_data[row & moment_mask]);
            continue;
        }
        const Str name = strview_str((const StrView *)args[0]->data + (row & vec_mask(args[0])));
        unit = i > 0 && args[0]->kind == VEC_CONSTANT ? unit : unit_named(name);
        needs_no_calendar = args[0]->kind == VEC_CONSTANT && type == OID_TIMESTAMP && unit != UNIT_NONE && unit <= UNIT_DAY;
        FAIL_IF(trunc_to_unit(fx, unit, name, moment_data[row & moment_mask], type, fx->facts->timezone,
                              (int64_t *)out->data + row));
    }
    return ST_OK;
}

KERNEL_FN(k_trunc)
{
    return trunc_rows(fx, OID_TIMESTAMP, args, sel, n, out);
}
KERNEL_FN(k_trunc_tz)
{
    return trunc_rows(fx, OID_TIMESTAMPTZ, args, sel, n, out);
}

static Status trunc_in_zone(FnCtx *fx, Str name, int64_t us, Str zone, int64_t *out)
{
    const TimeZone *tz;
    *out = us;
    if (!timestamp_is_finite(us)) {
        return ST_OK;
    }
    /* As in PostgreSQL, an abbreviation with a history stands for its whole zone here. */
    const TzAbbreviation *a = tz_abbreviation(zone);
    const Str wanted = a == NULL ? zone : str_from(a->zone != NULL ? a->zone : "");
    TimeZone room;
    Status st = tz_find(fx->facts->tz_cache, wanted, fx->cx->err, &room, &tz);
    if (st == ST_OK && tz == NULL && a != NULL) {
        st = trunc_moment(fx, name, us + a->east_s * US_PER_SEC, OID_TIMESTAMP, NULL, out);
        *out -= a->east_s * US_PER_SEC;
        return st;
    }
    if (st == ST_OK && tz == NULL) {
        st = err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "time zone \"%.*s\" not recognized", (int)zone.len,
                     zone.p);
    }
    return st != ST_OK ? st : trunc_moment(fx, name, us, OID_TIMESTAMPTZ, tz, out);
}
KERNEL3(k_trunc_zone, StrView, int64_t, StrView, int64_t,
        FAIL_IF(trunc_in_zone(fx, strview_str(&a), b, strview_str(&c), &r));)

static Status trunc_interval(FnCtx *fx, Str name, const Interval *v, Interval *out)
{
    Unit unit = unit_named(name);
    static const int32_t months[] = {[UNIT_MONTH] = 1,    [UNIT_QUARTER] = 3,    [UNIT_YEAR] = 12,
                                     [UNIT_DECADE] = 120, [UNIT_CENTURY] = 1200, [UNIT_MILLENNIUM] = 12000};
    if (unit == UNIT_NONE || unit > UNIT_MILLENNIUM || unit == UNIT_WEEK) {
        Status st = bad_unit(fx, unit == UNIT_WEEK || unit >= UNIT_TIMEZONE ? unit : UNIT_NONE, name, OID_INTERVAL);
        if (unit == UNIT_WEEK) {
            err_detail(fx->cx->err, "Months usually have fractional weeks.");
        }
        return st;
    }
    *out = *v;
    if (interval_infinite(v) != 0) {
        return ST_OK;
    }
    out->time_us = trunc_time(unit, v->time_us);
    if (unit >= UNIT_MONTH) {
        out->days = 0;
        out->months -= out->months % months[unit];
    }
    return ST_OK;
}
KERNEL2(k_trunc_interval, StrView, Interval, Interval, FAIL_IF(trunc_interval(fx, strview_str(&a), &b, &r));)

KERNEL_LIST(part_kernel_list, K("extract_date", k_part), K("extract_time", k_part), K("extract_timetz", k_part),
            K("extract_timestamp", k_part), K("extract_timestamptz", k_part, FN_READS_SETTINGS),
            K("extract_interval", k_part), K("time_part", k_part), K("timetz_part", k_part),
            K("timestamp_part", k_part), K("timestamptz_part", k_part, FN_READS_SETTINGS), K("interval_part", k_part),
            K("timestamp_trunc", k_trunc), K("timestamptz_trunc", k_trunc_tz, FN_READS_SETTINGS),
            K("timestamptz_trunc_zone", k_trunc_zone, FN_PURE), K("interval_trunc", k_trunc_interval), )
