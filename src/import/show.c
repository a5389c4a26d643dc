/*
 * import/show.c: texts of the file in messages. A file may hold escape sequences, which a terminal must not obey.
 */
#include <stdio.h>

#include "base/minmax.h"
#include "import/input_int.h"

enum { PIECE_BYTES = 8 };

/* Control characters, and those that are invisible or reorder the text around them. */
static bool is_hidden(uint32_t c)
{
    return c < 0x20 || (c >= 0x7f && c <= 0x9f) || (c >= 0x2028 && c <= 0x202e) || (c >= 0x2066 && c <= 0x2069) ||
           c == 0xfeff;
}

/* Writes the first character of `text` as it is displayed, and returns its size in `text`. */
static size_t visible_piece(Str text, char out[PIECE_BYTES])
{
    size_t valid = MIN(text.len, 4);
    (void)utf8_valid(text.p, valid, &valid);
    if (valid == 0) {
        (void)snprintf(out, PIECE_BYTES, "\\x%02x", (uint8_t)text.p[0]);
        return 1;
    }
    unsigned bytes;
    uint32_t c = utf8_decode(text.p, valid, &bytes);
    if (c == '\n' || c == '\r' || c == '\t') {
        (void)snprintf(out, PIECE_BYTES, "\\%c", c == '\n' ? 'n' : c == '\r' ? 'r' : 't');
    } else if (is_hidden(c)) {
        (void)snprintf(out, PIECE_BYTES, c < 0x80 ? "\\x%02x" : "\\u%04x", (uint16_t)c);
    } else {
        memcpy(out, text.p, bytes);
        out[bytes] = '\0';
    }
    return bytes;
}

void import_put_visible(Str text, StrBuf *out)
{
    for (size_t at = 0; at < text.len;) {
        char piece[PIECE_BYTES];
        at += visible_piece((Str){text.p + at, text.len - at}, piece);
        strbuf_puts(out, piece);
    }
}

Shown import_show(Str text)
{
    Shown shown = {"\""};
    size_t at = 0, len = 1;
    while (at < text.len && at + 4 < SHOWN_BYTES) {
        at += visible_piece((Str){text.p + at, text.len - at}, shown.text + len);
        len += strlen(shown.text + len);
    }
    (void)snprintf(shown.text + len, sizeof shown.text - len, "%s\"", at < text.len ? "..." : "");
    return shown;
}
