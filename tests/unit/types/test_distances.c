/*
 * Each set of distance kernels gives the bits of the scalar one, and conversions of numbers round correctly.
 */
#include "types_test.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/rng.h"
#include "types/extensions/pgvector/distance.h"
#include "types/text/text_format.h"

static float number(uint64_t i)
{
    return (float)(int32_t)mix64(i) * 0x1p-30F;
}

static uint32_t bits_of(float x)
{
    return load_u32(&x);
}

static void all_sets_agree_at_any_length_and_alignment(void **state)
{
    enum { N_MAX = 300 };
    char left[4 * N_MAX + 4], right[4 * N_MAX + 4];
    size_t n_sets;
    const DistanceKernels *sets = distance_kernel_sets(&n_sets);
    (void)state;
    assert_true(n_sets > 1);
    for (size_t n = 0; n <= N_MAX; n++) {
        char *a = left + n % 4, *b = right + n % 3;
        double dot = 0, l2 = 0, l1 = 0;
        for (size_t i = 0; i < n; i++) {
            const float x = number(n * N_MAX + i), y = number(~(n * N_MAX + i));
            store_u32(a + 4 * i, bits_of(x));
            store_u32(b + 4 * i, bits_of(y));
            dot += x * y;
            l2 += (x - y) * (x - y);
            l1 += fabsf(x - y);
        }
        assert_true(fabs(sets->dot(a, b, n) - dot) < 1e-3);
        assert_true(fabs(sets->l2_squared(a, b, n) - l2) < 1e-3);
        assert_true(fabs(sets->l1(a, b, n) - l1) < 1e-3);
        for (size_t k = 1; k < n_sets; k++) {
            assert_int_equal(bits_of(sets[k].dot(a, b, n)), bits_of(sets->dot(a, b, n)));
            assert_int_equal(bits_of(sets[k].l2_squared(a, b, n)), bits_of(sets->l2_squared(a, b, n)));
            assert_int_equal(bits_of(sets[k].l1(a, b, n)), bits_of(sets->l1(a, b, n)));
        }
    }
}

static void halves_widen_exactly_and_round_to_even(void **state)
{
    enum { GREATEST = 0x7bff, SIGN = 0x8000 };
    (void)state;
    for (uint16_t half = 0; half != GREATEST; half++) {
        const uint16_t halves[9] = {half, (uint16_t)(half | SIGN), [8] = half};
        const float x = half_to_float(half), middle = (x + half_to_float(half + 1)) / 2;
        float wide[9];
        distance_kernels()->widen(halves, ARRAY_LEN(halves), wide);
        assert_true(wide[0] == x && wide[1] == -x && wide[8] == x);
        assert_int_equal(half_from_float(-x), half | SIGN);
        assert_int_equal(half_from_float(nextafterf(middle, 0)), half);
        assert_int_equal(half_from_float(middle), half + half % 2);
        assert_int_equal(half_from_float(nextafterf(middle, INFINITY)), half + 1);
    }
}

/* Every second number is as near to the middle of two floats as its digits allow. */
static void floats_are_read_as_strtof_reads_them(void **state)
{
    (void)state;
    for (int i = 0; i < 200000; i++) {
        const float x = ldexpf(number((uint64_t)i), i % 97 - 30);
        const double value = i % 2 == 0 ? x : ((double)x + nextafterf(x, 0)) / 2;
        char text[80];
        float read;
        bool is_out_of_range;
        const int len = snprintf(text, sizeof text, i % 7 == 0 ? "%.*e]" : "%.*f]", i % 25, value);
        assert_int_equal(float4_scan(str_from(text), &read, &is_out_of_range), len - 1);
        assert_int_equal(bits_of(read), bits_of(strtof(text, NULL)));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(all_sets_agree_at_any_length_and_alignment),
                                       cmocka_unit_test(halves_widen_exactly_and_round_to_even),
                                       cmocka_unit_test(floats_are_read_as_strtof_reads_them)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
