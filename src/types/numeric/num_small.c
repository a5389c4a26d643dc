/*
 * types/numeric/num_small.c: see num_small.h.
 */
#include "types/numeric/num_small.h"

#include <math.h>

#include "types/numeric/num_kernels.h"
#include "types/numeric/num_limbs.h"

enum { I64_DIGITS = 18, I128_DIGITS = 38, PG_BASE_DIGITS = 4, RADICAND_DIGITS_MAX = 50 };

static UInt128 magnitude_of(Int128 x)
{
    return x < 0 ? -(UInt128)x : (UInt128)x;
}

/* ---- limbs ---- */

/* Division of 128 bits is a call, and that of 64 by a constant a multiplication: two limbs are taken off at a time. */
Num num_small_unpack(NumSmall x, uint32_t room[NUM_SMALL_LIMBS])
{
    const uint64_t two_limbs = (uint64_t)NUM_BASE * NUM_BASE;
    const int fraction_limbs = (x.scale + NUM_BASE_DIGITS - 1) / NUM_BASE_DIGITS;
    const uint64_t shift = num_pow10_u32[fraction_limbs * NUM_BASE_DIGITS - x.scale];
    uint32_t at = NUM_SMALL_LIMBS;
    uint64_t carry = 0;
    for (UInt128 rest = magnitude_of(x.coefficient); rest != 0 || carry != 0;) {
        const UInt128 above = rest >> 64 == 0 ? (uint64_t)rest / two_limbs : rest / two_limbs;
        const uint64_t pair = (uint64_t)(rest - above * two_limbs);
        const uint64_t low = pair % NUM_BASE * shift + carry;
        const uint64_t high = pair / NUM_BASE * shift + low / NUM_BASE;
        room[--at] = (uint32_t)(low % NUM_BASE);
        room[--at] = (uint32_t)(high % NUM_BASE);
        carry = high / NUM_BASE;
        rest = above;
    }
    Num v = {.kind = x.coefficient < 0 ? NUM_NEG : NUM_POS,
             .dscale = x.scale,
             .weight = (int32_t)(NUM_SMALL_LIMBS - at) - 1 - fraction_limbs,
             .n = NUM_SMALL_LIMBS - at,
             .limbs = room + at};
    num_strip(&v);
    return v;
}

bool num_small_of(const ValueType *t, const void *value, NumSmall *out)
{
    enum { LIMBS_MAX = 3, ZEROS_MAX = I128_DIGITS - LIMBS_MAX * NUM_BASE_DIGITS };
    if (num_is_fixed(t)) {
        *out = (NumSmall){num_fixed_value(t, value), t->scale};
        return !num_fixed_is_nan(t, value);
    }
    uint32_t limbs[NUM_PEEK_LIMBS_MIN];
    Num x;
    num_peek(value, &x, limbs, ARRAY_LEN(limbs));
    const int zeros = x.n > 0 ? (x.weight - (int)x.n + 1) * NUM_BASE_DIGITS + x.dscale : 0; /* behind the last limb */
    if (num_is_special(&x) || x.n > LIMBS_MAX || x.dscale > I64_DIGITS || zeros > ZEROS_MAX ||
        zeros <= -NUM_BASE_DIGITS) {
        return false;
    }
    Int128 c = 0;
    for (uint32_t i = 0; i < x.n; i++) {
        const int cut = i + 1 == x.n && zeros < 0 ? -zeros : 0;
        c = c * num_pow10_u32[NUM_BASE_DIGITS - cut] + (cut > 0 ? limbs[i] / num_pow10_u32[cut] : limbs[i]);
    }
    c *= pow10_i128[max_int(zeros, 0)];
    *out = (NumSmall){x.kind == NUM_NEG ? -c : c, x.dscale};
    return true;
}

Status num_small_to_view(Ctx *cx, Arena *heap, NumSmall x, StrView *out)
{
    if (x.coefficient == (int64_t)x.coefficient && num_view_small((int64_t)x.coefficient, x.scale, out)) {
        return ST_OK;
    }
    uint32_t room[NUM_SMALL_LIMBS];
    const Num v = num_small_unpack(x, room);
    return num_to_view(cx, heap, &v, out);
}

/* ---- division ---- */

/* 1233 / 4096 is just above the logarithm of 2. Zero has no digits. */
static int count_digits(uint64_t x)
{
    const int at_least = (64 - __builtin_clzll(x | 1)) * 1233 >> 12;
    return at_least + (x >= (uint64_t)pow10_i128[at_least]);
}

/* What num_pg_weight and num_pg_digit say of the first digit in base 10000. */
typedef struct Leading {
    int weight;
    uint64_t digit;
} Leading;

static Leading leading_of(uint64_t magnitude, int scale)
{
    if (magnitude == 0) {
        return (Leading){0};
    }
    const int weight = floor_div(count_digits(magnitude) - 1 - scale, PG_BASE_DIGITS);
    const int behind = scale + PG_BASE_DIGITS * weight;
    return (Leading){weight,
                     behind > 0 ? magnitude / (uint64_t)pow10_i128[behind] : magnitude * num_pow10_u32[-behind]};
}

bool num_small_divide(NumSmall x, NumSmall y, NumSmall *out)
{
    const UInt128 limit = (UInt128)pow10_i128[I64_DIGITS];
    if (magnitude_of(x.coefficient) >= limit || magnitude_of(y.coefficient) >= limit || y.coefficient == 0) {
        return false;
    }
    const uint64_t top = (uint64_t)magnitude_of(x.coefficient), below = (uint64_t)magnitude_of(y.coefficient);
    const Leading a = leading_of(top, x.scale), b = leading_of(below, y.scale);
    const int weight = a.weight - b.weight - (a.digit <= b.digit); /* as in num_div_rscale */
    const int scale = max_int(NUM_SIG_DIGITS_MIN - weight * PG_BASE_DIGITS, max_int(x.scale, y.scale));
    const int shift = scale - x.scale + y.scale;
    if (count_digits(top) + shift > I128_DIGITS) {
        return false;
    }
    const UInt128 shifted = top * (UInt128)pow10_i128[shift];
    const Int128 quotient = (Int128)(below == 1 ? shifted : (shifted + below / 2) / below);
    *out = (NumSmall){(x.coefficient < 0) != (y.coefficient < 0) ? -quotient : quotient, scale};
    return true;
}

/* ---- square root ---- */

/*
 * Newton's method from the root in floating point. The radicand may pass 128 bits, but it differs from the square of that
 * estimate by less than 2^120, so arithmetic that wraps gives the difference exactly.
 */
bool num_small_sqrt(NumSmall x, int scale, NumSmall *out)
{
    const int shift = 2 * scale - x.scale;
    if (shift < 0 || shift > I128_DIGITS) {
        return false;
    }
    const double estimate = (double)x.coefficient * (double)pow10_i128[shift];
    if (estimate > (double)pow10_i128[I128_DIGITS] * (double)pow10_i128[RADICAND_DIGITS_MAX - I128_DIGITS]) {
        return false;
    }
    const UInt128 radicand = (UInt128)x.coefficient * (UInt128)pow10_i128[shift];
    const double near = sqrt(estimate);
    Int128 root = (Int128)near;
    /* The rounded root r has r^2 - r < radicand <= r^2 + r. One step leaves it off by one at most. */
    while (x.coefficient != 0) {
        const Int128 excess = (Int128)(radicand - (UInt128)root * (UInt128)root);
        if (excess > -root && excess <= root) {
            break;
        }
        const int64_t step = (int64_t)((double)excess / (2 * near));
        root += step != 0 ? step : excess > 0 ? 1 : -1;
    }
    *out = (NumSmall){root, scale};
    return true;
}
