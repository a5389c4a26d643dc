/*
 * contrib/pgvector/index/kernels.c: the inner loops on points and codes (see kernels.h).
 *
 * The loops on floats are written once, with the compiler's vectors, and compiled for each instruction set.
 */
#include "contrib/pgvector/index/kernels.h"

#include <math.h>

#include "base/minmax.h"
#include "base/rng.h"

#define INLINED static inline __attribute__((always_inline))

enum { LANES = 8 };
enum { SUM_BYTES_MAX = 256 }; /* of a code; the sum of their entries fits 16 bits */
STATIC_ASSERT(SUM_BYTES_MAX * 4 * TABLE_BIAS <= UINT16_MAX && 4 * TABLE_BIAS <= UINT8_MAX, "no sum overflows");

typedef float Floats __attribute__((vector_size(32), aligned(4), may_alias));
typedef int32_t Ints __attribute__((vector_size(32), aligned(4), may_alias));
typedef uint32_t Words __attribute__((vector_size(32), aligned(4), may_alias));

/* ---- rotation: random signs and Hadamard transforms (Ailon and Chazelle, STOC 2006) ---- */

INLINED void flip_signs(Floats *v, size_t n, uint64_t round)
{
    uint64_t bits = 0;
    for (size_t i = 0; i < n; i++, bits >>= LANES) {
        bits = i % 8 == 0 ? mix64(round << 32 | i) : bits;
        const Words signs = ((Words){0} + (uint32_t)bits) << (Words){31, 30, 29, 28, 27, 26, 25, 24};
        v[i] = (Floats)((Words)v[i] ^ (signs & 0x80000000U));
    }
}

INLINED void butterflies(Floats *v, size_t half, float factor)
{
    for (size_t i = 0; i < half; i++) {
        const Floats a = v[i], b = v[i + half];
        v[i] = (a + b) * factor;
        v[i + half] = (a - b) * factor;
    }
}

/* n is a power of two. */
INLINED void hadamard(Floats *v, size_t n)
{
    const float factor = 1 / sqrtf((float)(n * LANES));
    for (size_t i = 0; i < n; i++) {
        Floats a = v[i] * factor;
        a = a * (Floats){1, -1, 1, -1, 1, -1, 1, -1} + __builtin_shufflevector(a, a, 1, 0, 3, 2, 5, 4, 7, 6);
        a = a * (Floats){1, 1, -1, -1, 1, 1, -1, -1} + __builtin_shufflevector(a, a, 2, 3, 0, 1, 6, 7, 4, 5);
        v[i] = a * (Floats){1, 1, 1, 1, -1, -1, -1, -1} + __builtin_shufflevector(a, a, 4, 5, 6, 7, 0, 1, 2, 3);
    }
    for (size_t half = 1; half < n; half *= 2) {
        for (size_t at = 0; at < n; at += 2 * half) {
            butterflies(v + at, half, 1);
        }
    }
}

/* Where the width is no power of two, its first and its last part take turns, and the halves are mixed in between. */
INLINED void rotate(float *point, size_t width)
{
    Floats *v = (Floats *)point;
    const size_t n = width / LANES, part = (size_t)1 << (63 - __builtin_clzll(n));
    for (uint64_t round = 0; round < (part < n ? 4 : 3); round++) {
        flip_signs(v, n, round);
        hadamard(v + round % 2 * (n - part), part);
        if (part < n) {
            butterflies(v, n / 2, (float)M_SQRT1_2);
        }
    }
}

/* ---- what the sets share ---- */

/* Adds to io_sums the entries of the code bytes from..to-1, a multiple of 4 and at most SUM_BYTES_MAX. */
typedef void SumFn(const Probe *probe, const CodeBlock *block, size_t from, size_t to, int32_t *io_sums);
/* A bit for each of the LANES elements of a that is at most that of b. */
typedef uint32_t CompareLanesFn(const float *a, const float *b);

INLINED void signs(const float *point, const float *centroid, size_t width, uint8_t *out_bits, CompareLanesFn *at_most)
{
    for (size_t i = 0; i < width; i += LANES) {
        out_bits[i / LANES] = (uint8_t)at_most(centroid + i, point + i);
    }
}

INLINED uint32_t estimate(const Probe *p, const CodeBlock *block, float limit, float *out, SumFn *sum,
                          CompareLanesFn *at_most)
{
    int32_t sums[BLOCK_CODES] = {0};
    const float limits[LANES] = {limit, limit, limit, limit, limit, limit, limit, limit};
    uint32_t mask = 0;
    for (size_t from = 0; from < p->code_bytes; from += SUM_BYTES_MAX) {
        sum(p, block, from, MIN(from + SUM_BYTES_MAX, p->code_bytes), sums);
    }
#pragma GCC unroll 4
    for (size_t i = 0; i < BLOCK_CODES; i += LANES) {
        const Floats product = __builtin_convertvector(*(const Ints *)(sums + i), Floats) * p->slope + p->intercept;
        *(Floats *)(out + i) =
            *(const Floats *)(block->scale + i) * product + (*(const Floats *)(block->base + i) + p->offset);
        mask |= at_most(out + i, limits) << i;
    }
    return mask;
}

/* ---- scalar ---- */

INLINED uint32_t at_most_scalar(const float *a, const float *b)
{
    uint32_t mask = 0;
    for (size_t i = 0; i < LANES; i++) {
        mask |= (uint32_t)(a[i] <= b[i]) << i;
    }
    return mask;
}

INLINED void sum_scalar(const Probe *p, const CodeBlock *block, size_t from, size_t to, int32_t *io_sums)
{
    for (size_t at = from; at < to; at++) {
        for (size_t code = 0; code < BLOCK_CODES; code++) {
            const uint8_t byte = block->bits[at][block_lane(code)];
            io_sums[code] += p->tables[at][0][byte & 15] + p->tables[at][1][byte >> 4];
        }
    }
}

static void rotate_scalar(float *point, size_t width)
{
    rotate(point, width);
}

static void signs_scalar(const float *point, const float *centroid, size_t width, uint8_t *out_bits)
{
    signs(point, centroid, width, out_bits, at_most_scalar);
}

/* A word holds eight entries. What a negative level borrows from the next byte, the bias gives back. */
static int32_t tabulate_scalar(const float *query, const float *centroid, float factor, Probe *p)
{
    static const uint64_t selects[4] = {0x0100010001000100, 0x0101000001010000, 0x0101010100000000, 0x0101010101010101};
    int32_t total = 0;
    for (size_t group = 0; group < 2 * p->code_bytes; group++) {
        uint64_t low = 0, high = TABLE_BIAS * selects[3];
        for (size_t i = 0; i < 4; i++) {
            const float x = (query[4 * group + i] - centroid[4 * group + i]) * factor;
            const int32_t level = (int32_t)rintf(fminf(fmaxf(x, -QUERY_LEVELS), QUERY_LEVELS));
            low = high;
            high += (uint64_t)level * selects[i];
            total += level;
        }
        store_u64(p->tables[group / 2][group % 2], low);
        store_u64(p->tables[group / 2][group % 2] + sizeof low, high);
    }
    return total;
}

static uint32_t estimate_scalar(const Probe *p, const CodeBlock *block, float limit, float *out)
{
    return estimate(p, block, limit, out, sum_scalar, at_most_scalar);
}

#if defined(__x86_64__)
#include <immintrin.h>

/* ---- AVX2 ---- */

#define AVX2 __attribute__((target("avx2")))

AVX2 INLINED uint32_t at_most_avx2(const float *a, const float *b)
{
    return (uint32_t)_mm256_movemask_ps(_mm256_cmp_ps(_mm256_loadu_ps(a), _mm256_loadu_ps(b), _CMP_LE_OQ));
}

/* `both` has the sums of whole 16-bit lanes, and `high` those of their high bytes. */
AVX2 INLINED void add_lanes(__m256i both, __m256i high, int32_t *io_sums)
{
    const __m256i low = _mm256_sub_epi16(both, _mm256_slli_epi16(high, 8));
    Ints *sums = (Ints *)io_sums;
    sums[0] += (Ints)_mm256_cvtepu16_epi32(_mm256_castsi256_si128(low));
    sums[1] += (Ints)_mm256_cvtepu16_epi32(_mm256_extracti128_si256(low, 1));
    sums[2] += (Ints)_mm256_cvtepu16_epi32(_mm256_castsi256_si128(high));
    sums[3] += (Ints)_mm256_cvtepu16_epi32(_mm256_extracti128_si256(high, 1));
}

AVX2 INLINED __m256i look_up(const uint8_t *table, __m256i bytes)
{
    return _mm256_shuffle_epi8(_mm256_broadcastsi128_si256(_mm_loadu_si128((const void *)table)),
                               bytes & _mm256_set1_epi8(15));
}

AVX2 INLINED void sum_avx2(const Probe *p, const CodeBlock *block, size_t from, size_t to, int32_t *io_sums)
{
    __m256i both = {0}, high = {0};
    for (size_t at = from; at < to; at++) {
        const __m256i bytes = _mm256_loadu_si256((const void *)block->bits[at]);
        const __m256i entries =
            _mm256_add_epi8(look_up(p->tables[at][0], bytes), look_up(p->tables[at][1], _mm256_srli_epi16(bytes, 4)));
        both = _mm256_add_epi16(both, entries);
        high = _mm256_add_epi16(high, _mm256_srli_epi16(entries, 8));
    }
    add_lanes(both, high, io_sums);
}

AVX2 static void rotate_avx2(float *point, size_t width)
{
    rotate(point, width);
}

AVX2 static void signs_avx2(const float *point, const float *centroid, size_t width, uint8_t *out_bits)
{
    signs(point, centroid, width, out_bits, at_most_avx2);
}

/* A shuffle that puts the low byte of level `bit` into the entries whose number has that bit, and 0 into the others. */
AVX2 INLINED __m256i selection(int bit)
{
    const __m128i numbers = _mm_setr_epi8(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
    const __m128i lacks = _mm_cmpeq_epi8(numbers & _mm_set1_epi8((char)(1 << bit)), _mm_setzero_si128());
    return _mm256_broadcastsi128_si256(lacks | _mm_set1_epi8((char)(4 * bit)));
}

AVX2 static int32_t tabulate_avx2(const float *query, const float *centroid, float factor, Probe *p)
{
    const __m256 most = _mm256_set1_ps(QUERY_LEVELS);
    const size_t n = p->code_bytes;
    Ints total = {0};
    for (size_t at = 0; at < n; at++) {
        const __m256 x = (_mm256_loadu_ps(query + at * LANES) - _mm256_loadu_ps(centroid + at * LANES)) * factor;
        const __m256i levels = _mm256_cvtps_epi32(_mm256_min_ps(_mm256_max_ps(x, -most), most));
        __m256i entries = _mm256_set1_epi8(TABLE_BIAS);
#pragma GCC unroll 4
        for (int bit = 0; bit < 4; bit++) {
            entries = _mm256_add_epi8(entries, _mm256_shuffle_epi8(levels, selection(bit)));
        }
        _mm256_storeu_si256((void *)p->tables[at], entries);
        total += (Ints)levels;
    }
    return total[0] + total[1] + total[2] + total[3] + total[4] + total[5] + total[6] + total[7];
}

AVX2 static uint32_t estimate_avx2(const Probe *p, const CodeBlock *block, float limit, float *out)
{
    return estimate(p, block, limit, out, sum_avx2, at_most_avx2);
}

/* ---- AVX-512: two bytes of each code at a time ---- */

/* With detect_stack_use_after_return, gcc 12 misaligns locals of 64 bytes. The narrower kernels are sanitized. */
#define AVX512 __attribute__((target("avx512f,avx512bw"), no_sanitize_address))

AVX512 INLINED __m256i fold(__m512i sums)
{
    return _mm256_add_epi16(_mm512_castsi512_si256(sums), _mm512_extracti64x4_epi64(sums, 1));
}

AVX512 INLINED void sum_avx512(const Probe *p, const CodeBlock *block, size_t from, size_t to, int32_t *io_sums)
{
    const __m512i half = _mm512_set1_epi8(15);
    __m512i both = {0}, high = {0};
    for (size_t at = from; at < to; at += 2) {
        const __m512i bytes = _mm512_loadu_si512(block->bits[at]), tables = _mm512_loadu_si512(p->tables[at]);
        const __m512i of_low = _mm512_shuffle_i64x2(tables, tables, _MM_SHUFFLE(2, 2, 0, 0));
        const __m512i of_high = _mm512_shuffle_i64x2(tables, tables, _MM_SHUFFLE(3, 3, 1, 1));
        const __m512i entries = _mm512_add_epi8(_mm512_shuffle_epi8(of_low, bytes & half),
                                                _mm512_shuffle_epi8(of_high, _mm512_srli_epi16(bytes, 4) & half));
        both = _mm512_add_epi16(both, entries);
        high = _mm512_add_epi16(high, _mm512_srli_epi16(entries, 8));
    }
    add_lanes(fold(both), fold(high), io_sums);
}

AVX512 static uint32_t estimate_avx512(const Probe *p, const CodeBlock *block, float limit, float *out)
{
    return estimate(p, block, limit, out, sum_avx512, at_most_avx2);
}

const CodeKernels *code_kernel_sets(size_t *out_count)
{
    static const CodeKernels sets[] = {{"scalar", rotate_scalar, signs_scalar, tabulate_scalar, estimate_scalar},
                                       {"AVX2", rotate_avx2, signs_avx2, tabulate_avx2, estimate_avx2},
                                       {"AVX-512", rotate_avx2, signs_avx2, tabulate_avx2, estimate_avx512}};
    *out_count = !__builtin_cpu_supports("avx2") ? 1 : !__builtin_cpu_supports("avx512bw") ? 2 : 3;
    return sets;
}

#else
#include <arm_neon.h>

/* ---- NEON ---- */

INLINED uint32_t at_most_neon(const float *a, const float *b)
{
    return vaddvq_u32((vcleq_f32(vld1q_f32(a), vld1q_f32(b)) & (uint32x4_t){1, 2, 4, 8}) |
                      (vcleq_f32(vld1q_f32(a + 4), vld1q_f32(b + 4)) & (uint32x4_t){16, 32, 64, 128}));
}

INLINED void sum_neon(const Probe *p, const CodeBlock *block, size_t from, size_t to, int32_t *io_sums)
{
    uint16x8_t sums[4] = {{0}};
    for (size_t at = from; at < to; at++) {
        const uint8x16x2_t bytes = vld2q_u8(block->bits[at]);
        const uint8x16_t of_low = vld1q_u8(p->tables[at][0]), of_high = vld1q_u8(p->tables[at][1]);
#pragma GCC unroll 2
        for (size_t half = 0; half < 2; half++) {
            const uint8x16_t entries =
                vqtbl1q_u8(of_low, bytes.val[half] & 15) + vqtbl1q_u8(of_high, bytes.val[half] >> 4);
            sums[2 * half] = vaddw_u8(sums[2 * half], vget_low_u8(entries));
            sums[2 * half + 1] = vaddw_high_u8(sums[2 * half + 1], entries);
        }
    }
#pragma GCC unroll 4
    for (size_t i = 0; i < 4; i++) {
        ((Ints *)io_sums)[i] += __builtin_convertvector(sums[i], Ints);
    }
}

static void signs_neon(const float *point, const float *centroid, size_t width, uint8_t *out_bits)
{
    signs(point, centroid, width, out_bits, at_most_neon);
}

static int32_t tabulate_neon(const float *query, const float *centroid, float factor, Probe *p)
{
    const uint8x16_t numbers = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15};
    const float32x4_t most = vdupq_n_f32(QUERY_LEVELS);
    const size_t n = 2 * p->code_bytes;
    int32x4_t total = {0};
    for (size_t group = 0; group < n; group++) {
        const float32x4_t x = (vld1q_f32(query + 4 * group) - vld1q_f32(centroid + 4 * group)) * factor;
        const int32x4_t levels = vcvtnq_s32_f32(vminq_f32(vmaxq_f32(x, -most), most));
        uint8x16_t entries = vdupq_n_u8(TABLE_BIAS);
#pragma GCC unroll 4
        for (int bit = 0; bit < 4; bit++) {
            const uint8x16_t lacks = vceqzq_u8(numbers & vdupq_n_u8((uint8_t)(1 << bit)));
            entries += vqtbl1q_u8(vreinterpretq_u8_s32(levels), lacks | vdupq_n_u8((uint8_t)(4 * bit)));
        }
        vst1q_u8(p->tables[group / 2][group % 2], entries);
        total += levels;
    }
    return vaddvq_s32(total);
}

static uint32_t estimate_neon(const Probe *p, const CodeBlock *block, float limit, float *out)
{
    return estimate(p, block, limit, out, sum_neon, at_most_neon);
}

const CodeKernels *code_kernel_sets(size_t *out_count)
{
    static const CodeKernels sets[] = {{"scalar", rotate_scalar, signs_scalar, tabulate_scalar, estimate_scalar},
                                       {"NEON", rotate_scalar, signs_neon, tabulate_neon, estimate_neon}};
    *out_count = ARRAY_LEN(sets);
    return sets;
}
#endif

const CodeKernels *code_kernels(void)
{
    size_t n = 0;
    const CodeKernels *sets = code_kernel_sets(&n);
    return &sets[n - 1];
}
