/*
 * types/bits.c: bit and bit varying (PostgreSQL's varbit.c).
 *
 * A value is a P_STR of a big-endian u32, its number of bits, then the bits from the left, the last byte filled up with zeros. That is also its binary form;
 * equal values have equal bytes, and the order is that of the bits, then of the lengths.
 */
#include <stdio.h>

#include "base/try.h"
#include "types/io.h"
#include "types/kernels.h"

enum { HEAD = 4, BITS_MAX = INT32_MAX - 7 };

typedef struct Bits {
    int32_t n;
    const uint8_t *p;
} Bits;

/* The view must outlive it. */
static Bits bits_of(const StrView *v)
{
    const char *p = strview_ptr(v);
    return (Bits){(int32_t)load_be32(p), (const uint8_t *)p + HEAD};
}

static uint32_t byte_count(int64_t bits)
{
    return (uint32_t)((bits + 7) / 8);
}

static int bit_at(Bits b, int64_t i)
{
    return b.p[i / 8] >> (7 - i % 8) & 1;
}

/* n zeros to be changed, then given by bits_done. */
static Status bits_new(FnCtx *fx, Arena *heap, int64_t n, uint8_t **out)
{
    if (n > BITS_MAX || HEAD + byte_count(n) > VALUE_BYTES_MAX) {
        return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "bit string length exceeds the maximum allowed (%d)",
                       BITS_MAX);
    }
    TRY(ctx_work(fx->cx, (size_t)n)); /* for what the caller is about to do */
    char *p = heap_bytes(heap, HEAD + byte_count(n));
    if (p == NULL) {
        return ctx_nomem(fx->cx, byte_count(n));
    }
    memset(p, 0, HEAD + byte_count(n));
    store_be32(p, (uint32_t)n);
    *out = (uint8_t *)p + HEAD;
    return ST_OK;
}

static StrView bits_done(uint8_t *p)
{
    const char *head = (const char *)p - HEAD;
    return strview_make(head, HEAD + byte_count(load_be32(head)));
}

static void set_bit(uint8_t *p, int64_t i, int value)
{
    const uint8_t mask = (uint8_t)(0x80 >> (i % 8));
    p[i / 8] = (uint8_t)(value ? p[i / 8] | mask : p[i / 8] & ~mask);
}

/* Bits from..from + n of b to the place `to`. */
static void copy_bits(uint8_t *p, int64_t to, Bits b, int64_t from, int64_t n)
{
    if (to % 8 == 0 && from % 8 == 0) {
        memcpy(p + to / 8, b.p + from / 8, (size_t)(n / 8));
        to += n / 8 * 8;
        from += n / 8 * 8;
        n %= 8;
    }
    for (int64_t i = 0; i < n; i++) {
        set_bit(p, to + i, bit_at(b, from + i));
    }
}

/* ---- lengths ---- */

/* bit(n) has n bits, bit varying(n) at most n; casts that are written cut and fill up on the right. */
static Status fit(FnCtx *fx, const ValueType *t, int32_t length, bool is_explicit, Arena *heap, StrView *io)
{
    const Bits b = bits_of(io);
    const bool varies = t->oid == OID_VARBIT;
    uint8_t *p;
    if (length <= 0 || (varies ? b.n <= length : b.n == length)) {
        return ST_OK;
    }
    if (!is_explicit) {
        return varies ? err_set(fx->cx->err, ST_STRING_DATA_RIGHT_TRUNCATION,
                                "bit string too long for type bit varying(%d)", length)
                      : err_set(fx->cx->err, ST_STRING_DATA_LENGTH_MISMATCH,
                                "bit string length %d does not match type bit(%d)", b.n, length);
    }
    Status st = bits_new(fx, heap, length, &p);
    if (st == ST_OK) {
        copy_bits(p, 0, b, 0, b.n < length ? b.n : length);
        *io = bits_done(p);
    }
    return st;
}

Status k_bits_typmod(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        StrView v = *(const StrView *)vec_at(args[0], row), kept;
        FAIL_IF(fit(fx, &fx->call->result, (int32_t)fx->call->aux[0], fx->call->aux[1] != 0, &out->heap, &v));
        if (!heap_str(&out->heap, strview_ptr(&v), v.len, &kept)) {
            NOMEM();
        }
        *(StrView *)vec_at(out, row) = kept;
    }
    return ST_OK;
}

/* ---- text and binary ---- */

static int digit_of(char c, bool hex)
{
    int v = c >= '0' && c <= '9'   ? c - '0'
            : c >= 'a' && c <= 'f' ? c - 'a' + 10
            : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                   : 99;
    return v < (hex ? 16 : 2) ? v : -1;
}

Status bits_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, StrView *out)
{
    const char first = text.len > 0 ? text.p[0] : '\0';
    const bool hex = first == 'x' || first == 'X', marked = hex || first == 'b' || first == 'B';
    const int width = hex ? 4 : 1;
    uint8_t *p;
    text.p += marked;
    text.len -= marked;
    Status st = bits_new(fx, heap, (int64_t)text.len * width, &p);
    if (st != ST_OK) {
        return st;
    }
    *out = bits_done(p);
    st = fit(fx, t, t->typmod, false, heap, out); /* said before digits that are none */
    for (size_t i = 0; i < text.len && st == ST_OK; i++) {
        int digit = digit_of(text.p[i], hex);
        if (digit < 0) {
            size_t len = utf8_prefix_bytes(text.p + i, text.len - i, 1);
            return err_set(fx->cx->err, ST_INVALID_TEXT_REPRESENTATION, "\"%.*s\" is not a valid %s digit", (int)len,
                           text.p + i, hex ? "hexadecimal" : "binary");
        }
        if (hex) {
            p[i / 2] = (uint8_t)(p[i / 2] | digit << (i % 2 == 0 ? 4 : 0));
        } else {
            set_bit(p, (int64_t)i, digit);
        }
    }
    *out = bits_done(p);
    return st;
}

Status bits_out(FnCtx *fx, const StrView *v, StrBuf *sb)
{
    const Bits b = bits_of(v);
    for (int32_t i = 0; i < b.n; i++) {
        TRY(ctx_round(fx->cx, (size_t)i));
        strbuf_putc(sb, bit_at(b, i) ? '1' : '0');
    }
    return ST_OK;
}

Status bits_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, StrView *out)
{
    uint8_t *p;
    int64_t n = bytes.len >= HEAD ? (int32_t)load_be32(bytes.p) : 0;
    if (n < 0) {
        return err_set(fx->cx->err, ST_INVALID_BINARY_REPRESENTATION, "invalid length in external bit string");
    }
    TRY(recv_size(fx->cx->err, bytes, HEAD + byte_count(n)));
    Status st = bits_new(fx, heap, n, &p);
    if (st == ST_OK) {
        copy_bits(p, 0, (Bits){(int32_t)n, (const uint8_t *)bytes.p + HEAD}, 0, n);
        *out = bits_done(p);
        st = fit(fx, t, t->typmod, false, heap, out);
    }
    return st;
}

/* ---- order ---- */

int bits_compare(const ValueType *t, const void *x, const void *y)
{
    const Bits a = bits_of(x), b = bits_of(y);
    const uint32_t m = byte_count(a.n), n = byte_count(b.n);
    int c = memcmp(a.p, b.p, m < n ? m : n);
    (void)t;
    return c != 0 ? c : (a.n > b.n) - (a.n < b.n);
}

#define COMPARE(name, op) KERNEL2(name, StrView, StrView, uint8_t, r = bits_compare(NULL, &a, &b) op 0;)
COMPARE(k_eq, ==)
COMPARE(k_ne, !=)
COMPARE(k_lt, <)
COMPARE(k_le, <=)
COMPARE(k_gt, >)
COMPARE(k_ge, >=)
KERNEL2(k_cmp, StrView, StrView, int32_t, int c = bits_compare(NULL, &a, &b); r = (c > 0) - (c < 0);)

/* ---- numbers ---- */

/* The n last bits of the number, whose sign goes on to the left. */
static Status from_number(FnCtx *fx, int64_t v, int32_t n, Arena *heap, StrView *out)
{
    uint8_t *p;
    n = n > 0 ? n : 1;
    Status st = bits_new(fx, heap, n, &p);
    for (int32_t i = 0; i < n && st == ST_OK; i++) {
        set_bit(p, n - 1 - i, (int)(v >> (i < 63 ? i : 63) & 1));
    }
    if (st == ST_OK) {
        *out = bits_done(p);
    }
    return st;
}
KERNEL2(k_from_int4, int32_t, int32_t, StrView, FAIL_IF(from_number(fx, a, b, &out->heap, &r));)
KERNEL2(k_from_int8, int64_t, int32_t, StrView, FAIL_IF(from_number(fx, a, b, &out->heap, &r));)
KERNEL1(k_cast_int4, int32_t, StrView, FAIL_IF(from_number(fx, a, fx->call->result.typmod, &out->heap, &r));)
KERNEL1(k_cast_int8, int64_t, StrView, FAIL_IF(from_number(fx, a, fx->call->result.typmod, &out->heap, &r));)

FnKernel *bits_from_number(Oid from)
{
    return from == OID_INT4 ? k_cast_int4 : k_cast_int8;
}

static Status to_number(FnCtx *fx, Bits b, int32_t width, uint64_t *out)
{
    *out = 0;
    if (b.n > width) {
        return err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "%s out of range",
                       width == 32 ? "integer" : "bigint");
    }
    for (int32_t i = 0; i < b.n; i++) {
        *out = *out << 1 | (uint64_t)bit_at(b, i);
    }
    return ST_OK;
}
KERNEL1(k_to_int4, StrView, int32_t, uint64_t v; FAIL_IF(to_number(fx, bits_of(&a), 32, &v)); r = (int32_t)v;)
KERNEL1(k_to_int8, StrView, int64_t, uint64_t v; FAIL_IF(to_number(fx, bits_of(&a), 64, &v)); r = (int64_t)v;)

/* ---- logic ---- */

Status bits_merge(Error *err, char op, const StrView *v, uint8_t *into, int32_t n)
{
    const Bits b = bits_of(v);
    if (b.n != n) {
        return err_set(err, ST_STRING_DATA_LENGTH_MISMATCH, "cannot %s bit strings of different sizes",
                       op == '&'   ? "AND"
                       : op == '|' ? "OR"
                                   : "XOR");
    }
    for (uint32_t i = 0; i < byte_count(n); i++) {
        into[i] = (uint8_t)(op == '&' ? into[i] & b.p[i] : op == '|' ? into[i] | b.p[i] : into[i] ^ b.p[i]);
    }
    return ST_OK;
}

static Status combine(FnCtx *fx, char op, const StrView *a, const StrView *b, Arena *heap, StrView *out)
{
    const Bits x = bits_of(a);
    uint8_t *p;
    Status st = bits_new(fx, heap, x.n, &p);
    if (st == ST_OK) {
        copy_bits(p, 0, x, 0, x.n);
        st = bits_merge(fx->cx->err, op, b, p, x.n);
        *out = bits_done(p);
    }
    return st;
}
KERNEL2(k_and, StrView, StrView, StrView, FAIL_IF(combine(fx, '&', &a, &b, &out->heap, &r));)
KERNEL2(k_or, StrView, StrView, StrView, FAIL_IF(combine(fx, '|', &a, &b, &out->heap, &r));)
KERNEL2(k_xor, StrView, StrView, StrView, FAIL_IF(combine(fx, '#', &a, &b, &out->heap, &r));)

static Status invert(FnCtx *fx, Bits b, Arena *heap, StrView *out)
{
    uint8_t *p;
    Status st = bits_new(fx, heap, b.n, &p);
    for (int32_t i = 0; i < b.n && st == ST_OK; i++) {
        set_bit(p, i, !bit_at(b, i));
    }
    if (st == ST_OK) {
        *out = bits_done(p);
    }
    return st;
}
KERNEL1(k_not, StrView, StrView, FAIL_IF(invert(fx, bits_of(&a), &out->heap, &r));)

/* To the left; the length stays. */
static Status shift(FnCtx *fx, Bits b, int64_t by, Arena *heap, StrView *out)
{
    uint8_t *p;
    Status st = bits_new(fx, heap, b.n, &p);
    if (st == ST_OK) {
        int64_t from = by > 0 ? by : 0, to = by > 0 ? 0 : -by, n = b.n - from - to;
        copy_bits(p, n > 0 ? to : 0, b, n > 0 ? from : 0, n > 0 ? n : 0);
        *out = bits_done(p);
    }
    return st;
}
KERNEL2(k_left, StrView, int32_t, StrView, FAIL_IF(shift(fx, bits_of(&a), b, &out->heap, &r));)
KERNEL2(k_right, StrView, int32_t, StrView, FAIL_IF(shift(fx, bits_of(&a), -(int64_t)b, &out->heap, &r));)

/* ---- parts ---- */

static Status join(FnCtx *fx, const Bits *parts, unsigned n_parts, Arena *heap, StrView *out)
{
    int64_t n = 0, at = 0;
    uint8_t *p;
    for (unsigned i = 0; i < n_parts; i++) {
        n += parts[i].n;
    }
    Status st = bits_new(fx, heap, n, &p);
    for (unsigned i = 0; i < n_parts && st == ST_OK; i++) {
        copy_bits(p, at, parts[i], 0, parts[i].n);
        at += parts[i].n;
    }
    if (st == ST_OK) {
        *out = bits_done(p);
    }
    return st;
}
KERNEL2(k_cat, StrView, StrView, StrView, const Bits parts[] = {bits_of(&a), bits_of(&b)};
        FAIL_IF(join(fx, parts, 2, &out->heap, &r));)

/* `length` bits from the place `from` on, which counts from 1 and may lie before the first; INT64_MAX = all. */
static Status part(FnCtx *fx, Bits b, int64_t from, int64_t length, Arena *heap, StrView *out)
{
    uint8_t *p;
    if (length < 0) {
        return err_set(fx->cx->err, ST_SUBSTRING_ERROR, "negative substring length not allowed");
    }
    int64_t end = length > b.n - from + 1 ? (int64_t)b.n + 1 : from + length;
    int64_t begin = from > 1 ? from : 1, n = end > begin ? end - begin : 0;
    Status st = bits_new(fx, heap, n, &p);
    if (st == ST_OK) {
        copy_bits(p, 0, b, n > 0 ? begin - 1 : 0, n);
        *out = bits_done(p);
    }
    return st;
}
KERNEL3(k_part, StrView, int32_t, int32_t, StrView, FAIL_IF(part(fx, bits_of(&a), b, c, &out->heap, &r));)
KERNEL2(k_rest, StrView, int32_t, StrView, FAIL_IF(part(fx, bits_of(&a), b, INT64_MAX, &out->heap, &r));)

static Status overlay(FnCtx *fx, const StrView *a, const StrView *b, int32_t at, int32_t length, Arena *heap,
                      StrView *out)
{
    StrView ends[2];
    if (at <= 0) {
        return err_set(fx->cx->err, ST_SUBSTRING_ERROR, "negative substring length not allowed");
    }
    if ((int64_t)at + length > INT32_MAX) {
        return err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "integer out of range");
    }
    Status st = part(fx, bits_of(a), 1, at - 1, fx->arena, &ends[0]);
    st = st == ST_OK ? part(fx, bits_of(a), (int64_t)at + length, INT64_MAX, fx->arena, &ends[1]) : st;
    const Bits parts[] = {st == ST_OK ? bits_of(&ends[0]) : (Bits){0}, bits_of(b),
                          st == ST_OK ? bits_of(&ends[1]) : (Bits){0}};
    return st == ST_OK ? join(fx, parts, 3, heap, out) : st;
}
KERNEL4(k_overlay, StrView, StrView, int32_t, int32_t, StrView, FAIL_IF(overlay(fx, &a, &b, c, d, &out->heap, &r));)
KERNEL3(k_overlay_all, StrView, StrView, int32_t, StrView,
        FAIL_IF(overlay(fx, &a, &b, c, bits_of(&b).n, &out->heap, &r));)

/* Where `wanted` begins in b, from 1; 0: nowhere. */
static Status find(FnCtx *fx, Bits b, Bits wanted, int32_t *out)
{
    for (int32_t at = 0; b.n > 0 && at <= b.n - wanted.n; at++) {
        int32_t k = 0;
        while (k < wanted.n && bit_at(b, at + k) == bit_at(wanted, k)) {
            k++;
        }
        if (k == wanted.n) {
            *out = at + 1;
            return ST_OK;
        }
        TRY(ctx_work(fx->cx, (size_t)k + 1));
    }
    *out = 0;
    return ST_OK;
}
KERNEL2(k_position, StrView, StrView, int32_t, FAIL_IF(find(fx, bits_of(&a), bits_of(&b), &r));)

KERNEL1(k_length, StrView, int32_t, r = bits_of(&a).n;)
KERNEL1(k_octets, StrView, int32_t, r = (int32_t)byte_count(bits_of(&a).n);)
KERNEL1(
    k_count, StrView, int64_t, const Bits v = bits_of(&a);
    for (uint32_t i = 0; i < byte_count(v.n); i++) { r += __builtin_popcount(v.p[i]); })

static Status check_index(FnCtx *fx, Bits b, int32_t i)
{
    return i >= 0 && i < b.n
               ? ST_OK
               : err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "bit index %d out of valid range (0..%d)", i, b.n - 1);
}
KERNEL2(k_get, StrView, int32_t, int32_t, const Bits v = bits_of(&a); FAIL_IF(check_index(fx, v, b)); r = bit_at(v, b);)

static Status with_bit(FnCtx *fx, Bits b, int32_t i, int32_t value, Arena *heap, StrView *out)
{
    uint8_t *p;
    Status st = check_index(fx, b, i);
    if (st == ST_OK && value != 0 && value != 1) {
        st = err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "new bit must be 0 or 1");
    }
    st = st == ST_OK ? bits_new(fx, heap, b.n, &p) : st;
    if (st == ST_OK) {
        copy_bits(p, 0, b, 0, b.n);
        set_bit(p, i, value);
        *out = bits_done(p);
    }
    return st;
}
KERNEL3(k_set, StrView, int32_t, int32_t, StrView, FAIL_IF(with_bit(fx, bits_of(&a), b, c, &out->heap, &r));)

/* bit(value, length, explicit), also of bit varying. */
KERNEL3(k_fit, StrView, int32_t, uint8_t, StrView, StrView v = a;
        FAIL_IF(fit(fx, &fx->call->result, b, c != 0, &out->heap, &v)); RESULT_STR(strview_ptr(&v), v.len);)

KERNEL_LIST(bits_kernel_list, K("biteq", k_eq), K("bitne", k_ne), K("bitlt", k_lt), K("bitle", k_le), K("bitgt", k_gt),
            K("bitge", k_ge), K("bitcmp", k_cmp), K("bit_and", k_and), K("bit_or", k_or), K("bitxor", k_xor),
            K("bitnot", k_not), K("bitshiftleft", k_left), K("bitshiftright", k_right), K("bitcat", k_cat),
            K("bitsubstr", k_part), K("bitsubstr_no_len", k_rest), K("bitoverlay", k_overlay),
            K("bitoverlay_no_len", k_overlay_all), K("bitposition", k_position), K("bitlength", k_length),
            K("bit_length(bit)", k_length), K("bitoctetlength", k_octets), K("bit_bit_count", k_count),
            K("bitgetbit", k_get), K("bitsetbit", k_set), K("bitfromint4", k_from_int4), K("bitfromint8", k_from_int8),
            K("bittoint4", k_to_int4), K("bittoint8", k_to_int8), K("bit", k_fit), K("varbit", k_fit))
