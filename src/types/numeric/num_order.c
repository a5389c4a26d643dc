/*
 * types/numeric/num_order.c: numeric's order, hashes and keys, the same for every representation of a value.
 */
#include "base/rng.h"
#include "types/numeric/key_length.h"
#include "types/numeric/num_limbs.h"

int num_sign(const Num *x)
{
    switch (x->kind) {
    case NUM_NEG:
    case NUM_NEG_INF: return -1;
    case NUM_INF: return 1;
    default: return x->n != 0;
    }
}

int num_cmp_magnitude(const Num *x, const Num *y)
{
    if (x->n == 0 || y->n == 0) {
        return (x->n != 0) - (y->n != 0);
    }
    if (x->weight != y->weight) {
        return x->weight > y->weight ? 1 : -1;
    }
    uint32_t n = x->n < y->n ? x->n : y->n;
    for (uint32_t i = 0; i < n; i++) {
        if (x->limbs[i] != y->limbs[i]) {
            return x->limbs[i] > y->limbs[i] ? 1 : -1;
        }
    }
    return (x->n > y->n) - (x->n < y->n);
}

int num_cmp(const Num *x, const Num *y)
{
    static const int8_t rank[] = {[NUM_POS] = 0, [NUM_NEG] = 0, [NUM_NAN] = 2, [NUM_INF] = 1, [NUM_NEG_INF] = -1};
    if (num_is_special(x) || num_is_special(y)) {
        return rank[x->kind] - rank[y->kind];
    }
    int sx = num_sign(x);
    int sy = num_sign(y);
    if (sx != sy) {
        return sx - sy;
    }
    return sx * (sx == 0 ? 0 : num_cmp_magnitude(x, y));
}

int num_min_scale(const Num *x)
{
    if (x->n == 0) {
        return 0;
    }
    int32_t low = (x->weight - (int32_t)x->n + 1) * NUM_BASE_DIGITS; /* position of the last limb's last digit */
    uint32_t last = x->limbs[x->n - 1];
    while (last % 10 == 0) {
        last /= 10;
        low++;
    }
    return low < 0 ? -low : 0;
}

static uint64_t hash_special(NumKind kind)
{
    return mix64(0x6e756d00u + (uint64_t)kind);
}

/* Coefficient without trailing zeros and its power of ten: the same for every representation of a value. */
static uint64_t hash_reduced(Int128 c, int32_t exponent)
{
    if (c == 0) {
        return mix64(0);
    }
    uint64_t low = (uint64_t)c;
    uint64_t high = (uint64_t)((UInt128)c >> 64);
    if (c == (int64_t)low) {
        high = 0; /* small coefficients take one mixing step less */
        return mix64(low ^ mix64((uint64_t)(int64_t)exponent));
    }
    return mix64(low ^ mix64(high ^ mix64((uint64_t)(int64_t)exponent)));
}

uint64_t num_hash_i128(Int128 c, int scale)
{
    int32_t exponent = -scale;
    if (c == 0) {
        return hash_reduced(0, 0);
    }
    if (c == (int64_t)c) {
        int64_t s = (int64_t)c;
        while (s % 10000 == 0) {
            s /= 10000;
            exponent += 4;
        }
        while (s % 10 == 0) {
            s /= 10;
            exponent++;
        }
        return hash_reduced(s, exponent);
    }
    while (c % 10 == 0) {
        c /= 10;
        exponent++;
        if (c == (int64_t)c) {
            return num_hash_i128(c, -exponent);
        }
    }
    return hash_reduced(c, exponent);
}

uint64_t num_hash(const Num *x)
{
    if (num_is_special(x)) {
        return hash_special(x->kind);
    }
    if (x->n == 0) {
        return hash_reduced(0, 0);
    }
    int scale = (int)-((int64_t)x->weight - (int64_t)x->n + 1) * NUM_BASE_DIGITS; /* of the last limb */
    Int128 c = 0;
    if (x->n <= 4) { /* 36 digits: the coefficient of whole limbs fits */
        for (uint32_t i = 0; i < x->n; i++) {
            c = c * NUM_BASE + x->limbs[i];
        }
        return num_hash_i128(x->kind == NUM_NEG ? -c : c, scale);
    }
    if (x->n <= 6) {
        /* Up to 38 digits may straddle more limbs; a fixed-form value of this size must hash alike. */
        int min = num_min_scale(x);
        int32_t low_power = min > 0 ? min : scale;
        if (num_to_i128(x, low_power, &c)) {
            return num_hash_i128(c, low_power);
        }
    }
    uint64_t h = mix64((uint64_t)(int64_t)x->weight ^ ((uint64_t)x->kind << 32) ^ 0x62696700u);
    for (uint32_t i = 0; i < x->n; i++) {
        h = mix64(h ^ x->limbs[i]);
    }
    return h;
}

/*
 * Key of a positive number: its exponent e (decimal weight of the first digit), the digits in pairs (each byte 1..100), a
 * zero byte. Exponents -40..40 are one byte 0x82 + e + 40; smaller ones 0x81, larger ones 0xfc, and three bytes. A
 * negative number has all bytes complemented, so its first byte is 0x03..0x7e.
 */
enum {
    KEY_NEG_INF = 0x01,
    KEY_ZERO = 0x80,
    KEY_SMALL = 0x81,
    KEY_EXP_MIN = -40,
    KEY_EXP_MAX = 40,
    KEY_EXP_BASE = 0x82,
    KEY_LARGE = 0xfc,
    KEY_INF = 0xfd,
    KEY_NAN = 0xff,
};

static void key_digits(const char *digits, size_t n, int32_t dweight, bool negative, StrBuf *out)
{
    uint8_t head[4];
    size_t head_bytes = 1;
    uint8_t flip = negative ? 0xff : 0;
    while (n > 0 && digits[n - 1] == '0') {
        n--;
    }
    if (dweight >= KEY_EXP_MIN && dweight <= KEY_EXP_MAX) {
        head[0] = (uint8_t)(KEY_EXP_BASE + dweight - KEY_EXP_MIN);
    } else {
        uint32_t biased = (uint32_t)(dweight + 0x400000);
        head[0] = dweight < 0 ? KEY_SMALL : KEY_LARGE;
        head[1] = (uint8_t)(biased >> 16);
        head[2] = (uint8_t)(biased >> 8);
        head[3] = (uint8_t)biased;
        head_bytes = 4;
    }
    for (size_t i = 0; i < head_bytes; i++) {
        strbuf_putc(out, (char)(head[i] ^ flip));
    }
    for (size_t i = 0; i < n; i += 2) {
        int pair = (digits[i] - '0') * 10 + (i + 1 < n ? digits[i + 1] - '0' : 0);
        strbuf_putc(out, (char)((pair + 1) ^ flip));
    }
    strbuf_putc(out, (char)flip);
}

size_t num_key_length(Str bytes, uint8_t flip)
{
    if (bytes.len == 0) {
        return 0;
    }
    const uint8_t first = (uint8_t)bytes.p[0] ^ flip, sign = first < KEY_ZERO ? 0xff : 0;
    if (first == KEY_NEG_INF || first == KEY_ZERO || first >= KEY_INF) {
        return 1;
    }
    const size_t head = (first ^ sign) == KEY_SMALL || (first ^ sign) == KEY_LARGE ? 4 : 1;
    const char *end = head < bytes.len ? memchr(bytes.p + head, sign ^ flip, bytes.len - head) : NULL;
    return end != NULL ? (size_t)(end - bytes.p) + 1 : 0;
}

void num_key(const Num *x, StrBuf *out)
{
    if (num_is_special(x)) {
        strbuf_putc(out, (char)(x->kind == NUM_NAN ? KEY_NAN : x->kind == NUM_INF ? KEY_INF : KEY_NEG_INF));
        return;
    }
    if (x->n == 0) {
        strbuf_putc(out, (char)KEY_ZERO);
        return;
    }
    char few[16 * NUM_BASE_DIGITS];
    size_t bytes = (size_t)x->n * NUM_BASE_DIGITS;
    char *p = few;
    if (bytes > sizeof few) {
        p = mem_alloc(out->budget, bytes);
        if (p == NULL) {
            out->failed = true;
            return;
        }
    }
    for (uint32_t i = 0; i < x->n; i++) {
        num_put_limb(p + (size_t)i * NUM_BASE_DIGITS, x->limbs[i]);
    }
    size_t skip = (size_t)(NUM_BASE_DIGITS - num_limb_digits(x->limbs[0]));
    key_digits(p + skip, bytes - skip, num_dweight(x), x->kind == NUM_NEG, out);
    if (p != few) {
        mem_free(out->budget, p, bytes);
    }
}

void num_key_i128(Int128 c, int scale, bool is_nan, StrBuf *out)
{
    if (is_nan) {
        strbuf_putc(out, (char)KEY_NAN);
        return;
    }
    if (c == 0) {
        strbuf_putc(out, (char)KEY_ZERO);
        return;
    }
    char buf[40];
    size_t n = 0;
    UInt128 u = c < 0 ? -(UInt128)c : (UInt128)c;
    for (; u != 0; u /= 10) {
        buf[sizeof buf - ++n] = (char)('0' + (int)(u % 10));
    }
    key_digits(buf + sizeof buf - n, n, (int32_t)n - 1 - scale, c < 0, out);
}

size_t num_key_decode_i128(Str key, int scale, Int128 *out_coefficient)
{
    enum { PLACE_MAX = 37 };
    const uint8_t *p = (const uint8_t *)key.p;
    if (key.len == 0 || p[0] == KEY_ZERO) {
        *out_coefficient = 0;
        return key.len > 0;
    }
    const uint8_t flip = p[0] < KEY_ZERO ? 0xff : 0;
    const int exponent = (p[0] ^ flip) - KEY_EXP_BASE + KEY_EXP_MIN;
    int place = exponent + scale; /* of the next digit in the coefficient */
    if (exponent < KEY_EXP_MIN || exponent > KEY_EXP_MAX || place > PLACE_MAX) {
        return 0;
    }
    Int128 sum = 0;
    for (size_t i = 1; i < key.len; i++, place -= 2) {
        const int pair = (p[i] ^ flip) - 1;
        if (pair < 0) {
            *out_coefficient = flip != 0 ? -sum : sum;
            return i + 1;
        }
        if (place < 0 || pair > 99) {
            break;
        }
        sum += place > 0 ? pair * pow10_i128[place - 1] : pair / 10;
    }
    return 0;
}
