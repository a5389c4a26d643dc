/*
 * Power cuts while the buffer pool grows and shrinks under the workload of storage_model.h. Runs are scheduled, so a seed
 * replays. RDB_CRASH_SEED=n runs the seeds up to n instead of the first few.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/rng.h"
#include "os/sim/sched.h"
#include "storage_model.h"

enum { SEEDS = 4, CUTS_PER_RUN = 16 };

typedef struct Run {
    Model *model;
    SimDisk *disk;
    WorkConfig config;
} Run;

static void work(void *arg)
{
    Run *r = arg;
    Budget budget;
    budget_init(&budget, "store", NULL, 0, 0);
    model_work(r->model, r->disk, &budget, &r->config);
}

static void cut_a_run(uint64_t seed)
{
    Budget budget;
    Error err;
    const unsigned threads = (unsigned)(seed % 4);
    Run r = {.model = model_new(),
             .config = {.seed = seed,
                        .threads = threads,
                        .ops = threads == 0 ? 1800 : 1800 / threads,
                        .drops = 5,
                        .resizes = true}};
    budget_init(&budget, "disk", NULL, 0, 0);
    err_clear(&err);
    assert_int_equal(simdisk_new(&budget, &err, &r.disk), ST_OK);
    assert_int_equal(simdisk_record(r.disk, true, &err), ST_OK);
    model_doing("seed %llu, running", (unsigned long long)seed);
    assert_int_equal(sched_run(seed, 3, work, &r, &err, NULL), ST_OK);
    const uint64_t ios = simdisk_io_count(r.disk);
    for (uint64_t cut = 1; cut <= CUTS_PER_RUN; cut++) {
        SimDisk *found;
        const uint64_t io = ios * cut / CUTS_PER_RUN;
        model_doing("seed %llu, cut after I/O %llu", (unsigned long long)seed, (unsigned long long)io);
        assert_int_equal(simdisk_survivor_at(r.disk, io, cut % 2 == 0 ? 0 : mix64(seed + io), &err, &found), ST_OK);
        assert_int_equal(model_verify(r.model, found, io, NULL), ST_OK);
        simdisk_free(found);
    }
    model_free(r.model);
    simdisk_free(r.disk);
    budget_done(&budget);
}

static void resizing_loses_nothing(void **state)
{
    const char *last = getenv("RDB_CRASH_SEED");
    (void)state;
    for (uint64_t seed = 1; seed <= (last != NULL ? strtoull(last, NULL, 10) : SEEDS); seed++) {
        cut_a_run(seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(resizing_loses_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
