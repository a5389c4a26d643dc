/*
 * types/datetime/template_read.c: to_date and to_timestamp: texts read by a template.
 *
 * First the text is walked along the template's items, which fills a Found: what was seen of each part, 0 = nothing. Then the parts are
 * put together: a century with a short year, a day of the year or an ISO week with the day in it. Separators match loosely: one in the template
 * stands for at most one in the text, and blanks before fields do not count; after FX every position counts.
 */
#include "types/datetime/datetime.h"
#include "base/try.h"
#include "types/datetime/datetime_fn.h"
#include "types/kernels.h"
#include "types/datetime/template_date.h"
#include "types/datetime/timezone.h"

typedef struct Found {
    uint8_t calendar;
    bool half_day; /* a 12-hour clock */
    int hour, pm, minute, second, second_of_day;
    int weekday; /* Sunday = 1 */
    int day, day_of_year, month, milliseconds, microseconds, year, bc, week, week_of_month, century, julian;
    int year_digits;
    int precision; /* of seconds, when FF1 to FF6 tells it; 0 = 6 */
    int zone_sign, zone_hour, zone_minute;
    Str abbreviation; /* of a zone, whose offset of today the three above are */
    int ignored;
} Found;

typedef struct Reader {
    FnCtx *fx;
    const char *p, *end;
    bool exact;  /* FX was seen */
    bool standard; /* exact, and separators and the end must match */
    int skipped; /* blanks that were passed over beyond those of the template */
    Found found;
} Reader;

static bool is_blank(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}
static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}
static bool is_separator(char c)
{
    return c > ' ' && c < 127 && !is_digit(c) && !((c | 32) >= 'a' && (c | 32) <= 'z');
}

static int skip_blanks(Reader *r)
{
    int n = 0;
    for (; r->p < r->end && is_blank(*r->p); r->p++) {
        n++;
    }
    return n;
}
static void skip_char(Reader *r)
{
    r->p += r->p < r->end ? utf8_prefix_bytes(r->p, (size_t)(r->end - r->p), 1) : 0;
}

/* ---- fields ---- */

static Status bad_value(Reader *r, const TemplateItem *item, Str value)
{
    return err_set(r->fx->cx->err, ST_INVALID_DATETIME_FORMAT, "invalid value \"%.*s\" for \"%.*s\"", (int)value.len,
                   value.p, (int)item->text.len, item->text.p);
}

/* Sets a part; two fields may tell the same, but not different things. */
static Status set_part(Reader *r, const TemplateItem *item, int value, int *out)
{
    if (*out != 0 && *out != value) {
        Status st =
            err_set(r->fx->cx->err, ST_INVALID_DATETIME_FORMAT,
                    "conflicting values for \"%.*s\" field in formatting string", (int)item->text.len, item->text.p);
        err_detail(r->fx->cx->err, "This value contradicts a previous setting for the same field type.");
        return st;
    }
    *out = value;
    return ST_OK;
}

/* May the field take all digits it finds? Not when more digits come right behind it. */
static bool takes_all(const DateTemplate *t, uint32_t at)
{
    const TemplateItem *item = &t->items[at], *next = item + 1;
    if ((item->flags & (ITEM_FILL | ITEM_TH_UPPER | ITEM_TH_LOWER)) != 0 || at + 1 == t->n) {
        return true;
    }
    return next->kind == ITEM_FIELD ? !next->word->is_number : !is_digit(next->text.p[0]);
}

/* Blanks, a sign and digits, as strtol; at most up to `end`. Returns where it stopped; p = no number. Big ones stay at INT64_MAX / 2. */
static const char *read_digits(const char *p, const char *end, int64_t *out)
{
    const char *q = p;
    while (q < end && is_blank(*q)) {
        q++;
    }
    bool negative = q < end && *q == '-';
    q += q < end && (*q == '-' || *q == '+');
    const char *first = q;
    int64_t v = 0;
    for (; q < end && is_digit(*q); q++) {
        v = v > INT32_MAX ? v : v * 10 + (*q - '0');
    }
    *out = negative ? -v : v;
    return q == first ? p : q;
}

static void fixed_width_hint(Error *err)
{
    err_hint(err, "If your source string is not fixed-width, try using the \"FM\" modifier.");
}

/* A number of `width` characters, or as long as it goes. *out_chars, when not NULL: how many were used. */
static Status read_number(Reader *r, const DateTemplate *t, uint32_t at, int width, int *out, int *out_chars)
{
    const TemplateItem *item = &t->items[at];
    Error *err = r->fx->cx->err;
    const char *start = r->p;
    int64_t v = 0;
    skip_blanks(r);
    if (takes_all(t, at)) {
        r->p = read_digits(start, r->end, &v);
    } else {
        int64_t left = r->end - r->p;
        if (left < width) {
            Status st =
                err_set(err, ST_INVALID_DATETIME_FORMAT, "source string too short for \"%.*s\" formatting field",
                        (int)item->text.len, item->text.p);
            err_detail(err, "Field requires %d characters, but only %d remain.", width, (int)left);
            fixed_width_hint(err);
            return st;
        }
        const char *stop = read_digits(r->p, r->p + width, &v);
        if (stop > r->p && stop - r->p < width) {
            Status st = bad_value(r, item, (Str){r->p, (size_t)width});
            err_detail(err, "Field requires %d characters, but only %d could be parsed.", width, (int)(stop - r->p));
            fixed_width_hint(err);
            return st;
        }
        r->p = stop;
    }
    if (r->p == start) {
        size_t shown = (size_t)(r->end - r->p) < (size_t)width ? (size_t)(r->end - r->p) : (size_t)width;
        Status st = bad_value(r, item, (Str){r->p, shown});
        err_detail(err, "Value must be an integer.");
        return st;
    }
    if (v < INT32_MIN || v > INT32_MAX) {
        Status st = err_set(err, ST_DATETIME_FIELD_OVERFLOW, "value for \"%.*s\" in source string is out of range",
                            (int)item->text.len, item->text.p);
        err_detail(err, "Value must be in the range %d to %d.", INT32_MIN, INT32_MAX);
        return st;
    }
    if (out_chars != NULL) {
        *out_chars = (int)(r->p - start);
    }
    return set_part(r, item, (int)v, out);
}

/* The first of the names that the text goes on with, in any case; cut to `letters` (0 = whole names). */
static Status read_name(Reader *r, const TemplateItem *item, const char *const *names, int n, size_t letters, int *out)
{
    for (int i = 0; i < n && r->p < r->end; i++) {
        size_t len = letters != 0 ? letters : strlen(names[i]);
        if (len <= (size_t)(r->end - r->p) && str_eq_ascii_nocase((Str){r->p, len}, (Str){names[i], len})) {
            r->p += len;
            *out = i;
            return ST_OK;
        }
    }
    const char *stop = r->p;
    while (stop < r->end && !is_blank(*stop)) {
        stop++;
    }
    Status st = bad_value(r, item, (Str){r->p, (size_t)(stop - r->p)});
    err_detail(r->fx->cx->err, "The given value did not match any of the allowed values for this field.");
    return st;
}

/* A part of a second: its first digit counts tenths. */
static Status read_fraction(Reader *r, const DateTemplate *t, uint32_t at, int digits, int *out)
{
    int chars = 0;
    Status st = read_number(r, t, at, digits, out, &chars);
    for (int unit = t->items[at].text.p[0] == 'M' || t->items[at].text.p[0] == 'm' ? 3 : 6; st == ST_OK && chars < unit;
         chars++) {
        *out *= 10;
    }
    return st;
}

/* Years of fewer than four digits are those nearest to 2020. */
static int full_year(int year)
{
    return year < 70     ? year + 2000
           : year < 100  ? year + 1900
           : year < 520  ? year + 2000
           : year < 1000 ? year + 1000
                         : year;
}

static Status read_year(Reader *r, const DateTemplate *t, uint32_t at)
{
    Found *f = &r->found;
    int digits = t->items[at].word->digits, chars = 0;
    Status st = ST_OK;
    if (t->items[at].word->field == DF_YEAR_COMMA) {
        int64_t thousands = 0, rest = 0;
        const char *comma = read_digits(r->p, r->end, &thousands);
        const char *limit = comma + (comma < r->end);
        while (limit < r->end && is_blank(*limit)) {
            limit++;
        }
        limit = r->end - limit > 3 ? limit + 3 : r->end;
        const char *stop =
            comma > r->p && comma < r->end && *comma == ',' ? read_digits(comma + 1, limit, &rest) : comma;
        if (stop <= comma + 1) {
            return err_set(r->fx->cx->err, ST_INVALID_DATETIME_FORMAT, "invalid input string for \"Y,YYY\"");
        }
        r->p = stop;
        f->year_digits = 4;
        int year;
        if (__builtin_mul_overflow(thousands, 1000, &year) || __builtin_add_overflow(year, rest, &year)) {
            return err_set(r->fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "value for \"Y,YYY\" in source string is out of range");
        }
        return set_part(r, &t->items[at], year, &f->year);
    }
    st = read_number(r, t, at, digits, &f->year, &chars);
    if (st == ST_OK && digits < 4 && chars < 4) {
        f->year = full_year(f->year);
    }
    f->year_digits = digits;
    return st;
}

static Status read_zone(Reader *r, const DateTemplate *t, uint32_t at)
{
    Found *f = &r->found;
    if (t->items[at].word->field == DF_ZONE_MINUTE) {
        f->zone_sign = f->zone_sign == 0 ? 1 : f->zone_sign;
        return read_number(r, t, at, 2, &f->zone_minute, NULL);
    }
    if (r->p < r->end && (*r->p == '+' || *r->p == '-' || *r->p == ' ')) {
        f->zone_sign = *r->p++ == '-' ? -1 : 1;
    } else { /* a minus may have gone as a separator */
        f->zone_sign = r->skipped > 0 && r->p[-1] == '-' ? -1 : 1;
    }
    return read_number(r, t, at, 2, &f->zone_hour, NULL);
}

/* OF is a sign, hours, and perhaps minutes. TZ is the same, or an abbreviation. */
static Status read_offset(Reader *r, const DateTemplate *t, uint32_t at)
{
    enum { ABBREVIATION_MAX = 10 };
    Found *f = &r->found;
    const bool takes_name = t->items[at].word->field == DF_ZONE;
    for (size_t len = ABBREVIATION_MAX; takes_name && len > 0; len--) {
        const TzAbbreviation *a = len <= (size_t)(r->end - r->p) ? tz_abbreviation((Str){r->p, len}) : NULL;
        if (a != NULL) {
            f->zone_sign = a->east_s < 0 ? -1 : 1;
            f->zone_hour = f->zone_sign * a->east_s / 3600;
            f->zone_minute = f->zone_sign * a->east_s / 60 % 60;
            f->abbreviation = (Str){r->p, len};
            r->p += len;
            return ST_OK;
        }
    }
    TRY(read_zone(r, t, at));
    if (r->p == r->end || *r->p != ':') {
        return ST_OK;
    }
    r->p++;
    return read_number(r, t, at, 2, &f->zone_minute, NULL);
}

static Status read_names(Reader *r, const TemplateItem *item)
{
    static const char *const eras[] = {"AD", "BC"}, *const dotted_eras[] = {"A.D.", "B.C."};
    static const char *const halves[] = {"AM", "PM"}, *const dotted_halves[] = {"A.M.", "P.M."};
    Found *f = &r->found;
    int i = 0;
    bool dotted = item->text.len == 4;
    Status st;
    switch (item->word->field) {
    case DF_ERA:
        st = read_name(r, item, dotted ? dotted_eras : eras, 2, 0, &i);
        return st != ST_OK ? st : set_part(r, item, i, &f->bc);
    case DF_HALF:
        f->half_day = true;
        st = read_name(r, item, dotted ? dotted_halves : halves, 2, 0, &i);
        return st != ST_OK ? st : set_part(r, item, i, &f->pm);
    case DF_DAY_NAME:
    case DF_DAY_SHORT:
        st = read_name(r, item, day_names, 7, item->word->field == DF_DAY_SHORT ? 3 : 0, &i);
        st = st != ST_OK ? st : set_part(r, item, i, &f->weekday);
        f->weekday += st == ST_OK;
        return st;
    case DF_MONTH_ROMAN: { /* the longest first: VIII before V */
        const char *backwards[12];
        for (int k = 0; k < 12; k++) {
            backwards[k] = roman_months[11 - k];
        }
        st = read_name(r, item, backwards, 12, 0, &i);
        return st != ST_OK ? st : set_part(r, item, 12 - i, &f->month);
    }
    default:
        st = read_name(r, item, month_names, 12, item->word->field == DF_MONTH_SHORT ? 3 : 0, &i);
        return st != ST_OK ? st : set_part(r, item, i + 1, &f->month);
    }
}

static Status read_field(Reader *r, const DateTemplate *t, uint32_t at)
{
    const TemplateItem *item = &t->items[at];
    Found *f = &r->found;
    int width = (int)item->text.len;
    Status st;
    switch (item->word->field) {
    case DF_EXACT: r->exact = true; return ST_OK;
    case DF_ERA:
    case DF_HALF:
    case DF_DAY_NAME:
    case DF_DAY_SHORT:
    case DF_MONTH_NAME:
    case DF_MONTH_SHORT:
    case DF_MONTH_ROMAN: return read_names(r, item);
    case DF_HOUR12: f->half_day = true; return read_number(r, t, at, 2, &f->hour, NULL);
    case DF_HOUR24: return read_number(r, t, at, 2, &f->hour, NULL);
    case DF_MINUTE: return read_number(r, t, at, width, &f->minute, NULL);
    case DF_SECOND: return read_number(r, t, at, width, &f->second, NULL);
    case DF_SECOND_OF_DAY: return read_number(r, t, at, width, &f->second_of_day, NULL);
    case DF_FRACTION:
        f->precision = (item->text.p[0] | 32) == 'f' ? item->word->digits : f->precision;
        return read_fraction(r, t, at, item->word->digits,
                             (item->text.p[0] | 32) == 'm' ? &f->milliseconds : &f->microseconds);
    case DF_ZONE:
    case DF_OFFSET: return read_offset(r, t, at);
    case DF_ZONE_HOUR:
    case DF_ZONE_MINUTE: return read_zone(r, t, at);
    case DF_MONTH: return read_number(r, t, at, width, &f->month, NULL);
    case DF_DAY_OF_YEAR: return read_number(r, t, at, width, &f->day_of_year, NULL);
    case DF_ISO_DAY_OF_YEAR: return read_number(r, t, at, 3, &f->day_of_year, NULL);
    case DF_DAY: return read_number(r, t, at, width, &f->day, NULL);
    case DF_WEEKDAY: return read_number(r, t, at, width, &f->weekday, NULL);
    case DF_ISO_WEEKDAY: /* Monday = 1 */
        st = read_number(r, t, at, 1, &f->weekday, NULL);
        f->weekday = f->weekday >= 7 ? 1 : f->weekday + 1;
        return st;
    case DF_WEEK:
    case DF_ISO_WEEK: return read_number(r, t, at, width, &f->week, NULL);
    case DF_QUARTER: f->ignored = 0; return read_number(r, t, at, width, &f->ignored, NULL);
    case DF_CENTURY: return read_number(r, t, at, width, &f->century, NULL);
    case DF_WEEK_OF_MONTH: return read_number(r, t, at, width, &f->week_of_month, NULL);
    case DF_JULIAN: return read_number(r, t, at, width, &f->julian, NULL);
    default: return read_year(r, t, at);
    }
}

/* ---- the walk along the template ---- */

static void pass_separator(Reader *r)
{
    if (r->exact) {
        skip_char(r);
        return;
    }
    r->skipped--;
    if (r->p < r->end && (is_blank(*r->p) || is_separator(*r->p))) {
        r->p++;
        r->skipped++;
    }
}

/* A character of the template stands for any one of the text; not for one that blanks before it have stood for. */
static void pass_char(Reader *r)
{
    if (!r->exact && r->skipped > 0) {
        r->skipped--;
    } else {
        skip_char(r);
    }
}

static Status match_text(Reader *r, const TemplateItem *item)
{
    if ((size_t)(r->end - r->p) < item->text.len || memcmp(r->p, item->text.p, item->text.len) != 0) {
        return err_set(r->fx->cx->err, ST_INVALID_DATETIME_FORMAT, "unmatched format %s \"%.*s\"",
                       item->kind == ITEM_CHAR ? "character" : "separator", (int)item->text.len, item->text.p);
    }
    r->p += item->text.len;
    return ST_OK;
}

static Status check_calendar(Reader *r, uint8_t calendar)
{
    if (calendar != CALENDAR_ANY && r->found.calendar != CALENDAR_ANY && r->found.calendar != calendar) {
        Status st = err_set(r->fx->cx->err, ST_INVALID_DATETIME_FORMAT, "invalid combination of date conventions");
        err_hint(r->fx->cx->err, "Do not mix Gregorian and ISO week date conventions in a formatting template.");
        return st;
    }
    r->found.calendar = calendar != CALENDAR_ANY ? calendar : r->found.calendar;
    return ST_OK;
}

static Status walk(Reader *r, const DateTemplate *t)
{
    uint32_t i = 0;
    for (; i < t->n && r->p < r->end; i++) {
        const TemplateItem *item = &t->items[i];
        bool field = item->kind == ITEM_FIELD;
        if (!r->exact && (field ? item->word->field != DF_EXACT : i == 0)) {
            r->skipped += skip_blanks(r);
        }
        if (!field && r->standard) {
            TRY(match_text(r, item));
        } else if (item->kind == ITEM_CHAR) {
            pass_char(r);
        } else if (!field) {
            pass_separator(r);
        } else {
            Status st = check_calendar(r, item->word->calendar);
            st = st != ST_OK ? st : read_field(r, t, i);
            if (st != ST_OK) {
                return st;
            }
            if ((item->flags & (ITEM_TH_UPPER | ITEM_TH_LOWER)) != 0 && item->word->is_number &&
                item->word->field != DF_ZONE_MINUTE) {
                skip_char(r);
                skip_char(r);
            }
            if (!r->exact) {
                r->skipped = skip_blanks(r);
            }
        }
    }
    skip_blanks(r);
    if (r->standard && (i < t->n || r->p < r->end)) {
        return err_set(r->fx->cx->err, ST_INVALID_DATETIME_FORMAT, "%s datetime format",
                       i < t->n ? "input string is too short for" : "trailing characters remain in input string after");
    }
    return ST_OK;
}

/* ---- putting the parts together ---- */

static Status overflow(Reader *r, Str text)
{
    return err_set(r->fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "date/time field value out of range: \"%.*s\"",
                   (int)text.len, text.p);
}

static Status join_clock(Reader *r, DateParts *p)
{
    const Found *f = &r->found;
    p->hour = f->hour != 0 ? f->hour : f->second_of_day / 3600;
    p->minute = f->minute != 0 ? f->minute : f->second_of_day % 3600 / 60;
    p->second = f->second != 0 ? f->second : f->second_of_day % 60;
    if (f->half_day) {
        if (p->hour < 1 || p->hour > 12) {
            Status st = err_set(r->fx->cx->err, ST_INVALID_DATETIME_FORMAT,
                                "hour \"%d\" is invalid for the 12-hour clock", p->hour);
            err_hint(r->fx->cx->err, "Use the 24-hour clock, or give an hour between 1 and 12.");
            return st;
        }
        p->hour = p->hour % 12 + (f->pm ? 12 : 0);
    }
    return ST_OK;
}

static Status check_clock(Reader *r, Str text, DateParts *p)
{
    const Found *f = &r->found;
    int64_t us = (int64_t)f->milliseconds * 1000 + f->microseconds;
    if (p->hour < 0 || p->hour >= 24 || p->minute < 0 || p->minute >= 60 || p->second < 0 || p->second >= 60 ||
        us < 0 || us >= US_PER_SEC) {
        return overflow(r, text);
    }
    p->us = (int32_t)us;
    if (f->zone_sign != 0 && (f->zone_hour < 0 || f->zone_hour > 15 || f->zone_minute < 0 || f->zone_minute >= 60)) {
        return err_set(r->fx->cx->err, ST_INVALID_TIME_ZONE_DISPLACEMENT_VALUE,
                       "time zone displacement out of range: \"%.*s\"", (int)text.len, text.p);
    }
    return ST_OK;
}

/* 0 = 1 BC, as everywhere inside. The 21st century is 2001 to 2100, the 6th before Christ 600 to 501 BC. */
static int64_t join_year(const Found *f)
{
    int64_t century = f->bc ? -(int64_t)f->century : f->century;
    if (f->year != 0 && (f->century == 0 || f->year_digits > 2)) {
        int64_t year = f->bc ? -(int64_t)f->year : f->year;
        return year < 0 ? year + 1 : year;
    }
    int rest = f->year % 100;
    if (f->year == 0) {
        return century == 0 ? 0 : century > 0 ? (century - 1) * 100 + 1 : century * 100 + 1;
    }
    if (rest == 0) {
        return century * 100 + (century < 0);
    }
    return century >= 0 ? (century - 1) * 100 + rest : (century + 1) * 100 - rest + 1;
}

static bool set_julian(DateParts *p, int64_t julian)
{
    if (julian < 0 || julian > INT32_MAX) {
        return false;
    }
    julian_to_date((int)julian, &p->year, &p->month, &p->day);
    return true;
}

/* Fills month and day from the number of the day in the year; days beyond it are in a 13th month. */
static void from_day_of_year(DateParts *p, int day)
{
    int month = 1, before = 0;
    for (; month <= 12 && day > before + days_in_month(p->year, month); month++) {
        before += days_in_month(p->year, month);
    }
    p->month = p->month <= 1 ? month : p->month;
    p->day = p->day <= 1 ? day - before : p->day;
}

static Status join_date(Reader *r, Str text, DateParts *p)
{
    const Found *f = &r->found;
    bool ok = true, iso = f->calendar == CALENDAR_ISO;
    int64_t day_of_year = f->day_of_year;
    const int64_t year = join_year(f);
    if (year != (int)year || (iso && !valid_julian((int)year, year < 0 ? 12 : 1))) {
        return overflow(r, text);
    }
    *p = (DateParts){.year = (int)year, .month = 1, .day = 1};
    bool given = f->year != 0 || f->century != 0;
    if (f->julian != 0) {
        ok = set_julian(p, f->julian);
        given = true;
    }
    if (f->week != 0 && iso) { /* without a weekday its Monday */
        int weekday = f->weekday == 0 ? 0 : f->weekday > 1 ? f->weekday - 2 : 6;
        ok = ok && set_julian(p, iso_year_start(p->year) + ((int64_t)f->week - 1) * 7 + weekday);
        given = true;
    } else if (f->week != 0) {
        day_of_year = ((int64_t)f->week - 1) * 7 + 1;
    }
    int64_t day = f->week_of_month != 0 ? ((int64_t)f->week_of_month - 1) * 7 + 1 : f->day;
    p->day = day == 0 ? p->day : day > 99 || day < 0 ? 99 : (int)day;
    p->month = f->month != 0 ? f->month : p->month;
    if (day_of_year != 0 && (p->month <= 1 || p->day <= 1)) {
        if (p->year == 0 && !f->bc) {
            return err_set(r->fx->cx->err, ST_INVALID_DATETIME_FORMAT,
                           "cannot calculate day of year without year information");
        }
        if (iso) {
            ok = ok && set_julian(p, iso_year_start(p->year) + day_of_year - 1);
        } else {
            from_day_of_year(p, day_of_year > 9999 || day_of_year < 0 ? 9999 : (int)day_of_year);
        }
    }
    given = given || f->month != 0 || day != 0 || day_of_year != 0;
    if (!ok || (given && (p->month < 1 || p->month > 12 || p->day < 1 || p->day > days_in_month(p->year, p->month)))) {
        return overflow(r, text);
    }
    return ST_OK;
}

static Status read_moment(FnCtx *fx, Str text, Str picture, bool standard, DateParts *out, Reader *r)
{
    DateTemplate t = {0};
    DateParts date = {0};
    *r = (Reader){.fx = fx, .p = text.p, .end = text.p + text.len, .exact = standard, .standard = standard};
    Status st = date_template_parse(fx, picture, &t);
    st = st != ST_OK ? st : walk(r, &t);
    *out = (DateParts){0};
    st = st != ST_OK ? st : join_clock(r, out);
    st = st != ST_OK ? st : join_date(r, text, &date);
    st = st != ST_OK ? st : check_clock(r, text, out);
    out->year = date.year;
    out->month = date.month;
    out->day = date.day;
    return st;
}

static Status to_timestamp(FnCtx *fx, Str text, Str picture, int64_t *out)
{
    Reader r;
    DateParts p;
    int64_t local = 0;
    Status st = read_moment(fx, text, picture, false, &p, &r);
    const Found *f = &r.found;
    if (st == ST_OK && !timestamp_join(&p, &local)) {
        st = timestamp_range_error(fx->cx->err);
    }
    if (st != ST_OK) {
        return st;
    }
    if (f->zone_sign == 0) {
        st = local_to_utc(fx->cx->err, fx->facts->timezone, local, out);
    } else if (f->abbreviation.p != NULL) {
        const StrView name = strview_make(f->abbreviation.p, (uint32_t)f->abbreviation.len);
        st = timestamp_at_zone(fx, &name, local, true, out);
    } else {
        *out = local - f->zone_sign * (f->zone_hour * 60 + f->zone_minute) * 60 * US_PER_SEC;
        st = timestamp_in_range(*out) ? ST_OK : timestamp_range_error(fx->cx->err);
    }
    *out = st == ST_OK && f->precision != 0 ? round_us(*out, f->precision) : *out;
    return st;
}

static Status to_date(FnCtx *fx, Str text, Str picture, int32_t *out)
{
    Reader r;
    DateParts p;
    Status st = read_moment(fx, text, picture, false, &p, &r);
    if (st != ST_OK) {
        return st;
    }
    const int julian = valid_julian(p.year, p.month) ? date_to_julian(p.year, p.month, p.day) : -1;
    if (julian < 0 || julian - PG_EPOCH_JDATE >= DATE_END) {
        return err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "date out of range: \"%.*s\"", (int)text.len, text.p);
    }
    *out = julian - PG_EPOCH_JDATE;
    return ST_OK;
}

/* ---- jsonpath ---- */

Status date_template_check(FnCtx *fx, Str picture)
{
    DateTemplate t = {0};
    const char *seen = picture.p;
    bool is_quoted = false;
    TRY(date_template_parse(fx, picture, &t));
    for (const TemplateItem *item = t.items; item < t.items + t.n; item++) {
        for (; seen < item->text.p; seen++) {
            is_quoted ^= *seen == '"';
        }
        seen += item->text.len;
        if (item->kind != ITEM_FIELD && !is_quoted && strchr("-./,':; ", item->text.p[0]) == NULL) {
            return err_set(fx->cx->err, ST_INVALID_DATETIME_FORMAT, "invalid datetime format separator: \"%.*s\"",
                           (int)item->text.len, item->text.p);
        }
    }
    return ST_OK;
}

enum { HAS_DATE = 1, HAS_TIME = 2, HAS_ZONE = 4 };

static unsigned part_of(DateField field)
{
    switch (field) {
    case DF_EXACT: return 0;
    case DF_HALF:
    case DF_FRACTION:
    case DF_HOUR24:
    case DF_HOUR12:
    case DF_MINUTE:
    case DF_SECOND:
    case DF_SECOND_OF_DAY: return HAS_TIME;
    case DF_OFFSET:
    case DF_ZONE:
    case DF_ZONE_HOUR:
    case DF_ZONE_MINUTE: return HAS_ZONE;
    default: return HAS_DATE;
    }
}

Status date_template_read_iso(FnCtx *fx, Str text, Str picture, Str *out)
{
    DateTemplate t = {0};
    DateParts p;
    Reader r;
    unsigned parts = 0;
    TRY(read_moment(fx, text, picture, true, &p, &r));
    TRY(date_template_parse(fx, picture, &t));
    for (uint32_t i = 0; i < t.n; i++) {
        parts |= t.items[i].kind == ITEM_FIELD ? part_of((DateField)t.items[i].word->field) : 0;
    }
    if (!(parts & HAS_TIME) && parts != HAS_DATE) {
        return err_set(fx->cx->err, ST_INVALID_DATETIME_FORMAT, "datetime format is %s not timed",
                       parts & HAS_DATE ? "zoned but" : "not dated and");
    }
    const Found *f = &r.found;
    const char *date = arena_printf(fx->arena, "%04d-%02d-%02d ", p.year, p.month, p.day);
    const char *time = arena_printf(fx->arena, "%02d:%02d:%02d.%06d", p.hour, p.minute, p.second, p.us);
    const char *zone =
        arena_printf(fx->arena, "%c%02d:%02d", f->zone_sign < 0 ? '-' : '+', f->zone_hour, f->zone_minute);
    const char *iso = date == NULL || time == NULL || zone == NULL
                          ? NULL
                          : arena_printf(fx->arena, "%s%s%s", parts & HAS_DATE ? date : "",
                                         parts & HAS_TIME ? time : "", parts & HAS_ZONE ? zone : "");
    *out = str_from(iso != NULL ? iso : "");
    return iso != NULL ? ST_OK : ctx_nomem(fx->cx, text.len);
}

KERNEL2(k_to_timestamp, StrView, StrView, int64_t, ArenaMark mark = arena_mark(fx->arena);
        FAIL_IF(to_timestamp(fx, strview_str(&a), strview_str(&b), &r)); arena_rewind(fx->arena, mark);)
KERNEL2(k_to_date, StrView, StrView, int32_t, ArenaMark mark = arena_mark(fx->arena);
        FAIL_IF(to_date(fx, strview_str(&a), strview_str(&b), &r)); arena_rewind(fx->arena, mark);)

KERNEL_LIST(template_read_kernel_list, K("to_timestamp", k_to_timestamp, FN_READS_SETTINGS),
            K("to_date", k_to_date, FN_READS_SETTINGS))
