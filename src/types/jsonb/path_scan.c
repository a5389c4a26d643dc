/*
 * types/jsonb/path_scan.c: the scanner of jsonpath. Numbers, strings and escapes follow ECMAScript.
 */
#include "types/jsonb/path_scan.h"

#include "types/text/database_bytes.h"

Status path_scan_error(const PathScanner *s, const char *what)
{
    Error *err = s->fx->cx->err;
    return s->source.len == 0 ? err_set(err, ST_SYNTAX_ERROR, "%s at end of jsonpath input", what)
                              : err_set(err, ST_SYNTAX_ERROR, "%s at or near \"%.*s\" of jsonpath input", what,
                                        (int)s->source.len, s->source.p);
}

static Status error_at(PathScanner *s, const char *from, const char *what)
{
    s->source = (Str){from, utf8_complete(from, (size_t)(s->p - from))};
    return path_scan_error(s, what);
}

static char ahead(const PathScanner *s, size_t n)
{
    return (size_t)(s->end - s->p) > n ? s->p[n] : '\0';
}

static bool is_word_char(char c)
{
    return strchr("?%$.[]{}()|&!=<>@#,*:-+/\\\" \t\n\r\f", c) == NULL;
}

static Status skip_space(PathScanner *s)
{
    for (;;) {
        while (s->p < s->end && strchr(" \t\n\r\f", *s->p) != NULL) {
            s->p++;
        }
        if (ahead(s, 0) != '/' || ahead(s, 1) != '*') {
            return ST_OK;
        }
        const char *close = memmem(s->p + 2, (size_t)(s->end - s->p - 2), "*/", 2);
        if (close == NULL) {
            return error_at(s, s->p, "unexpected end of comment");
        }
        s->p = close + 2;
    }
}

/* ---- escapes ---- */

/* Reads up to `most` hexadecimal digits. False: there are fewer than `least`. */
static bool read_hex(PathScanner *s, unsigned least, unsigned most, uint32_t *out_code)
{
    unsigned n = 0;
    for (*out_code = 0; n < most && hex_digit(ahead(s, 0)) >= 0; n++) {
        *out_code = *out_code << 4 | (uint32_t)hex_digit(*s->p++);
    }
    return n >= least;
}

/* \uXXXX or \u{X...}. */
static Status read_unit(PathScanner *s, uint32_t *out_code)
{
    const char *from = s->p;
    s->p += 2;
    const bool has_braces = ahead(s, 0) == '{';
    s->p += has_braces;
    if (!read_hex(s, has_braces ? 1 : 4, has_braces ? 6 : 4, out_code) || (has_braces && ahead(s, 0) != '}')) {
        return error_at(s, from, "invalid unicode sequence");
    }
    s->p += has_braces;
    return ST_OK;
}

static Status read_unicode(PathScanner *s, uint32_t *out_code)
{
    uint32_t low = 0;
    TRY(read_unit(s, out_code));
    if (*out_code >> 11 != 0xD800 >> 11) {
        return ST_OK;
    }
    TRY(*out_code < 0xDC00 && ahead(s, 0) == '\\' && ahead(s, 1) == 'u' ? read_unit(s, &low) : ST_OK);
    if (low >> 10 == 0xDC00 >> 10) {
        *out_code = 0x10000 + ((*out_code - 0xD800) << 10) + (low - 0xDC00);
        return ST_OK;
    }
    const Status st = err_set(s->fx->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type jsonpath");
    err_detail(s->fx->cx->err, low >> 10 == 0xD800 >> 10 ? "Unicode high surrogate must not follow a high surrogate."
                                                         : "Unicode low surrogate must follow a high surrogate.");
    return st;
}

static Status read_escape(PathScanner *s, StrBuf *out)
{
    static const char letters[] = "bfnrtv", meant[] = "\b\f\n\r\t\v";
    const char *from = s->p, kind = ahead(s, 1);
    Error *err = s->fx->cx->err;
    uint32_t code = 0;
    char bytes[4];
    if (kind == '\0') {
        s->p++;
        return error_at(s, from, "unexpected end after backslash");
    }
    if (kind == 'u') {
        TRY(read_unicode(s, &code));
    } else if (s->p += 2, kind != 'x') {
        const char *letter = strchr(letters, kind);
        strbuf_putc(out, letter != NULL ? meant[letter - letters] : kind);
        return ST_OK;
    } else if (!read_hex(s, 2, 2, &code)) {
        return error_at(s, from, "invalid hex character sequence");
    }
    if (code == 0) {
        const Status st = err_set(err, ST_UNTRANSLATABLE_CHARACTER, "unsupported Unicode escape sequence");
        err_detail(err, "\\u0000 cannot be converted to text.");
        return st;
    }
    TRY(byte_encoding_check_escape(fn_encoding(s->fx), code, err));
    const unsigned n = utf8_encode(code, bytes);
    strbuf_append(out, bytes, n);
    return n > 0 ? ST_OK : err_set(err, ST_SYNTAX_ERROR, "invalid Unicode code point");
}

/* ---- tokens ---- */

static Status collect_text(PathScanner *s, bool is_quoted, StrBuf *out)
{
    for (s->p += is_quoted; s->p < s->end && (*s->p == '\\' || (is_quoted ? *s->p != '"' : is_word_char(*s->p)));) {
        if (*s->p == '\\') {
            TRY(read_escape(s, out));
        } else {
            strbuf_putc(out, *s->p++);
        }
    }
    if (is_quoted && s->p == s->end) {
        return error_at(s, s->p, "unexpected end of quoted string");
    }
    s->p += is_quoted;
    s->text = (Str){out->failed ? NULL : arena_strndup(s->fx->arena, out->p, out->len), out->len};
    return s->text.p != NULL ? ctx_work(s->fx->cx, out->len) : ctx_nomem(s->fx->cx, out->len);
}

static Status read_text(PathScanner *s, PathToken token)
{
    StrBuf text;
    strbuf_init(&text, s->fx->cx->budget);
    s->token = token;
    const Status st = collect_text(s, ahead(s, 0) == '"', &text);
    strbuf_done(&text);
    return st;
}

static bool is_digit_of(char c, unsigned radix)
{
    return (unsigned)hex_digit(c) < radix;
}

/* An underscore may stand between two of them. */
static void skip_digits(PathScanner *s, unsigned radix)
{
    while (is_digit_of(ahead(s, 0), radix)) {
        s->p += ahead(s, 1) == '_' && is_digit_of(ahead(s, 2), radix) ? 2 : 1;
    }
}

static Status end_number(PathScanner *s, const char *from)
{
    if (is_word_char(ahead(s, 0))) {
        s->p++;
        return error_at(s, from, "trailing junk after numeric literal");
    }
    s->text = (Str){from, (size_t)(s->p - from)};
    return ST_OK;
}

static Status read_number(PathScanner *s)
{
    const char *from = s->p;
    const int letter = ahead(s, 1) | 0x20;
    const unsigned radix = letter == 'x' ? 16 : letter == 'o' ? 8 : letter == 'b' ? 2 : 10;
    s->token = TOKEN_INTEGER;
    if (*s->p == '0' && radix != 10 && is_digit_of(ahead(s, 2), radix)) {
        s->p += 2;
        skip_digits(s, radix);
        return end_number(s, from);
    }
    if (*s->p == '0') {
        s->p++;
    } else {
        skip_digits(s, 10);
    }
    if (ahead(s, 0) == '.') {
        s->token = TOKEN_DECIMAL;
        s->p++;
        skip_digits(s, 10);
    }
    const bool has_sign = ahead(s, 1) == '+' || ahead(s, 1) == '-';
    if ((ahead(s, 0) | 0x20) == 'e' && (has_sign || ascii_digit(ahead(s, 1)))) {
        s->token = TOKEN_DECIMAL;
        s->p += 1 + has_sign;
        if (!ascii_digit(ahead(s, 0))) {
            return error_at(s, from, "invalid numeric literal");
        }
        skip_digits(s, 10);
    }
    return end_number(s, from);
}

static void read_symbol(PathScanner *s)
{
    static const char pairs[][2] = {{'&', '&'}, {'|', '|'}, {'*', '*'}, {'<', '='},
                                    {'<', '>'}, {'=', '='}, {'!', '='}, {'>', '='}};
    s->token = TOKEN_SYMBOL;
    s->text = (Str){s->p, 1};
    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        s->text.len += pairs[i][0] == s->p[0] && pairs[i][1] == ahead(s, 1);
    }
    s->p += s->text.len;
}

Status path_scan(PathScanner *s)
{
    TRY(skip_space(s));
    const char *from = s->p, c = ahead(s, 0);
    if (c == '\0') {
        s->token = TOKEN_END;
    } else if (ascii_digit(c) || (c == '.' && ascii_digit(ahead(s, 1)))) {
        TRY(read_number(s));
    } else if (c == '$' && (ahead(s, 1) == '"' || is_word_char(ahead(s, 1)))) {
        s->p++;
        TRY(read_text(s, TOKEN_VARIABLE));
    } else if (c == '"' || c == '\\' || is_word_char(c)) {
        TRY(read_text(s, c == '"' ? TOKEN_STRING : TOKEN_WORD));
    } else {
        read_symbol(s);
    }
    s->source = (Str){from, (size_t)(s->p - from)};
    return ctx_work(s->fx->cx, WORK_NODE);
}
