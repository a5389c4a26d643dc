/*
 * types/macaddr.c: text, functions and casts of macaddr and macaddr8. Their comparisons are those of bytea, in compare.c.
 */
#include "types/macaddr.h"

#include "base/minmax.h"
#include "base/rng.h"
#include "base/try.h"
#include "types/kernels.h"
#include "types/text/text_format.h"

enum { SHORT_BYTES = 6, LONG_BYTES = 8, VENDOR_BYTES = 3 };

/* An address of six octets gets FF FE behind the vendor's part. */
static StrView widen(const char *p)
{
    const char octets[LONG_BYTES] = {p[0], p[1], p[2], '\xff', '\xfe', p[3], p[4], p[5]};
    return strview_make(octets, LONG_BYTES);
}

/* ---- text and binary forms ---- */

/* Reads a number of at most `width` characters as scanf's %x does. One that is no octet is given as -1. */
static bool scan_hex(Str *io, size_t width, int *out)
{
    const Str s = str_trim(*io);
    const size_t end = MIN(s.len, width);
    const bool negative = end > 0 && s.p[0] == '-';
    const size_t first = negative || (end > 0 && s.p[0] == '+');
    size_t at = first;
    int value = 0;
    if (at + 1 < end && s.p[at] == '0' && (s.p[at + 1] == 'x' || s.p[at + 1] == 'X')) {
        at += 2;
    }
    for (; at < end && hex_digit(s.p[at]) >= 0; at++) {
        value = value > UINT8_MAX ? value : value * 16 + hex_digit(s.p[at]);
    }
    *io = (Str){s.p + at, s.len - at};
    *out = value > UINT8_MAX || (negative && value != 0) ? -1 : value;
    return at > first;
}

/* In a layout, '*' is a number of any length and '2' one of up to two characters. */
static bool scan_layout(Str text, const char *layout, int out[SHORT_BYTES])
{
    for (; *layout != '\0'; layout++) {
        if (*layout == '*' || *layout == '2') {
            if (!scan_hex(&text, *layout == '*' ? SIZE_MAX : 2, out++)) {
                return false;
            }
        } else if (text.len > 0 && text.p[0] == *layout) {
            text = (Str){text.p + 1, text.len - 1};
        } else {
            return false;
        }
    }
    return text.len == 0;
}

static Status macaddr_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    static const char *const layouts[] = {"*:*:*:*:*:*", "*-*-*-*-*-*", "222:222", "222-222",
                                          "22.22.22",    "22-22-22",    "222222"};
    (void)t, (void)heap;
    int numbers[SHORT_BYTES] = {0};
    char octets[SHORT_BYTES];
    bool found = false;
    for (size_t i = 0; i < ARRAY_LEN(layouts) && !found; i++) {
        TRY(ctx_work(fx->cx, text.len));
        found = scan_layout(text, layouts[i], numbers);
    }
    if (!found) {
        return bad_input(fx->cx->err, "macaddr", text);
    }
    for (size_t i = 0; i < SHORT_BYTES; i++) {
        if (numbers[i] < 0) {
            return err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE,
                           "invalid octet value in \"macaddr\" value: \"%.*s\"", (int)text.len, text.p);
        }
        octets[i] = (char)numbers[i];
    }
    *(StrView *)out = strview_make(octets, SHORT_BYTES);
    return ST_OK;
}

/*
 * Reads pairs of digits, each of which may be followed by the same separator. Returns how many; 0 for bad syntax.
 * As in PostgreSQL, a single last character is ignored.
 */
static size_t scan_pairs(Str text, char out[LONG_BYTES])
{
    const Str trimmed = str_trim(text);
    const char *end = text.p + text.len;
    size_t n = 0;
    char separator = '\0';
    for (const char *p = trimmed.p; p < trimmed.p + trimmed.len && end - p >= 2;) {
        const int high = hex_digit(p[0]);
        const int low = hex_digit(p[1]);
        if (n == LONG_BYTES || high < 0 || low < 0) {
            return 0;
        }
        out[n++] = (char)(high * 16 + low);
        p += 2;
        if (p < end && (*p == ':' || *p == '-' || *p == '.')) {
            if (separator != '\0' && separator != *p) {
                return 0;
            }
            separator = *p++;
        }
    }
    return n;
}

static Status macaddr8_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    (void)t, (void)heap;
    char octets[LONG_BYTES] = {0};
    TRY(ctx_work(fx->cx, text.len));
    const size_t n = scan_pairs(text, octets);
    if (n != SHORT_BYTES && n != LONG_BYTES) {
        return bad_input(fx->cx->err, "macaddr8", text);
    }
    *(StrView *)out = n == SHORT_BYTES ? widen(octets) : strview_make(octets, LONG_BYTES);
    return ST_OK;
}

static Status address_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)fx, (void)t;
    const Str octets = strview_str(value);
    for (size_t i = 0; i < octets.len; i++) {
        strbuf_printf(sb, "%s%02x", i > 0 ? ":" : "", (unsigned)(uint8_t)octets.p[i]);
    }
    return ST_OK;
}

static Status address_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    (void)heap;
    if (t->oid == OID_MACADDR8 && bytes.len == SHORT_BYTES) {
        *(StrView *)out = widen(bytes.p);
        return ST_OK;
    }
    TRY(recv_size(fx->cx->err, bytes, t->oid == OID_MACADDR8 ? LONG_BYTES : SHORT_BYTES));
    *(StrView *)out = strview_make(bytes.p, (uint32_t)bytes.len);
    return ST_OK;
}

static void address_key(const ValueType *t, const void *value, StrBuf *out)
{
    (void)t;
    const Str octets = strview_str(value);
    strbuf_append(out, octets.p, octets.len);
}

static Status address_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)fx;
    address_key(t, value, sb);
    return ST_OK;
}

/* The unused bytes of a view are zero (V1). */
static uint64_t address_hash(const ValueType *t, const void *value)
{
    (void)t;
    return mix64(load_u64(((const StrView *)value)->inl));
}

const TypeOps MACADDR_OPS = {.in = macaddr_in,
                             .recv = address_recv,
                             .out = address_out,
                             .send = address_send,
                             .compare = cmp_bytes,
                             .hash = address_hash,
                             .key = address_key};
const TypeOps MACADDR8_OPS = {.in = macaddr8_in,
                              .recv = address_recv,
                              .out = address_out,
                              .send = address_send,
                              .compare = cmp_bytes,
                              .hash = address_hash,
                              .key = address_key};

/* ---- functions ---- */

/* Sets octet k of the result, for each k. */
#define EACH_OCTET(octet)                                                                                              \
    r = a;                                                                                                             \
    for (uint32_t k = 0; k < a.len && k < LONG_BYTES; k++) {                                                           \
        r.inl[k] = (char)(octet);                                                                                      \
    }
KERNEL1(k_not, StrView, StrView, EACH_OCTET(~a.inl[k]))
KERNEL2(k_and, StrView, StrView, StrView, EACH_OCTET(a.inl[k] & b.inl[k]))
KERNEL2(k_or, StrView, StrView, StrView, EACH_OCTET(a.inl[k] | b.inl[k]))
KERNEL1(k_trunc, StrView, StrView, EACH_OCTET(k < VENDOR_BYTES ? a.inl[k] : 0))
KERNEL1(k_set7bit, StrView, StrView, r = a; r.inl[0] |= 2;)
KERNEL1(k_widen, StrView, StrView, r = widen(a.inl);)

static Status narrow(FnCtx *fx, const char *p, StrView *out)
{
    if (p[3] != '\xff' || p[4] != '\xfe') {
        const Status st =
            err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "macaddr8 data out of range to convert to macaddr");
        err_hint(fx->cx->err,
                 "Only addresses that have FF and FE as values in the 4th and 5th bytes from the left, for "
                 "example xx:xx:xx:ff:fe:xx:xx:xx, are eligible to be converted from macaddr8 to macaddr.");
        return st;
    }
    const char octets[SHORT_BYTES] = {p[0], p[1], p[2], p[5], p[6], p[7]};
    *out = strview_make(octets, SHORT_BYTES);
    return ST_OK;
}
KERNEL1(k_narrow, StrView, StrView, FAIL_IF(narrow(fx, a.inl, &r));)

KERNEL_LIST(macaddr_kernel_list, K("macaddr_not", k_not), K("macaddr8_not", k_not), K("macaddr_and", k_and),
            K("macaddr8_and", k_and), K("macaddr_or", k_or), K("macaddr8_or", k_or), K("macaddr_trunc", k_trunc),
            K("macaddr8_trunc", k_trunc), K("macaddr8_set7bit", k_set7bit), K("macaddrtomacaddr8", k_widen),
            K("macaddr8tomacaddr", k_narrow))
