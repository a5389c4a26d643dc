/* MIN and MAX: their values and types, how often they evaluate, and NaN. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <math.h>

#include "base/minmax.h"

static void the_result_has_the_common_type(void **state)
{
    (void)state;
    const uint64_t large = UINT64_MAX;
    const uint32_t small = UINT32_MAX;
    const int64_t negative = -1;
    assert_int_equal(MIN(large, 8), 8);
    assert_int_equal(MAX(small, large), UINT64_MAX);
    assert_true(MIN(negative, small) == -1);
    assert_true(MAX(1, 1.5) == 1.5);
    assert_int_equal(sizeof MIN(small, large), sizeof large);
    assert_int_equal(MIN(MAX(negative, 3), MIN(7, MAX(5, 4))), 3);
}

static void each_argument_is_evaluated_once_and_in_order(void **state)
{
    (void)state;
    int calls = 0;
    assert_int_equal(MIN(++calls, 10 * ++calls), 1);
    assert_int_equal(MAX(++calls, 10 * ++calls), 40);
    assert_int_equal(calls, 4);
}

static void unordered_arguments_give_the_second(void **state)
{
    (void)state;
    const double not_a_number = NAN;
    assert_true(MIN(not_a_number, 1.0) == 1.0 && MAX(not_a_number, 1.0) == 1.0);
    assert_true(isnan(MIN(1.0, not_a_number)) && isnan(MAX(1.0, not_a_number)));
    assert_true(signbit(MAX(0.0, -0.0)) && !signbit(MIN(-0.0, 0.0)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_result_has_the_common_type),
        cmocka_unit_test(each_argument_is_evaluated_once_and_in_order),
        cmocka_unit_test(unordered_arguments_give_the_second),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
