/*
 * The partition manager's policy (distributed/move/policy.h), on a model in which each task succeeds at once.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rng.h"
#include "distributed/move/policy.h"

enum { ROWS_MAX = 4096, TASKS_MAX = 4 * SHARDS_MAX };

typedef struct World {
    CatGroup groups[ROWS_MAX];
    GroupId owners[SHARDS_MAX];
    LayoutMap map;
    ShardLayout layout;
} World;

static void begin(World *w, uint32_t n_shards)
{
    w->map = (LayoutMap){
        1, {.id = 1, .first_shard = 1, .n_shards = n_shards, .owners = w->owners, .groups = {1, {GROUP_HOME}}}};
    w->layout = (ShardLayout){.groups = w->groups, .maps = &w->map, .n_maps = 1};
    for (uint32_t i = 0; i < n_shards; i++) {
        w->owners[i] = GROUP_HOME;
    }
}

static uint32_t owned(const World *w, GroupId group)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < w->map.colocation.n_shards; i++) {
        n += w->owners[i] == group;
    }
    return n;
}

static void move(World *w, const PartitionTask *task)
{
    CatColocation *c = &w->map.colocation;
    uint32_t n = 0;
    assert_true(layout_is_active(&w->layout, task->to));
    c->groups = (GroupList){0};
    for (uint32_t i = 0; i < c->n_shards; i++) {
        if (shard_set_has(&task->shards, i)) {
            assert_int_equal(w->owners[i], task->from);
            w->owners[i] = task->to;
            n++;
        }
        group_list_add(&c->groups, w->owners[i]);
    }
    assert_true(n > 0 && n == task->n_shards);
    c->with_strays = (GroupList){1, {task->from}};
}

static void perform(World *w, PartitionTask task)
{
    if (task.kind == TASK_MOVE) {
        move(w, &task);
    } else if (task.kind == TASK_TIDY) {
        w->map.colocation.with_strays.n = 0;
    } else {
        assert_int_not_equal(task.kind, TASK_WAIT);
        task.group.state = task.kind == TASK_SEED ? GROUP_ACTIVE : task.group.state;
        assert_false(task.group.state == GROUP_RETIRED && layout_uses(&w->layout, task.group.id));
        w->groups[task.group.id - 2] = task.group;
        w->layout.n_groups += task.group.id - 2 == w->layout.n_groups;
    }
}

/* Does at most `n_tasks`, and returns how many shards have moved. */
static uint32_t rebalance(World *w, uint32_t n_nodes, uint32_t shards_max, uint32_t n_tasks)
{
    ShardNodes nodes = {.n = n_nodes, .idle_node = 1};
    uint32_t n_moved = 0;
    for (uint32_t i = 0; i < n_tasks; i++) {
        for (uint32_t k = w->layout.n_groups; k-- > 0;) {
            nodes.to_retire = w->groups[k].state != GROUP_RETIRED ? w->groups[k].id : nodes.to_retire;
        }
        const PartitionTask task = policy_rebalance(&w->layout, &nodes, shards_max);
        if (task.kind == TASK_NONE) {
            break;
        }
        assert_true(task.n_shards <= shards_max);
        perform(w, task);
        n_moved += task.n_shards;
    }
    return n_moved;
}

static void assert_even(const World *w, uint32_t n_nodes)
{
    const uint32_t least = w->map.colocation.n_shards / n_nodes;
    uint32_t n_active = 0, n_shards = 0;
    assert_false(policy_groups_differ(&w->layout, n_nodes));
    assert_int_equal(policy_shards_left(&w->layout, n_nodes), 0);
    for (GroupId group = GROUP_HOME; group < w->layout.n_groups + 2; group++) {
        if (layout_is_active(&w->layout, group)) {
            assert_in_range(owned(w, group), least, least + 1);
            n_shards += owned(w, group);
            n_active++;
        }
    }
    assert_int_equal(n_active, n_nodes);
    assert_int_equal(n_shards, w->map.colocation.n_shards);
}

static void no_more_moves_than_evenness_needs(void **state)
{
    World *w = *state;
    begin(w, 32);
    assert_int_equal(policy_shards_left(&w->layout, 3), 21);
    assert_int_equal(rebalance(w, 3, SHARDS_MAX, TASKS_MAX), 21);
    assert_int_equal(policy_shards_left(&w->layout, 5), 12);
    assert_int_equal(rebalance(w, 5, 1, TASKS_MAX), 12);
    const uint32_t leaving = owned(w, 2) + owned(w, 5);
    assert_int_equal(rebalance(w, 3, SHARDS_MAX, TASKS_MAX), leaving);
    assert_even(w, 3);
}

static void nodes_may_come_and_go_at_any_step(void **state)
{
    World *w = *state;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        begin(w, 1 + (uint32_t)(mix64(seed) % 70));
        for (uint64_t turn = 0; turn < 12; turn++) {
            const uint64_t draw = mix64(seed * 100 + turn);
            const uint32_t n_nodes = 1 + (uint32_t)(draw % 7), shards_max = 1 + (uint32_t)(draw >> 8 & 15);
            const bool is_cut_short = (draw >> 16 & 1) != 0;
            (void)rebalance(w, n_nodes, shards_max, is_cut_short ? (uint32_t)(draw >> 24 & 7) : TASKS_MAX);
            if (!is_cut_short) {
                assert_even(w, n_nodes);
            }
        }
    }
}

static void without_distributed_tables_groups_only_go(void **state)
{
    World *w = *state;
    begin(w, 4);
    (void)rebalance(w, 3, SHARDS_MAX, TASKS_MAX);
    w->layout.n_maps = 0;
    assert_false(policy_groups_differ(&w->layout, 5));
    (void)rebalance(w, 1, SHARDS_MAX, TASKS_MAX);
    assert_true(w->layout.n_groups == 2 && w->groups[0].state == GROUP_RETIRED && w->groups[1].state == GROUP_RETIRED);
}

int main(void)
{
    static World world;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(no_more_moves_than_evenness_needs, &world),
        cmocka_unit_test_prestate(nodes_may_come_and_go_at_any_step, &world),
        cmocka_unit_test_prestate(without_distributed_tables_groups_only_go, &world),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
