/*
 * types/text/text_encode.c: strings as other texts: quoted for SQL, in digits of other bases, encoded; and the bits of bytea.
 */
#include "parse/keywords.h"
#include "types/text/text_part.h"

/* ---- quoting ---- */

static Status quote_literal(FnCtx *fx, Arena *heap, Str s, StrView *out)
{
    char *p = heap_bytes(heap, s.len * 2 + 4);
    size_t n = 0;
    if (p == NULL) {
        return ctx_nomem(fx->cx, s.len * 2);
    }
    if (memchr(s.p, '\\', s.len) != NULL) {
        p[n++] = 'E';
    }
    p[n++] = '\'';
    for (size_t i = 0; i < s.len; i++) {
        if (s.p[i] == '\'' || s.p[i] == '\\') {
            p[n++] = s.p[i];
        }
        p[n++] = s.p[i];
        CHECK_EVERY_PIECE(i)
    }
    p[n++] = '\'';
    *out = strview_make(p, (uint32_t)n);
    return ST_OK;
}
KERNEL1(k_quote_literal, StrView, StrView, FAIL_IF(quote_literal(fx, &out->heap, STR(a), &r));)

KERNEL_FN(k_quote_nullable)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        StrView *r = vec_at(out, row);
        if (vec_is_null(args[0], row)) {
            *r = strview_make("NULL", 4);
        } else {
            FAIL_IF(quote_literal(fx, &out->heap, strview_str(vec_at(args[0], row)), r));
        }
    }
    return ST_OK;
}

static Status quote_ident(FnCtx *fx, Arena *heap, Str s, StrView *out)
{
    if (!ident_needs_quotes(s)) {
        *out = part(s.p, s.len);
        return ST_OK;
    }
    char *p = heap_bytes(heap, s.len * 2 + 2);
    size_t n = 0;
    if (p == NULL) {
        return ctx_nomem(fx->cx, s.len * 2);
    }
    p[n++] = '"';
    for (size_t i = 0; i < s.len; i++) {
        if (s.p[i] == '"') {
            p[n++] = '"';
        }
        p[n++] = s.p[i];
        CHECK_EVERY_PIECE(i)
    }
    p[n++] = '"';
    *out = strview_make(p, (uint32_t)n);
    return ST_OK;
}
KERNEL1(k_quote_ident, StrView, StrView, FAIL_IF(quote_ident(fx, &out->heap, STR(a), &r));)

/* ---- numbers in other bases, encodings ---- */

/* At most 8 digits: always inline. */
static StrView hex_text(uint32_t v)
{
    char buf[8];
    size_t n = 0;
    do {
        buf[sizeof buf - ++n] = "0123456789abcdef"[v & 15];
        v >>= 4;
    } while (v != 0);
    return strview_make(buf + sizeof buf - n, (uint32_t)n);
}
KERNEL1(k_to_hex32, uint32_t, StrView, r = hex_text(a);)
KERNEL_FN(k_to_hex64)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        char buf[16];
        size_t len = 0;
        for (uint64_t v = *(const uint64_t *)vec_at(args[0], row); len == 0 || v != 0; v >>= 4) {
            buf[sizeof buf - ++len] = "0123456789abcdef"[v & 15];
        }
        if (!heap_str(&out->heap, buf + sizeof buf - len, len, vec_at(out, row))) {
            NOMEM();
        }
    }
    return ST_OK;
}

static const char base64_digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

static Status encode(FnCtx *fx, Arena *heap, Str s, Str format, StrView *out)
{
    size_t n = 0;
    char *p = heap_bytes(heap, s.len * 4 + 8);
    if (p == NULL) {
        return ctx_nomem(fx->cx, s.len * 4);
    }
    if (str_eq_ascii_nocase(format, STR_LIT("hex"))) {
        for (size_t i = 0; i < s.len; i++) {
            p[n++] = "0123456789abcdef"[(uint8_t)s.p[i] >> 4];
            p[n++] = "0123456789abcdef"[(uint8_t)s.p[i] & 15];
            CHECK_EVERY_PIECE(i)
        }
    } else if (str_eq_ascii_nocase(format, STR_LIT("base64"))) {
        size_t line = 0;
        for (size_t i = 0; i < s.len; i += 3) {
            uint32_t v = 0;
            for (size_t k = 0; k < 3; k++) {
                v = v << 8 | (i + k < s.len ? (uint8_t)s.p[i + k] : 0);
            }
            for (size_t k = 0; k < 4; k++) {
                bool padding = i + k > s.len;
                p[n++] = padding ? '=' : base64_digits[v >> (18 - 6 * k) & 63];
            }
            line += 4;
            if (line == 76 && i + 3 < s.len + 3) {
                p[n++] = '\n';
                line = 0;
                CHECK_WORK(76)
            }
        }
    } else if (str_eq_ascii_nocase(format, STR_LIT("escape"))) {
        for (size_t i = 0; i < s.len; i++) {
            uint8_t c = (uint8_t)s.p[i];
            if (c == 0 || c >= 0x80) {
                p[n++] = '\\';
                p[n++] = (char)('0' + (c >> 6));
                p[n++] = (char)('0' + (c >> 3 & 7));
                p[n++] = (char)('0' + (c & 7));
            } else {
                if (c == '\\') {
                    p[n++] = '\\';
                }
                p[n++] = (char)c;
            }
            CHECK_EVERY_PIECE(i)
        }
    } else {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "unrecognized encoding: \"%.*s\"", (int)format.len,
                       format.p);
    }
    *out = strview_make(p, (uint32_t)n);
    return ST_OK;
}
KERNEL2(k_encode, StrView, StrView, StrView, FAIL_IF(encode(fx, &out->heap, STR(a), STR(b), &r));)

static Status decode_base64(FnCtx *fx, Str s, char *p, size_t *out_n)
{
    uint32_t v = 0;
    int have = 0;
    int end = 0;
    size_t n = 0;
    for (size_t i = 0; i < s.len; i++) {
        char c = s.p[i];
        uint32_t b = 0;
        CHECK_EVERY_PIECE(i)
        if (c == ' ' || c == '\t' || c == '\n' || c == '\r') {
            continue;
        }
        if (c == '=') {
            if (end == 0) {
                if (have != 2 && have != 3) {
                    return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE,
                                   "unexpected \"=\" while decoding base64 sequence");
                }
                end = have == 2 ? 1 : 2;
            }
        } else {
            const char *at = memchr(base64_digits, c, 64);
            if (at == NULL) {
                return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE,
                               "invalid symbol \"%.*s\" found while decoding base64 sequence",
                               (int)utf8_prefix_bytes(s.p + i, s.len - i, 1), s.p + i);
            }
            b = (uint32_t)(at - base64_digits);
        }
        v = v << 6 | b;
        if (++have == 4) {
            p[n++] = (char)(v >> 16);
            if (end == 0 || end > 1) {
                p[n++] = (char)(v >> 8);
            }
            if (end == 0 || end > 2) {
                p[n++] = (char)v;
            }
            have = 0;
            v = 0;
        }
    }
    if (have != 0) {
        Status st = err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid base64 end sequence");
        err_hint(fx->cx->err, "Input data is missing padding, is truncated, or is otherwise corrupted.");
        return st;
    }
    *out_n = n;
    return ST_OK;
}

static Status decode(FnCtx *fx, Arena *heap, Str s, Str format, StrView *out)
{
    const ValueType bytea = value_type_of(OID_BYTEA);
    if (str_eq_ascii_nocase(format, STR_LIT("hex"))) {
        char *text = arena_printf(fx->arena, "\\x%.*s", (int)s.len, s.p);
        return text == NULL ? ctx_nomem(fx->cx, s.len) : type_in(fx, &bytea, (Str){text, s.len + 2}, heap, out);
    }
    if (str_eq_ascii_nocase(format, STR_LIT("escape"))) {
        bool hex = s.len >= 2 && s.p[0] == '\\' && s.p[1] == 'x';
        return hex ? err_set(fx->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type %s", "bytea")
                   : type_in(fx, &bytea, s, heap, out);
    }
    if (!str_eq_ascii_nocase(format, STR_LIT("base64"))) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "unrecognized encoding: \"%.*s\"", (int)format.len,
                       format.p);
    }
    size_t n = 0;
    char *p = heap_bytes(heap, s.len + 4);
    if (p == NULL) {
        return ctx_nomem(fx->cx, s.len);
    }
    Status st = decode_base64(fx, s, p, &n);
    if (st == ST_OK) {
        *out = strview_make(p, (uint32_t)n);
    }
    return st;
}
KERNEL2(k_decode, StrView, StrView, StrView, FAIL_IF(decode(fx, &out->heap, STR(a), STR(b), &r));)

/* ---- bytea bits ---- */

static Status byte_index(FnCtx *fx, int64_t index, int64_t limit)
{
    if (index >= 0 && index < limit) {
        return ST_OK;
    }
    return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "index %lld out of valid range, 0..%lld", (long long)index,
                   (long long)limit - 1);
}
KERNEL2(k_get_byte, StrView, int32_t, int32_t, FAIL_IF(byte_index(fx, b, a.len)); r = (uint8_t)strview_ptr(&a)[b];)
KERNEL2(k_get_bit, StrView, int64_t, int32_t, FAIL_IF(byte_index(fx, b, (int64_t)a.len * 8));
        r = (uint8_t)strview_ptr(&a)[b / 8] >> (b % 8) & 1;)
KERNEL3(
    k_set_byte, StrView, int32_t, int32_t, StrView, FAIL_IF(byte_index(fx, b, a.len));
    char *p = heap_bytes(&out->heap, a.len); if (p == NULL) { NOMEM(); } memcpy(p, strview_ptr(&a), a.len);
    p[b] = (char)c; r = part(p, a.len);)
KERNEL3(
    k_set_bit, StrView, int64_t, int32_t, StrView, FAIL_IF(byte_index(fx, b, (int64_t)a.len * 8));
    if (c != 0 && c != 1) {
        FAIL(ST_INVALID_PARAMETER_VALUE, "new bit must be 0 or 1");
    } char *p = heap_bytes(&out->heap, a.len);
    if (p == NULL) { NOMEM(); } memcpy(p, strview_ptr(&a), a.len);
    p[b / 8] = (char)((p[b / 8] & ~(1 << (b % 8))) | c << (b % 8)); r = part(p, a.len);)

/* clang-format off */
KERNEL_LIST(encode_kernel_list,
    K("quote_literal", k_quote_literal), KN("quote_nullable", k_quote_nullable), K("quote_ident", k_quote_ident),
    K("to_hex32", k_to_hex32), K("to_hex64", k_to_hex64), K("binary_encode", k_encode), K("binary_decode", k_decode),
    K("byteaGetByte", k_get_byte), K("byteaGetBit", k_get_bit), K("byteaSetByte", k_set_byte),
    K("byteaSetBit", k_set_bit))
/* clang-format on */
