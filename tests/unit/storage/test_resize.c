/*
 * The buffer pool changes its size.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>
#include <sys/prctl.h>

#include <cmocka.h>

#include "helper_store.h"
#include "storage/pool/page_hash.h"

enum { LEAST = 64, MOST = 1024, PAGES = 600 };

static void resize(Fixture *f, size_t frames)
{
    BufStats stats;
    OK(f, store_resize_pool(&f->cx, f->store, frames * PAGE_BYTES));
    buf_stats(f->store, &stats);
    assert_int_equal(stats.frames, frames);
    assert_int_equal(pool_recall_permits(&f->store->pool), frames - frames / 4);
}

/* A pool of the largest size, with an object whose pages are all dirty. */
static StoreObject *fill(Fixture *f)
{
    f->config.pool_capacity_bytes = (size_t)MOST * PAGE_BYTES;
    f->config.checkpoint_wal_bytes = UINT64_C(1) << 30;
    open_store(f, true);
    resize(f, MOST);
    StoreObject *o = open_object(f, make_object(f));
    for (uint32_t i = 0; i < PAGES; i++) {
        set_cell(f, o, add_page(f, o), 0, i + 1);
    }
    return o;
}

/* Checks all pages, and returns how many had to be read. */
static uint64_t scan(Fixture *f, StoreObject *o)
{
    BufStats before, after;
    buf_stats(f->store, &before);
    for (uint32_t i = 0; i < PAGES; i++) {
        assert_int_equal(get_cell(f, o, i, 0), i + 1);
    }
    buf_stats(f->store, &after);
    return after.misses - before.misses;
}

static PageId last_page(StoreObject *o)
{
    PageId id;
    assert_true(object_page_at(o, PAGES - 1, &id));
    return id;
}

static void finish(Fixture *f, StoreObject *o)
{
    object_close(o);
    check_clean(f, 1);
    close_store(f, true);
}

static void dirty_pages_outlast_any_size(void **state)
{
    Fixture *f = *state;
    StoreObject *o = fill(f);
    const size_t charged = budget_used(&f->root);
    assert_int_equal(scan(f, o), 0);
    resize(f, LEAST);
    assert_true(budget_used(&f->root) < charged - (size_t)(MOST - LEAST - 1) * PAGE_BYTES);
    assert_true(scan(f, o) >= PAGES - LEAST);
    resize(f, MOST);
    (void)scan(f, o);
    assert_int_equal(scan(f, o), 0);
    finish(f, o);
}

static void a_larger_table_finds_every_page(void **state)
{
    Fixture *f = *state;
    f->config.pool_bytes = (size_t)MOST * PAGE_BYTES;
    StoreObject *o = fill(f);
    const ObjectRef ref = o->ref;
    object_close(o);
    close_store(f, true);
    f->config.pool_capacity_bytes *= 8;
    open_store(f, false);
    o = open_object(f, ref);
    (void)scan(f, o);
    resize(f, (size_t)8 * MOST);
    assert_int_equal(scan(f, o), 0);
    finish(f, o);
}

/* B6: the frame of an optimistic reader stays readable, has no memory, and does not validate, even when it is back. */
static void frames_are_never_unmapped(void **state)
{
    Fixture *f = *state;
    StoreObject *o = fill(f);
    BufOpt look;
    if (buf_opt_begin(f->store, last_page(o), &look)) { /* never under sanitizers */
        unsigned char resident[PAGE_BYTES / 4096] = {0};
        assert_true(frame_index(look.frame) >= LEAST);
        resize(f, LEAST);
        const uintptr_t kernel_page = (uintptr_t)look.page & ~((uintptr_t)sysconf(_SC_PAGESIZE) - 1);
        assert_int_equal(mincore((void *)kernel_page, PAGE_BYTES, resident), 0);
        assert_int_equal(resident[0] & 1, 0);
        assert_true(page_all_zero(look.page));
        assert_false(buf_opt_valid(&look));
        resize(f, MOST);
        assert_false(buf_opt_valid(&look));
    }
    finish(f, o);
}

static void versions_follow_their_page(void **state)
{
    Fixture *f = *state;
    StoreObject *o = fill(f);
    BufVersions versions = {0};
    BufFrame *frame;
    OK(f, buf_fix(&f->cx, f->store, last_page(o), o->ref.id, LATCH_EXCLUSIVE, &frame));
    buf_set_versions(frame, &versions);
    buf_unfix(frame);
    resize(f, LEAST);
    OK(f, buf_fix(&f->cx, f->store, last_page(o), o->ref.id, LATCH_EXCLUSIVE, &frame));
    assert_ptr_equal(buf_versions(frame), &versions);
    buf_set_versions(frame, NULL);
    buf_unfix(frame);
    finish(f, o);
}

typedef struct Impatience {
    unsigned polls_left;
    _Atomic uint32_t interrupts;
} Impatience;

static void count_down(void *arg)
{
    Impatience *i = arg;
    if (i->polls_left > 0 && --i->polls_left == 0) {
        i->interrupts = INTR_CANCEL;
    }
}

static void shrink_in_vain(Fixture *f)
{
    Impatience impatience = {.polls_left = 30};
    Ctx cx;
    ctx_init(&cx, &f->err, &f->root, NULL);
    cx.intr = &impatience.interrupts;
    cx.poll_hook = count_down;
    cx.owner = &impatience;
    FAILS(f, ST_QUERY_CANCELED, store_resize_pool(&cx, f->store, (size_t)LEAST * PAGE_BYTES));
}

static void shrinking_waits_for_permits_and_frames(void **state)
{
    Fixture *f = *state;
    StoreObject *o = fill(f);
    BufPool *p = &f->store->pool;
    p->permits -= MOST * 3 / 4; /* as if operations had them all */
    shrink_in_vain(f);
    assert_int_equal(pool_frames(p), MOST);
    p->permits += MOST * 3 / 4;

    BufFrame *taken = pool_try_take(p);
    frame_unlatch(taken); /* as a thread has it between the free list and the latch */
    shrink_in_vain(f);
    assert_in_range(pool_frames(p), frame_index(taken) + 1, MOST - 1);
    (void)scan(f, o);
    frame_latch(taken, LATCH_EXCLUSIVE);
    pool_give_back(taken);
    resize(f, LEAST);
    (void)scan(f, o);
    finish(f, o);
}

static void growth_keeps_to_the_budget(void **state)
{
    Fixture *f = *state;
    StoreObject *o = fill(f);
    resize(f, LEAST);
    budget_set_limit(&f->root, budget_used(&f->root) + (size_t)LEAST * PAGE_BYTES);
    FAILS(f, ST_OUT_OF_MEMORY, store_resize_pool(&f->cx, f->store, (size_t)MOST * PAGE_BYTES));
    budget_set_limit(&f->root, 0);
    resize(f, LEAST);
    finish(f, o);
}

typedef struct Waiter {
    Fixture *fixture;
    PageId page;
    Status status;
} Waiter;

static void fix_page(void *arg)
{
    Waiter *w = arg;
    BufFrame *frame = NULL;
    w->status = buf_fix(&w->fixture->cx, w->fixture->store, w->page, OBJ_NONE, LATCH_SHARED, &frame);
    if (w->status == ST_OK) {
        buf_unfix(frame);
    }
}

/* The frame stays latched, as it does while its next page is rebuilt from a row group that the waiter may hold. */
static void a_waiter_follows_its_page_out_of_a_frame(void **state)
{
    Fixture *f = *state;
    StoreObject *o = fill(f);
    Waiter w = {f, last_page(o), ST_INTERNAL};
    BufFrame *frame = NULL;
    OsThread *thread = NULL;
    OK(f, store_checkpoint(&f->cx, f->store));
    OK(f, buf_fix(&f->cx, f->store, w.page, OBJ_NONE, LATCH_EXCLUSIVE, &frame));
    assert_int_equal(os_thread_start("waiter", fix_page, &w, NULL, &thread), ST_OK);
    while ((atomic_load(&frame->latch) & LATCH_PARKED) == 0) {
        os_yield();
    }
    pool_empty_frame(frame);
    os_thread_join(thread);
    assert_int_equal(w.status, ST_OK);
    pool_give_back(frame);
    finish(f, o);
}

/* A table has at least two buckets for each frame. */
static void consecutive_pages_rarely_share_a_bucket_at_any_size(void **state)
{
    (void)state;
    for (uint32_t n_buckets = 256; n_buckets <= 1 << 23; n_buckets *= 2) {
        uint8_t *lengths = test_calloc(n_buckets, 1);
        uint32_t collisions = 0;
        for (uint32_t id = 0; id < n_buckets / 2; id++) {
            collisions += lengths[page_hash(id) & (n_buckets - 1)]++;
        }
        test_free(lengths);
        assert_in_range(collisions, 0, n_buckets / 20);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(dirty_pages_outlast_any_size, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_larger_table_finds_every_page, setup_sim, teardown),
        cmocka_unit_test(consecutive_pages_rarely_share_a_bucket_at_any_size),
        cmocka_unit_test_setup_teardown(frames_are_never_unmapped, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(versions_follow_their_page, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_waiter_follows_its_page_out_of_a_frame, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(shrinking_waits_for_permits_and_frames, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(growth_keeps_to_the_budget, setup_sim, teardown),
    };
    (void)prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0); /* or the kernel may fill discarded memory again to make a huge page */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
