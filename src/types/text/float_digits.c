/*
 * types/text/float_digits.c: see float_digits.h.
 *
 * The value and the two points half way to its neighbours are scaled to integers of up to 19 digits. Digits are then dropped from all
 * three while a number is left between the outer two (Adams, "Ryu: fast float-to-string conversion", PLDI 2018, section 2). The scaling
 * is exact and needs no table: it is one multiplication from 2^-32 to 10^17, and some dozens for the extremes.
 */
#include "types/text/float_digits.h"

#include <float.h>

#include "base/minmax.h"
#include "types/numeric/numeric.h"

enum { WORD_BITS = 64, FIVES_IN_WORD = 27, WORDS_MAX = 14 /* 2^55 * 5^325 */ };

/* The whole part of a number, and whether that is all of it. */
typedef struct Scaled {
    uint64_t whole;
    bool is_exact;
} Scaled;

/* The least significant word comes first. */
typedef struct Wide {
    uint64_t words[WORDS_MAX];
    int n;
} Wide;

/* 5^n, or as much of that as one word holds. */
static uint64_t fives(int n)
{
    const int some = MIN(n, FIVES_IN_WORD);
    return (uint64_t)(pow10_i128[some] >> some);
}

static void multiply(Wide *w, uint64_t factor)
{
    UInt128 carry = 0;
    for (int i = 0; i < w->n; i++) {
        carry += (UInt128)w->words[i] * factor;
        w->words[i] = (uint64_t)carry;
        carry >>= WORD_BITS;
    }
    ASSERT(w->n < WORDS_MAX);
    w->words[w->n] = (uint64_t)carry;
    w->n += carry != 0;
}

/* Returns the remainder. */
static uint64_t divide(Wide *w, uint64_t divisor)
{
    UInt128 rest = 0;
    for (int i = w->n; i-- > 0;) {
        rest = rest << WORD_BITS | w->words[i];
        w->words[i] = (uint64_t)(rest / divisor);
        rest -= (UInt128)w->words[i] * divisor;
    }
    w->n -= w->words[w->n - 1] == 0;
    return (uint64_t)rest;
}

/* m * 2^twos / 5^n_fives */
static Scaled scale_down(uint64_t m, int twos, int n_fives)
{
    Wide w = {.n = twos / WORD_BITS + 1};
    bool is_exact = true;
    w.words[w.n - 1] = m;
    multiply(&w, UINT64_C(1) << twos % WORD_BITS);
    for (; n_fives > 0; n_fives -= FIVES_IN_WORD) {
        is_exact &= divide(&w, fives(n_fives)) == 0;
    }
    return (Scaled){w.words[0], is_exact};
}

/* m * 5^n_fives / 2^twos */
static Scaled scale_up(uint64_t m, int twos, int n_fives)
{
    const bool is_exact = __builtin_ctzll(m) >= twos;
    if (n_fives <= FIVES_IN_WORD) {
        const UInt128 product = (UInt128)m * fives(n_fives);
        return (Scaled){(uint64_t)(twos >= 0 ? product >> twos : product << -twos), is_exact};
    }
    Wide w = {{m}, 1};
    for (; n_fives > 0; n_fives -= FIVES_IN_WORD) {
        multiply(&w, fives(n_fives));
    }
    const uint64_t *low = &w.words[twos / WORD_BITS];
    return (Scaled){(uint64_t)(((UInt128)low[1] << WORD_BITS | low[0]) >> twos % WORD_BITS), is_exact};
}

/* m * 2^twos / 10^tens */
static Scaled scale(uint64_t m, int twos, int tens)
{
    return tens > 0 ? scale_down(m, twos - tens, tens) : scale_up(m, tens - twos, -tens);
}

/* `bits` is a positive number in the format of IEEE 754. */
static FloatDigits shortest(uint64_t bits, int fraction_bits, int bias)
{
    const uint64_t fraction = bits & ((UINT64_C(1) << fraction_bits) - 1);
    const int biased = (int)(bits >> fraction_bits);
    const uint64_t quarters = 4 * (fraction | (uint64_t)(biased > 0) << fraction_bits);
    const int twos = (biased > 0 ? biased : 1) - bias - fraction_bits - 2;
    /* 315653 / 2^20 is the logarithm of 2. A quarter becomes 10 to 100, so one digit at least is dropped. */
    int tens = (twos * 315653 >> 20) - 1;
    const bool is_power_of_two = fraction == 0 && biased > 1; /* the neighbour below is then half as far */
    const Scaled upper = scale(quarters + 2, twos, tens);
    Scaled v = scale(quarters, twos, tens);
    uint64_t below = scale(quarters - 2 + is_power_of_two, twos, tens).whole, most = upper.whole - upper.is_exact;
    uint64_t dropped = 0;
    for (; most / 10 > below / 10; most /= 10, below /= 10, v.whole /= 10, tens++) {
        v.is_exact &= dropped == 0;
        dropped = v.whole % 10;
    }
    const bool rounds_up = dropped > 5 || (dropped == 5 && (!v.is_exact || v.whole % 2 == 1));
    return (FloatDigits){v.whole + (v.whole == below || rounds_up), tens};
}

FloatDigits float8_digits(double v)
{
    uint64_t bits;
    ASSERT(v > 0 && v <= DBL_MAX);
    memcpy(&bits, &v, sizeof bits);
    return shortest(bits, DBL_MANT_DIG - 1, DBL_MAX_EXP - 1);
}

FloatDigits float4_digits(float v)
{
    uint32_t bits;
    ASSERT(v > 0 && v <= FLT_MAX);
    memcpy(&bits, &v, sizeof bits);
    return shortest(bits, FLT_MANT_DIG - 1, FLT_MAX_EXP - 1);
}
