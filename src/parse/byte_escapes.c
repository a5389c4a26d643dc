/*
 * parse/byte_escapes.c: see byte_escapes.h. A malformed escape is left for PostgreSQL's scanner to report.
 */
#include "parse/byte_escapes.h"

#include "base/try.h"
#include "parse/scan.h"

enum { BYTE_ESCAPE_LENGTH = 4, FIRST_SURROGATE = 0xd800, FIRST_LOW_SURROGATE = 0xdc00, LAST_POINT = 0x10ffff };

typedef struct Resolver {
    Ctx *cx;
    const ByteEncoding *encoding;
    Str text;
    char *copy;    /* NULL until the first escape for a byte */
    uint32_t high; /* the first half of a surrogate pair; 0 = none is open */
} Resolver;

/* Reads exactly `digits` digits at token[at]. */
static bool read_number(Str token, size_t at, size_t digits, uint32_t base, uint32_t *out_value)
{
    uint32_t value = 0;
    for (size_t i = at; i < at + digits; i++) {
        const int c = i < token.len ? token.p[i] : 0;
        const int letter = (c | 0x20) - 'a';
        const uint32_t digit = c >= '0' && c <= '9' ? (uint32_t)(c - '0') : letter >= 0 ? (uint32_t)letter + 10 : base;
        if (digit >= base) {
            return false;
        }
        value = value * base + digit;
    }
    *out_value = value;
    return true;
}

static Status check_point(Resolver *r, uint32_t point)
{
    const uint32_t high = r->high;
    r->high = point >> 10 == FIRST_SURROGATE >> 10 ? point : 0;
    if (point >> 10 == FIRST_LOW_SURROGATE >> 10 && high != 0) {
        point = 0x10000 + ((high - FIRST_SURROGATE) << 10) + (point - FIRST_LOW_SURROGATE);
    }
    const bool is_character = point <= LAST_POINT && point >> 11 != FIRST_SURROGATE >> 11;
    return is_character ? byte_encoding_check_escape(r->encoding, point, r->cx->err) : ST_OK;
}

/* ---- U&'' and U&"" ---- */

/* `after` stands behind the token. */
static char escape_character(Scanner after)
{
    const ScanToken word = scan_next(&after);
    if (word.kind != SCAN_IDENT || !str_eq_ascii_nocase((Str){after.text + word.begin, word.len}, STR_LIT("uescape"))) {
        return '\\';
    }
    const ScanToken given = scan_next(&after);
    return given.len >= sizeof "'x'" - 1 ? after.text[given.begin + given.len - 2] : '\\';
}

static Status check_unicode_token(Resolver *r, Str token, char escape)
{
    for (size_t i = sizeof "U&'" - 1; i + 1 < token.len; i++) {
        uint32_t point = 0;
        if (token.p[i] != escape || token.p[++i] == escape) {
            continue;
        }
        if (token.p[i] == '+' ? read_number(token, i + 1, 6, 16, &point) : read_number(token, i, 4, 16, &point)) {
            TRY(check_point(r, point));
        }
    }
    return ST_OK;
}

/* ---- E'' ---- */

/* Returns the byte of the escape that begins at token[at], or 0 unless it is one for a byte beyond ASCII. */
static uint8_t high_byte_at(Str token, size_t at)
{
    uint32_t value = 0;
    const bool is_byte =
        token.p[at + 1] == 'x' ? read_number(token, at + 2, 2, 16, &value) : read_number(token, at + 1, 3, 8, &value);
    return is_byte && (value & 0x80) != 0 ? (uint8_t)value : 0;
}

static Status resolve_escape_string(Resolver *r, size_t begin, Str token)
{
    size_t saved = 0;
    bool is_escaped = false; /* the byte before is a backslash that begins an escape */
    for (size_t i = 0; i < token.len; i++) {
        uint32_t point = 0;
        const char c = token.p[i];
        const bool begins_escape = c == '\\' && !is_escaped && i + 1 < token.len;
        const uint8_t byte = begins_escape ? high_byte_at(token, i) : 0;
        if (is_escaped && (c | 0x20) == 'u' && read_number(token, i + 1, c == 'u' ? 4 : 8, 16, &point)) {
            TRY(check_point(r, point));
        }
        is_escaped = begins_escape && byte == 0;
        if (byte == 0) {
            if (saved > 0) {
                r->copy[begin + i - saved] = c;
            }
            continue;
        }
        if (r->copy == NULL) {
            r->copy = arena_strndup(r->cx->arena, r->text.p, r->text.len);
        }
        if (r->copy == NULL) {
            return ctx_nomem(r->cx, r->text.len);
        }
        const Str one = {(const char *)&byte, 1};
        saved += BYTE_ESCAPE_LENGTH - byte_encoding_decode(r->encoding, one, r->copy + begin + i - saved);
        i += BYTE_ESCAPE_LENGTH - 1;
    }
    if (saved > 0) {
        memset(r->copy + begin + token.len - saved, ' ', saved);
    }
    return ST_OK;
}

Status byte_escapes_resolve(Ctx *cx, const ByteEncoding *encoding, Str *io_text)
{
    STATIC_ASSERT((int)BYTE_ENCODING_GROWTH < (int)BYTE_ESCAPE_LENGTH, "a character fits where its escape was");
    Resolver r = {.cx = cx, .encoding = encoding, .text = *io_text};
    TRY(byte_encoding_check(encoding, r.text, cx->err));
    Scanner s = scan_begin(r.text.p, r.text.len);
    for (ScanToken t = scan_next(&s); t.kind != SCAN_END; t = scan_next(&s)) {
        const Str token = {r.text.p + t.begin, t.len};
        const int prefix = t.kind == SCAN_PREFIXED_STRING || t.kind == SCAN_QUOTED_IDENT ? token.p[0] | 0x20 : 0;
        r.high = 0;
        if (prefix == 'e') {
            TRY(resolve_escape_string(&r, t.begin, token));
        } else if (prefix == 'u') {
            TRY(check_unicode_token(&r, token, escape_character(s)));
        }
    }
    if (r.copy != NULL) {
        io_text->p = r.copy;
    }
    return ST_OK;
}
