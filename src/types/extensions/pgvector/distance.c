/*
 * types/extensions/pgvector/distance.c: one loop, compiled for registers of 1, 4, 8 and 16 floats.
 */
#include "types/extensions/pgvector/distance.h"

#include <math.h>
#include <string.h>

enum { PARTIAL_SUMS = 32 };

/* ---- binary16 ---- */

enum { HALF_SIGN = 0x8000, HALF_LEAST_NORMAL = 0x400, DROPPED_BITS = 13, BIAS_DIFFERENCE = (127 - 15) << 23 };

float half_to_float(uint16_t half)
{
    const uint32_t size = half & (HALF_SIGN - 1U), bits = (size << DROPPED_BITS) + BIAS_DIFFERENCE;
    float x = (float)size * 0x1p-24F;
    if (size >= HALF_LEAST_NORMAL) {
        memcpy(&x, &bits, sizeof x);
    }
    return (half & HALF_SIGN) != 0 ? -x : x;
}

uint16_t half_from_float(float x)
{
    const uint32_t sign = signbit(x) ? HALF_SIGN : 0;
    const float size = fabsf(x);
    uint32_t bits;
    if (size < 0x1p-14F) {
        return (uint16_t)(sign | (uint32_t)rintf(size * 0x1p24F));
    }
    memcpy(&bits, &size, sizeof bits);
    bits += (1U << (DROPPED_BITS - 1)) - 1 + (bits >> DROPPED_BITS & 1);
    return (uint16_t)(sign | (bits - BIAS_DIFFERENCE) >> DROPPED_BITS);
}

static void widen_scalar(const void *halves, size_t n, float *out)
{
    for (size_t i = 0; i < n; i++) {
        uint16_t half;
        memcpy(&half, (const char *)halves + i * sizeof half, sizeof half);
        out[i] = half_to_float(half);
    }
}

/* ---- sums over floats ---- */

#define REGISTERS(width)                                                                                               \
    typedef float Floats##width __attribute__((vector_size(4 * (width)), aligned(1), may_alias));                      \
    typedef int32_t Words##width __attribute__((vector_size(4 * (width))))
typedef float Floats1 __attribute__((aligned(1), may_alias));
REGISTERS(4);
REGISTERS(8);
REGISTERS(16);

#define SIZE_1(x) fabsf(x)
#define SIZE_4(x) ((Floats4)((Words4)(x)&INT32_MAX))
#define SIZE_8(x) ((Floats8)((Words8)(x)&INT32_MAX))
#define SIZE_16(x) ((Floats16)((Words16)(x)&INT32_MAX))

#define DOT(width, x, y) ((x) * (y))
#define L2_SQUARED(width, x, y) (((x) - (y)) * ((x) - (y)))
#define L1(width, x, y) SIZE_##width((x) - (y))

#define UNROLLED _Pragma("GCC unroll 16")
#define FOLD(sums, count)                                                                                              \
    UNROLLED for (int level = 1; level <= 5; level++)                                                                  \
    {                                                                                                                  \
        const int half = (count) >> level;                                                                             \
        UNROLLED for (int k = 0; k < half; k++)                                                                        \
        {                                                                                                              \
            (sums)[k] += (sums)[k + half];                                                                             \
        }                                                                                                              \
    }

#define SUM(name, width, TERM, ...)                                                                                    \
    __VA_ARGS__ static float name(const void *left, const void *right, size_t n)                                       \
    {                                                                                                                  \
        enum { COUNT = PARTIAL_SUMS / (width) };                                                                       \
        const Floats##width *a = left, *b = right;                                                                     \
        Floats##width sums[COUNT];                                                                                     \
        float lanes[width];                                                                                            \
        memset(sums, 0, sizeof sums);                                                                                  \
        for (size_t i = 0; i < n / PARTIAL_SUMS; i++, a += COUNT, b += COUNT) {                                        \
            UNROLLED for (int k = 0; k < COUNT; k++)                                                                   \
            {                                                                                                          \
                sums[k] += TERM(width, a[k], b[k]);                                                                    \
            }                                                                                                          \
        }                                                                                                              \
        FOLD(sums, COUNT)                                                                                              \
        const Floats##width folded = sums[0];                                                                          \
        memcpy(lanes, &folded, sizeof lanes);                                                                          \
        FOLD(lanes, width)                                                                                             \
        for (size_t i = 0; i < n % PARTIAL_SUMS; i++) {                                                                \
            lanes[0] += TERM(1, ((const Floats1 *)a)[i], ((const Floats1 *)b)[i]);                                     \
        }                                                                                                              \
        return lanes[0];                                                                                               \
    }

/* After the width come the attributes of the functions. */
#define SUMS(width, ...)                                                                                               \
    SUM(dot_##width, width, DOT, __VA_ARGS__)                                                                          \
    SUM(l2_squared_##width, width, L2_SQUARED, __VA_ARGS__)                                                            \
    SUM(l1_##width, width, L1, __VA_ARGS__)
#define SET(name, width, widen)                                                                                        \
    {                                                                                                                  \
        name, dot_##width, l2_squared_##width, l1_##width, widen                                                       \
    }

SUMS(1, )
SUMS(4, )

#ifdef __x86_64__
#include <immintrin.h>

SUMS(8, __attribute__((target("avx2"))))
/* With detect_stack_use_after_return, gcc 12 misaligns locals of 64 bytes. The narrower kernels are sanitized. */
SUMS(16, __attribute__((target("avx512f"), no_sanitize_address)))

/* Every processor with AVX2 has F16C. */
__attribute__((target("avx2,f16c"))) static void widen_f16c(const void *halves, size_t n, float *out)
{
    const char *at = halves;
    for (; n >= 8; n -= 8, at += 8 * sizeof(uint16_t), out += 8) {
        _mm256_storeu_ps(out, _mm256_cvtph_ps(_mm_loadu_si128((const void *)at)));
    }
    _mm256_zeroupper();
    widen_scalar(at, n, out);
}

const DistanceKernels *distance_kernel_sets(size_t *out_count)
{
    static const DistanceKernels sets[] = {SET("scalar", 1, widen_scalar), SET("SSE", 4, widen_scalar),
                                           SET("AVX2", 8, widen_f16c), SET("AVX-512", 16, widen_f16c)};
    *out_count = !__builtin_cpu_supports("avx2") ? 2 : !__builtin_cpu_supports("avx512f") ? 3 : 4;
    return sets;
}
#else
#include <arm_neon.h>

static void widen_neon(const void *halves, size_t n, float *out)
{
    const uint8_t *at = halves;
    for (; n >= 4; n -= 4, at += 4 * sizeof(uint16_t), out += 4) {
        vst1q_f32(out, vcvt_f32_f16(vreinterpret_f16_u8(vld1_u8(at))));
    }
    widen_scalar(at, n, out);
}

const DistanceKernels *distance_kernel_sets(size_t *out_count)
{
    static const DistanceKernels sets[] = {SET("scalar", 1, widen_scalar), SET("NEON", 4, widen_neon)};
    *out_count = 2;
    return sets;
}
#endif

const DistanceKernels *distance_kernels(void)
{
    size_t count;
    const DistanceKernels *sets = distance_kernel_sets(&count);
    return &sets[count - 1];
}

/* ---- bits ---- */

static inline uint64_t count_bits(const uint8_t *a, const uint8_t *b, size_t bytes, bool differing)
{
    uint64_t count = 0, x, y;
    size_t i = 0;
    for (; i + sizeof x <= bytes; i += sizeof x) {
        memcpy(&x, a + i, sizeof x);
        memcpy(&y, b + i, sizeof y);
        count += (uint64_t)__builtin_popcountll(differing ? x ^ y : x & y);
    }
    for (; i < bytes; i++) {
        count += (uint64_t)__builtin_popcount(differing ? a[i] ^ b[i] : a[i] & b[i]);
    }
    return count;
}

uint64_t bits_differing(const void *a, const void *b, size_t bytes)
{
    return count_bits(a, b, bytes, true);
}

uint64_t bits_common(const void *a, const void *b, size_t bytes)
{
    return count_bits(a, b, bytes, false);
}
