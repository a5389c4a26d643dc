/*
 * The pace that purge sets for writers, on a clock that the test moves.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "txn/purge/pace.h"

enum { SECOND_US = 1000000 };

typedef struct Model {
    PurgePace pace;
    int64_t now_us;
    int64_t purge_row_us, writer_row_us;
    size_t dead;
    int64_t waited_us, lag_us_max;
} Model;

/* One pass frees the dead rows while a writer makes the next ones. */
static void run_pass(Model *m)
{
    const int64_t end_us = m->now_us + (int64_t)m->dead * m->purge_row_us;
    pace_pass_begin(&m->pace, m->now_us);
    pace_batch_begin(&m->pace, m->dead, m->now_us);
    for (m->dead = 0; m->now_us < end_us; m->dead++) {
        pace_batch_check(&m->pace, m->now_us);
        const int64_t wait_us = pace_take_turn_us(&m->pace, m->now_us);
        m->waited_us += wait_us;
        m->now_us += wait_us + m->writer_row_us;
    }
    const int64_t lag_us = pace_lag_us(&m->pace, m->now_us);
    m->lag_us_max = lag_us > m->lag_us_max ? lag_us : m->lag_us_max;
    pace_batch_end(&m->pace, m->now_us);
    pace_pass_end(&m->pace, m->now_us, false);
}

static void the_lag_stays_bounded_under_faster_writers(void **state)
{
    (void)state;
    for (int64_t writer_row_us = 80; writer_row_us < 400; writer_row_us *= 2) {
        Model m = {.now_us = SECOND_US, .purge_row_us = 400, .writer_row_us = writer_row_us, .dead = 50};
        for (unsigned pass = 0; pass < 100; pass++) {
            run_pass(&m);
            assert_in_range(m.lag_us_max, 0, 10 * SECOND_US);
        }
        assert_true(m.waited_us > 0);
        assert_int_equal(pace_lag_us(&m.pace, m.now_us), 0);
        assert_int_equal(pace_take_turn_us(&m.pace, m.now_us + 2L * SECOND_US), 0);
    }
}

/* As with many indexes, or a disk that limits its operations. */
static void the_lag_stays_bounded_when_rows_are_dear(void **state)
{
    Model m = {.now_us = SECOND_US, .purge_row_us = 5000, .writer_row_us = 2000, .dead = 50};
    (void)state;
    for (unsigned pass = 0; pass < 100; pass++) {
        run_pass(&m);
        assert_in_range(m.lag_us_max, 0, 10 * SECOND_US);
    }
}

static void one_large_delete_does_not_slow_a_modest_writer(void **state)
{
    Model m = {.now_us = SECOND_US, .purge_row_us = 100, .writer_row_us = 200, .dead = 600000};
    (void)state;
    for (unsigned pass = 0; pass < 10; pass++) {
        run_pass(&m);
    }
    assert_int_equal(m.waited_us, 0);
}

static void a_slow_batch_of_few_rows_slows_nobody(void **state)
{
    Model m = {.now_us = SECOND_US, .purge_row_us = SECOND_US, .writer_row_us = 100, .dead = 10};
    (void)state;
    run_pass(&m);
    assert_int_equal(m.waited_us, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_lag_stays_bounded_under_faster_writers),
        cmocka_unit_test(the_lag_stays_bounded_when_rows_are_dear),
        cmocka_unit_test(one_large_delete_does_not_slow_a_modest_writer),
        cmocka_unit_test(a_slow_batch_of_few_rows_slows_nobody),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
