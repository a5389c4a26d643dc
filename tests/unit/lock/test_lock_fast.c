/*
 * The fast path for weak table locks: when it is taken, and that a strong lock never overlooks a hold on it.
 */
#include "test_lock_fixture.h"

#include "lock/lock_set.h"

typedef struct Census {
    int fast, shared;
} Census;

static void count_hold(void *arg, const LockInfo *info)
{
    Census *census = arg;
    if (info->tag.kind == LOCK_KIND_TABLE) {
        *(info->fast_path ? &census->fast : &census->shared) += 1;
    }
}

static bool holds_are(World *w, int fast, int shared)
{
    Census census = {0};
    lockmgr_check(w->mgr);
    CHECK(lock_each(&w->actors[0].cx, w->mgr, count_hold, &census) == ST_OK);
    return census.fast == fast && census.shared == shared;
}

static int set_up(void **state)
{
    World *w = *state = calloc(1, sizeof *w);
    CHECK(w != NULL);
    world_init(w, 3, &(LockConfig){0});
    return 0;
}

static int tear_down(void **state)
{
    world_done(*state);
    free(*state);
    return 0;
}

static void test_a_strong_lock_closes_the_fast_path_while_it_lasts(void **state)
{
    World *w = *state;
    Actor *a = &w->actors[0], *b = &w->actors[1];
    CHECK(take(a, table(1), LOCK_ACCESS_SHARE) == ST_OK && take(a, table(2), LOCK_ACCESS_SHARE) == ST_OK);
    CHECK(take(b, table(1), LOCK_SHARE_UPDATE_EXCLUSIVE) == ST_OK && holds_are(w, 2, 1));
    CHECK(take(b, table(1), LOCK_SHARE) == ST_OK && holds_are(w, 1, 3));
    CHECK(take(a, table(1), LOCK_ROW_SHARE) == ST_OK && holds_are(w, 1, 4));
    lock_release_all(&b->owner);
    CHECK(take(a, table(1), LOCK_ROW_EXCLUSIVE) == ST_OK && holds_are(w, 2, 2));
    CHECK(try_take(b, table(1), LOCK_SHARE) == ST_WOULD_BLOCK && holds_are(w, 1, 3));
    CHECK(take(b, table(1), LOCK_ROW_EXCLUSIVE) == ST_OK && holds_are(w, 2, 3));
}

static void test_overflow_and_savepoints(void **state)
{
    World *w = *state;
    Actor *a = &w->actors[0], *b = &w->actors[1];
    CHECK(take(a, table(0), LOCK_ROW_EXCLUSIVE) == ST_OK);
    LockMark mark = lock_mark(&a->owner);
    for (uint64_t i = 0; i < LOCK_FAST_HOLDS + 5; i++) {
        CHECK(take(a, table(i), LOCK_ROW_EXCLUSIVE) == ST_OK);
    }
    CHECK(holds_are(w, LOCK_FAST_HOLDS, 5));
    CHECK(try_take(b, table(7), LOCK_SHARE) == ST_WOULD_BLOCK);
    lock_release_since(&a->owner, mark);
    CHECK(holds_are(w, 1, 0));
    CHECK(try_take(b, table(7), LOCK_SHARE) == ST_OK && try_take(b, table(0), LOCK_SHARE) == ST_WOULD_BLOCK);
}

static void test_the_next_transaction_allocates_nothing(void **state)
{
    World *w = *state;
    Actor *a = &w->actors[0];
    MemFault fault = {.countdown = 1};
    CHECK(take(a, table(1), LOCK_ACCESS_SHARE) == ST_OK);
    lock_release_all(&a->owner);
    w->root.fault = &fault;
    CHECK(take(a, table(2), LOCK_ROW_EXCLUSIVE) == ST_OK && atomic_load(&fault.fired) == 0);
    w->root.fault = NULL;
}

static void test_a_transfer_does_not_split_the_modes_of_one_lock(void **state)
{
    World *w = *state;
    Actor *a = &w->actors[0];
    LockTag tag = table(1);
    CHECK(lock_acquire_session(&a->cx, &a->owner, &tag, LOCK_ROW_SHARE, LOCK_WAIT, -1) == ST_OK);
    CHECK(take(a, tag, LOCK_EXCLUSIVE) == ST_OK);
    CHECK(lock_transfer(&a->cx, &a->owner, &w->actors[1].owner) == ST_FEATURE_NOT_SUPPORTED);
}

/* ---- sets ---- */

/* Of the tables 1 to 4. The transaction keeps the set. */
static Status take_set(Actor *a, LockMode mode)
{
    LockSet *set = lock_set_new(a->world->mgr, 1, (const uint32_t[]){3, 1, 4, 2}, 4, mode);
    CHECK(set != NULL);
    const Status st = lock_set_try(&a->cx, &a->owner, set);
    lock_set_free(set);
    return st;
}

static void test_a_set_holds_each_of_its_tables(void **state)
{
    World *w = *state;
    Actor *a = &w->actors[0], *b = &w->actors[1];
    const LockTag third = table(3);
    const LockMark mark = lock_mark(&a->owner);
    CHECK(take_set(a, LOCK_ROW_EXCLUSIVE) == ST_OK && take_set(a, LOCK_ROW_EXCLUSIVE) == ST_OK && holds_are(w, 4, 0));
    CHECK(lock_held(&a->owner, &third, LOCK_ROW_EXCLUSIVE) && !lock_held(&a->owner, &third, LOCK_SHARE));
    CHECK(try_take(b, third, LOCK_SHARE) == ST_WOULD_BLOCK && holds_are(w, 3, 1));
    CHECK(try_take(b, third, LOCK_SHARE) == ST_WOULD_BLOCK && try_take(b, table(5), LOCK_SHARE) == ST_OK);
    CHECK(try_take(a, third, LOCK_ACCESS_EXCLUSIVE) == ST_OK && try_take(a, table(4), LOCK_SHARE) == ST_OK);
    lock_release_since(&a->owner, mark);
    CHECK(holds_are(w, 0, 1) && try_take(b, third, LOCK_SHARE) == ST_OK);
}

static void test_a_set_is_taken_whole_or_not_at_all(void **state)
{
    World *w = *state;
    Actor *a = &w->actors[0], *b = &w->actors[1];
    CHECK(take(b, table(2), LOCK_SHARE) == ST_OK);
    CHECK(take_set(a, LOCK_ROW_EXCLUSIVE) == ST_WOULD_BLOCK && holds_are(w, 0, 1));
    CHECK(take_set(a, LOCK_ACCESS_SHARE) == ST_OK && try_take(b, table(2), LOCK_ACCESS_EXCLUSIVE) == ST_WOULD_BLOCK);
}

static void test_a_strong_lock_fails_if_it_cannot_record_a_set(void **state)
{
    World *w = *state;
    Actor *a = &w->actors[0], *b = &w->actors[1];
    CHECK(take_set(a, LOCK_ROW_EXCLUSIVE) == ST_OK && take_set(&w->actors[2], LOCK_ROW_EXCLUSIVE) == ST_OK);
    Status st = ST_OUT_OF_MEMORY;
    for (int64_t countdown = 1; st == ST_OUT_OF_MEMORY; countdown++) {
        MemFault fault = {.countdown = countdown};
        w->root.fault = &fault;
        st = try_take(b, table(1), LOCK_SHARE);
        w->root.fault = NULL;
        lockmgr_check(w->mgr);
    }
    CHECK(st == ST_WOULD_BLOCK && holds_are(w, 6, 2));
}

/* ---- races ---- */

static int writers_inside; /* only one scheduled thread runs at a time */

/* Its lock passes to a new owner, as at PREPARE TRANSACTION, and must be in force all the while. */
static void writer(Actor *a)
{
    for (int i = 0; i < 10; i++) {
        LockOwner heir;
        const bool has_set = a->index > 1 && take_set(a, LOCK_ROW_EXCLUSIVE) == ST_OK;
        CHECK(has_set || take(a, table(1), LOCK_ROW_EXCLUSIVE) == ST_OK);
        writers_inside++;
        os_yield();
        lock_owner_init(&heir, a->world->mgr, 0);
        CHECK(lock_transfer(&a->cx, &a->owner, &heir) == ST_OK);
        os_yield();
        writers_inside--;
        lock_owner_done(&heir);
    }
}

static void definer(Actor *a)
{
    for (int i = 0; i < 10; i++) {
        CHECK(take(a, table(1), LOCK_SHARE) == ST_OK && writers_inside == 0);
        os_yield();
        CHECK(writers_inside == 0);
        lock_release_all(&a->owner);
        for (int k = 0; k < 3 * i; k++) { /* lets writers onto the fast path, for a varying stretch */
            os_yield();
        }
    }
}

static void test_weak_and_strong_locks_exclude_each_other(void **state)
{
    (void)state;
    Play p = {.n_actors = 5, .stories = {writer, writer, writer, writer, definer}};
    under_scheduler(play_once, &p, 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_strong_lock_closes_the_fast_path_while_it_lasts, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_overflow_and_savepoints, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_next_transaction_allocates_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_transfer_does_not_split_the_modes_of_one_lock, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_set_holds_each_of_its_tables, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_set_is_taken_whole_or_not_at_all, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_strong_lock_fails_if_it_cannot_record_a_set, set_up, tear_down),
        cmocka_unit_test(test_weak_and_strong_locks_exclude_each_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
