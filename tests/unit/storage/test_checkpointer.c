/*
 * Checkpoints under a load that the disk cannot keep up with. Time is the scheduler's, so writers cost none of it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "helper_store.h"

enum { PAGES = 700, SEGMENTS_MAX = 8, CHANGES = 3000, FILLER_BYTES = 8000 };

typedef struct Load {
    Fixture *f;
    Lsn needed;     /* by the layer above, as by a long transaction */
    Status failure; /* of each checkpoint */
    size_t files_max;
    uint64_t checkpoints;
    int64_t took_us;
} Load;

static Status on_checkpoint(void *arg, Ctx *cx, Lsn begin, Lsn *out_needed)
{
    const Load *load = arg;
    (void)begin;
    *out_needed = load->needed;
    return load->failure != ST_OK ? err_set(cx->err, load->failure, NULL) : ST_OK;
}

static void log_filler(Fixture *f)
{
    static const uint8_t filler[FILLER_BYTES];
    StoreOp op;
    OK(f, op_begin(&f->cx, f->store, &(OpNeed){.wal_bytes = wal_record_bytes(0, sizeof filler)}, &op));
    (void)store_log(&op, TEST_WAL, 0, TXN_NONE, NULL, 0, filler, sizeof filler);
    op_end(&op);
}

static Status count_file(void *count, const char *name)
{
    (void)name;
    ++*(size_t *)count;
    return ST_OK;
}

static void run_load(void *arg)
{
    Load *load = arg;
    Fixture *f = load->f;
    open_store(f, true);
    StoreObject *o = open_object(f, make_object(f));
    for (int i = 0; i < PAGES; i++) {
        add_page(f, o);
    }
    simdisk_set_latency(f->disk, 0, 1000, 1000);
    const int64_t began_us = os_monotonic_us();
    for (uint32_t i = 0; i < CHANGES; i++) {
        size_t files = 0;
        set_cell(f, o, i % PAGES, 0, i);
        log_filler(f);
        OK(f, vfs_list(f->vfs, "wal", count_file, &files, &f->err));
        load->files_max = files > load->files_max ? files : load->files_max;
    }
    load->took_us = os_monotonic_us() - began_us;
    load->checkpoints = count_read(&f->store->checkpoints_asked);
    object_close(o);
    close_store(f, false);
}

static Load measure(Lsn needed, Status failure, uint32_t frames)
{
    void *state = NULL;
    SchedStats stats;
    assert_int_equal(setup_sim(&state), 0);
    Fixture *f = state;
    Load load = {.f = f, .needed = needed, .failure = failure};
    f->config.background = true;
    f->config.pool_bytes = (size_t)frames * PAGE_BYTES;
    f->config.wal_segment_bytes = 512 << 10;
    f->config.checkpoint_wal_bytes = SEGMENTS_MAX / 4 * f->config.wal_segment_bytes;
    f->hooks = (StoreHooks){.arg = &load, .checkpoint = on_checkpoint};
    OK(f, sched_run(frames, 1000, run_load, &load, &f->err, &stats));
    assert_int_equal(teardown(&state), 0);
    return load;
}

static void the_log_stays_bounded_within_and_beyond_the_pool(void **state)
{
    (void)state;
    for (uint32_t frames = PAGES / 2; frames <= 2 * PAGES; frames *= 4) {
        const Load load = measure(LSN_MAX, ST_OK, frames);
        assert_in_range(load.files_max, 1, SEGMENTS_MAX);
        assert_in_range(load.checkpoints, 5, 50);
    }
}

static void log_that_is_kept_slows_nobody(void **state)
{
    (void)state;
    const Load kept = measure((Lsn){LSN_FIRST}, ST_OK, PAGES / 2);
    assert_true(kept.files_max > 4 * SEGMENTS_MAX);
    assert_true(kept.took_us < measure(LSN_MAX, ST_OK, PAGES / 2).took_us * 3 / 2);
}

static void nobody_waits_for_checkpoints_that_fail(void **state)
{
    (void)state;
    assert_true(measure(LSN_MAX, ST_OUT_OF_MEMORY, PAGES / 2).files_max > 4 * SEGMENTS_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_log_stays_bounded_within_and_beyond_the_pool),
        cmocka_unit_test(log_that_is_kept_slows_nobody),
        cmocka_unit_test(nobody_waits_for_checkpoints_that_fail),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
