/*
 * import/date.c: dates and times as files have them, read strictly and written in ISO 8601.
 *
 * The engine's own input function is no detector: it accepts "today" and "20240131", and takes the order of day and
 * month from a setting without saying that there was a choice.
 */
#include "import/value_int.h"
#include "types/datetime/datetime.h"

enum { DATE_BYTES_MIN = 5, DATE_BYTES_MAX = 64, CENTURY_PIVOT = 70, MICROSECOND_DIGITS = 6, ZONE_HOURS_MAX = 15 };

typedef struct Scan {
    const char *p, *end;
} Scan;

/* A number of up to four digits, or the name of a month. */
typedef struct Part {
    int value;
    int digits; /* 0 for a name */
} Part;

static bool take_char(Scan *s, char c)
{
    bool found = s->p < s->end && *s->p == c;
    s->p += found;
    return found;
}

static bool take_word(Scan *s, Str word)
{
    bool found = (size_t)(s->end - s->p) >= word.len && str_eq_ascii_nocase((Str){s->p, word.len}, word);
    s->p += found ? word.len : 0;
    return found;
}

static Part take_digits(Scan *s, int max)
{
    Part part = {0};
    for (; part.digits < max && s->p < s->end && ascii_digit(*s->p); part.digits++) {
        part.value = part.value * 10 + (*s->p++ - '0');
    }
    return part;
}

static bool take_two_digits(Scan *s, int max, int *out_value)
{
    Part part = take_digits(s, 2);
    *out_value = part.value;
    return part.digits == 2 && part.value <= max;
}

static bool take_part(Scan *s, Part *out_part)
{
    *out_part = take_digits(s, 4);
    for (int i = 0; out_part->digits == 0 && i < 12; i++) {
        if (take_word(s, str_from(month_names[i])) || take_word(s, (Str){month_names[i], 3})) {
            out_part->value = i + 1;
            return true;
        }
    }
    return out_part->digits != 0 && out_part->digits != 3;
}

/* Returns the character between two parts, or 0. A comma and a space count as a space. */
static char take_separator(Scan *s)
{
    if (take_word(s, STR_LIT(", "))) {
        return ' ';
    }
    if (s->p < s->end && (*s->p == '-' || *s->p == '/' || *s->p == '.' || *s->p == ' ')) {
        return *s->p++;
    }
    return '\0';
}

static bool set_date(DateTime *d, Part year, Part month, Part day)
{
    if ((year.digits != 2 && year.digits != 4) || month.digits > 2 || day.digits == 0 || day.digits > 2) {
        return false;
    }
    d->year = year.value + (year.digits == 4 ? 0 : year.value < CENTURY_PIVOT ? 2000 : 1900);
    d->month = month.value;
    d->day = day.value;
    d->traits |= HAS(DATE) | (year.digits == 2 ? HAS(SHORT_YEAR) : 0);
    return d->year >= 1 && d->month >= 1 && d->month <= 12 && d->day >= 1 && d->day <= days_in_month(d->year, d->month);
}

static bool take_date(Scan *s, ImportDateOrder order, DateTime *d)
{
    Part a, b, c;
    if (!take_part(s, &a)) {
        return false;
    }
    char separator = take_separator(s);
    if (separator == '\0' || !take_part(s, &b) || take_separator(s) != separator || !take_part(s, &c)) {
        return false;
    }
    bool named = a.digits == 0 || b.digits == 0;
    if (separator == ' ' && !named) {
        return false;
    }
    if (a.digits == 4 || (order == IMPORT_ORDER_YMD && c.digits != 4)) {
        return set_date(d, a, b, c);
    }
    if (named) {
        return a.digits == 0 ? set_date(d, c, a, b) : set_date(d, c, b, a);
    }
    if (a.value != b.value) {
        d->traits |= order == IMPORT_ORDER_MDY ? HAS(MONTH_FIRST) : HAS(DAY_FIRST);
    }
    return order == IMPORT_ORDER_MDY ? set_date(d, c, a, b) : order != IMPORT_ORDER_YMD && set_date(d, c, b, a);
}

static void take_fraction(Scan *s, DateTime *d)
{
    if (s->end - s->p < 2 || (*s->p != '.' && *s->p != ',') || !ascii_digit(s->p[1])) {
        return;
    }
    d->fraction.p = ++s->p;
    for (; s->p < s->end && ascii_digit(*s->p); s->p++) {
        d->fraction.len = *s->p != '0' ? (size_t)(s->p + 1 - d->fraction.p) : d->fraction.len;
    }
    d->traits |= d->fraction.len > MICROSECOND_DIGITS ? HAS(NANOSECONDS) : 0;
}

/* *out_certain: it has seconds, or AM or PM. 12:30 alone may be a duration or a score. */
static bool take_clock(Scan *s, DateTime *d, bool *out_certain)
{
    Part hour = take_digits(s, 2);
    if (hour.digits == 0 || !take_char(s, ':') || !take_two_digits(s, 59, &d->minute)) {
        return false;
    }
    bool has_seconds = take_char(s, ':');
    if (has_seconds) {
        if (!take_two_digits(s, 59, &d->second)) {
            return false;
        }
        take_fraction(s, d);
    }
    Scan suffix = *s;
    (void)(take_char(&suffix, ' ') || take_word(&suffix, STR_LIT("\u202f")));
    bool pm = take_word(&suffix, STR_LIT("pm"));
    bool twelve_hours = pm || take_word(&suffix, STR_LIT("am"));
    *s = twelve_hours ? suffix : *s;
    *out_certain = has_seconds || twelve_hours;
    d->hour = twelve_hours ? hour.value % 12 + (pm ? 12 : 0) : hour.value;
    return twelve_hours ? hour.value >= 1 && hour.value <= 12 : hour.value <= 23;
}

static bool take_zone(Scan *s, DateTime *d)
{
    int unused;
    (void)take_char(s, ' ');
    d->zone = (Str){s->p, (size_t)(s->end - s->p)};
    if (take_char(s, 'Z') || take_word(s, STR_LIT("UTC")) || take_word(s, STR_LIT("GMT"))) {
        return true;
    }
    if (!(take_char(s, '+') || take_char(s, '-')) || !take_two_digits(s, ZONE_HOURS_MAX, &unused)) {
        return false;
    }
    bool has_minutes = take_char(s, ':') || s->p < s->end;
    return !has_minutes || take_two_digits(s, 59, &unused);
}

/* What follows a date: nothing, or a time with or without a zone. */
static bool take_time_of_date(Scan *s, DateTime *d)
{
    bool unused;
    if (s->p < s->end) {
        d->traits |= HAS(CLOCK);
        if (!(take_char(s, 'T') || take_char(s, ' ') || take_word(s, STR_LIT(", "))) || !take_clock(s, d, &unused)) {
            return false;
        }
    }
    d->traits |= s->p < s->end ? HAS(ZONE) : HAS(NO_ZONE);
    return s->p == s->end || (take_zone(s, d) && s->p == s->end);
}

bool date_read(Str text, ImportDateOrder order, DateTime *out_date)
{
    Scan s = {text.p, text.p + text.len};
    DateTime d = {0};
    if (text.len < DATE_BYTES_MIN || text.len > DATE_BYTES_MAX) {
        return false;
    }
    if (text.p[1] == ':' || text.p[2] == ':') {
        bool certain;
        if (!take_clock(&s, &d, &certain) || !certain || s.p != s.end) {
            return false;
        }
        d.traits |= HAS(TIME);
    } else if (!take_date(&s, order, &d) || !take_time_of_date(&s, &d)) {
        return false;
    }
    *out_date = d;
    return true;
}

static Traits traits_in_order(Str text, ImportDateOrder order)
{
    DateTime d;
    return date_read(text, order, &d) ? d.traits : 0;
}

Traits date_traits(Str text, ImportDateOrder order)
{
    if (order == IMPORT_ORDER_YMD) {
        return traits_in_order(text, order);
    }
    const Traits dmy = traits_in_order(text, IMPORT_ORDER_DMY);
    if (dmy != 0 && !(dmy & HAS(DAY_FIRST))) {
        return dmy;
    }
    const Traits mdy = traits_in_order(text, IMPORT_ORDER_MDY);
    if ((dmy | mdy) == 0 || (order != IMPORT_ORDER_DETECT && ((dmy | mdy) & HAS(SHORT_YEAR)))) {
        return order == IMPORT_ORDER_MDY ? mdy : dmy;
    }
    const bool dotted = memchr(text.p, '.', 3) != NULL;
    if (dmy != 0 && mdy != 0) {
        return (dmy & mdy) | (dotted ? HAS(EITHER_DOTTED) : HAS(EITHER_ORDER));
    }
    return dmy | mdy | (dotted ? HAS(SHOWS_DOTTED) : HAS(SHOWS_ORDER));
}

static void put_two_digits(char *out, int value)
{
    out[0] = (char)('0' + value / 10);
    out[1] = (char)('0' + value % 10);
}

void date_put(const DateTime *d, StrBuf *out)
{
    enum { CLOCK_AT = 11 };
    char text[] = "YYYY-MM-DD HH:MM:SS";
    const int pairs[][2] = {{0, d->year / 100}, {2, d->year % 100}, {5, d->month},  {8, d->day},
                            {11, d->hour},      {14, d->minute},    {17, d->second}};
    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        put_two_digits(text + pairs[i][0], pairs[i][1]);
    }
    size_t begin = d->traits & HAS(TIME) ? CLOCK_AT : 0;
    size_t end = d->traits & (HAS(TIME) | HAS(CLOCK)) ? sizeof text - 1 : CLOCK_AT - 1;
    strbuf_append(out, text + begin, end - begin);
    if (d->fraction.len > 0) {
        strbuf_putc(out, '.');
        strbuf_append(out, d->fraction.p, d->fraction.len);
    }
    if (d->zone.len > 0) {
        strbuf_putc(out, ' ');
        strbuf_append(out, d->zone.p, d->zone.len);
    }
}
