/*
 * Load control: who is marked, who is held, and that everybody is released.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "net/throttle.h"

enum { CROWD = 4, HELD = 5 };

typedef struct Scene {
    Throttle t;
    ThrottleEntry waiting[CROWD + 1], held[HELD];
} Scene;

static unsigned count(const ThrottleEntry *e)
{
    return e != NULL ? 1 + count(e->next) : 0;
}

static ThrottleEntry *one_ends(Scene *s)
{
    return throttle_ended(&s->t, &(ThrottleEntry){.marked = 1, .admitted = true});
}

static void crowd(Scene *s)
{
    *s = (Scene){.held = {{0}}};
    throttle_init(&s->t, CROWD);
    for (unsigned i = 0; i <= CROWD; i++) {
        throttle_wait_begin(&s->t, &s->waiting[i]);
        assert_int_equal(s->waiting[i].marked > 0, i == CROWD);
    }
    for (unsigned i = 0; i < HELD; i++) {
        s->held[i].marked = 1;
        assert_true(throttle_hold(&s->t, &s->held[i]));
    }
}

static void the_fewer_wait_the_more_are_admitted(void **state)
{
    (void)state;
    Scene s;
    crowd(&s);
    assert_null(one_ends(&s));
    throttle_wait_end(&s.t, &s.waiting[0]);
    assert_ptr_equal(one_ends(&s), &s.held[0]);
    assert_null(s.held[0].next);
    for (unsigned i = 1; i <= CROWD; i++) {
        throttle_wait_end(&s.t, &s.waiting[i]);
    }
    assert_int_equal(count(one_ends(&s)), 2);
    assert_int_equal(count(one_ends(&s)), 2);
    assert_false(throttle_hold(&s.t, &(ThrottleEntry){.marked = 1}));
    throttle_done(&s.t);
}

static void without_progress_all_are_released(void **state)
{
    (void)state;
    Scene s;
    crowd(&s);
    assert_int_equal(count(throttle_tick(&s.t)), 0);
    assert_int_equal(count(throttle_tick(&s.t)), 1);
    assert_int_equal(count(throttle_tick(&s.t)), 3);
    assert_int_equal(count(throttle_tick(&s.t)), HELD - 4);
    throttle_done(&s.t);
}

static void a_crowd_that_is_stuck_stops_counting(void **state)
{
    (void)state;
    Scene s;
    crowd(&s);
    for (unsigned tick = 1; tick <= 2 * THROTTLE_PERIOD_TICKS; tick++) {
        assert_null(one_ends(&s));
        assert_int_equal(count(throttle_tick(&s.t)), tick == 2 * THROTTLE_PERIOD_TICKS ? HELD : 0);
    }
    for (unsigned i = 0; i <= CROWD; i++) {
        assert_false(throttle_hold(&s.t, &(ThrottleEntry){.marked = 1}));
        throttle_wait_end(&s.t, &s.waiting[i]);
    }
    throttle_done(&s.t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_fewer_wait_the_more_are_admitted),
        cmocka_unit_test(without_progress_all_are_released),
        cmocka_unit_test(a_crowd_that_is_stuck_stops_counting),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
