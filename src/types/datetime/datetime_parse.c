/*
 * types/datetime/datetime_parse.c: reading dates and times, in PostgreSQL's manner.
 *
 * Key idea: the text is cut into fields by looks alone (datetime_field.h), then each field is decoded in order, what it may
 * mean depending on what is known already. This is PostgreSQL's algorithm (its manual, appendix B.1), and so are the guesses
 * about two-digit fields.
 */
#include <stdlib.h>

#include "types/datetime/datetime.h"
#include "types/datetime/datetime_field.h"
#include "types/datetime/relative_times.h"
#include "types/datetime/timezone.h"

enum { HAS_YEAR = 1, HAS_MONTH = 2, HAS_DAY = 4, HAS_DATE = 7, HAS_TIME = 8, HAS_ZONE = 16, HAS_DOY = 32 };
typedef enum Dt { DT_OK, DT_BAD, DT_OVERFLOW, DT_MD_OVERFLOW, DT_ZONE_OVERFLOW, DT_ZONE_UNKNOWN } Dt;

typedef struct Parser {
    FnCtx *fx;
    Field fields[FIELDS_MAX];
    int nfields;
    unsigned seen;
    bool text_month;
    bool two_digits; /* the year has two digits */
    bool bc;
    bool era;      /* AD or BC was seen */
    bool julian;   /* the date is a day number, whatever the era */
    char meridiem; /* 'a', 'p' or 0 */
    int doy;
    bool expect_time; /* after ISO's T */
    bool time_only;
    Str zone_name;
    Status zone_failure; /* why a zone could not be loaded; the statement's error has the message */
    DtParsed *out;
} Parser;

/* ---- numbers ---- */

static bool to_int(const char *p, size_t n, int *out)
{
    int64_t v = 0;
    for (size_t i = 0; i < n; i++) {
        if (!ascii_digit(p[i])) {
            return false;
        }
        v = v * 10 + (p[i] - '0');
        if (v > INT32_MAX) {
            return false;
        }
    }
    *out = (int)v;
    return n > 0;
}

/* ".123456789" rounded to microseconds. */
static bool to_fraction(const char *p, size_t n, int32_t *out)
{
    if (n == 0 || p[0] != '.') {
        return false;
    }
    int64_t v = 0;
    for (size_t i = 1; i < n; i++) {
        if (!ascii_digit(p[i])) {
            return false;
        }
        if (i <= 6) {
            v = v * 10 + (p[i] - '0');
        }
    }
    for (size_t i = n; i <= 6; i++) {
        v *= 10;
    }
    /* rint(): a fraction of exactly half goes to even. */
    if (n > 7) {
        bool above = p[7] > '5';
        for (size_t i = 8; i < n && p[7] == '5'; i++) {
            above = above || p[i] != '0';
        }
        v += above || (p[7] == '5' && v % 2 == 1);
    }
    *out = (int32_t)v;
    return true;
}

static Dt set_year(Parser *p, int value, size_t len)
{
    p->out->parts.year = value;
    p->two_digits = len <= 2;
    p->seen |= HAS_YEAR;
    return DT_OK;
}
static Dt set_month(Parser *p, int value)
{
    p->out->parts.month = value;
    p->seen |= HAS_MONTH;
    return DT_OK;
}
static Dt set_day(Parser *p, int value)
{
    p->out->parts.day = value;
    p->seen |= HAS_DAY;
    return DT_OK;
}

/* Runs of digits: yyyymmdd, yymmdd, hhmmss, hhmm. */
static Dt digit_run(Parser *p, const char *s, size_t len)
{
    DateParts *d = &p->out->parts;
    const char *dot = memchr(s, '.', len);
    if (dot != NULL) {
        if (!to_fraction(dot, len - (size_t)(dot - s), &d->us)) {
            return DT_BAD;
        }
        len = (size_t)(dot - s);
    } else if ((p->seen & HAS_DATE) != HAS_DATE && len >= 6 && !p->time_only) {
        p->two_digits = len == 6;
        p->seen |= HAS_DATE;
        return to_int(s, len - 4, &d->year) && to_int(s + len - 4, 2, &d->month) && to_int(s + len - 2, 2, &d->day)
                   ? DT_OK
                   : DT_BAD;
    }
    if ((p->seen & HAS_TIME) || (len != 6 && len != 4)) {
        return DT_BAD;
    }
    p->seen |= HAS_TIME;
    if (!to_int(s, 2, &d->hour) || !to_int(s + 2, 2, &d->minute) || (len == 6 && !to_int(s + 4, 2, &d->second))) {
        return DT_BAD;
    }
    return DT_OK;
}

/* One number of a date: what it is depends on what is known, and on DateStyle's order. */
static Dt date_number(Parser *p, const char *s, size_t len)
{
    int v;
    int order = p->fx->facts->date_order;
    if (!to_int(s, len, &v)) {
        return DT_BAD;
    }
    if (len == 3 && (p->seen & HAS_DATE) == HAS_YEAR && v >= 1 && v <= 366) {
        p->doy = v;
        p->seen |= HAS_MONTH | HAS_DAY | HAS_DOY;
        return DT_OK;
    }
    switch (p->seen & HAS_DATE) {
    case 0:
        if (len >= 3 || order == DATEORDER_YMD) {
            return set_year(p, v, len);
        }
        return order == DATEORDER_DMY ? set_day(p, v) : set_month(p, v);
    case HAS_YEAR: return set_month(p, v);
    case HAS_MONTH:
        if (p->text_month && (len >= 3 || order == DATEORDER_YMD)) {
            return set_year(p, v, len);
        }
        return set_day(p, v);
    case HAS_YEAR | HAS_MONTH:
        if (p->text_month && len >= 3 && p->two_digits) {
            /* The first number was taken for the year, and is the day. */
            p->out->parts.day = p->out->parts.year;
            p->seen |= HAS_DAY;
            return set_year(p, v, len);
        }
        return set_day(p, v);
    case HAS_DAY: return set_month(p, v);
    case HAS_MONTH | HAS_DAY: return set_year(p, v, len);
    case HAS_YEAR | HAS_DAY: return set_month(p, v);
    case HAS_DATE: return digit_run(p, s, len); /* the date is complete: a time */
    default: return DT_BAD;
    }
}

/* "2024-01-31", "31.1.2024", "8-Jan-1999": words first, then the numbers in order. */
static Dt date_field(Parser *p, const Field *f)
{
    const char *part[8];
    size_t len[8];
    int n = 0;
    for (const char *s = f->p; *s != '\0';) {
        while (*s != '\0' && !ascii_digit(*s) && !is_letter(*s)) {
            s++;
        }
        if (*s == '\0') {
            break;
        }
        if (n == 3) {
            return DT_BAD;
        }
        part[n] = s;
        bool number = ascii_digit(*s);
        while (number ? ascii_digit(*s) : is_letter(*s)) {
            s++;
        }
        len[n] = (size_t)(s - part[n]);
        n++;
    }
    for (int i = 0; i < n; i++) {
        if (is_letter(part[i][0])) {
            char buf[32];
            int value = 0;
            if (len[i] >= sizeof buf) {
                return DT_BAD;
            }
            memcpy(buf, part[i], len[i]);
            buf[len[i]] = '\0';
            Field word = {.p = buf, .len = len[i]};
            if (datetime_word(word.p, &value) != W_MONTH || (p->seen & HAS_MONTH)) {
                return DT_BAD;
            }
            p->text_month = true;
            (void)set_month(p, value);
            len[i] = 0;
        }
    }
    for (int i = 0; i < n; i++) {
        Dt dt = len[i] == 0 ? DT_OK : date_number(p, part[i], len[i]);
        if (dt != DT_OK) {
            return dt;
        }
    }
    return (p->seen & HAS_DATE) == HAS_DATE ? DT_OK : DT_BAD;
}

/* A leap second is the next one, which may end the day but not lie behind it. */
static Dt check_clock(const DateParts *d)
{
    bool bad = d->hour > 24 || d->minute > 59 || d->second > 60 || time_join(d) > US_PER_DAY;
    return bad ? DT_OVERFLOW : DT_OK;
}

static Dt time_field(Parser *p, const Field *f)
{
    DateParts *d = &p->out->parts;
    const char *s = f->p;
    int part[3] = {0, 0, 0};
    int n = 0;
    p->expect_time = false;
    if (p->seen & HAS_TIME) {
        return DT_BAD;
    }
    for (;;) {
        size_t len = strspn(s, "0123456789");
        /* A part left empty ("04::05") is zero, as for PostgreSQL. */
        if (n == 3 || (len == 0 && n == 0) || len > 9 || (len > 0 && !to_int(s, len, &part[n]))) {
            return DT_BAD;
        }
        n++;
        s += len;
        if (*s != ':') {
            break;
        }
        s++;
    }
    if (n < 2 || (*s != '\0' && (*s != '.' || !to_fraction(s, strlen(s), &d->us)))) {
        return DT_BAD;
    }
    if (*s == '.' && n == 2) { /* mm:ss.fff */
        part[2] = part[1];
        part[1] = part[0];
        part[0] = 0;
    }
    d->hour = part[0];
    d->minute = part[1];
    d->second = part[2];
    p->seen |= HAS_TIME;
    return check_clock(d);
}

/* "+05:30", "-0800", "+7", "-03:30:15" */
static Dt zone_offset(const char *s, int32_t *out_west)
{
    int sign = *s == '-' ? -1 : 1;
    int hour = 0;
    int minute = 0;
    int second = 0;
    size_t len = strspn(s + 1, "0123456789");
    const char *p = s + 1 + len;
    if (len == 0 || len > 9 || !to_int(s + 1, len, &hour)) {
        return DT_BAD;
    }
    if (*p == ':') {
        size_t n = strspn(p + 1, "0123456789");
        if (!to_int(p + 1, n, &minute)) {
            return DT_BAD;
        }
        p += 1 + n;
        if (*p == ':') {
            n = strspn(p + 1, "0123456789");
            if (!to_int(p + 1, n, &second)) {
                return DT_BAD;
            }
            p += 1 + n;
        }
    } else if (*p == '\0' && len > 2) {
        minute = hour % 100;
        hour /= 100;
    }
    if (hour > 15 || minute > 59 || second > 59) {
        return DT_ZONE_OVERFLOW;
    }
    *out_west = -sign * (hour * 3600 + minute * 60 + second);
    return *p == '\0' ? DT_OK : DT_BAD;
}

bool datetime_offset(Str text, int32_t *out_west, bool *out_overflow)
{
    char s[32];
    Dt dt = DT_BAD;
    if (text.len > 0 && text.len < sizeof s && (text.p[0] == '+' || text.p[0] == '-')) {
        memcpy(s, text.p, text.len);
        s[text.len] = '\0';
        dt = zone_offset(s, out_west);
    }
    *out_overflow = dt == DT_ZONE_OVERFLOW;
    return dt == DT_OK;
}

static Dt set_zone(Parser *p, int32_t west)
{
    if (p->seen & HAS_ZONE) {
        return DT_BAD;
    }
    p->seen |= HAS_ZONE;
    p->out->zone_west_s = west;
    return DT_OK;
}

static Dt named_zone(Parser *p, const Field *f)
{
    const Str name = {f->p, f->len};
    const TzAbbreviation *a = tz_abbreviation(name);
    TzCache *cache = p->fx->facts->tz_cache;
    const TimeZone *zone = NULL;
    int32_t east;
    if (p->seen & HAS_ZONE) {
        return DT_BAD;
    }
    Status st = a != NULL ? tz_of_abbreviation(cache, a, p->fx->cx->err, &p->out->room, &zone)
                          : tz_find(cache, name, p->fx->cx->err, &p->out->room, &zone);
    if (st == ST_OK && zone == NULL && a != NULL) {
        return set_zone(p, -a->east_s);
    }
    if (st != ST_OK || zone == NULL) {
        p->zone_name = name;
        p->zone_failure = st != ST_OK ? st : p->zone_failure;
        return DT_BAD;
    }
    p->seen |= HAS_ZONE;
    if (tz_is_fixed(zone, &east)) {
        p->out->zone_west_s = -east;
    } else {
        p->out->zone = zone;
    }
    return DT_OK;
}

static _Thread_local uint64_t relative_times;

uint64_t relative_times_read(void)
{
    return relative_times;
}

/* The session's local date and time, moved by days; `time` keeps the time of day. */
static Dt current(Parser *p, int days, bool time)
{
    int64_t local;
    int32_t east;
    const char *zone;
    const SessionFacts *facts = p->fx->facts;
    relative_times++;
    if (utc_to_local(NULL, facts->timezone, facts->transaction_us, &local, &east, &zone) != ST_OK) {
        return DT_OVERFLOW;
    }
    const DateParts given = p->out->parts;
    timestamp_split(local + (int64_t)days * US_PER_DAY, &p->out->parts);
    p->seen |= HAS_DATE;
    if (time) {
        p->seen |= HAS_TIME | HAS_ZONE;
        p->out->zone_west_s = -east;
    } else {
        p->out->parts.hour = given.hour;
        p->out->parts.minute = given.minute;
        p->out->parts.second = given.second;
        p->out->parts.us = given.us;
    }
    return DT_OK;
}

static Dt word_field(Parser *p, const Field *f, int i)
{
    int value = 0;
    Word word = datetime_word(f->p, &value);
    switch (word) {
    case W_MONTH:
        if ((p->seen & HAS_MONTH) && !p->text_month && !(p->seen & HAS_DAY) && p->out->parts.month >= 1 &&
            p->out->parts.month <= 31) {
            /* "9 Jan 1999": the number was taken for the month, and is the day. */
            p->out->parts.day = p->out->parts.month;
            p->seen |= HAS_DAY;
        } else if (p->seen & HAS_MONTH) {
            return DT_BAD;
        }
        p->text_month = true;
        return set_month(p, value);
    case W_DAY: return p->time_only ? DT_BAD : DT_OK;
    case W_IGNORE: return DT_OK;
    case W_AD:
    case W_BC:
        if (p->era) {
            return DT_BAD;
        }
        p->era = true;
        p->bc = word == W_BC;
        return DT_OK;
    case W_AM: p->meridiem = 'a'; return DT_OK;
    case W_PM: p->meridiem = 'p'; return DT_OK;
    case W_NOW: return current(p, 0, true);
    case W_TODAY: return current(p, 0, false);
    case W_TOMORROW: return current(p, 1, false);
    case W_YESTERDAY: return current(p, -1, false);
    case W_ALLBALLS: p->seen |= HAS_TIME | HAS_ZONE; return DT_OK;
    case W_EPOCH: p->out->kind = DT_EPOCH; return p->nfields == 1 ? DT_OK : DT_BAD;
    case W_INFINITY: p->out->kind = value > 0 ? DT_INFINITY : DT_NEG_INFINITY; return p->nfields == 1 ? DT_OK : DT_BAD;
    case W_Z: return set_zone(p, 0);
    case W_T: p->expect_time = true; return i + 1 < p->nfields ? DT_OK : DT_BAD;
    case W_DST:
        if (!(p->seen & HAS_ZONE) || p->out->zone != NULL) {
            return DT_BAD;
        }
        p->out->zone_west_s -= 3600;
        return DT_OK;
    default: return named_zone(p, f);
    }
}

static Dt julian_number(Parser *p, const Field *f)
{
    int julian;
    const char *dot = strchr(f->p, '.');
    size_t len = dot != NULL ? (size_t)(dot - f->p) : f->len;
    if (!to_int(f->p, len, &julian)) {
        return DT_BAD;
    }
    DateParts *d = &p->out->parts;
    julian_to_date(julian, &d->year, &d->month, &d->day);
    p->seen |= HAS_DATE;
    p->julian = true;
    if (dot != NULL) {
        double fraction = strtod(dot, NULL);
        time_split((int64_t)(fraction * (double)US_PER_DAY), d);
        p->seen |= HAS_TIME;
    }
    return DT_OK;
}

static Dt number_field(Parser *p, const Field *f)
{
    const char *dot = strchr(f->p, '.');
    if (p->time_only && (p->seen & HAS_DATE) != HAS_DATE) {
        return digit_run(p, f->p, f->len);
    }
    if (p->expect_time) {
        p->expect_time = false;
        return digit_run(p, f->p, f->len);
    }
    if (dot != NULL && !(p->seen & HAS_DATE)) {
        return date_field(p, f);
    }
    if (dot != NULL) {
        return dot - f->p > 2 ? digit_run(p, f->p, f->len) : DT_BAD;
    }
    /* Five digits are a year; so are more at the end, when there are a date's other parts and a time. */
    bool year = f->len < 6 || ((p->seen & HAS_DATE) != 0 && (p->seen & HAS_TIME) != 0);
    return year ? date_number(p, f->p, f->len) : digit_run(p, f->p, f->len);
}

/* "hhmmss-zz" */
static Dt time_with_zone(Parser *p, const Field *f)
{
    const char *minus = strchr(f->p, '-');
    int32_t west = 0;
    if (minus == NULL) {
        return DT_BAD;
    }
    Dt dt = zone_offset(minus, &west);
    dt = dt != DT_OK ? dt : set_zone(p, west);
    p->expect_time = false;
    return dt != DT_OK ? dt : digit_run(p, f->p, (size_t)(minus - f->p));
}

/* A field with date separators: a date, or when there is one already a zone's name or a time with a zone. */
static Dt date_or_zone(Parser *p, const Field *f, int i)
{
    bool have_date = p->expect_time || (p->seen & (HAS_MONTH | HAS_DAY)) == (HAS_MONTH | HAS_DAY);
    if (p->time_only && !have_date) {
        bool date_first =
            i == 0 && p->nfields >= 2 && (p->fields[p->nfields - 1].kind == F_DATE || p->fields[1].kind == F_TIME);
        have_date = !date_first;
    }
    if (!have_date) {
        return date_field(p, f);
    }
    if (ascii_digit(f->p[0]) || p->expect_time) {
        return time_with_zone(p, f);
    }
    Dt dt = named_zone(p, f);
    return dt == DT_BAD && p->zone_name.len > 0 ? DT_ZONE_UNKNOWN : dt;
}

static Dt decode_field(Parser *p, int *io_i)
{
    const Field *f = &p->fields[*io_i];
    int value;
    switch (f->kind) {
    case F_NUMBER: return number_field(p, f);
    case F_TIME: return time_field(p, f);
    case F_ZONE: {
        int32_t west = 0;
        Dt dt = zone_offset(f->p, &west);
        return dt != DT_OK ? dt : set_zone(p, west);
    }
    case F_DATE: return date_or_zone(p, f, *io_i);
    default:
        if (datetime_word(f->p, &value) == W_JULIAN && *io_i + 1 < p->nfields &&
            p->fields[*io_i + 1].kind == F_NUMBER) {
            ++*io_i;
            return julian_number(p, &p->fields[*io_i]);
        }
        return word_field(p, f, *io_i);
    }
}

/* ---- the whole ---- */

static Dt check_date(Parser *p)
{
    DateParts *d = &p->out->parts;
    if ((p->seen & HAS_YEAR) && !p->julian) {
        if (p->bc) {
            if (d->year <= 0) {
                return DT_OVERFLOW;
            }
            d->year = -(d->year - 1);
        } else if (p->two_digits) {
            d->year += d->year < 70 ? 2000 : d->year < 100 ? 1900 : 0;
        } else if (d->year <= 0) {
            return DT_OVERFLOW;
        }
    }
    if (p->seen & HAS_DOY) {
        int month_day = date_to_julian(d->year, 1, 1) + p->doy - 1;
        julian_to_date(month_day, &d->year, &d->month, &d->day);
    }
    if ((p->seen & HAS_MONTH) && (d->month < 1 || d->month > 12)) {
        return DT_MD_OVERFLOW;
    }
    if ((p->seen & HAS_DAY) && (d->day < 1 || d->day > 31)) {
        return DT_MD_OVERFLOW;
    }
    if ((p->seen & HAS_DATE) == HAS_DATE && d->day > days_in_month(d->year, d->month)) {
        return DT_OVERFLOW;
    }
    return DT_OK;
}

static Dt check_time(Parser *p)
{
    DateParts *d = &p->out->parts;
    if (p->meridiem != 0 && d->hour > 12) {
        return DT_OVERFLOW;
    }
    if (p->meridiem == 'a' && d->hour == 12) {
        d->hour = 0;
    } else if (p->meridiem == 'p' && d->hour != 12) {
        d->hour += 12;
    }
    return check_clock(d);
}

/* Without a date, an abbreviation means what it means today. False if the zone is not an abbreviation. */
static bool use_todays_offset(Parser *p)
{
    const TimeZone *zone = p->out->zone;
    int64_t local;
    int32_t east;
    const char *letters;
    if (zone->abbreviation == NULL ||
        utc_to_local(NULL, zone, p->fx->facts->transaction_us, &local, &east, &letters) != ST_OK) {
        return false;
    }
    p->out->zone = NULL;
    p->out->zone_west_s = -east;
    return true;
}

static Dt decode(Parser *p, bool time_only)
{
    for (int i = 0; i < p->nfields; i++) {
        Dt dt = decode_field(p, &i);
        if (dt != DT_OK) {
            return dt;
        }
    }
    p->out->has_date = (p->seen & HAS_DATE) == HAS_DATE;
    p->out->has_time = (p->seen & HAS_TIME) != 0;
    p->out->has_zone = (p->seen & HAS_ZONE) != 0;
    if (p->out->kind != DT_VALUE) {
        return time_only ? DT_BAD : DT_OK;
    }
    Dt dt = check_date(p);
    if (dt == DT_OK) {
        dt = check_time(p);
    }
    if (dt != DT_OK) {
        return dt;
    }
    if (time_only) {
        /* A zone with daylight saving needs a date; a date alone is no time. */
        bool needs_date = p->out->zone != NULL && !p->out->has_date && !use_todays_offset(p);
        bool part_of_date = (p->seen & HAS_DATE) != 0 && !p->out->has_date;
        return p->out->has_time && !needs_date && !part_of_date ? DT_OK : DT_BAD;
    }
    return p->out->has_date ? DT_OK : DT_BAD;
}

Status datetime_parse(FnCtx *fx, Str text, const char *type, bool time_only, DtParsed *out)
{
    Error *err = fx->cx->err;
    Parser p = {.fx = fx, .out = out, .time_only = time_only};
    memset(out, 0, offsetof(DtParsed, room));
    out->kind = DT_VALUE;
    p.nfields = datetime_cut(fx->arena, text, p.fields);
    if (p.nfields < 0) {
        return ctx_nomem(fx->cx, text.len);
    }
    Dt dt = p.nfields > 0 ? decode(&p, time_only) : DT_BAD;
    if (p.zone_failure != ST_OK) {
        return p.zone_failure;
    }
    int len = (int)text.len;
    Status st;
    switch (dt) {
    case DT_OK: return ST_OK;
    case DT_OVERFLOW:
    case DT_MD_OVERFLOW:
        st = err_set(err, ST_DATETIME_FIELD_OVERFLOW, "date/time field value out of range: \"%.*s\"", len, text.p);
        if (dt == DT_MD_OVERFLOW) {
            err_hint(err, "Perhaps you need a different \"datestyle\" setting.");
        }
        return st;
    case DT_ZONE_OVERFLOW:
        return err_set(err, ST_INVALID_TIME_ZONE_DISPLACEMENT_VALUE, "time zone displacement out of range: \"%.*s\"",
                       len, text.p);
    case DT_ZONE_UNKNOWN:
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "time zone \"%.*s\" not recognized", (int)p.zone_name.len,
                       p.zone_name.p);
    default:
        return err_set(err, ST_INVALID_DATETIME_FORMAT, "invalid input syntax for type %s: \"%.*s\"", type, len,
                       text.p);
    }
}
