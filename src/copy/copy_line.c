/*
 * copy/copy_line.c: lines of COPY's text and CSV formats, and their fields (CopyReadLineText, CopyReadAttributes...).
 *
 * Lines end with LF, CR or CR LF, whichever ends the first one; the others must then be escaped or quoted. In text a backslash makes the
 * next byte data, whatever it is; in CSV line ends within quotes are data. "\." (CSV: alone on its line) ends the data.
 */
#include "copy/copy_int.h"

/* Bit 7 of each byte of the word that is `c`. */
static inline uint64_t bytes_equal(uint64_t word, char c)
{
    const uint64_t low7 = UINT64_C(0x7f7f7f7f7f7f7f7f);
    uint64_t x = word ^ (low7 / 0x7f * (uint8_t)c);
    return ~(((x & low7) + low7) | x | low7);
}

/* ---- ends of lines ---- */

static Status stray(CopyLines *l, const char *what, const char *escape)
{
    bool csv = l->o->format == COPY_CSV;
    Status st = err_set(l->err, ST_BAD_COPY_FILE_FORMAT, "%s %s found in data", csv ? "unquoted" : "literal", what);
    if (csv) {
        err_hint(l->err, "Use quoted CSV field to represent %s.", what);
    } else {
        err_hint(l->err, "Use \"%s\" to represent %s.", escape, what);
    }
    return st;
}

/* At a CR or LF that is no data: settles how lines end. *out_end: bytes of the line end; 0: more bytes are needed. */
static Status end_of_line(CopyLines *l, const char *p, size_t len, bool last, size_t *out_end)
{
    *out_end = 1;
    if (p[0] == '\n') {
        if (l->eol == COPY_EOL_CR || l->eol == COPY_EOL_CRLF) {
            return stray(l, "newline", "\\n");
        }
        l->eol = COPY_EOL_LF;
        return ST_OK;
    }
    if (l->eol == COPY_EOL_LF) {
        return stray(l, "carriage return", "\\r");
    }
    if (l->eol == COPY_EOL_CR) {
        return ST_OK;
    }
    if (len < 2 && !last) {
        *out_end = 0;
        return ST_OK;
    }
    if (len >= 2 && p[1] == '\n') {
        l->eol = COPY_EOL_CRLF;
        *out_end = 2;
        return ST_OK;
    }
    if (l->eol == COPY_EOL_CRLF) {
        return stray(l, "carriage return", "\\r");
    }
    l->eol = COPY_EOL_CR;
    return ST_OK;
}

typedef enum Marker { MARKER_NONE, MARKER_END, MARKER_MORE } Marker;

/* Behind "\.": the data end here if the line does. CSV: otherwise it is data. */
static Status end_marker(CopyLines *l, const char *p, size_t len, bool last, Marker *out)
{
    bool csv = l->o->format == COPY_CSV;
    size_t want = l->eol == COPY_EOL_CRLF ? 2 : 1;
    *out = MARKER_MORE;
    if (len < want && !last) {
        return ST_OK;
    }
    *out = MARKER_NONE;
    bool ends = len > 0 && (p[0] == '\r' || p[0] == '\n');
    if (!ends) {
        return csv ? ST_OK : err_set(l->err, ST_BAD_COPY_FILE_FORMAT, "end-of-copy marker corrupt");
    }
    bool fits = l->eol == COPY_EOL_CRLF ? len >= 2 && p[0] == '\r' && p[1] == '\n'
                : l->eol == COPY_EOL_LF ? p[0] == '\n'
                : l->eol == COPY_EOL_CR ? p[0] == '\r'
                                        : true;
    if (!fits) {
        return csv ? ST_OK
                   : err_set(l->err, ST_BAD_COPY_FILE_FORMAT,
                             "end-of-copy marker does not match previous newline style");
    }
    *out = MARKER_END;
    return ST_OK;
}

/* The next byte that means something in text: CR, LF or backslash; `len` when there is none. */
static size_t next_special(const char *p, size_t at, size_t len)
{
    const char *lf = memchr(p + at, '\n', len - at);
    size_t end = lf != NULL ? (size_t)(lf - p) : len;
    const char *backslash = memchr(p + at, '\\', end - at);
    end = backslash != NULL ? (size_t)(backslash - p) : end;
    const char *cr = memchr(p + at, '\r', end - at);
    return cr != NULL ? (size_t)(cr - p) : end;
}

/* Passes over bytes that change nothing in the scan of a CSV line, but not over the last one. */
static size_t skip_ordinary(const CopyOptions *o, const char *p, size_t at, size_t len)
{
    for (; len - at > 8; at += 8) {
        const uint64_t word = load_u64(p + at);
        const uint64_t found = bytes_equal(word, o->quote) | bytes_equal(word, o->escape) | bytes_equal(word, '\n') |
                               bytes_equal(word, '\r');
        if (found != 0) {
            return at + (size_t)__builtin_ctzll(found) / 8;
        }
    }
    return at;
}

/* CSV: likewise outside of quotes, whose state it keeps. A backslash counts at the start of a line only. */
static size_t next_special_csv(CopyLines *l, const char *p, size_t len)
{
    CopyScan *s = &l->scan;
    char quote = l->o->quote, escape = l->o->escape == quote ? '\0' : l->o->escape;
    char counted = l->eol == COPY_EOL_LF ? '\n' : '\r';
    for (size_t i = s->at; i < len; i++) {
        if (i > 0 && !s->after_escape) {
            i = skip_ordinary(l->o, p, i, len);
        }
        char c = p[i];
        if (s->in_quote && escape != '\0' && c == escape) {
            s->after_escape = !s->after_escape;
        }
        if (c == quote && !s->after_escape) {
            s->in_quote = !s->in_quote;
        }
        if (c != escape || escape == '\0') {
            s->after_escape = false;
        }
        if (s->in_quote) {
            l->number += c == counted;
        } else if (c == '\n' || c == '\r' || (c == '\\' && i == 0)) {
            return i;
        }
    }
    return len;
}

Status copy_line_end(CopyLines *l, const char *p, size_t len, bool last, size_t *out_len, size_t *out_next)
{
    CopyScan *s = &l->scan;
    bool csv = l->o->format == COPY_CSV;
    for (;;) {
        s->at = csv ? next_special_csv(l, p, len) : next_special(p, s->at, len);
        if (s->at == len) {
            *out_len = *out_next = len;
            return last ? ST_OK : ST_WOULD_BLOCK;
        }
        const char *at = p + s->at;
        size_t left = len - s->at, end;
        if (*at != '\\') {
            TRY(end_of_line(l, at, left, last, &end));
            *out_len = s->at;
            *out_next = s->at + end;
            return end > 0 ? ST_OK : ST_WOULD_BLOCK;
        }
        if (left == 1 && !last) {
            return ST_WOULD_BLOCK;
        }
        if (left > 1 && at[1] == '.') {
            Marker marker;
            TRY(end_marker(l, at + 2, left - 2, last, &marker));
            if (marker == MARKER_MORE) {
                return ST_WOULD_BLOCK;
            }
            if (marker == MARKER_END) {
                l->ended = true;
                *out_len = s->at;
                *out_next = len;
                return ST_OK;
            }
        }
        s->has_backslash = true;
        s->at += csv || left == 1 ? 1 : 2;
    }
}

/* ---- fields of text ---- */

static int hex_digit(char c)
{
    return c >= '0' && c <= '9'   ? c - '0'
           : c >= 'a' && c <= 'f' ? c - 'a' + 10
           : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                  : -1;
}

/* One escape; p[0] is what stands behind the backslash. Returns the bytes used. */
static size_t unescape(const char *p, size_t len, char *out)
{
    static const char from[] = "bfnrtv", to[] = "\b\f\n\r\t\v";
    const char *letter = p[0] != '\0' ? strchr(from, p[0]) : NULL;
    if (letter != NULL) {
        *out = to[letter - from];
        return 1;
    }
    if (p[0] >= '0' && p[0] <= '7') {
        unsigned v = 0;
        size_t n = 0;
        for (; n < 3 && n < len && p[n] >= '0' && p[n] <= '7'; n++) {
            v = v * 8 + (unsigned)(p[n] - '0');
        }
        *out = (char)(v & 0xff);
        return n;
    }
    if (p[0] == 'x' && len > 1 && hex_digit(p[1]) >= 0) {
        int v = hex_digit(p[1]);
        bool two = len > 2 && hex_digit(p[2]) >= 0;
        *out = (char)(two ? v * 16 + hex_digit(p[2]) : v);
        return two ? 3 : 2;
    }
    *out = p[0];
    return 1;
}

/* The markers of NULL and DEFAULT count only as they are written. */
static Str field_text(const CopyOptions *o, Str written, Str text)
{
    return str_eq(written, o->null) ? (Str){0} : o->marker.p != NULL && str_eq(written, o->marker) ? o->marker : text;
}

static uint32_t escaped_fields(const CopyOptions *o, Str line, char *scratch, CopyField *fields, uint32_t max)
{
    uint32_t n = 0;
    size_t at = 0;
    for (;;) {
        size_t start = at;
        char *begin = scratch;
        while (at < line.len && line.p[at] != o->delimiter) {
            char c = line.p[at++];
            if (c == '\\' && at < line.len) {
                const size_t used = unescape(line.p + at, line.len - at, &c);
                at += used;
                if (UNLIKELY(o->database_encoding != NULL) && used > 1) { /* a byte in digits */
                    scratch += byte_encoding_decode(o->database_encoding, (Str){&c, 1}, scratch);
                    continue;
                }
            }
            *scratch++ = c;
        }
        if (n < max) {
            fields[n].text = field_text(o, (Str){line.p + start, at - start}, (Str){begin, (size_t)(scratch - begin)});
        }
        n++;
        if (at == line.len) {
            return n;
        }
        at++;
    }
}

/* Bit i: byte i of the word is `c`. */
static inline uint64_t places_of(uint64_t word, char c)
{
    return (bytes_equal(word, c) >> 7) * UINT64_C(0x0102040810204080) >> 56;
}

/* Bit i: a field ends at p[i], for the first 64 of the line's `left` bytes. The line ends like a field. */
static inline uint64_t field_ends(const char *p, size_t left, char delimiter)
{
    const size_t n = left < 64 ? left : 64;
    uint64_t ends = 0;
    size_t at = 0;
    for (; at + 8 <= n; at += 8) {
        ends |= places_of(load_u64(p + at), delimiter) << at;
    }
    if (left < 64) {
        const uint64_t last = UINT64_C(1) << left;
        ends = ((ends | places_of(load_few(p + at, left - at), delimiter) << at) & (last - 1)) | last;
    }
    return ends;
}

/* Fields are mostly short, so the ends of many are found without a branch that depends on them. */
static uint32_t plain_fields(const CopyOptions *o, Str line, CopyField *fields, uint32_t max)
{
    const Str null = o->null;
    const char delimiter = o->delimiter;
    size_t from = 0;
    uint32_t n = 0;
    for (size_t at = 0; at <= line.len; at += 64) {
        for (uint64_t ends = field_ends(line.p + at, line.len - at, delimiter); ends != 0; ends &= ends - 1, n++) {
            const size_t end = at + (size_t)__builtin_ctzll(ends);
            const Str text = {line.p + from, end - from};
            if (n < max) {
                const bool may_be_null = text.len == 0 || null.len == 0 || text.p[0] == null.p[0];
                fields[n].text = may_be_null && str_eq(text, null) ? (Str){0} : text;
            }
            from = end + 1;
        }
    }
    return n;
}

/* ---- fields of CSV ---- */

/* From p[at], an opening quote's successor, to behind the closing one. */
static size_t quoted(const CopyOptions *o, Str line, size_t at, char **io_out, bool *out_unterminated)
{
    while (at < line.len) {
        char c = line.p[at++];
        if (c == o->escape && at < line.len && (line.p[at] == o->escape || line.p[at] == o->quote)) {
            *(*io_out)++ = line.p[at++];
        } else if (c == o->quote) {
            return at;
        } else {
            *(*io_out)++ = c;
        }
    }
    *out_unterminated = true;
    return at;
}

static uint32_t csv_fields(const CopyOptions *o, Str line, char *scratch, CopyField *fields, uint32_t max,
                           bool *out_unterminated)
{
    uint32_t n = 0;
    size_t at = 0;
    for (;;) {
        size_t start = at;
        char *begin = scratch;
        bool has_quote = false;
        while (at < line.len && line.p[at] != o->delimiter) {
            char c = line.p[at++];
            if (c == o->quote) {
                has_quote = true;
                at = quoted(o, line, at, &scratch, out_unterminated);
            } else {
                *scratch++ = c;
            }
        }
        if (n < max) {
            const Str text = {begin, (size_t)(scratch - begin)};
            fields[n].text = has_quote ? text : field_text(o, (Str){line.p + start, at - start}, text);
        }
        n++;
        if (at >= line.len) {
            return n;
        }
        at++;
    }
}

uint32_t copy_line_fields(const CopyLines *l, Str line, bool has_backslash, char *scratch, CopyField *fields,
                          uint32_t max, bool *out_unterminated)
{
    *out_unterminated = false;
    if (l->o->format == COPY_CSV) {
        const bool is_plain = line.len > 0 && l->o->marker.p == NULL && memchr(line.p, l->o->quote, line.len) == NULL;
        return is_plain ? plain_fields(l->o, line, fields, max)
                        : csv_fields(l->o, line, scratch, fields, max, out_unterminated);
    }
    return has_backslash || l->o->marker.p != NULL ? escaped_fields(l->o, line, scratch, fields, max)
                                                   : plain_fields(l->o, line, fields, max);
}
