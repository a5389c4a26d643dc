/* The values of ranges that wrap round, and of fields with text that is ignored. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/text/schedule.h"

static void assert_same_minutes(const char *text, const char *plain)
{
    Schedule a, b;
    assert_true(schedule_parse(str_from(text), &a));
    assert_true(schedule_parse(str_from(plain), &b));
    int64_t at_s = 0;
    for (int i = 0; i < 100; i++, at_s = schedule_next(&b, at_s)) {
        assert_int_equal(schedule_next(&a, at_s), schedule_next(&b, at_s));
    }
}

static void forms_mean_their_lists(void **state)
{
    (void)state;
    assert_same_minutes("50-10/10 23-1 * * *", "50,0,10 23,0,1 * * *");
    assert_same_minutes("0 0 30-2 dec-jan *", "0 0 30,31,1,2 12,1 *");
    assert_same_minutes("0 0 * * fri-tue/2", "0 0 * * 5,0,2");
    assert_same_minutes("# weekly\n0 0 * * 3#2 2030", "0 0 * * 3");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(forms_mean_their_lists)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
