/*
 * storage/archive/text.c: positions and times as text.
 */
#include "storage/archive/text.h"

#include <stdio.h>
#include <time.h>

enum { US_PER_SECOND = 1000000 };

bool hex_parse(Str text, uint64_t *out_value)
{
    uint64_t value = 0;
    if (text.len == 0 || text.len > 16) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        const int lower = text.p[i] | 0x20;
        if (!ascii_digit(text.p[i]) && (lower < 'a' || lower > 'f')) {
            return false;
        }
        value = value << 4 | (uint64_t)(ascii_digit(text.p[i]) ? text.p[i] - '0' : lower - 'a' + 10);
    }
    *out_value = value;
    return true;
}

ShortText position_text(Lsn lsn)
{
    ShortText t;
    (void)snprintf(t.text, sizeof t.text, "%X/%X", (unsigned)(lsn.v >> 32), (unsigned)lsn.v);
    return t;
}

bool position_parse(Str text, Lsn *out_lsn)
{
    uint64_t high, low;
    const char *slash = text.len > 0 ? memchr(text.p, '/', text.len) : NULL;
    if (slash == NULL) {
        return false;
    }
    const size_t before = (size_t)(slash - text.p);
    if (!hex_parse((Str){text.p, before}, &high) || !hex_parse((Str){slash + 1, text.len - before - 1}, &low) ||
        high > UINT32_MAX || low > UINT32_MAX) {
        return false;
    }
    out_lsn->v = high << 32 | low;
    return true;
}

ShortText moment_text(int64_t us)
{
    ShortText t;
    struct tm fields = {0};
    const int64_t fraction = (us % US_PER_SECOND + US_PER_SECOND) % US_PER_SECOND;
    const time_t seconds = (time_t)(us / US_PER_SECOND - (us % US_PER_SECOND < 0));
    (void)gmtime_r(&seconds, &fields);
    const size_t len = strftime(t.text, sizeof t.text, "%Y-%m-%d %H:%M:%S", &fields);
    (void)snprintf(t.text + len, sizeof t.text - len, ".%06d+00", (int)fraction);
    return t;
}

static int number_at(Str text, size_t at, size_t digits)
{
    int value = 0;
    for (size_t i = at; i < at + digits; i++) {
        value = value * 10 + (text.p[i] - '0');
    }
    return value;
}

bool moment_parse(Str text, int64_t *out_us)
{
    static const char form[] = "9999-99-99 99:99:99.999999+00";
    if (text.len != sizeof form - 1) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        if (form[i] == '9' ? !ascii_digit(text.p[i]) : text.p[i] != form[i]) {
            return false;
        }
    }
    struct tm fields = {.tm_year = number_at(text, 0, 4) - 1900,
                        .tm_mon = number_at(text, 5, 2) - 1,
                        .tm_mday = number_at(text, 8, 2),
                        .tm_hour = number_at(text, 11, 2),
                        .tm_min = number_at(text, 14, 2),
                        .tm_sec = number_at(text, 17, 2)};
    *out_us = (int64_t)timegm(&fields) * US_PER_SECOND + number_at(text, 20, 6);
    return true;
}
