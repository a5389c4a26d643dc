/*
 * access/encoded/packed_avx2.c: the kernels of packed.h for AVX2, and the choice between them and the portable ones.
 *
 * Key idea: a shuffle brings the bytes of each of eight codes into a lane of its own (Willhalm et al., "SIMD-Scan", VLDB 2009).
 * A range test then needs no shift: the bounds are shifted instead, once. Shuffles are computed, so one loop serves all widths.
 */
#include "access/encoded/packed.h"

#include "base/minmax.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2,bmi,bmi2")))
#define AVX2_INLINE AVX2 static inline __attribute__((always_inline))

enum {
    NARROW_BITS_MAX = 25, /* such a code lies within 4 bytes, wherever it begins */
    DENSE_ROWS_MIN = 12,  /* of 64: fewer selected codes are read one by one */
};

AVX2_INLINE __m256i load(const void *p)
{
    return _mm256_loadu_si256((const __m256i_u *)p);
}

AVX2_INLINE void store(void *p, __m256i v)
{
    _mm256_storeu_si256((__m256i_u *)p, v);
}

AVX2_INLINE __m256i load_halves(const uint8_t *low, const uint8_t *high)
{
    return _mm256_loadu2_m128i((const __m128i_u *)high, (const __m128i_u *)low);
}

AVX2_INLINE uint64_t signs_of_8(__m256i lanes)
{
    return (uint32_t)_mm256_movemask_ps(_mm256_castsi256_ps(lanes));
}

/* ---- eight codes in lanes of 32 bits ---- */

typedef struct Narrow {
    const uint8_t *bytes; /* of the first group; the next is `bits` bytes on */
    size_t bits;
    size_t half; /* from a group's bytes to those of its fifth code */
    __m256i shuffle;
    __m256i shifts;
    __m256i mask;
} Narrow;

AVX2_INLINE Narrow narrow_at(Packed packed, uint32_t first)
{
    const size_t bit = (size_t)first * packed.bits;
    const int low = (int)(bit % 8);
    const int high = low + 4 * (int)packed.bits;
    const __m256i steps =
        _mm256_mullo_epi32(_mm256_setr_epi32(0, 1, 2, 3, 0, 1, 2, 3), _mm256_set1_epi32((int)packed.bits));
    const __m256i places = _mm256_add_epi32(steps, _mm256_set_m128i(_mm_set1_epi32(high % 8), _mm_set1_epi32(low)));
    const __m256i first_bytes = _mm256_mullo_epi32(_mm256_srli_epi32(places, 3), _mm256_set1_epi32(0x01010101));
    return (Narrow){
        .bytes = packed.bytes + bit / 8,
        .bits = packed.bits,
        .half = (size_t)high / 8,
        .shuffle = _mm256_add_epi32(first_bytes, _mm256_set1_epi32(0x03020100)),
        .shifts = _mm256_and_si256(places, _mm256_set1_epi32(7)),
        .mask = _mm256_set1_epi32((int)packed_code_max(packed.bits)),
    };
}

/* Each code amid its neighbours' bits. */
AVX2_INLINE __m256i narrow_lanes(const Narrow *narrow, const uint8_t *group)
{
    return _mm256_shuffle_epi8(load_halves(group, group + narrow->half), narrow->shuffle);
}

AVX2_INLINE __m256i narrow_codes(const Narrow *narrow, const uint8_t *group)
{
    return _mm256_and_si256(_mm256_srlv_epi32(narrow_lanes(narrow, group), narrow->shifts), narrow->mask);
}

/* ---- four codes in lanes of 64 bits; two of these make a group ---- */

typedef struct Wide {
    const uint8_t *low; /* of the first two codes in the first group */
    const uint8_t *high;
    __m256i shuffle;
    __m256i shifts;
    __m256i mask;
} Wide;

AVX2_INLINE Wide wide_at(Packed packed, uint32_t first)
{
    const size_t low = (size_t)first * packed.bits;
    const size_t high = low + (size_t)2 * packed.bits;
    const __m256i places = _mm256_setr_epi64x((long long)(low % 8), (long long)(low % 8) + packed.bits,
                                              (long long)(high % 8), (long long)(high % 8) + packed.bits);
    const long long eights = 0x0808080808080808;
    const __m256i first_bytes =
        _mm256_shuffle_epi8(_mm256_srli_epi64(places, 3), _mm256_setr_epi64x(0, eights, 0, eights));
    return (Wide){
        .low = packed.bytes + low / 8,
        .high = packed.bytes + high / 8,
        .shuffle = _mm256_add_epi8(first_bytes, _mm256_set1_epi64x(0x0706050403020100)),
        .shifts = _mm256_and_si256(places, _mm256_set1_epi64x(7)),
        .mask = _mm256_set1_epi64x((long long)packed_code_max(packed.bits)),
    };
}

AVX2_INLINE __m256i wide_codes(const Wide *wide, size_t offset)
{
    const __m256i lanes = _mm256_shuffle_epi8(load_halves(wide->low + offset, wide->high + offset), wide->shuffle);
    return _mm256_and_si256(_mm256_srlv_epi64(lanes, wide->shifts), wide->mask);
}

/* The lower (0x88) or upper (0xdd) 32 bits of each of eight lanes, in order. */
#define HALVES_OF_8(a, b, which)                                                                                       \
    _mm256_permute4x64_epi64(                                                                                          \
        _mm256_castps_si256(_mm256_shuffle_ps(_mm256_castsi256_ps(a), _mm256_castsi256_ps(b), which)), 0xd8)

/* ---- unpacking ---- */

AVX2 static void unpack(Packed packed, uint32_t first, uint32_t n, uint32_t *out)
{
    if (packed.bits > NARROW_BITS_MAX) {
        const Wide a = wide_at(packed, first);
        const Wide b = wide_at(packed, first + 4);
        for (size_t i = 0, offset = 0; i < n; i += 8, offset += packed.bits) {
            store(out + i, HALVES_OF_8(wide_codes(&a, offset), wide_codes(&b, offset), 0x88));
        }
        return;
    }
    const Narrow narrow = narrow_at(packed, first);
    const uint8_t *group = narrow.bytes;
#pragma GCC unroll 4
    for (size_t i = 0; i < n; i += 8, group += narrow.bits) {
        store(out + i, narrow_codes(&narrow, group));
    }
}

/* For each set of eight bits the places of those that are set, in four bits each. */
#define PLACE(set, i) ((((set) >> (i)) & 1u) * (i) << 4 * __builtin_popcount((set) & ((1u << (i)) - 1)))
#define PLACES_1(s) (PLACE(s, 1) | PLACE(s, 2) | PLACE(s, 3) | PLACE(s, 4) | PLACE(s, 5) | PLACE(s, 6) | PLACE(s, 7))
#define PLACES_4(s) PLACES_1(s), PLACES_1((s) + 1), PLACES_1((s) + 2), PLACES_1((s) + 3)
#define PLACES_16(s) PLACES_4(s), PLACES_4((s) + 4), PLACES_4((s) + 8), PLACES_4((s) + 12)
#define PLACES_64(s) PLACES_16(s), PLACES_16((s) + 16), PLACES_16((s) + 32), PLACES_16((s) + 48)
static const uint32_t places_of_set[256] = {PLACES_64(0u), PLACES_64(64u), PLACES_64(128u), PLACES_64(192u)};

/* Stores the lanes that `set` has, and after them anything. Returns the end of the former. */
AVX2_INLINE uint32_t *store_selected(uint32_t *out, __m256i lanes, unsigned set)
{
    const __m256i places =
        _mm256_srlv_epi32(_mm256_set1_epi32((int)places_of_set[set]), _mm256_setr_epi32(0, 4, 8, 12, 16, 20, 24, 28));
    store(out, _mm256_permutevar8x32_epi32(lanes, places));
    return out + __builtin_popcount(set);
}

AVX2 static void unpack_selected(Packed packed, uint32_t first, uint32_t n, const uint64_t *words, uint32_t *out)
{
    if (packed.bits > NARROW_BITS_MAX) {
        packed_portable.unpack_selected(packed, first, n, words, out);
        return;
    }
    const Narrow narrow = narrow_at(packed, first);
    const uint8_t *group = narrow.bytes;
    const size_t n_groups = (n + 7) / 8;
#pragma GCC unroll 4
    for (size_t i = 0; i < n_groups; i++, group += narrow.bits) {
        out = store_selected(out, narrow_codes(&narrow, group), ((const uint8_t *)words)[i]);
    }
}

/* ---- tests ---- */

/* The signs of 32 lanes, in order. */
AVX2_INLINE uint64_t signs_of_32(__m256i a, __m256i b, __m256i c, __m256i d)
{
    const __m256i bytes = _mm256_packs_epi16(_mm256_packs_epi32(a, b), _mm256_packs_epi32(c, d));
    return (uint32_t)_mm256_movemask_epi8(
        _mm256_permutevar8x32_epi32(bytes, _mm256_setr_epi32(0, 4, 1, 5, 2, 6, 3, 7)));
}

typedef enum Question { OUTSIDE_RANGE, IN_SMALL_SET, IN_LARGE_SET } Question;

typedef struct Asked {
    __m256i mask; /* these three are shifted as the lanes' codes are */
    __m256i bias; /* makes the range's least code the least signed number */
    __m256i limit;
    __m256i small_set;
    const int *set;
} Asked;

/* The sign of each lane is the answer for its code. */
AVX2_INLINE __m256i answer_8(const Narrow *narrow, const uint8_t *group, Question question, const Asked *asked)
{
    if (question == OUTSIDE_RANGE) {
        const __m256i codes = _mm256_and_si256(narrow_lanes(narrow, group), asked->mask);
        return _mm256_cmpgt_epi32(_mm256_add_epi32(codes, asked->bias), asked->limit);
    }
    const __m256i codes = narrow_codes(narrow, group);
    const __m256i indexes = _mm256_srli_epi32(codes, 5);
    const __m256i words = question == IN_SMALL_SET ? _mm256_permutevar8x32_epi32(asked->small_set, indexes)
                                                   : _mm256_i32gather_epi32(asked->set, indexes, 4);
    return _mm256_sllv_epi32(words, _mm256_andnot_si256(codes, _mm256_set1_epi32(31)));
}

AVX2_INLINE uint64_t answer_32(const Narrow *narrow, const uint8_t *group, Question question, const Asked *asked)
{
    return signs_of_32(answer_8(narrow, group, question, asked),
                       answer_8(narrow, group + narrow->bits, question, asked),
                       answer_8(narrow, group + 2 * narrow->bits, question, asked),
                       answer_8(narrow, group + 3 * narrow->bits, question, asked));
}

/* For the codes from `at` on, a multiple of 64: 64 of them, or the `left` that there are. */
AVX2_INLINE uint64_t answer_word(const Narrow *narrow, uint32_t at, uint32_t left, Question question,
                                 const Asked *asked)
{
    const uint8_t *group = narrow->bytes + at / 8 * narrow->bits;
    if (LIKELY(left >= 64)) {
        return answer_32(narrow, group, question, asked) | answer_32(narrow, group + 4 * narrow->bits, question, asked)
                                                               << 32;
    }
    uint64_t answers = 0;
    for (unsigned i = 0; i < left; i += 8, group += narrow->bits) {
        answers |= signs_of_8(answer_8(narrow, group, question, asked)) << i;
    }
    return answers;
}

AVX2 static void keep_wide_range(Packed packed, uint32_t first, uint32_t n, CodeRange range, uint64_t *io_words)
{
    const Wide a = wide_at(packed, first);
    const Wide b = wide_at(packed, first + 4);
    const __m256i bias = _mm256_set1_epi64x((long long)((UINT64_C(1) << 63) - range.low));
    const __m256i limit = _mm256_set1_epi64x(INT64_MIN + (long long)range.span);
    for (uint32_t at = 0; at < n; at += 64) {
        const uint32_t left = io_words[at / 64] == 0 ? 0 : MIN(n - at, 64);
        size_t offset = (size_t)at / 8 * packed.bits;
        uint64_t outside = 0;
        for (unsigned i = 0; i < left; i += 8, offset += packed.bits) {
            const __m256i low = _mm256_cmpgt_epi64(_mm256_add_epi64(wide_codes(&a, offset), bias), limit);
            const __m256i high = _mm256_cmpgt_epi64(_mm256_add_epi64(wide_codes(&b, offset), bias), limit);
            outside |= signs_of_8(HALVES_OF_8(low, high, 0xdd)) << i;
        }
        io_words[at / 64] &= ~outside ^ range.flip;
    }
}

AVX2 static void keep_range(Packed packed, uint32_t first, uint32_t n, const CodeRange *range, uint64_t *io_words)
{
    if (packed.bits > NARROW_BITS_MAX) {
        keep_wide_range(packed, first, n, *range, io_words);
        return;
    }
    const Narrow narrow = narrow_at(packed, first);
    const __m256i sign = _mm256_set1_epi32(INT32_MIN);
    const Asked asked = {
        .mask = _mm256_sllv_epi32(narrow.mask, narrow.shifts),
        .bias = _mm256_sub_epi32(sign, _mm256_sllv_epi32(_mm256_set1_epi32((int)range->low), narrow.shifts)),
        .limit = _mm256_add_epi32(sign, _mm256_sllv_epi32(_mm256_set1_epi32((int)range->span), narrow.shifts)),
    };
    const uint64_t flip = ~range->flip;
    for (uint32_t at = 0; at < n; at += 64) {
        if (io_words[at / 64] != 0) {
            io_words[at / 64] &= answer_word(&narrow, at, n - at, OUTSIDE_RANGE, &asked) ^ flip;
        }
    }
}

AVX2 static void keep_set(Packed packed, uint32_t first, uint32_t n, const uint64_t *set, uint64_t *io_words)
{
    ASSERT(packed.bits <= NARROW_BITS_MAX);
    const Narrow narrow = narrow_at(packed, first);
    const Asked asked = {.small_set = load(set), .set = (const int *)(const void *)set};
    const bool is_small = packed_code_max(packed.bits) < PACKED_SET_BITS_MIN;
    for (uint32_t at = 0; at < n; at += 64) {
        uint64_t *word = &io_words[at / 64];
        if (*word == 0) {
            continue;
        }
        if (is_small) {
            *word &= answer_word(&narrow, at, n - at, IN_SMALL_SET, &asked);
        } else if (__builtin_popcountll(*word) >= DENSE_ROWS_MIN) {
            *word &= answer_word(&narrow, at, n - at, IN_LARGE_SET, &asked);
        } else {
            packed_portable.keep_set(packed, first + at, 64, set, word);
        }
    }
}

/* ---- codes to values ---- */

AVX2_INLINE __m256i scale_8(const uint32_t *codes, CodeScale by)
{
    const __m256i product = _mm256_mullo_epi32(load(codes), _mm256_set1_epi32((int)(uint32_t)by.step));
    return _mm256_add_epi32(product, _mm256_set1_epi32((int)(uint32_t)by.base));
}

/* The lower 16 bits of 16 values, in the order in which packing leaves them. */
AVX2_INLINE __m256i scale_16(const uint32_t *codes, CodeScale by, int mask)
{
    return _mm256_packus_epi32(_mm256_and_si256(scale_8(codes, by), _mm256_set1_epi32(mask)),
                               _mm256_and_si256(scale_8(codes + 8, by), _mm256_set1_epi32(mask)));
}

AVX2_INLINE __m256i scale_4(const uint32_t *codes, CodeScale by, bool step_is_wide)
{
    const __m256i lanes = _mm256_cvtepu32_epi64(_mm_loadu_si128((const __m128i_u *)codes));
    __m256i product = _mm256_mul_epu32(lanes, _mm256_set1_epi64x((long long)by.step));
    if (step_is_wide) {
        const __m256i upper = _mm256_mul_epu32(lanes, _mm256_set1_epi64x((long long)(by.step >> 32)));
        product = _mm256_add_epi64(product, _mm256_slli_epi64(upper, 32));
    }
    return _mm256_add_epi64(product, _mm256_set1_epi64x((long long)by.base));
}

/* Whole vectors of values; returns how many values those are. */
AVX2_INLINE size_t scale_vectors(const uint32_t *codes, size_t n, CodeScale by, size_t value_bytes, bool step_is_wide,
                                 uint8_t *out)
{
    const size_t each = value_bytes == 16 ? 4 : 32 / value_bytes;
    const size_t whole = n / each * each;
#pragma GCC unroll 4
    for (size_t i = 0; i < whole; i += each) {
        if (value_bytes == 1) {
            const __m256i bytes =
                _mm256_packus_epi16(scale_16(codes + i, by, 0xff), scale_16(codes + i + 16, by, 0xff));
            store(out + i, _mm256_permutevar8x32_epi32(bytes, _mm256_setr_epi32(0, 4, 1, 5, 2, 6, 3, 7)));
        } else if (value_bytes == 2) {
            store(out + 2 * i, _mm256_permute4x64_epi64(scale_16(codes + i, by, 0xffff), 0xd8));
        } else if (value_bytes == 4) {
            store(out + 4 * i, scale_8(codes + i, by));
        } else if (value_bytes == 8) {
            store(out + 8 * i, scale_4(codes + i, by, step_is_wide));
        } else {
            const __m256i low = _mm256_permute4x64_epi64(scale_4(codes + i, by, step_is_wide), 0xd8);
            const __m256i high = _mm256_cmpgt_epi64(_mm256_setzero_si256(), low);
            store(out + 16 * i, _mm256_unpacklo_epi64(low, high));
            store(out + 16 * i + 32, _mm256_unpackhi_epi64(low, high));
        }
    }
    return whole;
}

AVX2 static void scale(const uint32_t *codes, uint32_t n, CodeScale by, unsigned value_bytes, void *out)
{
    size_t done = 0;
    switch (value_bytes) {
    case 1: done = scale_vectors(codes, n, by, 1, false, out); break;
    case 2: done = scale_vectors(codes, n, by, 2, false, out); break;
    case 4: done = scale_vectors(codes, n, by, 4, false, out); break;
    case 8:
        done = by.step > UINT32_MAX ? scale_vectors(codes, n, by, 8, true, out)
                                    : scale_vectors(codes, n, by, 8, false, out);
        break;
    default: done = scale_vectors(codes, n, by, 16, true, out); break;
    }
    packed_portable.scale(codes + done, n - (uint32_t)done, by, value_bytes, (uint8_t *)out + done * value_bytes);
}

/* The step has at most 32 bits. */
AVX2_INLINE __m256i scale_wide_4(__m256i codes, CodeScale by)
{
    const __m256i step = _mm256_set1_epi64x((long long)by.step);
    const __m256i upper = _mm256_slli_epi64(_mm256_mul_epu32(_mm256_srli_epi64(codes, 32), step), 32);
    return _mm256_add_epi64(_mm256_add_epi64(_mm256_mul_epu32(codes, step), upper),
                            _mm256_set1_epi64x((long long)by.base));
}

AVX2 static void scale_wide(Packed packed, uint32_t first, uint32_t n, CodeScale by, void *out)
{
    const Wide a = wide_at(packed, first);
    const Wide b = wide_at(packed, first + 4);
    uint8_t *to = out;
    uint32_t done = 0;
    for (size_t offset = 0; by.step <= UINT32_MAX && done + 8 <= n; done += 8, offset += packed.bits, to += 64) {
        store(to, scale_wide_4(wide_codes(&a, offset), by));
        store(to + 32, scale_wide_4(wide_codes(&b, offset), by));
    }
    packed_portable.scale_wide(packed, first + done, n - done, by, to);
}

/* Single loads are no slower than a gather instruction. Returns how many values it wrote. */
AVX2_INLINE size_t gather_eights(const uint32_t *codes, size_t n, const uint8_t *entries, uint32_t last,
                                 size_t value_bytes, uint8_t *out)
{
    size_t done = 0;
    for (; done + 8 <= n; done += 8) {
        const __m256i eight = load(codes + done);
        if (signs_of_8(_mm256_cmpeq_epi32(_mm256_min_epu32(eight, _mm256_set1_epi32((int)last)), eight)) != 0xff) {
            break;
        }
#pragma GCC unroll 4
        for (size_t pair = 0; pair < 4; pair++) {
            const size_t i = done + 2 * pair;
            const uint64_t two = load_u64(codes + i);
            memcpy(out + i * value_bytes, entries + (two & UINT32_MAX) * value_bytes, value_bytes);
            memcpy(out + (i + 1) * value_bytes, entries + (two >> 32) * value_bytes, value_bytes);
        }
    }
    return done;
}

AVX2 static void gather(const uint32_t *codes, uint32_t n, const void *entries, uint32_t n_entries,
                        unsigned value_bytes, void *out)
{
    size_t done = 0;
    switch (value_bytes) {
    case 1: done = gather_eights(codes, n, entries, n_entries - 1, 1, out); break;
    case 2: done = gather_eights(codes, n, entries, n_entries - 1, 2, out); break;
    case 4: done = gather_eights(codes, n, entries, n_entries - 1, 4, out); break;
    case 8: done = gather_eights(codes, n, entries, n_entries - 1, 8, out); break;
    default: done = gather_eights(codes, n, entries, n_entries - 1, 16, out); break;
    }
    packed_portable.gather(codes + done, n - (uint32_t)done, entries, n_entries, value_bytes,
                           (uint8_t *)out + done * value_bytes);
}

/* ---- strings ---- */

/*
 * A table of 256 entries below 16 is eight shuffles of 16 bytes: the upper 128 entries lie in the upper halves of the bytes. Part k
 * gives zero for the codes of earlier parts, so it holds its difference from the part before.
 */
typedef struct Nibbles {
    __m256i parts[8];
} Nibbles;

AVX2_INLINE Nibbles nibbles_of(const uint8_t *table)
{
    Nibbles nibbles;
    __m256i before = _mm256_setzero_si256();
#pragma GCC unroll 8
    for (size_t k = 0; k < 8; k++) {
        const __m256i upper = _mm256_slli_epi16(load_halves(table + 128 + 16 * k, table + 128 + 16 * k), 4);
        const __m256i part = _mm256_or_si256(load_halves(table + 16 * k, table + 16 * k), upper);
        nibbles.parts[k] = _mm256_xor_si256(part, before);
        before = part;
    }
    return nibbles;
}

AVX2_INLINE __m256i look_up(const Nibbles *nibbles, __m256i codes)
{
    __m256i indexes = _mm256_and_si256(codes, _mm256_set1_epi8(0x7f));
    __m256i both = _mm256_setzero_si256();
#pragma GCC unroll 8
    for (size_t k = 0; k < 8; k++) {
        both = _mm256_xor_si256(both, _mm256_shuffle_epi8(nibbles->parts[k], indexes));
        indexes = _mm256_sub_epi8(indexes, _mm256_set1_epi8(16));
    }
    return _mm256_and_si256(_mm256_blendv_epi8(both, _mm256_srli_epi16(both, 4), codes), _mm256_set1_epi8(15));
}

AVX2 static void sum_lengths(const uint8_t *codes, uint32_t n, const uint8_t *lasts, uint16_t *out)
{
    const Nibbles nibbles = nibbles_of(lasts);
    __m256i base = _mm256_setzero_si256();
    out[0] = 0;
    for (size_t i = 0; i < n; i += 32) {
        __m256i sums = _mm256_add_epi8(look_up(&nibbles, load(codes + i)), _mm256_set1_epi8(1));
        sums = _mm256_add_epi8(sums, _mm256_slli_si256(sums, 1));
        sums = _mm256_add_epi8(sums, _mm256_slli_si256(sums, 2));
        sums = _mm256_add_epi8(sums, _mm256_slli_si256(sums, 4));
        sums = _mm256_add_epi8(sums, _mm256_slli_si256(sums, 8));
        const __m256i totals = _mm256_shuffle_epi8(sums, _mm256_set1_epi16((short)0x800f));
        store(out + 1 + i, _mm256_add_epi16(base, _mm256_cvtepu8_epi16(_mm256_castsi256_si128(sums))));
        base = _mm256_add_epi16(base, _mm256_permute2x128_si256(totals, totals, 0x00));
        store(out + 17 + i, _mm256_add_epi16(base, _mm256_cvtepu8_epi16(_mm256_extracti128_si256(sums, 1))));
        base = _mm256_add_epi16(base, _mm256_permute2x128_si256(totals, totals, 0x11));
    }
}

AVX2 static bool add_ramp(uint32_t *io_numbers, uint32_t n, uint32_t base, uint32_t step)
{
    const __m256i steps = _mm256_mullo_epi32(_mm256_setr_epi32(0, 1, 2, 3, 4, 5, 6, 7), _mm256_set1_epi32((int)step));
    __m256i ramp = _mm256_add_epi32(_mm256_set1_epi32((int)base), steps);
    __m256i descents = _mm256_setzero_si256();
    uint32_t done = 0;
    for (; done + 8 < n; done += 8) {
        const __m256i numbers = _mm256_add_epi32(load(io_numbers + done), ramp);
        const __m256i next =
            _mm256_add_epi32(load(io_numbers + done + 1), _mm256_add_epi32(ramp, _mm256_set1_epi32((int)step)));
        descents = _mm256_or_si256(descents, _mm256_xor_si256(_mm256_min_epu32(numbers, next), numbers));
        store(io_numbers + done, numbers);
        ramp = _mm256_add_epi32(ramp, _mm256_set1_epi32((int)(8 * step)));
    }
    const bool ascends = _mm256_testz_si256(descents, descents) != 0;
    return packed_portable.add_ramp(io_numbers + done, n - done, base + done * step, step) && ascends;
}

AVX2_INLINE __m256i letter_at(const char *p, Str needle, size_t i)
{
    return _mm256_cmpeq_epi8(load(p + i), _mm256_set1_epi8(needle.p[i]));
}

/* Compares only where the first, the middle and the last letter fit. A text in which they often do is left to memmem. */
AVX2 static const char *find(Str text, Str needle)
{
    enum { MISSES_FREE = 8, BYTES_PER_MISS = 16 };
    size_t misses = 0;
    for (size_t at = 0; at + needle.len <= text.len; at += 32) {
        const char *p = text.p + at;
        const __m256i ends = _mm256_and_si256(letter_at(p, needle, 0), letter_at(p, needle, needle.len - 1));
        uint32_t places = (uint32_t)_mm256_movemask_epi8(_mm256_and_si256(ends, letter_at(p, needle, needle.len / 2)));
        for (; UNLIKELY(places != 0); places &= places - 1) {
            const size_t place = at + (unsigned)__builtin_ctz(places);
            if (place + needle.len > text.len) {
                return NULL;
            }
            if (needle.len <= 3 || memcmp(text.p + place, needle.p, needle.len) == 0) {
                return text.p + place;
            }
            if (++misses > MISSES_FREE + at / BYTES_PER_MISS) {
                return packed_portable.find((Str){text.p + place, text.len - place}, needle);
            }
        }
    }
    return NULL;
}

static const PackedKernels packed_avx2 = {
    unpack, unpack_selected, keep_range, keep_set, scale, gather, scale_wide, sum_lengths, add_ramp, find,
};
#endif

const PackedKernels *packed_kernels(void)
{
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("bmi2")) {
        return &packed_avx2;
    }
#endif
    return &packed_portable;
}
