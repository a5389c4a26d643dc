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

CellStyle style_of_code(Str code)
{
    uint8_t shows = 0;
    size_t zeros = 0, i = 0;
    bool has_m = false, has_digits = false;
    for (; i < code.len && code.p[i] != ';'; i++) {
        const char c = code.p[i];
        const size_t first = i + 1;
        i = c == '"' ? closing(code, i, '"') : c == '[' ? closing(code, i, ']') : i + (strchr("\\_*", c) != NULL);
        has_digits |= strchr("0#?", c) != NULL && shows == 0; /* behind seconds they are their decimals */
        zeros += c == '0';
        has_m |= c == 'm' || c == 'M';
        shows |= strchr("ydYD", c) != NULL ? SHOWS_DATE : strchr("hsHS", c) != NULL ? SHOWS_CLOCK : 0;
        shows |= c == '[' && is_elapsed((Str){code.p + first, i - first}) ? SHOWS_DURATION : 0;
        has_digits |= c == '#' || (c == '0' && first < code.len && code.p[first] == '.');
    }
    if (has_digits) { /* Letters beside them are a unit without its quotes, as in 0.00 USD. */
        return (CellStyle){.digits = zeros == i && zeros > 1 && zeros <= UINT8_MAX ? (uint8_t)zeros : 0};
    }
    return (CellStyle){.shows = shows == 0 && has_m ? SHOWS_DATE : shows};
}

/* ---- strings ---- */

enum { ESCAPE_BYTES = sizeof "_x000D_" - 1 };

/* The character that an escape at the start of the text stands for, or 0. Writers escape controls and "_". */
static char escaped_character(const char *p, size_t len)
{
    if (len < ESCAPE_BYTES || memcmp(p, "_x00", 4) != 0 || p[6] != '_' || p[4] < '0' || p[4] > '7' ||
        hex_digit(p[5]) < 0) {
        return '\0';
    }
    return (char)(hex_digit(p[4]) * 16 + hex_digit(p[5]));
}

void cell_put_string(Str text, StrBuf *out)
{
    size_t begin = 0;
    strbuf_putc(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        const char escaped = escaped_character(text.p + i, text.len - i),
                   c = (char)(escaped != 0 ? escaped : text.p[i]);
        const bool is_special = c == '"' || c == '\\' || c == '\n' || c == '\r';
        if (is_special || escaped != 0) {
            strbuf_append(out, text.p + begin, i - begin);
            strbuf_append(out, "\\", is_special);
            strbuf_putc(out, (char)(c == '\n' ? 'n' : c == '\r' ? 'r' : c));
            i += escaped != 0 ? ESCAPE_BYTES - 1 : 0;
            begin = i + 1;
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
bool cell_put_number(Str text, CellStyle style, bool counts_from_1904, StrBuf *out)
{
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
