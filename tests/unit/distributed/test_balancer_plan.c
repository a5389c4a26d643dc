/*
 * The balancer's choices (distributed/balancer/plan.h), on a model in which each move succeeds at once.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rng.h"
#include "distributed/balancer/plan.h"

enum { DATABASES_MAX = 1000 };

typedef struct World {
    PlanDatabase databases[DATABASES_MAX];
    PlanInput in;
} World;

static void set_groups(World *w, uint32_t n_groups)
{
    w->in.databases = w->databases;
    w->in.active = (GroupList){0};
    for (GroupId group = GROUP_HOME; group <= n_groups; group++) {
        group_list_add(&w->in.active, group);
    }
}

static PlanDatabase *add(World *w, GroupId group, double load)
{
    const uint32_t at = w->in.n_databases++;
    w->databases[at] =
        (PlanDatabase){.database = at, .group = group, .is_placed = true, .may_move = true, .load = load};
    return &w->databases[at];
}

static uint32_t count_in(const World *w, GroupId group)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < w->in.n_databases; i++) {
        n += w->databases[i].group == group;
    }
    return n;
}

/* Returns the number of moves. A database may move again, so a plan that oscillates does not end. */
static uint32_t rebalance(World *w)
{
    for (uint32_t n = 0;; n++) {
        PlannedMove move = plan_evacuation(&w->in);
        move = move.database != NULL ? move : plan_leveling(&w->in);
        if (move.database == NULL) {
            return n;
        }
        assert_true(n < 2 * w->in.n_databases && move.database->may_move);
        assert_true(move.to != move.database->group && group_list_has(&w->in.active, move.to));
        w->databases[move.database->database].group = move.to;
    }
}

static double near_one(Rng *rng)
{
    return 0.9 + (double)rng_below(rng, 201) / 1000;
}

static void equal_databases_follow_the_groups_with_the_fewest_moves(void **state)
{
    static const struct {
        uint32_t n_groups, n_moves, most;
    } steps[] = {{3, 0, 5}, {4, 3, 4}, {5, 3, 3}, {5, 0, 3}, {4, 3, 4}, {4, 0, 4}};
    (void)state;
    for (uint64_t seed = 0; seed < 200; seed++) {
        World w = {0};
        Rng rng;
        rng_seed(&rng, seed);
        for (uint32_t i = 0; i < 15; i++) {
            (void)add(&w, 1 + i % 3, 0);
        }
        for (size_t step = 0; step < ARRAY_LEN(steps); step++) {
            for (uint32_t i = 0; i < w.in.n_databases; i++) {
                w.databases[i].load = 1 + (near_one(&rng) - 1) / 3;
            }
            set_groups(&w, steps[step].n_groups);
            assert_int_equal(rebalance(&w), steps[step].n_moves);
            for (GroupId group = 1; group <= 5; group++) {
                assert_in_range(count_in(&w, group), group <= steps[step].n_groups ? 3 : 0, steps[step].most);
            }
        }
    }
}

static void a_busy_database_gets_a_group_for_itself(void **state)
{
    World w = {0};
    (void)state;
    set_groups(&w, 3);
    const PlanDatabase *busy = add(&w, 2, 8);
    for (uint32_t i = 0; i < 9; i++) {
        (void)add(&w, 1 + i % 3, 0.1);
    }
    assert_int_equal(rebalance(&w), 3);
    assert_int_equal(busy->group, 2);
    assert_int_equal(count_in(&w, 2), 1);
}

static void the_smallest_of_equally_useful_databases_moves(void **state)
{
    World w = {0};
    (void)state;
    set_groups(&w, 2);
    add(&w, 1, 1.05)->bytes = 9000000000;
    add(&w, 1, 1)->bytes = 1000000;
    add(&w, 1, 0.01)->bytes = 1;
    assert_ptr_equal(plan_leveling(&w.in).database, &w.databases[1]);
}

static void what_cannot_move_stays_and_counts(void **state)
{
    World w = {0};
    (void)state;
    set_groups(&w, 2);
    *add(&w, GROUP_HOME, 0) = (PlanDatabase){.group = GROUP_HOME, .load = 5};
    add(&w, 3, 1)->may_move = false;
    (void)add(&w, 3, 1);
    (void)add(&w, GROUP_HOME, 1);
    assert_int_equal(rebalance(&w), 2);
    assert_int_equal(count_in(&w, 2), 2);
    assert_int_equal(count_in(&w, 3), 1);
}

static void skewed_loads_settle_and_noise_moves_little(void **state)
{
    enum { SEEDS = 300 };
    uint32_t n_later_moves = 0, n_databases = 0;
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        World w = {0};
        Rng rng;
        rng_seed(&rng, seed);
        const uint32_t n = 1 + (uint32_t)rng_below(&rng, 120);
        for (uint32_t i = 0; i < n; i++) {
            (void)add(&w, 1 + (GroupId)rng_below(&rng, 4), 10 / (double)(1 + rng_below(&rng, 1000)));
        }
        set_groups(&w, 1 + (uint32_t)rng_below(&rng, 8));
        (void)rebalance(&w);
        assert_int_equal(rebalance(&w), 0);
        for (uint32_t i = 0; i < n; i++) {
            w.databases[i].load *= near_one(&rng);
        }
        n_later_moves += rebalance(&w);
        n_databases += n;
    }
    assert_true(n_later_moves < n_databases / 25);
}

static void new_databases_take_turns_and_avoid_a_busy_group(void **state)
{
    World w = {0};
    (void)state;
    set_groups(&w, 3);
    for (uint32_t i = 0; i < 6; i++) {
        assert_int_equal(add(&w, plan_group_for_new(&w.in), 0)->group, 1 + (i + 1) % 3);
    }
    w.databases[0].load = 6;
    for (uint32_t i = 0; i < 6; i++) {
        (void)add(&w, plan_group_for_new(&w.in), 0);
    }
    assert_int_equal(count_in(&w, 2), 2);
    assert_int_equal(count_in(&w, 3), 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_databases_follow_the_groups_with_the_fewest_moves),
        cmocka_unit_test(a_busy_database_gets_a_group_for_itself),
        cmocka_unit_test(the_smallest_of_equally_useful_databases_moves),
        cmocka_unit_test(what_cannot_move_stays_and_counts),
        cmocka_unit_test(skewed_loads_settle_and_noise_moves_little),
        cmocka_unit_test(new_databases_take_turns_and_avoid_a_busy_group),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
