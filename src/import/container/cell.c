/*
 * import/container/cell.c: a cell's value as text. A workbook stores a date as a number of days, and only the cell's
 * format tells that it is one.
 */
#include <inttypes.h>
#include <math.h>

#include "import/container/workbook.h"
#include "types/datetime/datetime.h"
#include "types/io.h"
#include "types/text/text_format.h"

/* ---- formats ---- */

/* Those from 27 on belong to the locales of East Asia and Thailand. */
CellStyle style_of_built_in(uint32_t id)
{
    static const struct {
        uint8_t first, last, shows;
    } ranges[] = {{14, 17, SHOWS_DATE},  {18, 21, SHOWS_CLOCK}, {22, 22, SHOWS_DATE | SHOWS_CLOCK},
                  {32, 33, SHOWS_CLOCK}, {27, 36, SHOWS_DATE},  {46, 46, SHOWS_DURATION},
                  {45, 47, SHOWS_CLOCK}, {50, 58, SHOWS_DATE},  {79, 79, SHOWS_DURATION},
                  {75, 80, SHOWS_CLOCK}, {71, 81, SHOWS_DATE}};
    for (size_t i = 0; i < ARRAY_LEN(ranges); i++) {
        if (id >= ranges[i].first && id <= ranges[i].last) {
            return (CellStyle){.shows = ranges[i].shows};
        }
    }
    return (CellStyle){0};
}

/* The position of the next `mark` behind `at`, or the end. */
static size_t closing(Str code, size_t at, char mark)
{
    const char *end = memchr(code.p + at + 1, mark, code.len - at - 1);
    return end != NULL ? (size_t)(end - code.p) : code.len;
}

/* [h] and [mm] count elapsed time. Other brackets hold a colour, a condition or a locale. */
static bool is_elapsed(Str inner)
{
    return inner.len > 0 && inner.len <= 2 && strchr("hmsHMS", inner.p[0]) != NULL &&
           inner.p[inner.len - 1] == inner.p[0];
}

/* Takes a character, an escaped one, or all in quotes or brackets. *out_inner is what follows the first character. */
static char take_token(Str *io, Str *out_inner)
{
    const char c = io->p[0];
    const bool is_enclosed = c == '"' || c == '[';
    const size_t end = is_enclosed                                ? closing(*io, 0, c == '"' ? '"' : ']')
                       : io->len > 1 && strchr("\\_*", c) != NULL ? 2
                                                                  : 1;
    const size_t len = end + (is_enclosed && end < io->len);
    *out_inner = (Str){io->p + 1, end - 1};
    *io = (Str){io->p + len, io->len - len};
    return c;
}

/* A code has zeros and separators. With a unit or a currency, the number is an amount. */
static bool fits_code(char c, Str inner)
{
    if (c == '[') {
        return inner.len < 2 || inner.p[0] != '$' || inner.p[1] == '-';
    }
    for (size_t i = 0; (c == '"' || c == '\\') && i < inner.len; i++) {
        if (strchr("- ()./", inner.p[i]) == NULL) {
            return false;
        }
    }
    return strchr("0- ()\"\\_*", c) != NULL;
}

static void read_condition(Str text, struct FormatCondition *io)
{
    uint8_t holds = 0;
    for (; text.len > 0 && strchr("<=>", text.p[0]) != NULL; text = (Str){text.p + 1, text.len - 1}) {
        holds |= text.p[0] == '<' ? IF_LESS : text.p[0] == '=' ? IF_EQUAL : IF_GREATER;
    }
    if (holds != 0 && float8_parse(NULL, text, &io->bound) == ST_OK) {
        io->holds = holds;
    }
}

/* Reads up to a semicolon. Returns false if the section does not show the number at all. */
static bool take_section(Str *io, struct FormatCondition *out)
{
    uint8_t shows = 0;
    size_t zeros = 0;
    bool has_m = false, has_digits = false, is_code = true, is_general = false;
    Str inner;
    for (char c; io->len > 0 && (c = take_token(io, &inner)) != ';';) {
        has_digits |= strchr("0#?", c) != NULL && shows == 0; /* behind seconds they are their decimals */
        has_digits |= c == '#' || (c == '0' && io->len > 0 && io->p[0] == '.');
        zeros += c == '0';
        has_m |= c == 'm' || c == 'M';
        is_general |= c == 'g' || c == 'G';
        is_code &= fits_code(c, inner);
        shows |= strchr("ydYD", c) != NULL ? SHOWS_DATE : strchr("hsHS", c) != NULL ? SHOWS_CLOCK : 0;
        if (c == '[') {
            shows |= is_elapsed(inner) ? SHOWS_DURATION : 0;
            read_condition(inner, out);
        }
    }
    /* Letters beside digits are a unit without its quotes, as in 0.00 USD. */
    out->style = has_digits ? (CellStyle){.digits = is_code && zeros > 1 && zeros <= UINT8_MAX ? (uint8_t)zeros : 0}
                            : (CellStyle){.shows = shows == 0 && has_m ? SHOWS_DATE : shows};
    return has_digits || is_general || out->style.shows != 0;
}

/* Sections that hide the number, and those for negative numbers and zero, do not change what kind of value it is. */
CellFormat format_of_code(Str code)
{
    CellFormat format = {0};
    for (size_t i = 0; i <= FORMAT_CONDITIONS; i++) {
        struct FormatCondition section = {0};
        if (take_section(&code, &section)) {
            format.otherwise = section.style;
            if (section.holds == 0 || i == FORMAT_CONDITIONS) {
                break;
            }
            format.conditions[i] = section;
        }
    }
    return format;
}

static CellStyle style_of_number(const CellFormat *format, Str text)
{
    double x = 0;
    for (const struct FormatCondition *c = format->conditions; c < format->conditions + FORMAT_CONDITIONS; c++) {
        if (c->holds != 0 && float8_parse(NULL, text, &x) == ST_OK &&
            (c->holds & (x < c->bound   ? IF_LESS
                         : x > c->bound ? IF_GREATER
                                        : IF_EQUAL)) != 0) {
            return c->style;
        }
    }
    return format->otherwise;
}

/* ---- strings ---- */

enum { ESCAPE_BYTES = sizeof "_x000D_" - 1, HIGH_SURROGATE = 0xD800, LOW_SURROGATE = 0xDC00, SURROGATE_MASK = 0xFC00 };

/* The UTF-16 unit of an escape at that position (ECMA-376, ST_Xstring), or 0. */
static uint32_t escaped_unit(Str text, size_t at)
{
    uint32_t unit = 0;
    if (at + ESCAPE_BYTES > text.len || memcmp(text.p + at, "_x", 2) != 0 || text.p[at + ESCAPE_BYTES - 1] != '_') {
        return 0;
    }
    for (size_t i = at + 2; i < at + ESCAPE_BYTES - 1; i++) {
        if (hex_digit(text.p[i]) < 0) {
            return 0;
        }
        unit = unit * 16 + (uint32_t)hex_digit(text.p[i]);
    }
    return unit;
}

/* Takes a byte or an escaped character, and returns its length in `out`. A zero or half a pair stays as written. */
static unsigned take_character(Str text, size_t *io_at, char out[4])
{
    const uint32_t unit = escaped_unit(text, *io_at);
    const uint32_t low = (unit & SURROGATE_MASK) == HIGH_SURROGATE ? escaped_unit(text, *io_at + ESCAPE_BYTES) : 0;
    const bool is_pair = (low & SURROGATE_MASK) == LOW_SURROGATE;
    const uint32_t c = is_pair ? 0x10000 + ((unit - HIGH_SURROGATE) << 10) + (low - LOW_SURROGATE) : unit;
    const unsigned len = c != 0 ? utf8_encode(c, out) : 0;
    if (len == 0) {
        out[0] = text.p[(*io_at)++];
        return 1;
    }
    *io_at += is_pair ? 2 * ESCAPE_BYTES : ESCAPE_BYTES;
    return len;
}

void cell_put_string(Str text, StrBuf *out)
{
    size_t begin = 0;
    strbuf_putc(out, '"');
    for (size_t i = 0, next = 0; i < text.len; i = next) {
        char c[4];
        const unsigned len = take_character(text, &next, c);
        const bool is_special = c[0] == '"' || c[0] == '\\' || c[0] == '\n' || c[0] == '\r';
        if (is_special || next > i + 1) {
            c[0] = (char)(c[0] == '\n' ? 'n' : c[0] == '\r' ? 'r' : c[0]);
            strbuf_append(out, text.p + begin, i - begin);
            strbuf_append(out, "\\", is_special);
            strbuf_append(out, c, len);
            begin = next;
        }
    }
    strbuf_append(out, text.p + begin, text.len - begin);
    strbuf_putc(out, '"');
}

/* ---- numbers ---- */

enum { MS_PER_DAY = 86400000, DAYS_UNTIL_10000 = 2958466, DAYS_UNTIL_YEAR_100 = -657434, FALSE_LEAP_DAY = 60 };

static void put_clock(int64_t ms, StrBuf *out)
{
    strbuf_printf(out, "%02" PRId64 ":%02d:%02d", ms / 3600000, (int)(ms / 60000 % 60), (int)(ms / 1000 % 60));
    if (ms % 1000 != 0) {
        strbuf_printf(out, ".%03d", (int)(ms % 1000));
    }
}

/* Excel takes 1900 for a leap year. Days before that year come from programs that do not. */
static void put_day(int days, bool counts_from_1904, StrBuf *out)
{
    int year = 1900, month = 2, day = 29;
    if (counts_from_1904) {
        julian_to_date(date_to_julian(1904, 1, 1) + days, &year, &month, &day);
    } else if (days != FALSE_LEAP_DAY) {
        julian_to_date(date_to_julian(1899, 12, 30) + days + (days > 0 && days < FALSE_LEAP_DAY), &year, &month, &day);
    }
    strbuf_printf(out, "%04d-%02d-%02d", year, month, day);
}

/* A time of day is written also where the format hides it. */
static void put_moment(double days, uint8_t shows, bool counts_from_1904, StrBuf *out)
{
    const int64_t ms = llround(days * MS_PER_DAY), clock_ms = (ms % MS_PER_DAY + MS_PER_DAY) % MS_PER_DAY;
    strbuf_putc(out, '"');
    if ((shows & SHOWS_DURATION) != 0 || (shows == SHOWS_CLOCK && days < FALSE_LEAP_DAY)) {
        strbuf_append(out, "-", ms < 0);
        put_clock(ms < 0 ? -ms : ms, out);
    } else {
        put_day((int)((ms - clock_ms) / MS_PER_DAY), counts_from_1904, out);
        if (clock_ms != 0 || (shows & SHOWS_CLOCK) != 0) {
            strbuf_putc(out, ' ');
            put_clock(clock_ms, out);
        }
    }
    strbuf_putc(out, '"');
}

/* Excel writes 1.1 as 1.1000000000000001, so a number gets the fewest digits that are the same double. */
bool cell_put_number(Str text, const CellFormat *format, bool counts_from_1904, StrBuf *out)
{
    const CellStyle style = style_of_number(format, text);
    char digits[FLOAT_TEXT_BYTES];
    int64_t integer = 0;
    double x = 0;
    if (style.shows == 0 && int_parse(NULL, text, INT64_MIN, INT64_MAX, "bigint", &integer) == ST_OK) {
        if (style.digits > 0) {
            strbuf_printf(out, "\"%.*" PRId64 "\"", style.digits, integer);
        } else {
            strbuf_append(out, digits, int8_text(integer, digits));
        }
    } else if (float8_parse(NULL, text, &x) != ST_OK) {
        return false;
    } else if (style.shows != 0 && x >= DAYS_UNTIL_YEAR_100 && x < DAYS_UNTIL_10000) {
        put_moment(x, style.shows, counts_from_1904, out);
    } else {
        strbuf_append(out, digits, float8_text(x, 1, digits));
    }
    return true;
}
