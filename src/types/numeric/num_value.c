/*
 * types/numeric/num_value.c: numeric values: limbs, digits, views, and conversions from and to integers and floats.
 */
#include "access/numeric_view.h"
#include "types/numeric/numeric.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "types/numeric/num_limbs.h"
#include "types/numeric/num_small.h"

const uint32_t num_pow10_u32[10] = {1, 10, 100, 1000, 10000, 100000, 1000000, 10000000, 100000000, 1000000000};

#define E9 ((Int128)1000000000)
#define E18 (E9 * E9)
#define E27 (E18 * E9)
#define E36 (E27 * E9)
const Int128 pow10_i128[39] = {
    1,   10,       100,       1000,       10000,       100000,       1000000,       10000000,       100000000,
    E9,  E9 * 10,  E9 * 100,  E9 * 1000,  E9 * 10000,  E9 * 100000,  E9 * 1000000,  E9 * 10000000,  E9 * 100000000,
    E18, E18 * 10, E18 * 100, E18 * 1000, E18 * 10000, E18 * 100000, E18 * 1000000, E18 * 10000000, E18 * 100000000,
    E27, E27 * 10, E27 * 100, E27 * 1000, E27 * 10000, E27 * 100000, E27 * 1000000, E27 * 10000000, E27 * 100000000,
    E36, E36 * 10, E36 * 100,
};

/* ---- limbs ---- */

uint32_t *num_limbs(Ctx *cx, Arena *a, size_t n)
{
    uint32_t *limbs = arena_alloc0(a, n * sizeof *limbs);
    if (limbs == NULL) {
        (void)ctx_nomem(cx, n * sizeof *limbs);
    }
    return limbs;
}

void num_strip(Num *v)
{
    while (v->n > 0 && v->limbs[0] == 0) {
        v->limbs++;
        v->n--;
        v->weight--;
    }
    while (v->n > 0 && v->limbs[v->n - 1] == 0) {
        v->n--;
    }
    if (v->n == 0) {
        v->kind = NUM_POS;
        v->weight = 0;
    }
}

int num_limb_digits(uint32_t x)
{
    int n = 1;
    while (n < 10 && x >= num_pow10_u32[n]) {
        n++;
    }
    return n;
}

int32_t num_dweight(const Num *x)
{
    return x->n == 0 ? 0 : x->weight * NUM_BASE_DIGITS + num_limb_digits(x->limbs[0]) - 1;
}

Status num_check(Ctx *cx, const Num *v)
{
    if (UNLIKELY(v->n != 0 && v->weight >= NUM_WEIGHT_MAX / NUM_BASE_DIGITS && num_dweight(v) > NUM_WEIGHT_MAX)) {
        return err_set(cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value overflows numeric format");
    }
    return ST_OK;
}

int32_t num_pg_weight(const Num *v)
{
    return v->n == 0 ? 0 : floor_div(num_dweight(v), 4);
}

/* Decimal digit that counts 10^position. */
static uint32_t digit_at(const Num *v, int32_t position)
{
    int32_t limb = v->weight - floor_div(position, NUM_BASE_DIGITS);
    if (limb < 0 || limb >= (int32_t)v->n) {
        return 0;
    }
    int32_t in_limb = position - floor_div(position, NUM_BASE_DIGITS) * NUM_BASE_DIGITS;
    return v->limbs[limb] / num_pow10_u32[in_limb] % 10;
}

uint32_t num_pg_digit(const Num *v, int32_t i)
{
    int32_t low = (num_pg_weight(v) - i) * 4;
    return digit_at(v, low + 3) * 1000 + digit_at(v, low + 2) * 100 + digit_at(v, low + 1) * 10 + digit_at(v, low);
}

Status num_from_digits(Ctx *cx, Arena *a, const char *digits, size_t ndigits, int64_t dweight, NumKind sign, int dscale,
                       Num *out)
{
    while (ndigits > 0 && *digits == '0') {
        digits++;
        ndigits--;
        dweight--;
    }
    while (ndigits > 0 && digits[ndigits - 1] == '0') {
        ndigits--;
    }
    if (ndigits == 0) {
        *out = num_zero(dscale);
        return ST_OK;
    }
    if (dweight > NUM_WEIGHT_MAX) {
        return err_set(cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value overflows numeric format");
    }
    int32_t first = (int32_t)dweight;
    Num v = {.kind = sign, .dscale = dscale, .weight = floor_div(first, NUM_BASE_DIGITS)};
    int32_t last = first - (int32_t)ndigits + 1;
    v.n = (uint32_t)(v.weight - floor_div(last, NUM_BASE_DIGITS) + 1);
    v.limbs = num_limbs(cx, a, v.n);
    if (v.limbs == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    /* Digits left to do in the current limb; the first limb may be partly filled. */
    int room = first - v.weight * NUM_BASE_DIGITS + 1;
    uint32_t limb = 0;
    for (size_t i = 0; i < ndigits; i++) {
        v.limbs[limb] = v.limbs[limb] * 10 + (uint32_t)(digits[i] - '0');
        if (--room == 0) {
            room = NUM_BASE_DIGITS;
            limb++;
        }
    }
    if (limb < v.n) {
        v.limbs[limb] *= num_pow10_u32[room];
    }
    num_strip(&v);
    *out = v;
    return ST_OK;
}

void num_put_limb(char *p, uint32_t x)
{
    for (int i = NUM_BASE_DIGITS - 1; i >= 0; i--) {
        p[i] = (char)('0' + x % 10);
        x /= 10;
    }
}

Status num_to_digits(Ctx *cx, Arena *a, const Num *v, char **out_digits, size_t *out_n, int32_t *out_dweight)
{
    size_t n = (size_t)v->n * NUM_BASE_DIGITS;
    char *p = arena_alloc(a, n + 1);
    if (p == NULL) {
        return ctx_nomem(cx, n + 1);
    }
    for (uint32_t i = 0; i < v->n; i++) {
        num_put_limb(p + (size_t)i * NUM_BASE_DIGITS, v->limbs[i]);
    }
    p[n] = '\0';
    size_t skip = v->n == 0 ? 0 : (size_t)(NUM_BASE_DIGITS - num_limb_digits(v->limbs[0]));
    *out_digits = p + skip;
    *out_n = n - skip;
    *out_dweight = num_dweight(v);
    return ST_OK;
}

/* ---- views ---- */

enum { VIEW_HEAD = 4, VIEW_SPECIAL = 2 };

static void view_head(const char *p, Num *out)
{
    uint16_t head = load_u16(p);
    out->dscale = head & 0x3fff;
    out->weight = (int16_t)load_u16(p + 2);
    if (head >> 14 == VIEW_SPECIAL) {
        out->kind = (NumKind)(NUM_NAN + (int)out->dscale);
        out->dscale = 0;
    } else {
        out->kind = (NumKind)(head >> 14);
    }
}

STATIC_ASSERT((int)NUM_PEEK_LIMBS_MIN >= DENSE_LIMBS_MAX, "an expanded value does not outlive num_peek");

/* A value of the dense form, written with limbs. */
typedef struct Expanded {
    StrView view;
    uint32_t words[1 + DENSE_LIMBS_MAX];
} Expanded;

static __attribute__((noinline)) const StrView *expand(const StrView *v, Expanded *room)
{
    room->view = strview_make((const char *)room->words, numeric_dense_expand(v->inl, room->words));
    return &room->view;
}

/* The first four bytes of any value are in its view. */
static inline const StrView *with_limbs(const StrView *v, Expanded *room)
{
    return UNLIKELY(numeric_is_dense(v->inl)) ? expand(v, room) : v;
}

Status num_from_view(Ctx *cx, Arena *a, const StrView *v, Num *out)
{
    Expanded room;
    v = with_limbs(v, &room);
    const char *p = strview_ptr(v);
    Num r = {.n = (v->len - VIEW_HEAD) / 4};
    ASSERT(v->len >= VIEW_HEAD);
    view_head(p, &r);
    if (r.n > 0) {
        r.limbs = num_limbs(cx, a, r.n);
        if (r.limbs == NULL) {
            return ST_OUT_OF_MEMORY;
        }
        memcpy(r.limbs, p + VIEW_HEAD, r.n * sizeof(uint32_t));
    }
    *out = r;
    return ctx_work(cx, v->len); /* every operation passes here: many large values are interrupted, too */
}

Status num_to_view(Ctx *cx, Arena *heap, const Num *v, StrView *out)
{
    size_t len = VIEW_HEAD + (size_t)v->n * 4;
    char inline_bytes[STRVIEW_INLINE];
    char *p = len <= STRVIEW_INLINE ? inline_bytes : arena_alloc(heap, len);
    if (p == NULL) {
        return ctx_nomem(cx, len);
    }
    if (v->kind >= NUM_NAN) {
        store_u16(p, (uint16_t)(VIEW_SPECIAL << 14 | (v->kind - NUM_NAN)));
        store_u16(p + 2, 0);
    } else {
        ASSERT(v->dscale >= 0 && v->dscale <= NUM_DSCALE_MAX);
        store_u16(p, (uint16_t)((unsigned)v->kind << 14 | (unsigned)v->dscale));
        store_u16(p + 2, (uint16_t)(int16_t)v->weight);
        memcpy(p + VIEW_HEAD, v->limbs != NULL ? (void *)v->limbs : (void *)p, (size_t)v->n * 4);
    }
    *out = strview_make(p, (uint32_t)len);
    return ST_OK;
}

bool num_view_small(int64_t coefficient, int scale, StrView *out)
{
    if (scale > NUM_BASE_DIGITS) {
        return false;
    }
    uint64_t magnitude = coefficient < 0 ? -(uint64_t)coefficient : (uint64_t)coefficient;
    uint64_t whole = scale == 0 ? magnitude : magnitude / num_pow10_u32[scale];
    uint32_t fraction = (uint32_t)(magnitude - whole * num_pow10_u32[scale]) * num_pow10_u32[NUM_BASE_DIGITS - scale];
    if (whole >= NUM_BASE) {
        return false;
    }
    /* Two limbs at most, without zeros at either end. */
    uint32_t limbs[2] = {whole != 0 ? (uint32_t)whole : fraction, whole != 0 ? fraction : 0};
    uint32_t n = limbs[0] == 0 ? 0 : limbs[1] == 0 ? 1 : 2;
    uint32_t head = (unsigned)(coefficient < 0 ? NUM_NEG : NUM_POS) << 14 | (unsigned)scale;
    uint32_t weight = whole == 0 && fraction != 0 ? UINT16_MAX : 0;
    store_u64(out, (VIEW_HEAD + n * 4) | (uint64_t)(head | weight << 16) << 32);
    store_u64((char *)out + 8, limbs[0] | (uint64_t)limbs[1] << 32);
    return true;
}

/* Limb i of a view's bytes. */
static uint32_t view_limb(const char *p, uint32_t i)
{
    return load_u32(p + VIEW_HEAD + (size_t)i * 4);
}

int num_view_cmp(const StrView *a, const StrView *b)
{
    Expanded room_a, room_b;
    a = with_limbs(a, &room_a);
    b = with_limbs(b, &room_b);
    const char *pa = strview_ptr(a);
    const char *pb = strview_ptr(b);
    Num x = {.n = (a->len - VIEW_HEAD) / 4};
    Num y = {.n = (b->len - VIEW_HEAD) / 4};
    view_head(pa, &x);
    view_head(pb, &y);
    if (num_is_special(&x) || num_is_special(&y) || x.n == 0 || y.n == 0 || x.kind != y.kind) {
        /* num_cmp looks at no limbs when signs or kinds decide. */
        return num_cmp(&x, &y);
    }
    int sign = x.kind == NUM_NEG ? -1 : 1;
    if (x.weight != y.weight) {
        return x.weight > y.weight ? sign : -sign;
    }
    uint32_t n = x.n < y.n ? x.n : y.n;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t la = view_limb(pa, i);
        uint32_t lb = view_limb(pb, i);
        if (la != lb) {
            return la > lb ? sign : -sign;
        }
    }
    return x.n == y.n ? 0 : x.n > y.n ? sign : -sign;
}

void num_peek(const StrView *v, Num *out, uint32_t *scratch, uint32_t scratch_limbs)
{
    Expanded room;
    v = with_limbs(v, &room);
    const char *p = strview_ptr(v);
    *out = (Num){.n = (v->len - VIEW_HEAD) / 4};
    view_head(p, out);
    if (out->n <= scratch_limbs) {
        memcpy(scratch, p + VIEW_HEAD, out->n * sizeof(uint32_t));
        out->limbs = scratch;
    } else {
        ASSERT(v != &room.view);
        /* Reading through a misaligned pointer is what scratch avoids; heaps align to 16, so this one is aligned. */
        out->limbs = (uint32_t *)(uintptr_t)(p + VIEW_HEAD);
    }
}

/* ---- integers and floats ---- */

Status num_from_i128(Ctx *cx, Arena *a, Int128 value, int scale, Num *out)
{
    uint32_t *room = arena_alloc(a, NUM_SMALL_LIMBS * sizeof *room);
    if (room == NULL) {
        return ctx_nomem(cx, NUM_SMALL_LIMBS * sizeof *room);
    }
    *out = num_small_unpack((NumSmall){value, scale}, room);
    return ST_OK;
}

bool num_to_i128(const Num *v, int scale, Int128 *out)
{
    if (num_is_special(v) || (v->n != 0 && num_dweight(v) + 1 + scale > 38)) {
        return false;
    }
    Int128 r = 0;
    for (uint32_t i = 0; i < v->n; i++) {
        int32_t power = (v->weight - (int32_t)i) * NUM_BASE_DIGITS + scale;
        if (power >= 0) {
            r += v->limbs[i] * pow10_i128[power];
        } else if (power > -NUM_BASE_DIGITS && v->limbs[i] % num_pow10_u32[-power] == 0) {
            r += v->limbs[i] / num_pow10_u32[-power];
        } else {
            return false;
        }
    }
    *out = v->kind == NUM_NEG ? -r : r;
    return true;
}

bool num_to_i64(const Num *v, int64_t *out)
{
    if (num_is_special(v) || (v->n != 0 && num_dweight(v) > 19)) {
        return false;
    }
    Int128 r = 0;
    for (int32_t w = v->weight; w >= 0 && v->n > 0; w--) {
        int32_t i = v->weight - w;
        r = r * NUM_BASE + (i < (int32_t)v->n ? v->limbs[i] : 0);
    }
    r += digit_at(v, -1) >= 5;
    r = v->kind == NUM_NEG ? -r : r;
    if (r < INT64_MIN || r > INT64_MAX) {
        return false;
    }
    *out = (int64_t)r;
    return true;
}

/* A value that lies halfway between two doubles has at most 768 significant digits. The first limb may have only one. */
enum { DECIDING_LIMBS = 768 / NUM_BASE_DIGITS + 2, FLOAT_TEXT_BYTES = DECIDING_LIMBS * NUM_BASE_DIGITS + 16 };

/* Writes a text that rounds to the same float or double as v. One digit stands for all limbs after the deciding ones. */
static const char *float_text(const Num *v, char text[static FLOAT_TEXT_BYTES])
{
    const uint32_t n_kept = MIN(v->n, (uint32_t)DECIDING_LIMBS);
    bool has_rest = false;
    char *end = text;
    *end++ = v->kind == NUM_NEG ? '-' : '+';
    for (uint32_t i = 0; i < n_kept; i++, end += NUM_BASE_DIGITS) {
        num_put_limb(end, v->limbs[i]);
    }
    for (uint32_t i = n_kept; i < v->n && !has_rest; i++) {
        has_rest = v->limbs[i] != 0;
    }
    const int exponent = (v->weight + 1 - (int)n_kept) * NUM_BASE_DIGITS - 1;
    (void)snprintf(end, (size_t)(text + FLOAT_TEXT_BYTES - end), "%de%d", has_rest, exponent);
    return text;
}

double num_to_f64(const Num *v)
{
    if (num_is_special(v)) {
        return v->kind == NUM_NAN ? NAN : v->kind == NUM_INF ? INFINITY : -INFINITY;
    }
    Int128 exact;
    if (v->dscale <= 22 && num_to_i128(v, v->dscale, &exact) && exact < ((Int128)1 << 53) &&
        exact > -((Int128)1 << 53)) {
        static const double pow10_f64[] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,  1e8,  1e9,  1e10, 1e11,
                                           1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};
        /* Both exact: one rounding, so the quotient is the nearest double (Clinger's fast path). */
        return (double)exact / pow10_f64[v->dscale];
    }
    char text[FLOAT_TEXT_BYTES];
    return strtod(float_text(v, text), NULL);
}

/* Rounding first to a double gives the wrong float only if that double lies halfway between two floats. */
float num_to_f32(const Num *v)
{
    const double wide = num_to_f64(v);
    const uint64_t half = UINT64_C(1) << (DBL_MANT_DIG - FLT_MANT_DIG - 1);
    uint64_t bits;
    memcpy(&bits, &wide, sizeof bits);
    const bool is_subnormal = wide != 0 && fabs(wide) < (double)FLT_MIN;
    if (!is_subnormal && bits % (2 * half) != half) {
        return (float)wide;
    }
    char text[FLOAT_TEXT_BYTES];
    return strtof(float_text(v, text), NULL);
}

Status num_from_f64(Ctx *cx, Arena *a, double v, int digits, Num *out)
{
    if (isnan(v) || isinf(v)) {
        *out = num_special(isnan(v) ? NUM_NAN : v > 0 ? NUM_INF : NUM_NEG_INF);
        return ST_OK;
    }
    char buf[40];
    ASSERT(digits <= DBL_DECIMAL_DIG);
    int len = snprintf(buf, sizeof buf, "%.*g", digits, v);
    return num_parse(cx, a, (Str){buf, (size_t)len}, out);
}
