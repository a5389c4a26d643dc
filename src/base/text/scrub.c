/*
 * base/text/scrub.c: see scrub.h.
 */
#include "base/text/scrub.h"

enum { CHAR_BYTES_MAX = 4 };

unsigned utf8_char_bytes(const char *p, size_t len)
{
    for (unsigned n = 1; n <= CHAR_BYTES_MAX && n <= len; n++) {
        if (utf8_valid(p, n, NULL)) {
            return n;
        }
    }
    return 0;
}

void utf8_scrub(char *p, size_t len)
{
    size_t bad = 0;
    for (size_t at = 0; !utf8_valid(p + at, len - at, &bad); at += bad + 1) {
        p[at + bad] = '?';
    }
}

void utf8_append_escaped(StrBuf *out, Str text)
{
    size_t bad = 0;
    while (!utf8_valid(text.p, text.len, &bad)) {
        strbuf_append(out, text.p, bad);
        strbuf_printf(out, "\\x%02X", (unsigned char)text.p[bad]);
        text = (Str){text.p + bad + 1, text.len - bad - 1};
    }
    strbuf_append(out, text.p, text.len);
}
