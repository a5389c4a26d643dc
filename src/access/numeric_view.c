/*
 * access/numeric_view.c: see numeric_view.h.
 */
#include "access/numeric_view.h"

typedef unsigned __int128 Magnitude;

enum {
    LIMB_DIGITS = 9,
    LIMB_BASE = 1000000000,
    KIND_SHIFT = 14,
    KIND_NEGATIVE = 1,
    HEAD_OF_NAN = 2 << KIND_SHIFT,
    DENSE_BITS = 88,
};

static const uint32_t powers_of_ten[LIMB_DIGITS] = {1, 10, 100, 1000, 10000, 100000, 1000000, 10000000, 100000000};

static Magnitude magnitude_of(const FixedNumber *x)
{
    return x->coefficient < 0 ? -(Magnitude)x->coefficient : (Magnitude)x->coefficient;
}

static int fraction_limbs(int scale)
{
    return (scale + LIMB_DIGITS - 1) / LIMB_DIGITS;
}

/* What a coefficient is multiplied by, so that the point falls between two limbs. */
static uint32_t alignment(int scale)
{
    return powers_of_ten[fraction_limbs(scale) * LIMB_DIGITS - scale];
}

/* Returns the length in bytes. */
static uint32_t put_limbs(const FixedNumber *x, uint32_t out_words[1 + DENSE_LIMBS_MAX])
{
    uint32_t limbs[DENSE_LIMBS_MAX]; /* the least significant first */
    uint32_t n = 0;
    int weight = -fraction_limbs(x->scale) - 1;
    for (Magnitude rest = magnitude_of(x) * alignment(x->scale); rest != 0; weight++) {
        const Magnitude above = rest >> 64 == 0 ? (uint64_t)rest / LIMB_BASE : rest / LIMB_BASE;
        ASSERT(n < DENSE_LIMBS_MAX);
        limbs[n] = (uint32_t)(rest - above * LIMB_BASE);
        n += n > 0 || limbs[0] != 0;
        rest = above;
    }
    out_words[0] = (n > 0 ? (uint32_t)weight << 16 : 0) | (uint32_t)(x->coefficient < 0) << KIND_SHIFT | x->scale;
    for (uint32_t i = 0; i < n; i++) {
        out_words[n - i] = limbs[i];
    }
    return (1 + n) * (uint32_t)sizeof *out_words;
}

bool numeric_view_make(const FixedNumber *number, HeapView *out_view)
{
    ASSERT(number->scale <= DENSE_SCALE_MAX);
    if (!number->is_nan && magnitude_of(number) >> (DENSE_BITS - 1) != 0) {
        return false;
    }
    uint32_t words[1 + DENSE_LIMBS_MAX] = {HEAD_OF_NAN};
    out_view->len = number->is_nan ? (uint32_t)sizeof *words : put_limbs(number, words);
    memcpy(out_view->inl, words, HEAP_VIEW_INLINE);
    if (out_view->len > HEAP_VIEW_INLINE) {
        const Magnitude bits = (Magnitude)number->coefficient;
        out_view->len = HEAP_VIEW_INLINE;
        store_u16(out_view->inl, (uint16_t)(DENSE_KIND << KIND_SHIFT | number->scale << 8 | (uint8_t)(bits >> 80)));
        store_u16(out_view->inl + 2, (uint16_t)(bits >> 64));
        store_u64(out_view->inl + 4, (uint64_t)bits);
    }
    return true;
}

FixedNumber numeric_dense_read(const char *bytes)
{
    ASSERT(numeric_is_dense(bytes));
    const Magnitude top = (Magnitude)(int8_t)bytes[0];
    return (FixedNumber){(__int128)((top << 16 | load_u16(bytes + 2)) << 64 | load_u64(bytes + 4)),
                         (uint8_t)(bytes[1] & 0x3f), false};
}

uint32_t numeric_dense_expand(const char *bytes, uint32_t out_words[1 + DENSE_LIMBS_MAX])
{
    const FixedNumber number = numeric_dense_read(bytes);
    return put_limbs(&number, out_words);
}

static Str with_limbs(const HeapView *view, uint32_t room[1 + DENSE_LIMBS_MAX])
{
    return numeric_is_dense(view->inl) ? (Str){(const char *)room, numeric_dense_expand(view->inl, room)}
                                       : (Str){heap_view_ptr(view), view->len};
}

bool numeric_views_match(const HeapView *a, const HeapView *b)
{
    uint32_t room_a[1 + DENSE_LIMBS_MAX], room_b[1 + DENSE_LIMBS_MAX];
    return str_eq(with_limbs(a, room_a), with_limbs(b, room_b));
}

/* Any bytes give some number. */
static FixedNumber read_limbs(const HeapView *view)
{
    const unsigned head = load_u16(view->inl);
    const uint8_t scale = (uint8_t)head;
    const int n = (int16_t)load_u16(view->inl + 2) + 1 + fraction_limbs(scale);
    Magnitude magnitude = 0;
    for (int i = 1; i <= n && i <= DENSE_LIMBS_MAX; i++) {
        const size_t at = (size_t)i * sizeof(uint32_t);
        magnitude = magnitude * LIMB_BASE + (at < HEAP_VIEW_INLINE ? load_u32(view->inl + at) : 0);
    }
    const __int128 coefficient = (__int128)(magnitude / alignment(scale));
    return (FixedNumber){head >> KIND_SHIFT == KIND_NEGATIVE ? -coefficient : coefficient, scale, head == HEAD_OF_NAN};
}

bool numeric_view_read(const HeapView *view, FixedNumber *out_number)
{
    const FixedNumber number = numeric_is_dense(view->inl) ? numeric_dense_read(view->inl) : read_limbs(view);
    HeapView again;
    if (number.scale > DENSE_SCALE_MAX || !numeric_view_make(&number, &again) || again.len != view->len ||
        memcmp(again.inl, view->inl, HEAP_VIEW_INLINE) != 0) {
        return false;
    }
    *out_number = number;
    return true;
}
