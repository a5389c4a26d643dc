/*
 * Each set of kernels gives the results of the scalar one, and estimates have the error that they state.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/rng.h"
#include "contrib/pgvector/index/ivf_int.h"

static const size_t widths[] = {64, 96, 128, 992, 1536, 2080, IVF_WIDTH_MAX};

static void fill(float *out, size_t width, uint64_t seed)
{
    for (size_t i = 0; i < width; i++) {
        out[i] = (float)(int32_t)mix64(seed << 32 | i) * 0x1p-31F;
    }
}

typedef struct Results {
    float point[IVF_WIDTH_MAX], estimates[BLOCK_CODES];
    uint8_t bits[IVF_WIDTH_MAX / 8];
    Probe probe;
    int32_t total;
    uint32_t mask;
} Results;

/* With a centroid far below, all levels are the greatest, and code 0 selects them all. */
static void run_kernels(const CodeKernels *k, size_t width, float shift, Results *out)
{
    float centroid[IVF_WIDTH_MAX];
    CodeBlock *block = calloc(BLOCK_CODES, code_bytes(width));
    memset(out, 0, sizeof *out);
    fill(out->point, width, 1);
    fill(centroid, width, 2);
    fill(block->base, BLOCK_CODES, 3);
    fill(block->scale, BLOCK_CODES, 4);
    for (size_t i = 0; i < width / 8 * BLOCK_CODES; i++) {
        block->bits[i / BLOCK_CODES][i % BLOCK_CODES] = i % BLOCK_CODES == 0 ? UINT8_MAX : (uint8_t)mix64(i);
        centroid[i % width] -= shift;
    }
    out->probe.code_bytes = width / 8;
    out->probe.slope = out->probe.intercept = out->probe.offset = 0.25F;
    k->rotate(out->point, width);
    k->signs(out->point, centroid, width, out->bits);
    out->total = k->tabulate(out->point, centroid, 9, &out->probe);
    out->mask = k->estimate(&out->probe, block, 0, out->estimates);
    free(block);
}

static void every_set_gives_the_scalar_results(void **state)
{
    size_t n_sets = 0;
    const CodeKernels *sets = code_kernel_sets(&n_sets);
    Results expected, got;
    (void)state;
    for (size_t i = 0; i < 2 * ARRAY_LEN(widths); i++) {
        run_kernels(&sets[0], widths[i / 2], (float)(i % 2 * 10), &expected);
        assert_true(expected.mask != 0 && expected.mask != UINT32_MAX);
        for (size_t set = 1; set < n_sets; set++) {
            run_kernels(&sets[set], widths[i / 2], (float)(i % 2 * 10), &got);
            assert_memory_equal(&expected, &got, sizeof got);
        }
    }
}

static void the_rotation_is_that_of_stored_indexes(void **state)
{
    float point[IVF_WIDTH_MAX];
    uint64_t hash = 0;
    (void)state;
    for (size_t w = 0; w < ARRAY_LEN(widths); w++) {
        fill(point, widths[w], 1);
        code_kernels()->rotate(point, widths[w]);
        for (size_t i = 0; i < widths[w]; i++) {
            hash = mix64(hash ^ load_u32(&point[i]));
        }
    }
    assert_int_equal(hash, 0xc94bc5d4f320796);
}

/* Points on the axes are the worst case for signs, unless the rotation spreads them. Any two have the squared distance 2. */
static void estimates_have_the_stated_error(void **state)
{
    (void)state;
    for (const size_t *width = widths; width < widths + ARRAY_LEN(widths); width++) {
        const float origin[IVF_WIDTH_MAX] = {0};
        float query[IVF_WIDTH_MAX] = {1}, estimates[BLOCK_CODES], squares = 0;
        CodeBlock *block = calloc(BLOCK_CODES, code_bytes(*width));
        Probe probe;
        for (size_t i = 0; i < BLOCK_CODES; i++) {
            float point[IVF_WIDTH_MAX] = {0};
            Code code;
            point[(i + 1) * *width / BLOCK_CODES - 1] = 1;
            code_kernels()->rotate(point, *width);
            code_of_point(*width, point, origin, &code);
            assert_true(fabsf(code.base - 1) < 1e-5F);
            code_put((uint8_t *)block, *width, i, &code);
        }
        code_kernels()->rotate(query, *width);
        const float deviation = probe_init(&probe, *width, query, origin, 0);
        (void)code_kernels()->estimate(&probe, block, 0, estimates);
        for (size_t i = 0; i < BLOCK_CODES; i++) {
            squares += powf((estimates[i] - 2) / (deviation * block->scale[i]), 2);
        }
        assert_in_range(lroundf(squares), BLOCK_CODES / 3, BLOCK_CODES * 2);
        free(block);
    }
}

/* The bound is tight for a query at the point itself. Without the rotation, a few elements exceed the greatest level. */
static void bounds_never_exceed_the_distance(void **state)
{
    (void)state;
    for (const size_t *width = widths; width < widths + ARRAY_LEN(widths); width++) {
        CodeBlock *block = calloc(BLOCK_CODES, code_bytes(*width));
        for (unsigned trial = 0; trial < 120; trial++) {
            float centroid[IVF_WIDTH_MAX], point[IVF_WIDTH_MAX], query[IVF_WIDTH_MAX], bounds[BLOCK_CODES];
            Probe probe;
            Code code;
            for (size_t i = 0; i < *width; i++) {
                const float wave = sinf((float)(i * i + trial));
                const float residual = trial % 3 == 0 ? copysignf(1, wave) : trial % 3 == 1 ? wave : powf(wave, 99);
                centroid[i] = trial % 2 == 0 ? 0 : 1000;
                point[i] = centroid[i] + residual;
                query[i] = centroid[i] + residual * ((float)(trial % 5) - 2);
            }
            code_of_point(*width, point, centroid, &code);
            code_put((uint8_t *)block, *width, 0, &code);
            probe_init_bound(&probe, *width, query, centroid, code.scale);
            (void)code_kernels()->estimate(&probe, block, 0, bounds);
            const float distance = distance_kernels()->l2_squared(point, query, *width);
            assert_true(bounds[0] <= distance);
            assert_true(trial % 30 != 0 || bounds[0] > distance / 2);
        }
        free(block);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_set_gives_the_scalar_results),
        cmocka_unit_test(the_rotation_is_that_of_stored_indexes),
        cmocka_unit_test(estimates_have_the_stated_error),
        cmocka_unit_test(bounds_never_exceed_the_distance),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
