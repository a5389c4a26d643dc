/*
 * types/numeric/num_io.c: numeric as text and as binary messages, for every representation.
 */
#include "types/io.h"

#include "types/numeric/num_kernels.h"
#include "types/numeric/num_limbs.h"
#include "types/text/text_format.h"

/* ---- text ---- */

static Status bad_syntax(Ctx *cx, Str text)
{
    return err_set(cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type numeric: \"%.*s\"",
                   (int)text.len, text.p);
}

static const struct NumWord {
    const char *word;
    NumKind kind;
} num_words[] = {
    {"NaN", NUM_NAN}, {"Infinity", NUM_INF}, {"+Infinity", NUM_INF}, {"-Infinity", NUM_NEG_INF},
    {"inf", NUM_INF}, {"+inf", NUM_INF},     {"-inf", NUM_NEG_INF},
};

static bool parse_word(Str s, Num *out)
{
    for (size_t i = 0; i < ARRAY_LEN(num_words); i++) {
        if (str_eq_ascii_nocase(s, str_from(num_words[i].word))) {
            *out = num_special(num_words[i].kind);
            return true;
        }
    }
    return false;
}

/* "e-12": false when malformed. Exponents beyond int range saturate: they overflow or vanish anyway. */
static bool parse_exponent(const char **io_p, const char *end, int64_t *out)
{
    const char *p = *io_p + 1;
    bool negative = false;
    if (p < end && (*p == '+' || *p == '-')) {
        negative = *p++ == '-';
    }
    if (p == end || !ascii_digit(*p)) {
        return false;
    }
    int64_t e = 0;
    for (; p < end && ascii_digit(*p); p++) {
        e = e < 1000000000 ? e * 10 + (*p - '0') : e;
    }
    *out = negative ? -e : e;
    *io_p = p;
    return true;
}

Status num_parse(Ctx *cx, Arena *a, Str text, Num *out)
{
    const char *p = text.p;
    const char *end = text.p + text.len;
    while (p < end && ascii_space(*p)) {
        p++;
    }
    while (end > p && ascii_space(end[-1])) {
        end--;
    }
    if (parse_word((Str){p, (size_t)(end - p)}, out)) {
        return ST_OK;
    }
    NumKind sign = NUM_POS;
    if (p < end && (*p == '+' || *p == '-')) {
        sign = *p++ == '-' ? NUM_NEG : NUM_POS;
    }
    char *digits = arena_alloc(a, (size_t)(end - p) + 1);
    if (digits == NULL) {
        return ctx_nomem(cx, (size_t)(end - p) + 1);
    }
    size_t n = 0;
    int64_t before_point = -1;
    for (; p < end && (ascii_digit(*p) || (*p == '.' && before_point < 0)); p++) {
        if (*p == '.') {
            before_point = (int64_t)n;
        } else {
            digits[n++] = *p;
        }
        if (UNLIKELY(n % WORK_PIECE == WORK_PIECE - 1)) {
            Status st = ctx_poll(cx);
            if (st != ST_OK) {
                return st;
            }
        }
    }
    int64_t exponent = 0;
    bool ok = n > 0;
    if (ok && p < end && (*p == 'e' || *p == 'E')) {
        ok = parse_exponent(&p, end, &exponent);
    }
    if (!ok || p != end) {
        return bad_syntax(cx, text);
    }
    if (before_point < 0) {
        before_point = (int64_t)n;
    }
    /* PostgreSQL refuses exponents beyond INT_MAX / 2 whatever the digits. */
    if (exponent >= INT32_MAX / 2 || exponent <= -(INT32_MAX / 2)) {
        return err_set(cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value overflows numeric format");
    }
    int64_t dscale = (int64_t)n - before_point - exponent;
    int64_t dweight = before_point - 1 + exponent;
    dscale = dscale < 0 ? 0 : dscale;
    if (dscale > NUM_DSCALE_MAX) {
        return err_set(cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value overflows numeric format");
    }
    return num_from_digits(cx, a, digits, n, dweight, sign, (int)dscale, out);
}

static const char *special_name(NumKind kind)
{
    return kind == NUM_NAN ? "NaN" : kind == NUM_INF ? "Infinity" : "-Infinity";
}

/* The digits of one limb, of which the first `skip` and those beyond `keep` are left out. */
static void append_limb(const Num *v, int32_t weight, int skip, int keep, StrBuf *sb)
{
    char p[NUM_BASE_DIGITS];
    int32_t i = v->weight - weight;
    num_put_limb(p, i >= 0 && i < (int32_t)v->n ? v->limbs[i] : 0);
    strbuf_append(sb, p + skip, (size_t)(keep - skip));
}

void num_append(const Num *v, StrBuf *sb)
{
    if (num_is_special(v)) {
        strbuf_puts(sb, special_name(v->kind));
        return;
    }
    if (v->kind == NUM_NEG) {
        strbuf_putc(sb, '-');
    }
    if (v->n == 0 || v->weight < 0) {
        strbuf_putc(sb, '0');
    } else {
        append_limb(v, v->weight, NUM_BASE_DIGITS - num_limb_digits(v->limbs[0]), NUM_BASE_DIGITS, sb);
        for (int32_t w = v->weight - 1; w >= 0; w--) {
            append_limb(v, w, 0, NUM_BASE_DIGITS, sb);
        }
    }
    if (v->dscale > 0) {
        strbuf_putc(sb, '.');
    }
    int32_t left = v->dscale;
    for (int32_t w = -1; left > 0; w--, left -= NUM_BASE_DIGITS) {
        append_limb(v, w, 0, left < NUM_BASE_DIGITS ? left : NUM_BASE_DIGITS, sb);
    }
}

void num_append_i128(Int128 coefficient, int scale, StrBuf *sb)
{
    char buf[48];
    char *p = buf + sizeof buf;
    UInt128 u = coefficient < 0 ? -(UInt128)coefficient : (UInt128)coefficient;
    int digits = 0;
    /* 64-bit division is several times cheaper than 128-bit: peel off 18 digits at a time. */
    while (u != 0 || digits <= scale) {
        uint64_t part = (uint64_t)(u % (UInt128)pow10_i128[18]);
        u /= (UInt128)pow10_i128[18];
        for (int i = 0; i < 18 && (u != 0 || part != 0 || digits <= scale); i++) {
            if (digits == scale && scale > 0) {
                *--p = '.';
            }
            *--p = (char)('0' + part % 10);
            part /= 10;
            digits++;
        }
    }
    if (coefficient < 0) {
        *--p = '-';
    }
    strbuf_append(sb, p, (size_t)(buf + sizeof buf - p));
}

/* ---- values of the type ---- */

/* "[-]ddd[.ddd]" that fits int64 at the wanted scale without rounding: what COPY reads most. */
static bool parse_short(Str text, int scale, int precision, int64_t *out)
{
    const char *p = text.p;
    const char *end = p + text.len;
    int64_t v = 0;
    int digits = 0;
    int fraction = -1;
    bool negative = p < end && *p == '-';
    p += negative;
    if (p == end || end - p > 19) {
        return false;
    }
    for (; p < end; p++) {
        if (*p == '.' && fraction < 0 && digits > 0) {
            fraction = 0;
        } else if (*p >= '0' && *p <= '9' && digits < 18) {
            v = v * 10 + (*p - '0');
            digits++;
            fraction += fraction >= 0;
        } else {
            return false;
        }
    }
    int have = fraction < 0 ? 0 : fraction;
    if (digits == 0 || fraction == 0 || have > scale || digits + scale - have > 18) {
        return false;
    }
    v *= (int64_t)pow10_i128[scale - have];
    if (v >= (int64_t)pow10_i128[precision]) {
        return false; /* the slow path reports it */
    }
    *out = negative ? -v : v;
    return true;
}

Status num_typmod_in(Error *err, const int32_t *mods, uint32_t n, int32_t *out)
{
    enum { NUMERIC_PRECISION_MAX = 1000 };
    if (n > 2) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid NUMERIC type modifier");
    }
    if (mods[0] < 1 || mods[0] > NUMERIC_PRECISION_MAX) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "NUMERIC precision %d must be between 1 and %d", mods[0],
                       NUMERIC_PRECISION_MAX);
    }
    if (n == 2 && (mods[1] < -NUMERIC_PRECISION_MAX || mods[1] > NUMERIC_PRECISION_MAX)) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "NUMERIC scale %d must be between %d and %d", mods[1],
                       -NUMERIC_PRECISION_MAX, NUMERIC_PRECISION_MAX);
    }
    *out = numeric_typmod_make(mods[0], n == 2 ? mods[1] : 0);
    return ST_OK;
}

Status numeric_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    if (t->phys == P_I64 && parse_short(text, t->scale, t->precision, out)) {
        return ST_OK;
    }
    Num v;
    Num limited;
    Status st = num_parse_literal(fx->cx, fx->arena, text, &v);
    if (st == ST_OK) {
        st = num_apply_typmod(fx->cx, fx->arena, &v, t->typmod, &limited);
    }
    return st != ST_OK ? st : num_store(fx->cx, heap, t, &limited, out);
}

Status numeric_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    if (t->phys != P_STR) {
        if (num_fixed_is_nan(t, value)) {
            strbuf_puts(sb, "NaN");
        } else {
            num_append_i128(num_fixed_value(t, value), t->scale, sb);
        }
        return ST_OK;
    }
    Num v;
    uint32_t scratch[32];
    ArenaMark mark = arena_mark(fx->arena);
    const StrView *view = value;
    Status st = ST_OK;
    if (view->len <= sizeof scratch) {
        num_peek(view, &v, scratch, ARRAY_LEN(scratch));
    } else {
        st = num_from_view(fx->cx, fx->arena, view, &v);
    }
    if (st == ST_OK) {
        num_append(&v, sb);
    }
    arena_rewind(fx->arena, mark);
    return st;
}

/* ---- binary: PostgreSQL's base-10000 digits ---- */

enum { WIRE_POS = 0x0000, WIRE_NEG = 0x4000, WIRE_NAN = 0xC000, WIRE_PINF = 0xD000, WIRE_NINF = 0xF000 };

static Status special_recv(FnCtx *fx, uint16_t sign, Num *out)
{
    switch (sign) {
    case WIRE_NAN: *out = num_special(NUM_NAN); return ST_OK;
    case WIRE_PINF: *out = num_special(NUM_INF); return ST_OK;
    case WIRE_NINF: *out = num_special(NUM_NEG_INF); return ST_OK;
    default:
        return err_set(fx->cx->err, ST_INVALID_BINARY_REPRESENTATION, "invalid sign in external \"numeric\" value");
    }
}

static Status digits_recv(FnCtx *fx, Str bytes, Num *out)
{
    size_t n = load_be16(bytes.p);
    int16_t weight = (int16_t)load_be16(bytes.p + 2);
    uint16_t sign = load_be16(bytes.p + 4);
    uint16_t dscale = load_be16(bytes.p + 6);
    if (dscale > NUM_DSCALE_MAX) {
        return err_set(fx->cx->err, ST_INVALID_BINARY_REPRESENTATION, "invalid scale in external \"numeric\" value");
    }
    if (sign != WIRE_POS && sign != WIRE_NEG) {
        return special_recv(fx, sign, out);
    }
    char *digits = arena_alloc(fx->arena, n * 4 + 1);
    if (digits == NULL) {
        return ctx_nomem(fx->cx, n * 4);
    }
    for (size_t i = 0; i < n; i++) {
        uint16_t d = load_be16(bytes.p + 8 + i * 2);
        if (d > 9999) {
            return err_set(fx->cx->err, ST_INVALID_BINARY_REPRESENTATION,
                           "invalid digit in external \"numeric\" value");
        }
        for (int k = 3; k >= 0; k--, d /= 10) {
            digits[i * 4 + (size_t)k] = (char)('0' + d % 10);
        }
    }
    Num v;
    Status st = num_from_digits(fx->cx, fx->arena, digits, n * 4, weight * 4 + 3, sign == WIRE_NEG ? NUM_NEG : NUM_POS,
                                dscale, &v);
    /* Digits beyond the display scale are hidden, not rounded: PostgreSQL cuts them. */
    return st != ST_OK ? st : num_trunc(fx->cx, fx->arena, &v, dscale, out);
}

Status numeric_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    if (bytes.len < 8) {
        return recv_size(fx->cx->err, bytes, 8);
    }
    Num v;
    Num limited;
    Status st = recv_size(fx->cx->err, bytes, 8 + (size_t)load_be16(bytes.p) * 2);
    if (st == ST_OK) {
        st = digits_recv(fx, bytes, &v);
    }
    if (st == ST_OK) {
        st = num_apply_typmod(fx->cx, fx->arena, &v, t->typmod, &limited);
    }
    return st != ST_OK ? st : num_store(fx->cx, heap, t, &limited, out);
}

Status numeric_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    static const uint16_t special[] = {[NUM_NAN] = WIRE_NAN, [NUM_INF] = WIRE_PINF, [NUM_NEG_INF] = WIRE_NINF};
    Num v;
    Status st = num_load(fx->cx, fx->arena, t, value, &v);
    if (st != ST_OK) {
        return st;
    }
    if (num_is_special(&v)) {
        put_be16(sb, 0);
        put_be16(sb, 0);
        put_be16(sb, special[v.kind]);
        put_be16(sb, 0);
        return ST_OK;
    }
    int32_t weight = num_pg_weight(&v);
    int32_t low = v.n == 0 ? 0 : floor_div(-num_min_scale(&v), 4); /* weight of the last digit group that is not zero */
    int32_t count = v.n == 0 ? 0 : weight - low + 1;
    while (count > 0 && num_pg_digit(&v, count - 1) == 0) {
        count--;
    }
    put_be16(sb, (uint16_t)count);
    put_be16(sb, (uint16_t)(v.n == 0 ? 0 : weight));
    put_be16(sb, v.kind == NUM_NEG ? WIRE_NEG : WIRE_POS);
    put_be16(sb, (uint16_t)v.dscale);
    for (int32_t i = 0; i < count; i++) {
        put_be16(sb, (uint16_t)num_pg_digit(&v, i));
    }
    return ST_OK;
}
