/*
 * types/datetime/template_date.c: templates of dates and times, and to_char over timestamps and intervals (see template_date.h).
 */
#include "types/datetime/template_date.h"

#include "base/try.h"
#include "types/datetime/datetime.h"
#include "types/datetime/infinity.h"
#include "types/kernels.h"
#include "types/text/text_format.h"

const char *const roman_months[12] = {"I", "II", "III", "IV", "V", "VI", "VII", "VIII", "IX", "X", "XI", "XII"};

/* ---- reading a template ---- */

#define FRACTION(name, digits)                                                                                         \
    {                                                                                                                  \
        name, DF_FRACTION, digits, true, CALENDAR_ANY                                                                  \
    }
/* A word that begins like another and is longer stands before it. */
static const DateWord words[] = {
    {"A.D.", DF_ERA, 0, false, CALENDAR_ANY},
    {"A.M.", DF_HALF, 0, false, CALENDAR_ANY},
    {"AD", DF_ERA, 0, false, CALENDAR_ANY},
    {"AM", DF_HALF, 0, false, CALENDAR_ANY},
    {"B.C.", DF_ERA, 0, false, CALENDAR_ANY},
    {"BC", DF_ERA, 0, false, CALENDAR_ANY},
    {"CC", DF_CENTURY, 0, true, CALENDAR_ANY},
    {"DAY", DF_DAY_NAME, 0, false, CALENDAR_ANY},
    {"DDD", DF_DAY_OF_YEAR, 0, true, CALENDAR_GREGORIAN},
    {"DD", DF_DAY, 0, true, CALENDAR_GREGORIAN},
    {"DY", DF_DAY_SHORT, 0, false, CALENDAR_ANY},
    {"D", DF_WEEKDAY, 0, true, CALENDAR_GREGORIAN},
    FRACTION("FF1", 1),
    FRACTION("FF2", 2),
    FRACTION("FF3", 3),
    FRACTION("FF4", 4),
    FRACTION("FF5", 5),
    FRACTION("FF6", 6),
    {"FX", DF_EXACT, 0, false, CALENDAR_ANY},
    {"HH24", DF_HOUR24, 0, true, CALENDAR_ANY},
    {"HH12", DF_HOUR12, 0, true, CALENDAR_ANY},
    {"HH", DF_HOUR12, 0, true, CALENDAR_ANY},
    {"IDDD", DF_ISO_DAY_OF_YEAR, 0, true, CALENDAR_ISO},
    {"ID", DF_ISO_WEEKDAY, 0, true, CALENDAR_ISO},
    {"IW", DF_ISO_WEEK, 0, true, CALENDAR_ISO},
    {"IYYY", DF_ISO_YEAR, 4, true, CALENDAR_ISO},
    {"IYY", DF_ISO_YEAR, 3, true, CALENDAR_ISO},
    {"IY", DF_ISO_YEAR, 2, true, CALENDAR_ISO},
    {"I", DF_ISO_YEAR, 1, true, CALENDAR_ISO},
    {"J", DF_JULIAN, 0, true, CALENDAR_ANY},
    {"MI", DF_MINUTE, 0, true, CALENDAR_ANY},
    {"MM", DF_MONTH, 0, true, CALENDAR_GREGORIAN},
    {"MONTH", DF_MONTH_NAME, 0, false, CALENDAR_GREGORIAN},
    {"MON", DF_MONTH_SHORT, 0, false, CALENDAR_GREGORIAN},
    {"MS", DF_FRACTION, 3, true, CALENDAR_ANY},
    {"OF", DF_OFFSET, 0, false, CALENDAR_ANY},
    {"P.M.", DF_HALF, 0, false, CALENDAR_ANY},
    {"PM", DF_HALF, 0, false, CALENDAR_ANY},
    {"Q", DF_QUARTER, 0, true, CALENDAR_ANY},
    {"RM", DF_MONTH_ROMAN, 0, false, CALENDAR_GREGORIAN},
    {"SSSSS", DF_SECOND_OF_DAY, 0, true, CALENDAR_ANY},
    {"SSSS", DF_SECOND_OF_DAY, 0, true, CALENDAR_ANY},
    {"SS", DF_SECOND, 0, true, CALENDAR_ANY},
    {"TZH", DF_ZONE_HOUR, 0, false, CALENDAR_ANY},
    {"TZM", DF_ZONE_MINUTE, 0, true, CALENDAR_ANY},
    {"TZ", DF_ZONE, 0, false, CALENDAR_ANY},
    {"US", DF_FRACTION, 6, true, CALENDAR_ANY},
    {"WW", DF_WEEK, 0, true, CALENDAR_GREGORIAN},
    {"W", DF_WEEK_OF_MONTH, 0, true, CALENDAR_GREGORIAN},
    {"Y,YYY", DF_YEAR_COMMA, 4, true, CALENDAR_GREGORIAN},
    {"YYYY", DF_YEAR, 4, true, CALENDAR_GREGORIAN},
    {"YYY", DF_YEAR, 3, true, CALENDAR_GREGORIAN},
    {"YY", DF_YEAR, 2, true, CALENDAR_GREGORIAN},
    {"Y", DF_YEAR, 1, true, CALENDAR_GREGORIAN},
};

static bool is_lower(char c)
{
    return c >= 'a' && c <= 'z';
}
static bool is_upper(char c)
{
    return c >= 'A' && c <= 'Z';
}

/* All letters upper, all lower, or, for names, the first one upper. */
static bool style_of(Str s, const DateWord *w, uint8_t *out)
{
    size_t upper = 0, lower = 0;
    for (size_t i = 0; i < s.len; i++) {
        upper += is_upper(s.p[i]);
        lower += is_lower(s.p[i]);
    }
    bool name =
        w->field == DF_DAY_NAME || w->field == DF_DAY_SHORT || w->field == DF_MONTH_NAME || w->field == DF_MONTH_SHORT;
    *out = lower == 0 ? STYLE_UPPER : upper == 0 ? STYLE_LOWER : STYLE_CAPITAL;
    return *out != STYLE_CAPITAL || (name && upper == 1 && is_upper(s.p[0]));
}

static bool find_word(Str s, TemplateItem *out)
{
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (words[i].name[0] != (s.p[0] & ~0x20)) {
            continue;
        }
        size_t len = strlen(words[i].name);
        Str head = {s.p, len};
        if (len <= s.len && str_eq_ascii_nocase(head, (Str){words[i].name, len}) &&
            style_of(head, &words[i], &out->style)) {
            out->word = &words[i];
            out->text = head;
            return true;
        }
    }
    return false;
}

static uint8_t prefix_or_suffix(Str s, size_t at, bool prefix)
{
    const char *p = s.p + at;
    if (at + 2 > s.len) {
        return 0;
    }
    if (prefix) { /* TM asks for the locale's names: those of C, but not padded */
        return memcmp(p, "FM", 2) == 0 || memcmp(p, "fm", 2) == 0   ? ITEM_FILL
               : memcmp(p, "TM", 2) == 0 || memcmp(p, "tm", 2) == 0 ? ITEM_LOCALE
                                                                    : 0;
    }
    return memcmp(p, "TH", 2) == 0 ? ITEM_TH_UPPER : memcmp(p, "th", 2) == 0 ? ITEM_TH_LOWER : 0;
}

static TemplateItem plain_item(Str s, size_t at, bool quoted)
{
    char c = s.p[at];
    bool letter = is_lower(c) || is_upper(c) || (c >= '0' && c <= '9');
    ItemKind kind = quoted                                 ? ITEM_CHAR
                    : c == ' ' || (c >= '\t' && c <= '\r') ? ITEM_SPACE
                    : c > ' ' && c < 127 && !letter        ? ITEM_SEPARATOR
                                                           : ITEM_CHAR;
    return (TemplateItem){.kind = (uint8_t)kind, .text = {s.p + at, utf8_prefix_bytes(s.p + at, s.len - at, 1)}};
}

Status date_template_parse(FnCtx *fx, Str s, DateTemplate *out)
{
    TemplateItem *items = ARENA_ARRAY(fx->arena, TemplateItem, s.len + 1);
    uint32_t n = 0;
    if (items == NULL) {
        return ctx_nomem(fx->cx, s.len * sizeof *items);
    }
    for (size_t at = 0; at < s.len;) {
        TRY(ctx_round(fx->cx, n));
        uint8_t prefix = prefix_or_suffix(s, at, true);
        TemplateItem *item = &items[n];
        *item = (TemplateItem){.kind = ITEM_FIELD, .flags = prefix};
        at += prefix != 0 ? 2 : 0;
        if (at == s.len) {
            break;
        }
        if (find_word((Str){s.p + at, s.len - at}, item)) {
            at += item->text.len;
            uint8_t suffix = prefix_or_suffix(s, at, false);
            item->flags |= suffix;
            at += suffix != 0 || (at + 2 <= s.len && memcmp(s.p + at, "SP", 2) == 0) ? 2 : 0;
            n++;
        } else if (s.p[at] == '"') { /* inside quotes a backslash takes the next character as it is */
            for (at++; at < s.len && s.p[at] != '"'; at += items[n++].text.len) {
                at += s.p[at] == '\\' && at + 1 < s.len;
                items[n] = plain_item(s, at, true);
            }
            at += at < s.len;
        } else {
            at += s.p[at] == '\\' && at + 1 < s.len && s.p[at + 1] == '"';
            items[n] = plain_item(s, at, false);
            at += items[n++].text.len;
        }
    }
    *out = (DateTemplate){items, n};
    return ST_OK;
}

/* ---- to_char ---- */

/* A timestamp or an interval in parts. In an interval each part may be negative. */
typedef struct Moment {
    bool is_interval;
    int64_t hour;
    int minute, second;
    int32_t us;
    int year; /* 0 = 1 BC */
    int month, day;
    int day_of_year;
    int julian;
    int32_t east_s;
    const char *zone; /* NULL = none */
} Moment;

static void put_cased(StrBuf *out, const char *name, uint8_t style, size_t width)
{
    size_t len = strlen(name);
    for (size_t i = 0; i < len; i++) {
        bool change = style == STYLE_UPPER ? is_lower(name[i]) : style == STYLE_LOWER && is_upper(name[i]);
        strbuf_putc(out, change ? (char)(name[i] ^ 0x20) : name[i]);
    }
    for (; len < width; len++) {
        strbuf_putc(out, ' ');
    }
}

/* With leading zeros to so many characters; then an ending like "th". */
static void put_chars(StrBuf *out, const TemplateItem *item, int chars, int64_t v)
{
    char text[INT_TEXT_BYTES];
    const size_t start = out->len, len = int8_text(v, text), sign = v < 0;
    if (v < 0) {
        strbuf_putc(out, '-');
    }
    for (int i = (int)len; i < chars && !(item->flags & ITEM_FILL); i++) {
        strbuf_putc(out, '0');
    }
    strbuf_append(out, text + sign, len - sign);
    if (item->flags & (ITEM_TH_UPPER | ITEM_TH_LOWER) && !out->failed) {
        bool teen = out->len > start + 1 && out->p[out->len - 2] == '1';
        char last = teen ? '0' : out->p[out->len - 1];
        const char *ending = last == '1' ? "st" : last == '2' ? "nd" : last == '3' ? "rd" : "th";
        put_cased(out, ending, item->flags & ITEM_TH_UPPER ? STYLE_UPPER : STYLE_LOWER, 0);
    }
}

/* The width does not count a minus. */
static void put_number(StrBuf *out, const TemplateItem *item, int width, int64_t v)
{
    put_chars(out, item, v < 0 ? width + 1 : width, v);
}

static void put_era(StrBuf *out, const TemplateItem *item, const char *plain, const char *dotted)
{
    put_cased(out, item->text.len == 4 ? dotted : plain, item->style, 0);
}

static void put_clock(StrBuf *out, const TemplateItem *item, const Moment *m)
{
    static const int powers[] = {1000000, 100000, 10000, 1000, 100, 10, 1};
    switch (item->word->field) {
    case DF_HALF: m->hour % 24 >= 12 ? put_era(out, item, "PM", "P.M.") : put_era(out, item, "AM", "A.M."); break;
    case DF_HOUR12: put_number(out, item, 2, m->hour % 12 == 0 ? 12 : m->hour % 12); break;
    case DF_HOUR24: put_number(out, item, 2, m->hour); break;
    case DF_MINUTE: put_number(out, item, 2, m->minute); break;
    case DF_SECOND: put_number(out, item, 2, m->second); break;
    case DF_FRACTION: {
        TemplateItem full = *item; /* FM does not shorten fractions */
        full.flags &= (uint8_t)~ITEM_FILL;
        int digits = item->word->digits, value = m->us / powers[digits];
        put_number(out, &full, digits - (value < 0), value); /* a minus takes the place of a digit */
        break;
    }
    case DF_SECOND_OF_DAY: put_number(out, item, 0, m->hour * 3600 + m->minute * 60 + m->second); break;
    default: break;
    }
}

static void put_zone(StrBuf *out, const TemplateItem *item, const Moment *m)
{
    int32_t seconds = m->east_s < 0 ? -m->east_s : m->east_s;
    char sign = m->east_s < 0 ? '-' : '+';
    switch (item->word->field) {
    case DF_ZONE:
        put_cased(out, m->zone != NULL ? m->zone : "", item->style == STYLE_LOWER ? STYLE_LOWER : STYLE_CAPITAL, 0);
        break;
    case DF_ZONE_HOUR: strbuf_printf(out, "%c%02d", sign, seconds / 3600); break;
    case DF_ZONE_MINUTE: strbuf_printf(out, "%02d", seconds % 3600 / 60); break;
    default:
        strbuf_printf(out, "%c%0*d", sign, item->flags & ITEM_FILL ? 0 : 2, seconds / 3600);
        if (seconds % 3600 != 0) {
            strbuf_printf(out, ":%02d", seconds % 3600 / 60);
        }
        break;
    }
}

static void put_year(StrBuf *out, const TemplateItem *item, const Moment *m)
{
    static const int powers[] = {1, 10, 100, 1000, 1000000000};
    int year = item->word->field == DF_ISO_YEAR ? iso_year_of(m->year, m->julian) : m->year;
    year = m->is_interval || year > 0 ? year : 1 - year;
    if (item->word->field == DF_YEAR_COMMA) {
        strbuf_printf(out, "%d,", year / 1000);
        TemplateItem rest = *item;
        rest.flags &= (uint8_t)~ITEM_FILL;
        put_chars(out, &rest, 3, year % 1000);
        return;
    }
    int chars = item->word->digits + (m->is_interval && m->year < 0 && item->word->digits > 1);
    put_chars(out, item, chars, year % powers[item->word->digits]);
}

static void put_month(StrBuf *out, const TemplateItem *item, const Moment *m)
{
    bool fill = (item->flags & ITEM_FILL) != 0;
    switch (item->word->field) {
    case DF_MONTH: put_number(out, item, 2, m->month); break;
    case DF_MONTH_NAME:
        put_cased(out, month_names[m->month - 1], item->style, item->flags & (ITEM_FILL | ITEM_LOCALE) ? 0 : 9);
        break;
    case DF_MONTH_SHORT: {
        char name[4] = {0};
        memcpy(name, month_names[m->month - 1], 3);
        put_cased(out, name, item->style, 0);
        break;
    }
    case DF_MONTH_ROMAN:
        /* Of an interval: counted back from the next year when negative; whole years show as the twelfth month. */
        if (m->month != 0 || m->year != 0) {
            int at = m->month > 0 ? m->month : m->month < 0 ? 13 + m->month : m->year >= 0 ? 12 : 1;
            put_cased(out, roman_months[at - 1], item->style, fill ? 0 : 4);
        }
        break;
    default:
        if (m->month != 0) {
            put_number(out, item, 1, (m->month - 1) / 3 + 1);
        }
        break;
    }
}

static void put_day(StrBuf *out, const TemplateItem *item, const Moment *m)
{
    int weekday = julian_weekday(m->julian);
    switch (item->word->field) {
    case DF_DAY_NAME:
        put_cased(out, day_names[weekday], item->style, item->flags & (ITEM_FILL | ITEM_LOCALE) ? 0 : 9);
        break;
    case DF_DAY_SHORT: {
        char name[4] = {0};
        memcpy(name, day_names[weekday], 3);
        put_cased(out, name, item->style, 0);
        break;
    }
    case DF_DAY_OF_YEAR: put_chars(out, item, 3, m->day_of_year); break;
    case DF_ISO_DAY_OF_YEAR:
        put_chars(out, item, 3, (int64_t)m->julian - iso_year_start(iso_year_of(m->year, m->julian)) + 1);
        break;
    case DF_DAY: put_chars(out, item, 2, m->day); break;
    case DF_WEEKDAY: put_number(out, item, 1, weekday + 1); break;
    case DF_ISO_WEEKDAY: put_number(out, item, 1, weekday == 0 ? 7 : weekday); break;
    case DF_WEEK: put_chars(out, item, 2, ((int64_t)m->day_of_year - 1) / 7 + 1); break;
    case DF_ISO_WEEK:
        put_chars(out, item, 2, ((int64_t)m->julian - iso_year_start(iso_year_of(m->year, m->julian))) / 7 + 1);
        break;
    case DF_WEEK_OF_MONTH: put_number(out, item, 1, ((int64_t)m->day - 1) / 7 + 1); break;
    default: put_number(out, item, 1, m->julian); break;
    }
}

static void put_century(StrBuf *out, const TemplateItem *item, const Moment *m)
{
    int c = m->is_interval ? m->year / 100 : m->year > 0 ? (m->year - 1) / 100 + 1 : m->year / 100 - 1;
    put_number(out, item, c > 99 || c < -99 ? 1 : 2, c);
}

/* Only a date has these; an interval answers 22007. */
static bool needs_date(uint8_t field)
{
    static const uint8_t fields[] = {DF_ERA,  DF_MONTH_NAME, DF_MONTH_SHORT, DF_DAY_NAME, DF_DAY_SHORT,  DF_WEEKDAY,
                                     DF_ZONE, DF_ZONE_HOUR,  DF_ZONE_MINUTE, DF_OFFSET,   DF_ISO_WEEKDAY};
    return memchr(fields, field, sizeof fields) != NULL;
}

static Status put_field(FnCtx *fx, StrBuf *out, const TemplateItem *item, const Moment *m)
{
    uint8_t field = item->word->field;
    if (m->is_interval && needs_date(field)) {
        Status st =
            err_set(fx->cx->err, ST_INVALID_DATETIME_FORMAT, "invalid format specification for an interval value");
        err_hint(fx->cx->err, "Intervals are not tied to specific calendar dates.");
        return st;
    }
    switch (field) {
    case DF_EXACT: break;
    case DF_ERA: m->year > 0 ? put_era(out, item, "AD", "A.D.") : put_era(out, item, "BC", "B.C."); break;
    case DF_CENTURY: put_century(out, item, m); break;
    case DF_YEAR:
    case DF_YEAR_COMMA:
    case DF_ISO_YEAR: put_year(out, item, m); break;
    case DF_MONTH:
    case DF_MONTH_NAME:
    case DF_MONTH_SHORT:
    case DF_MONTH_ROMAN:
    case DF_QUARTER: put_month(out, item, m); break;
    case DF_ZONE:
    case DF_ZONE_HOUR:
    case DF_ZONE_MINUTE:
    case DF_OFFSET: put_zone(out, item, m); break;
    case DF_HALF:
    case DF_HOUR12:
    case DF_HOUR24:
    case DF_MINUTE:
    case DF_SECOND:
    case DF_FRACTION:
    case DF_SECOND_OF_DAY: put_clock(out, item, m); break;
    default: put_day(out, item, m); break;
    }
    return ST_OK;
}

static Status moment_of(FnCtx *fx, Oid type, const void *v, Moment *out)
{
    if (type == OID_INTERVAL) {
        const Interval *span = v;
        int64_t us = span->time_us;
        *out = (Moment){.is_interval = true,
                        .hour = us / (3600 * US_PER_SEC),
                        .minute = (int)(us / (60 * US_PER_SEC) % 60),
                        .second = (int)(us / US_PER_SEC % 60),
                        .us = (int32_t)(us % US_PER_SEC),
                        .year = span->months / 12,
                        .month = span->months % 12,
                        .day = span->days};
        out->day_of_year = (int)((uint32_t)span->months * 30u + (uint32_t)span->days);
        out->julian = date_to_julian(out->year, out->month, out->day);
        return ST_OK;
    }
    int64_t local = *(const int64_t *)v;
    int32_t east = 0;
    const char *zone = NULL;
    DateParts p = {0};
    if (type == OID_TIMESTAMPTZ) {
        Status st = utc_to_local(fx->cx->err, fx->facts->timezone, local, &local, &east, &zone);
        if (st != ST_OK) {
            return st;
        }
    }
    timestamp_split(local, &p);
    int julian = date_to_julian(p.year, p.month, p.day);
    *out = (Moment){.hour = p.hour,
                    .minute = p.minute,
                    .second = p.second,
                    .us = p.us,
                    .year = p.year,
                    .month = p.month,
                    .day = p.day,
                    .day_of_year = julian - date_to_julian(p.year, 1, 1) + 1,
                    .julian = julian,
                    .east_s = east,
                    .zone = zone};
    return ST_OK;
}

static Status to_char_row(FnCtx *fx, Oid type, const void *v, DateTemplate t, StrBuf *out)
{
    Moment m = {0};
    Status st = moment_of(fx, type, v, &m);
    for (uint32_t i = 0; i < t.n && st == ST_OK; i++) {
        TRY(ctx_work(fx->cx, 64));
        if (t.items[i].kind == ITEM_FIELD) {
            st = put_field(fx, out, &t.items[i], &m);
        } else {
            strbuf_append(out, t.items[i].text.p, t.items[i].text.len);
        }
    }
    return st == ST_OK && out->failed ? ctx_nomem(fx->cx, out->len) : st;
}

/* An empty template and infinity give NULL. A template is parsed again only where it differs from the last one. */
static Status format_rows(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    Oid type = fn_arg_type(fx->call, 0)->oid;
    const ArenaMark mark = arena_mark(fx->arena);
    DateTemplate template = {0};
    Str parsed = {0};
    StrBuf text;
    Status st = ST_OK;
    strbuf_init(&text, fx->cx->budget);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        const void *v = vec_at(args[0], row);
        Str picture = strview_str(vec_at(args[1], row));
        fx->error_row = row;
        if (picture.len == 0 ||
            (type == OID_INTERVAL ? interval_infinite(v) : timestamp_infinite(*(const int64_t *)v)) != 0) {
            vec_set_null(out, row);
            continue;
        }
        strbuf_reset(&text);
        if (!str_eq(picture, parsed)) {
            arena_rewind(fx->arena, mark);
            st = date_template_parse(fx, picture, &template);
            parsed = picture;
        }
        st = st != ST_OK ? st : to_char_row(fx, type, v, template, &text);
        if (st == ST_OK && !heap_str(&out->heap, text.p, text.len, vec_at(out, row))) {
            st = ctx_nomem(fx->cx, text.len);
        }
    }
    arena_rewind(fx->arena, mark);
    strbuf_done(&text);
    return st;
}

/* ---- one text for all moments of a day, an hour or a minute ---- */

enum { KEPT_TEXTS = 2048, KEPT_TEXT_BYTES = 40, KEPT_PICTURE_BYTES = 64, KEEP_FROM_ROWS = 64 };

typedef struct KeptText {
    int64_t period; /* its number, in local time; 0 = none */
    StrView text;
} KeptText;

/* What a call site has made of one template. */
typedef struct KeptTexts {
    SiteObject site; /* first */
    Budget *budget;
    char picture[KEPT_PICTURE_BYTES];
    size_t picture_len;
    KeptText texts[KEPT_TEXTS]; /* by period, modulo the size */
    char bytes[KEPT_TEXTS][KEPT_TEXT_BYTES];
} KeptTexts;

/* For how long a field stays the same in local time; 0 if for less than a minute, or if it depends on the zone. */
static int64_t field_period_us(DateField field)
{
    switch (field) {
    case DF_FRACTION:
    case DF_SECOND:
    case DF_SECOND_OF_DAY:
    case DF_ZONE:
    case DF_ZONE_HOUR:
    case DF_ZONE_MINUTE:
    case DF_OFFSET: return 0;
    case DF_MINUTE: return 60 * US_PER_SEC;
    case DF_HALF:
    case DF_HOUR12:
    case DF_HOUR24: return 3600 * US_PER_SEC;
    default: return US_PER_DAY;
    }
}

static int64_t template_period_us(DateTemplate t)
{
    int64_t least = US_PER_DAY;
    for (uint32_t i = 0; i < t.n; i++) {
        const int64_t us = t.items[i].kind == ITEM_FIELD ? field_period_us(t.items[i].word->field) : least;
        least = us < least ? us : least;
    }
    return least;
}

static void kept_texts_free(void *self)
{
    KeptTexts *kept = self;
    mem_free(kept->budget, kept, sizeof *kept);
}

/* NULL: no memory. */
static KeptTexts *kept_texts_of(FnCtx *fx, Str picture)
{
    KeptTexts *kept = *fx->site;
    if (kept != NULL && str_eq(picture, (Str){kept->picture, kept->picture_len})) {
        return kept;
    }
    if (kept == NULL) {
        *fx->site = kept = mem_alloc(fx->cx->budget, sizeof *kept);
        if (kept == NULL) {
            return NULL;
        }
        kept->site.free = kept_texts_free;
        kept->budget = fx->cx->budget;
    }
    memcpy(kept->picture, picture.p, picture.len);
    kept->picture_len = picture.len;
    memset(kept->texts, 0, sizeof kept->texts);
    return kept;
}

typedef struct PeriodFormat {
    Oid type;
    DateTemplate template;
    int64_t period_us;
    KeptTexts *kept;
    StrBuf text;
} PeriodFormat;

/* Periods count from before the first local time, so their numbers are positive. */
static int64_t period_number(int64_t local_us, int64_t period_us)
{
    const uint64_t since_us = (uint64_t)local_us - (uint64_t)(TIMESTAMP_MIN - 365 * US_PER_DAY);
    return (int64_t)(since_us / (uint64_t)period_us);
}

/* `moment` is any of the period. */
static Status period_text(FnCtx *fx, PeriodFormat *f, int64_t period, int64_t moment, Arena *heap, StrView *out)
{
    const size_t at = (size_t)period % KEPT_TEXTS;
    KeptText *kept = &f->kept->texts[at];
    if (kept->period == period && kept->text.len <= STRVIEW_INLINE) {
        *out = kept->text;
        return ST_OK;
    }
    Str text = strview_str(&kept->text);
    if (kept->period != period) {
        strbuf_reset(&f->text);
        TRY(to_char_row(fx, f->type, &moment, f->template, &f->text));
        text = strbuf_str(&f->text);
        if (text.len > 0 && text.len <= KEPT_TEXT_BYTES) {
            memcpy(f->kept->bytes[at], text.p, text.len);
            *kept = (KeptText){period, strview_make(f->kept->bytes[at], (uint32_t)text.len)};
        }
    }
    return heap_str(heap, text.p, text.len, out) ? ST_OK : ctx_nomem(fx->cx, text.len);
}

static Status format_periods(FnCtx *fx, PeriodFormat *f, const Vector *moments, const uint16_t *sel, uint32_t n,
                             Vector *out)
{
    int64_t last_period = 0;
    StrView text = {0};
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const int64_t moment = ((const int64_t *)moments->data)[row & vec_mask(moments)];
        int64_t local = moment;
        fx->error_row = row;
        if (!timestamp_is_finite(moment)) {
            vec_set_null(out, row);
            continue;
        }
        if (f->type == OID_TIMESTAMPTZ) {
            int32_t east_s = 0;
            const char *zone = NULL;
            TRY(utc_to_local(fx->cx->err, fx->facts->timezone, moment, &local, &east_s, &zone));
        }
        const int64_t period = period_number(local, f->period_us);
        TRY(period != last_period ? period_text(fx, f, period, moment, &out->heap, &text) : ST_OK);
        last_period = period;
        ((StrView *)out->data)[row] = text;
    }
    return ST_OK;
}

KERNEL_FN(k_timestamp_to_char)
{
    const bool has_many = fx->site != NULL && n >= KEEP_FROM_ROWS && args[1]->kind == VEC_CONSTANT;
    const Str picture = has_many ? strview_str(args[1]->data) : (Str){0};
    if (picture.len == 0 || picture.len > KEPT_PICTURE_BYTES) {
        return format_rows(fx, args, sel, n, out);
    }
    const ArenaMark mark = arena_mark(fx->arena);
    PeriodFormat f = {.type = fn_arg_type(fx->call, 0)->oid};
    fx->error_row = sel_row(sel, 0);
    TRY(date_template_parse(fx, picture, &f.template));
    f.period_us = template_period_us(f.template);
    f.kept = f.period_us > 0 ? kept_texts_of(fx, picture) : NULL;
    strbuf_init(&f.text, fx->cx->budget);
    const Status st = f.kept != NULL ? format_periods(fx, &f, args[0], sel, n, out) : format_rows(fx, args, sel, n, out);
    strbuf_done(&f.text);
    arena_rewind(fx->arena, mark);
    return st;
}

KERNEL_LIST(template_date_kernel_list, K("timestamp_to_char", k_timestamp_to_char, KERNEL_SITE | FN_READS_SETTINGS),
            K("timestamptz_to_char", k_timestamp_to_char, KERNEL_SITE | FN_READS_SETTINGS),
            K("interval_to_char", format_rows, FN_READS_SETTINGS))
