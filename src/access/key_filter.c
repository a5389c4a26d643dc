/*
 * access/key_filter.c: see key_filter.h. Only selected values are looked at; many int4 against an exact set go eight at a time.
 */
#include "access/key_filter.h"

#if defined(__x86_64__)
#include <immintrin.h>
#endif

static inline __attribute__((always_inline)) void apply(const KeyFilter *filter, size_t bytes, const char *values,
                                                        unsigned n, uint64_t *io_words)
{
    const KeyFilter f = *filter; /* so that a write to io_words does not make the compiler read it again */
    for (unsigned w = 0; w * 64 < n; w++, values += 64 * bytes) {
        uint64_t kept = 0;
        for (uint64_t bits = io_words[w]; bits != 0; bits &= bits - 1) {
            const unsigned i = (unsigned)__builtin_ctzll(bits);
            kept |= (uint64_t)key_filter_may_have(&f, key_filter_load(values + i * bytes, bytes)) << i;
        }
        io_words[w] = kept;
    }
}

void key_filter_apply_portable(const KeyFilter *f, size_t bytes, const void *values, unsigned n, uint64_t *io_words)
{
    switch (bytes) {
    case sizeof(int16_t): apply(f, sizeof(int16_t), values, n, io_words); break;
    case sizeof(int32_t): apply(f, sizeof(int32_t), values, n, io_words); break;
    default: apply(f, sizeof(int64_t), values, n, io_words); break;
    }
}

#if defined(__x86_64__)
/* A gather costs as much as this many single tests, for each 64 values. */
enum { GATHER_ROWS_MIN = 20 };

__attribute__((target("avx2"))) static uint64_t exact_64_of_int4(const KeyFilter *f, const char *values)
{
    const __m256i min = _mm256_set1_epi32((int32_t)f->min);
    const __m256i span = _mm256_set1_epi32((int32_t)(uint32_t)(f->max - f->min));
    uint64_t kept = 0;
    for (unsigned i = 0; i < 64; i += 8) {
        const __m256i at = _mm256_sub_epi32(_mm256_loadu_si256((const void *)(values + i * sizeof(int32_t))), min);
        const __m256i clamped = _mm256_min_epu32(at, span);
        const __m256i words =
            _mm256_i32gather_epi32((const int *)(const void *)f->words, _mm256_srli_epi32(clamped, 5), 4);
        const __m256i on_top = _mm256_sllv_epi32(words, _mm256_andnot_si256(at, _mm256_set1_epi32(31)));
        const __m256i found = _mm256_and_si256(on_top, _mm256_cmpeq_epi32(at, clamped));
        kept |= (uint64_t)(unsigned)_mm256_movemask_ps(_mm256_castsi256_ps(found)) << i;
    }
    return kept;
}

__attribute__((target("avx2,bmi,bmi2,popcnt"))) static void
apply_avx2(const KeyFilter *f, size_t bytes, const char *values, unsigned n, uint64_t *io_words)
{
    if (bytes == sizeof(int64_t)) {
        apply(f, sizeof(int64_t), values, n, io_words);
        return;
    }
    const bool gathers = f->is_exact && f->min >= INT32_MIN && f->max <= INT32_MAX;
    for (unsigned w = 0; w * 64 < n; w++, values += 64 * sizeof(int32_t)) {
        if (gathers && n - w * 64 >= 64 && __builtin_popcountll(io_words[w]) >= GATHER_ROWS_MIN) {
            io_words[w] &= exact_64_of_int4(f, values);
        } else {
            apply(f, sizeof(int32_t), values, 64, &io_words[w]);
        }
    }
}
#endif

void key_filter_apply(const KeyFilter *f, size_t bytes, const void *values, unsigned n, uint64_t *io_words)
{
#if defined(__x86_64__)
    if (bytes != sizeof(int16_t) && __builtin_cpu_supports("avx2") && __builtin_cpu_supports("bmi2")) {
        apply_avx2(f, bytes, values, n, io_words);
        return;
    }
#endif
    key_filter_apply_portable(f, bytes, values, n, io_words);
}
