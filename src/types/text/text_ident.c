/*
 * types/text/text_ident.c: texts read as SQL reads them: parse_ident and unistr.
 */
#include "base/try.h"
#include "types/array/array.h"
#include "types/text/database_bytes.h"
#include "types/text/text_part.h"

/* ---- parse_ident ---- */

static bool ident_start(char c)
{
    return c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c & 0x80) != 0;
}

static bool is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '\f';
}

static size_t skip_spaces(Str s, size_t at)
{
    while (at < s.len && is_space(s.p[at])) {
        at++;
    }
    return at;
}

static Status not_ident(FnCtx *fx, Str s, const char *detail)
{
    Status st =
        err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "string is not a valid identifier: \"%.*s\"", (int)s.len, s.p);
    if (detail != NULL) {
        err_detail(fx->cx->err, "%s", detail);
    }
    return st;
}

/* One name, written to `name` without its quotes or its case; *io_at goes behind it. *out_any: was there one? */
static Status take_name(FnCtx *fx, Str s, size_t *io_at, char *name, StrView *out, bool *out_any)
{
    size_t at = *io_at, n = 0;
    bool quoted = at < s.len && s.p[at] == '"';
    *out_any = quoted || (at < s.len && ident_start(s.p[at]));
    if (!*out_any) {
        return ST_OK;
    }
    for (at += quoted; at < s.len; at++) {
        char c = s.p[at];
        CHECK_EVERY_PIECE(at)
        if (quoted && c == '"') {
            if (at + 1 == s.len || s.p[at + 1] != '"') {
                break;
            }
            at++;
        } else if (!quoted && !ident_start(c) && c != '$' && !(c >= '0' && c <= '9')) {
            break;
        }
        name[n++] = !quoted && c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
    }
    if (quoted && at == s.len) {
        return not_ident(fx, s, "String has unclosed double quotes.");
    }
    if (n == 0) {
        return not_ident(fx, s, "Quoted identifier must not be empty.");
    }
    *io_at = at + quoted;
    *out = part(name, n);
    return ST_OK;
}

static Status parse_ident(FnCtx *fx, Str s, bool strict, Arena *heap, StrView *out)
{
    ArrayBuilder names;
    size_t at = skip_spaces(s, 0);
    bool after_dot = false;
    char *texts = arena_alloc(fx->arena, s.len + 1); /* no name gets longer, so all have room where they stand */
    if (texts == NULL) {
        return ctx_nomem(fx->cx, s.len);
    }
    array_builder_init(&names, fx->arena, OID_TEXT);
    for (;;) {
        StrView name;
        bool any;
        Status st = take_name(fx, s, &at, texts + at, &name, &any);
        if (st != ST_OK) {
            return st;
        }
        if (!any) {
            return not_ident(fx, s,
                             at < s.len && s.p[at] == '.' ? "No valid identifier before \".\"."
                             : after_dot                  ? "No valid identifier after \".\"."
                                                          : NULL);
        }
        if (!array_builder_add(&names, &name, false)) {
            return ctx_nomem(fx->cx, 0);
        }
        at = skip_spaces(s, at);
        if (at == s.len || s.p[at] != '.') {
            return at < s.len && strict ? not_ident(fx, s, NULL) : array_builder_finish(&names, fx->cx, heap, out);
        }
        after_dot = true;
        at = skip_spaces(s, at + 1);
    }
}
KERNEL2(k_parse_ident, StrView, uint8_t, StrView, ArenaMark mark = arena_mark(fx->arena);
        FAIL_IF(parse_ident(fx, STR(a), b, &out->heap, &r)); arena_rewind(fx->arena, mark);)

/* ---- unistr ---- */

static bool hex_number(Str s, size_t at, size_t digits, uint32_t *out)
{
    *out = 0;
    for (size_t i = at; i < at + digits; i++) {
        char c = i < s.len ? s.p[i] : 'x';
        int v = c >= '0' && c <= '9' ? c - '0' : (c | 32) >= 'a' && (c | 32) <= 'f' ? (c | 32) - 'a' + 10 : -1;
        if (v < 0) {
            return false;
        }
        *out = *out << 4 | (uint32_t)v;
    }
    return true;
}

/* The code after the backslash at `at`: \XXXX, \uXXXX, \+XXXXXX, \UXXXXXXXX. Its bytes, or 0. */
static size_t take_escape(Str s, size_t at, uint32_t *out)
{
    char kind = at + 1 < s.len ? s.p[at + 1] : 0;
    size_t digits = kind == '+' ? 6 : kind == 'U' ? 8 : 4;
    size_t head = kind == '+' || kind == 'U' || kind == 'u' ? 2 : 1;
    return hex_number(s, at + head, digits, out) ? head + digits : 0;
}

static Status unistr(FnCtx *fx, Str s, Arena *heap, StrView *out)
{
    char *p = heap_bytes(heap, s.len + 1); /* no escape is shorter than its character */
    size_t n = 0, width;
    uint32_t high = 0; /* the first half of a surrogate pair, when its second must come */
    Error *err = fx->cx->err;
    if (p == NULL) {
        return ctx_nomem(fx->cx, s.len);
    }
    for (size_t i = 0; i < s.len; i += width) {
        uint32_t code = 0;
        CHECK_EVERY_PIECE(i)
        bool escape = s.p[i] == '\\' && (i + 1 == s.len || s.p[i + 1] != '\\');
        width = escape ? take_escape(s, i, &code) : s.p[i] == '\\' ? 2 : 1;
        if (width == 0) {
            Status st = err_set(err, ST_SYNTAX_ERROR, "invalid Unicode escape");
            err_hint(err, "Unicode escapes must be \\XXXX, \\+XXXXXX, \\uXXXX, or \\UXXXXXXXX.");
            return st;
        }
        if (escape && (code == 0 || code > 0x10FFFF)) {
            return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid Unicode code point: %04X", code);
        }
        bool second = code >= 0xDC00 && code < 0xE000;
        if (second != (high != 0)) {
            break;
        }
        if (code >= 0xD800 && code < 0xDC00) {
            high = code;
        } else if (escape) {
            code = second ? 0x10000 + ((high & 0x3FF) << 10) + (code & 0x3FF) : code;
            high = 0;
            TRY(byte_encoding_check_escape(fn_encoding(fx), code, err));
            n += utf8_encode(code, p + n);
        } else {
            p[n++] = s.p[i];
        }
        if (i + width == s.len && high == 0) {
            *out = strview_make(p, (uint32_t)n);
            return ST_OK;
        }
    }
    *out = strview_make(p, 0);
    return s.len == 0 ? ST_OK : err_set(err, ST_SYNTAX_ERROR, "invalid Unicode surrogate pair");
}
KERNEL1(k_unistr, StrView, StrView, FAIL_IF(unistr(fx, STR(a), &out->heap, &r));)

KERNEL_LIST(ident_kernel_list, K("parse_ident", k_parse_ident), K("unistr", k_unistr))
