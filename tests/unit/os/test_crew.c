/*
 * The crew leaves processors alone that are needed elsewhere.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "os/crew.h"

typedef struct Seen {
    Crew *crew;
    _Atomic uint32_t by_helpers;
    _Atomic uint32_t may_end;
    bool was_crowded_with_room, was_crowded_without;
} Seen;

static int make_crew(void **state)
{
    static Budget budget;
    static Seen seen;
    Error err;
    err_clear(&err);
    budget_init(&budget, "test", NULL, 0, BUDGET_QUANTUM);
    seen = (Seen){0};
    *state = &seen;
    return crew_new(&budget, &err, &seen.crew) != ST_OK;
}

static int free_crew(void **state)
{
    crew_free(((Seen *)*state)->crew);
    return 0;
}

static void count_helpers(void *arg, uint32_t task, bool by_caller)
{
    Seen *seen = arg;
    (void)task;
    seen->by_helpers += !by_caller;
    os_yield();
}

static void without_room_the_caller_does_all(void **state)
{
    Seen *seen = *state;
    crew_set_room(seen->crew, 0);
    crew_run(seen->crew, 4, 20, count_helpers, seen);
    assert_int_equal(seen->by_helpers, 0);
}

static void await(_Atomic uint32_t *flag)
{
    while (*flag == 0) {
        os_park(flag, 0, -1);
    }
}

static void raise_flag(_Atomic uint32_t *flag)
{
    *flag = 1;
    os_unpark(flag, 1);
}

static void give_room_and_take_it(void *arg, uint32_t task, bool by_caller)
{
    Seen *seen = arg;
    (void)by_caller;
    if (task > 0) {
        raise_flag(&seen->by_helpers);
        await(&seen->may_end);
        return;
    }
    crew_set_room(seen->crew, 1);
    await(&seen->by_helpers);
    seen->was_crowded_with_room = crew_is_crowded(seen->crew);
    crew_set_room(seen->crew, 0);
    seen->was_crowded_without = crew_is_crowded(seen->crew);
    raise_flag(&seen->may_end);
}

static void helpers_follow_the_room(void **state)
{
    Seen *seen = *state;
    crew_set_room(seen->crew, 0);
    crew_run(seen->crew, 1, 2, give_room_and_take_it, seen);
    assert_false(seen->was_crowded_with_room);
    assert_true(seen->was_crowded_without);
    assert_false(crew_is_crowded(seen->crew));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(without_room_the_caller_does_all, make_crew, free_crew),
        cmocka_unit_test_setup_teardown(helpers_follow_the_room, make_crew, free_crew),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
