/*
 * types/text/text.c: functions on character strings and bytea: joining, parts, trimming and padding.
 *
 * Characters are Unicode code points of valid UTF-8 (V2 of value.h). A result that is a part of its argument
 * shares the argument's bytes (see vector.h on lifetimes).
 */
#include "types/heap_text.h"
#include "types/text/database_bytes.h"
#include "types/text/text_format.h"
#include "types/array/array.h"
#include "types/text/text_part.h"

/* ---- joining ---- */

static Status concat2(FnCtx *fx, Arena *heap, Str a, Str b, StrView *out)
{
    if (a.len + b.len > VALUE_BYTES_MAX) {
        return too_long(fx);
    }
    char small[STRVIEW_INLINE];
    size_t len = a.len + b.len;
    char *p = len <= sizeof small ? small : arena_alloc_value(heap, len);
    if (p == NULL) {
        return ctx_nomem(fx->cx, len);
    }
    Status st = text_copy(fx->cx, p, a);
    st = st != ST_OK ? st : text_copy(fx->cx, p + a.len, b);
    *out = strview_make(p, (uint32_t)len);
    return st;
}

KERNEL2(k_textcat, StrView, StrView, StrView, FAIL_IF(concat2(fx, &out->heap, STR(a), STR(b), &r));)

/* As a cast to text: booleans in full, addresses with their mask. The rest is the output function's. */
static Status put_as_text(FnCtx *fx, const ValueType *t, const void *v, StrBuf *out)
{
    if (t->oid == OID_BOOL) {
        strbuf_puts(out, *(const uint8_t *)v ? "true" : "false");
        return ST_OK;
    }
    Status st = type_out(fx, t, v, out);
    if (t->oid == OID_INET && !out->failed && memchr(out->p, '/', out->len) == NULL) {
        strbuf_puts(out, memchr(out->p, ':', out->len) != NULL ? "/128" : "/32");
    }
    return st;
}

/* text || anynonarray and the reverse. */
static Status cat_any(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out, int any)
{
    StrBuf text;
    strbuf_init(&text, fx->cx->budget);
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        Str known = strview_str(vec_at(args[1 - any], row));
        strbuf_reset(&text);
        st = put_as_text(fx, &fx->call->args[any], vec_at(args[any], row), &text);
        if (st == ST_OK) {
            Str other = strbuf_str(&text);
            st = concat2(fx, &out->heap, any == 0 ? other : known, any == 0 ? known : other, vec_at(out, row));
        }
        fx->error_row = row;
    }
    strbuf_done(&text);
    return st;
}
KERNEL_FN(k_textanycat)
{
    return cat_any(fx, args, sel, n, out, 1);
}
KERNEL_FN(k_anytextcat)
{
    return cat_any(fx, args, sel, n, out, 0);
}

/* concat and concat_ws: NULLs are left out; bool prints as t. `first` = 1 with a separator. */
static Status concat_row(FnCtx *fx, const Vector *const *args, uint32_t row, unsigned first, StrBuf *text)
{
    bool any = false;
    for (unsigned i = first; i < fx->call->nargs; i++) {
        if (vec_is_null(args[i], row)) {
            continue;
        }
        if (first == 1 && any) {
            Str sep = strview_str(vec_at(args[0], row));
            strbuf_append(text, sep.p, sep.len);
        }
        Status st = type_out(fx, fn_arg_type(fx->call, i), vec_at(args[i], row), text);
        if (st != ST_OK) {
            return st;
        }
        any = true;
    }
    return text->failed ? ctx_nomem(fx->cx, text->len) : ST_OK;
}

static Status concat_rows(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out,
                          unsigned first)
{
    StrBuf text;
    strbuf_init(&text, fx->cx->budget);
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        fx->error_row = row;
        if (first == 1 && vec_is_null(args[0], row)) {
            vec_set_null(out, row);
            continue;
        }
        strbuf_reset(&text);
        st = concat_row(fx, args, row, first, &text);
        if (st == ST_OK && !heap_take_text(&out->heap, &text, vec_at(out, row))) {
            st = ctx_nomem(fx->cx, text.len);
        }
    }
    strbuf_done(&text);
    return st;
}
KERNEL_FN(k_concat)
{
    return concat_rows(fx, args, sel, n, out, 0);
}
KERNEL_FN(k_concat_ws)
{
    return concat_rows(fx, args, sel, n, out, 1);
}

/* The output function of the argument's type. */
KERNEL_FN(k_output)
{
    return concat_rows(fx, args, sel, n, out, 0);
}

static Status count_nulls(const FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out,
                          bool nulls)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        int32_t count = 0;
        ArrayView elements = {0};
        if (fx->call->variadic && vec_is_null(args[0], row)) {
            vec_set_null(out, row);
        } else if (fx->call->variadic) {
            array_view(vec_at(args[0], row), &elements);
        }
        for (uint32_t k = 0; k < (fx->call->variadic ? elements.n : fx->call->nargs); k++) {
            count += (fx->call->variadic ? array_is_null(&elements, k) : vec_is_null(args[k], row)) == nulls;
        }
        ((int32_t *)out->data)[row] = count;
    }
    return ST_OK;
}
KERNEL_FN(k_num_nulls)
{
    return count_nulls(fx, args, sel, n, out, true);
}
KERNEL_FN(k_num_nonnulls)
{
    return count_nulls(fx, args, sel, n, out, false);
}

/* ---- length and position ---- */

static uint32_t trimmed_len(const StrView *v)
{
    uint32_t len = v->len;
    while (len > 0 && strview_ptr(v)[len - 1] == ' ') {
        len--;
    }
    return len;
}

KERNEL1(k_textlen, StrView, int32_t, size_t chars; FAIL_IF(text_length(fx->cx, STR(a), &chars)); r = (int32_t)chars;)
KERNEL1(k_bpcharlen, StrView, int32_t, size_t chars; Str s = part_str(&a, trimmed_len(&a));
        FAIL_IF(text_length(fx->cx, s, &chars)); r = (int32_t)chars;)
KERNEL1(k_octetlen, StrView, int32_t, r = (int32_t)a.len;)
KERNEL1(
    k_bitlen, StrView, int32_t,
    if (a.len > INT32_MAX / 8) { FAIL(ST_NUMERIC_VALUE_OUT_OF_RANGE, "integer out of range"); } r = (int32_t)a.len * 8;)
KERNEL_ON_BYTES(k_text_octetlen, k_octetlen)
KERNEL_ON_BYTES(k_text_bitlen, k_bitlen)

KERNEL2(
    k_textpos, StrView, StrView, int32_t, int64_t at; size_t before; FAIL_IF(text_find(fx->cx, STR(a), STR(b), &at));
    if (at >= 0) {
        FAIL_IF(text_length(fx->cx, part_str(&a, (size_t)at), &before));
        r = (int32_t)before + 1;
    })
KERNEL2(k_byteapos, StrView, StrView, int32_t, int64_t at; FAIL_IF(text_find(fx->cx, STR(a), STR(b), &at));
        r = (int32_t)at + 1;)

/* ---- parts ---- */

static Status negative_length(FnCtx *fx)
{
    return err_set(fx->cx->err, ST_SUBSTRING_ERROR, "negative substring length not allowed");
}

/* SQL's substring: characters start .. start + length - 1, positions below 1 count but hold nothing. */
static Status substr_text(FnCtx *fx, const StrView *v, int32_t start, int64_t length, bool bytes, StrView *out)
{
    int64_t end = (int64_t)start + length;
    int64_t from = start < 1 ? 1 : start;
    if (length < 0) {
        return negative_length(fx);
    }
    const char *p = strview_ptr(v);
    if (end <= from) {
        *out = part("", 0);
        return ST_OK;
    }
    size_t skip = (size_t)(from - 1);
    Status st = bytes ? ST_OK : text_prefix_bytes(fx->cx, strview_str(v), skip, &skip);
    skip = skip < v->len ? skip : v->len;
    size_t left = v->len - skip;
    size_t keep = (size_t)(end - from);
    if (st == ST_OK && !bytes) {
        st = text_prefix_bytes(fx->cx, (Str){p + skip, left}, keep, &keep);
    }
    *out = part(p + skip, keep < left ? keep : left);
    return st;
}

KERNEL3(k_substr, StrView, int32_t, int32_t, StrView, FAIL_IF(substr_text(fx, &a, b, c, false, &r));)
KERNEL2(k_substr_rest, StrView, int32_t, StrView, FAIL_IF(substr_text(fx, &a, b, INT64_C(1) << 40, false, &r));)
KERNEL3(k_bytea_substr, StrView, int32_t, int32_t, StrView, FAIL_IF(substr_text(fx, &a, b, c, true, &r));)
KERNEL2(k_bytea_substr_rest, StrView, int32_t, StrView, FAIL_IF(substr_text(fx, &a, b, INT64_C(1) << 40, true, &r));)

/* Bytes of the first n characters; n < 0: of all but the last -n. */
static Status head_bytes(FnCtx *fx, Str s, int64_t n, size_t *out)
{
    if (n < 0) {
        size_t have;
        Status st = text_length(fx->cx, s, &have);
        if (st != ST_OK) {
            return st;
        }
        n = (int64_t)have + n < 0 ? 0 : (int64_t)have + n;
    }
    return text_prefix_bytes(fx->cx, s, (size_t)n, out);
}

KERNEL2(k_left, StrView, int32_t, StrView, size_t keep; FAIL_IF(head_bytes(fx, STR(a), b, &keep));
        r = PART(a, 0, keep);)
KERNEL2(
    k_right, StrView, int32_t, StrView, size_t skip = a.len;
    if (b != 0) { FAIL_IF(head_bytes(fx, STR(a), -(int64_t)b, &skip)); } r = PART(a, skip, a.len - skip);)

static Status overlay(FnCtx *fx, Arena *heap, const StrView *v, Str with, int32_t start, int32_t length, bool bytes,
                      StrView *out)
{
    StrView head;
    StrView tail;
    StrView joined;
    int32_t after;
    if (start <= 0) {
        return negative_length(fx);
    }
    if (__builtin_add_overflow(start, length, &after)) {
        return err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "integer out of range");
    }
    Status st = substr_text(fx, v, 1, start - 1, bytes, &head);
    st = st != ST_OK ? st : substr_text(fx, v, after, INT64_C(1) << 40, bytes, &tail);
    st = st != ST_OK ? st : concat2(fx, heap, strview_str(&head), with, &joined);
    return st != ST_OK ? st : concat2(fx, heap, strview_str(&joined), strview_str(&tail), out);
}
KERNEL4(k_overlay, StrView, StrView, int32_t, int32_t, StrView,
        FAIL_IF(overlay(fx, &out->heap, &a, STR(b), c, d, false, &r));)
KERNEL3(k_overlay3, StrView, StrView, int32_t, StrView,
        FAIL_IF(overlay(fx, &out->heap, &a, STR(b), c, (int32_t)utf8_length(strview_ptr(&b), b.len), false, &r));)
KERNEL4(k_bytea_overlay, StrView, StrView, int32_t, int32_t, StrView,
        FAIL_IF(overlay(fx, &out->heap, &a, STR(b), c, d, true, &r));)
KERNEL3(k_bytea_overlay3, StrView, StrView, int32_t, StrView,
        FAIL_IF(overlay(fx, &out->heap, &a, STR(b), c, (int32_t)b.len, true, &r));)

/* ---- trimming and padding ---- */

/* Is the character of n bytes at p one of the set's? */
static bool in_set(const char *p, unsigned n, Str set)
{
    for (size_t i = 0; i < set.len;) {
        size_t w = utf8_prefix_bytes(set.p + i, set.len - i, 1);
        if (w == n && memcmp(set.p + i, p, n) == 0) {
            return true;
        }
        i += w;
    }
    return false;
}

static Status trim(FnCtx *fx, Str s, Str set, bool left, bool right, StrView *out)
{
    while (left && s.len > 0) {
        unsigned n = (unsigned)utf8_prefix_bytes(s.p, s.len, 1);
        if (!in_set(s.p, n, set)) {
            break;
        }
        s.p += n;
        s.len -= n;
        CHECK_WORK(set.len)
    }
    while (right && s.len > 0) {
        unsigned n = 1;
        while (n < s.len && ((uint8_t)s.p[s.len - n] & 0xc0) == 0x80) {
            n++;
        }
        if (!in_set(s.p + s.len - n, n, set)) {
            break;
        }
        s.len -= n;
        CHECK_WORK(set.len)
    }
    *out = part(s.p, s.len);
    return ST_OK;
}

#define TRIM(name, left, right)                                                                                        \
    KERNEL2(name, StrView, StrView, StrView, FAIL_IF(trim(fx, STR(a), STR(b), left, right, &r));)                      \
    KERNEL1(name##1, StrView, StrView, FAIL_IF(trim(fx, STR(a), STR_LIT(" "), left, right, &r));)
TRIM(k_btrim, true, true)
TRIM(k_ltrim, true, false)
TRIM(k_rtrim, false, true)

static Str trim_bytes(Str s, Str set, bool left, bool right)
{
    while (left && s.len > 0 && set.len > 0 && memchr(set.p, s.p[0], set.len) != NULL) {
        s.p++;
        s.len--;
    }
    while (right && s.len > 0 && set.len > 0 && memchr(set.p, s.p[s.len - 1], set.len) != NULL) {
        s.len--;
    }
    return s;
}
KERNEL2(k_byteatrim, StrView, StrView, StrView, Str s = trim_bytes(STR(a), STR(b), true, true); r = part(s.p, s.len);)
KERNEL2(k_bytealtrim, StrView, StrView, StrView, Str s = trim_bytes(STR(a), STR(b), true, false); r = part(s.p, s.len);)
KERNEL2(k_byteartrim, StrView, StrView, StrView, Str s = trim_bytes(STR(a), STR(b), false, true); r = part(s.p, s.len);)

/* Fills to `chars` characters from the set, cyclically; longer strings are cut. */
static Status pad(FnCtx *fx, Arena *heap, Str s, int32_t chars, Str fill, bool left, StrView *out)
{
    size_t want = chars < 0 ? 0 : (size_t)chars;
    size_t have, fill_chars, part_bytes;
    Status st = text_length(fx->cx, s, &have);
    if (st == ST_OK && (have >= want || fill.len == 0)) {
        st = text_prefix_bytes(fx->cx, s, want, &part_bytes);
        *out = part(s.p, part_bytes);
        return st;
    }
    st = st != ST_OK ? st : text_length(fx->cx, fill, &fill_chars);
    if (st != ST_OK) {
        return st;
    }
    size_t more = want - have;
    st = text_prefix_bytes(fx->cx, fill, more % fill_chars, &part_bytes);
    size_t fill_bytes = more / fill_chars * fill.len + part_bytes;
    if (fill_bytes + s.len > VALUE_BYTES_MAX) {
        return too_long(fx);
    }
    char *p = heap_bytes(heap, fill_bytes + s.len);
    if (p == NULL) {
        return ctx_nomem(fx->cx, fill_bytes);
    }
    char *pads = left ? p : p + s.len;
    size_t first = fill_bytes < fill.len ? fill_bytes : fill.len;
    st = st != ST_OK ? st : text_copy(fx->cx, pads, (Str){fill.p, first});
    st = st != ST_OK ? st : text_fill(fx->cx, pads, first, fill_bytes);
    st = st != ST_OK ? st : text_copy(fx->cx, left ? p + fill_bytes : p, s);
    *out = strview_make(p, (uint32_t)(fill_bytes + s.len));
    return st;
}
KERNEL3(k_lpad, StrView, int32_t, StrView, StrView, FAIL_IF(pad(fx, &out->heap, STR(a), b, STR(c), true, &r));)
KERNEL3(k_rpad, StrView, int32_t, StrView, StrView, FAIL_IF(pad(fx, &out->heap, STR(a), b, STR(c), false, &r));)
KERNEL2(k_lpad2, StrView, int32_t, StrView, FAIL_IF(pad(fx, &out->heap, STR(a), b, STR_LIT(" "), true, &r));)
KERNEL2(k_rpad2, StrView, int32_t, StrView, FAIL_IF(pad(fx, &out->heap, STR(a), b, STR_LIT(" "), false, &r));)

static Status repeat(FnCtx *fx, Arena *heap, Str s, int32_t times, StrView *out)
{
    size_t n = times < 0 ? 0 : (size_t)times;
    if (s.len > 0 && n > VALUE_BYTES_MAX / s.len) {
        return too_long(fx);
    }
    char *p = arena_alloc_value(heap, s.len * n);
    if (p == NULL) {
        return ctx_nomem(fx->cx, s.len * n);
    }
    Status st = ST_OK;
    if (s.len * n > 0) {
        st = text_copy(fx->cx, p, s);
        st = st != ST_OK ? st : text_fill(fx->cx, p, s.len, s.len * n);
    }
    *out = strview_make(p, (uint32_t)(s.len * n));
    return st;
}
KERNEL2(k_repeat, StrView, int32_t, StrView, FAIL_IF(repeat(fx, &out->heap, STR(a), b, &r));)

static Status reverse(FnCtx *fx, Arena *heap, Str s, StrView *out)
{
    char *p = heap_bytes(heap, s.len);
    if (p == NULL) {
        return ctx_nomem(fx->cx, s.len);
    }
    for (size_t i = 0; i < s.len;) {
        size_t w = utf8_prefix_bytes(s.p + i, s.len - i, 1);
        memcpy(p + s.len - i - w, s.p + i, w);
        i += w;
        CHECK_WORK(1)
    }
    *out = strview_make(p, (uint32_t)s.len);
    return ST_OK;
}
KERNEL1(k_reverse, StrView, StrView, FAIL_IF(reverse(fx, &out->heap, STR(a), &r));)

/* ---- characters ---- */

static int32_t first_code(const ByteEncoding *encoding, Str s)
{
    unsigned bytes = 0;
    const uint32_t point = s.len == 0 ? 0 : utf8_decode(s.p, s.len, &bytes);
    if (encoding == NULL) {
        return (int32_t)point;
    }
    const int byte = byte_encoding_byte(encoding, point);
    return byte >= 0 ? byte : (uint8_t)s.p[0];
}
KERNEL1(k_ascii, StrView, int32_t, r = first_code(fn_encoding(fx), STR(a));)

static Status chr(FnCtx *fx, int32_t code, StrView *out)
{
    char buf[STRVIEW_INLINE];
    if (code == 0) {
        return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "null character not permitted");
    }
    if (code < 0) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "character number must be positive");
    }
    const ByteEncoding *encoding = fn_encoding(fx);
    if (encoding != NULL && code > UINT8_MAX) {
        return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "requested character too large for encoding: %d", code);
    }
    if (encoding != NULL) {
        code = (int32_t)byte_encoding_point(encoding, (uint8_t)code);
    }
    unsigned n = code > 0x10ffff ? 0 : utf8_encode((uint32_t)code, buf);
    if (n == 0) {
        return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                       code > 0x10ffff ? "requested character too large for encoding: %u"
                                       : "requested character not valid for encoding: %u",
                       (unsigned)code);
    }
    *out = strview_make(buf, n);
    return ST_OK;
}
KERNEL1(k_chr, int32_t, StrView, FAIL_IF(chr(fx, a, &r));)

/* ---- casts among string types ---- */

KERNEL1(k_same, StrView, StrView, r = a;)
KERNEL1(k_to_name, StrView, StrView, r = PART(a, 0, utf8_clip(strview_ptr(&a), a.len, 63));)
KERNEL1(k_bpchar_name, StrView, StrView, uint32_t len = trimmed_len(&a);
        r = PART(a, 0, utf8_clip(strview_ptr(&a), len, 63));)
KERNEL1(k_bytes_char, StrView, uint8_t, r = char_value(STR(a));)
KERNEL_ON_BYTES(k_text_char, k_bytes_char)
KERNEL1(k_char_text, uint8_t, StrView, char text[STRVIEW_INLINE]; r = strview_make(text, char_text(a, text));)
KERNEL1(k_bool_text, uint8_t, StrView, r = a ? strview_make("true", 4) : strview_make("false", 5);)

KERNEL_FN(k_varchar_fn)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        StrView v = *(const StrView *)vec_at(args[0], row);
        int32_t typmod = *(const int32_t *)vec_at(args[1], row);
        if (typmod >= 4) {
            FAIL_IF(varchar_limit(fx, &v, typmod - 4, *(const uint8_t *)vec_at(args[2], row) != 0));
        }
        ((StrView *)out->data)[row] = v;
    }
    return ST_OK;
}
KERNEL_FN(k_bpchar_fn)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        StrView v = *(const StrView *)vec_at(args[0], row);
        int32_t typmod = *(const int32_t *)vec_at(args[1], row);
        if (typmod >= 4) {
            FAIL_IF(bpchar_limit(fx, &v, typmod - 4, *(const uint8_t *)vec_at(args[2], row) != 0, &out->heap));
        }
        ((StrView *)out->data)[row] = v;
    }
    return ST_OK;
}

/* clang-format off */
KERNEL_LIST(text_kernel_list, K("pg_num_nulls", k_num_nulls, KERNEL_CALLED_ON_NULL | FN_SPREADS_ARRAY_F4), K("pg_num_nonnulls", k_num_nonnulls, KERNEL_CALLED_ON_NULL | FN_SPREADS_ARRAY_F4),
    K("textcat", k_textcat), K("byteacat", k_textcat), K("textanycat", k_textanycat), K("anytextcat", k_anytextcat),
    K("textanycat(text, anynonarray)", k_textanycat, FN_READS_SETTINGS | FN_CASTS_TO_TEXT), K("anytextcat(anynonarray, text)", k_anytextcat, FN_READS_SETTINGS | FN_CASTS_TO_TEXT),
    K("boolout", k_output), K("bpcharout", k_output), K("inet_out", k_output),
    K("text_concat", k_concat, KERNEL_CALLED_ON_NULL | FN_READS_SETTINGS | FN_SPREADS_ARRAY), K("text_concat_ws", k_concat_ws, KERNEL_CALLED_ON_NULL | FN_READS_SETTINGS | FN_SPREADS_ARRAY), K("textlen", k_textlen),
    K("bpcharlen", k_bpcharlen), K("textoctetlen", k_text_octetlen), K("bpcharoctetlen", k_text_octetlen),
    K("byteaoctetlen", k_octetlen), K("bit_length(text)", k_text_bitlen), K("bit_length(bytea)", k_bitlen),
    K("textpos", k_textpos, FN_COLLATES_SEARCH), K("position(text, text)", k_textpos), K("byteapos", k_byteapos),
    K("text_substr", k_substr), K("text_substr_no_len", k_substr_rest), K("bytea_substr", k_bytea_substr),
    K("bytea_substr_no_len", k_bytea_substr_rest), K("text_left", k_left), K("text_right", k_right),
    K("btrim", k_btrim), K("btrim1", k_btrim1),
    K("ltrim", k_ltrim), K("ltrim1", k_ltrim1), K("rtrim", k_rtrim), K("rtrim1", k_rtrim1), K("byteatrim", k_byteatrim),
    K("bytealtrim", k_bytealtrim), K("byteartrim", k_byteartrim), K("lpad", k_lpad), K("rpad", k_rpad),
    K("lpad(text, integer)", k_lpad2), K("rpad(text, integer)", k_rpad2), K("repeat", k_repeat),
    K("text_reverse", k_reverse), K("ascii", k_ascii), K("chr", k_chr), K("name_text", k_same),
    K("text_name", k_to_name), K("bpchar_name", k_bpchar_name), K("name_bpchar", k_same), K("text_char", k_text_char),
    K("char_text", k_char_text), K("char_bpchar", k_char_text), K("booltext", k_bool_text), K("varchar", k_varchar_fn),
    K("bpchar", k_bpchar_fn), K("textoverlay", k_overlay), K("textoverlay_no_len", k_overlay3),
    K("byteaoverlay", k_bytea_overlay), K("byteaoverlay_no_len", k_bytea_overlay3))
/* clang-format on */
