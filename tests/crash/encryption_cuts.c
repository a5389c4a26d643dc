/*
 * Power cuts while a store is being encrypted and its data key rotated under the workload of storage_model.h. The model
 * says what must be found; whenever the keyring says "on", all files are scanned too. Each recovered store must then be
 * able to finish its conversion.
 *
 * RDB_CRASH_SECONDS=n tries new seeds for n seconds; RDB_CRASH_SEED=n runs that one.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/rng.h"
#include "os/sim/sched.h"
#include "storage_model.h"

typedef struct Trial {
    Budget budget;
    Error err;
    SimDisk *disk;
    Model *model;
    WorkConfig config;
} Trial;

static void work(void *arg)
{
    Trial *t = arg;
    Budget budget;
    budget_init(&budget, "store", NULL, 0, 0);
    model_work(t->model, t->disk, &budget, &t->config);
}

static void work_scheduled(Trial *t)
{
    t->config.scheduled = true;
    assert_int_equal(sched_run(t->config.seed, 3, work, t, &t->err, NULL), ST_OK);
}

/* A clear store with recycled segments, free pages and a used doublewrite area. */
static void trial_begin(Trial *t, uint64_t seed, bool record)
{
    *t = (Trial){.model = model_new(), .config = {.seed = seed, .ops = 700, .drops = 15, .clean_close = true}};
    budget_init(&t->budget, "disk", NULL, 0, 0);
    err_clear(&t->err);
    assert_int_equal(simdisk_new(&t->budget, &t->err, &t->disk), ST_OK);
    assert_int_equal(record ? simdisk_record(t->disk, true, &t->err) : ST_OK, ST_OK);
    model_doing("seed %llu, filling", (unsigned long long)seed);
    work_scheduled(t);
}

static void trial_end(Trial *t)
{
    model_free(t->model);
    simdisk_free(t->disk);
    budget_done(&t->budget);
}

/* Cuts after about `cuts` of the I/Os of one run. */
static void cut_a_conversion(uint64_t seed, unsigned threads, uint64_t cuts)
{
    Trial t;
    trial_begin(&t, seed, true);
    const uint64_t first = simdisk_io_count(t.disk);
    t.config = (WorkConfig){.seed = seed + 1, .threads = threads, .ops = 200, .drops = 15, .rotations = 2};
    model_doing("seed %llu, converting", (unsigned long long)seed);
    work_scheduled(&t);
    const uint64_t last = simdisk_io_count(t.disk), stride = (last - first) / cuts + 1;
    for (uint64_t io = first + 1 + seed % stride; io <= last; io += stride) {
        const uint64_t survivals[] = {0, mix64(seed + io), mix64(seed - io), UINT64_MAX};
        const uint64_t survival = survivals[io / stride % ARRAY_LEN(survivals)];
        SimDisk *found;
        model_doing("seed %llu, %u threads, cut after I/O %llu of %llu, survival %llu", (unsigned long long)seed,
                    threads, (unsigned long long)io, (unsigned long long)last, (unsigned long long)survival);
        assert_int_equal(simdisk_survivor_at(t.disk, io, survival, &t.err, &found), ST_OK);
        assert_int_equal(model_verify(t.model, found, io, NULL), ST_OK);
        model_finish_conversion(t.model, found);
        simdisk_free(found);
    }
    trial_end(&t);
}

/* Work goes on with what each cut has left, so conversions are resumed, and overtaken by the next rotation. */
static void chain(uint64_t seed, unsigned threads, bool scheduled)
{
    Trial t;
    Rng rng;
    rng_seed(&rng, seed);
    trial_begin(&t, seed, false);
    for (unsigned round = 0; round < 6; round++) {
        Recovered recovered;
        model_doing("chain of seed %llu, round %u, %u threads", (unsigned long long)seed, round, threads);
        t.config = (WorkConfig){.seed = rng_next(&rng), .threads = threads, .ops = 300, .drops = 10, .rotations = 3};
        simdisk_cut_at(t.disk, 1 + rng_below(&rng, 900));
        if (scheduled) {
            work_scheduled(&t);
        } else {
            work(&t);
        }
        simdisk_cut_now(t.disk);
        if (rng_below(&rng, 3) == 0) { /* only the process has died */
            simdisk_uncut(t.disk);
        } else {
            SimDisk *found;
            assert_int_equal(simdisk_survivor(t.disk, rng_next(&rng), &t.err, &found), ST_OK);
            simdisk_free(t.disk);
            t.disk = found;
        }
        assert_int_equal(model_verify(t.model, t.disk, UINT64_MAX, &recovered), ST_OK);
        model_cut(t.model, recovered.end);
    }
    model_finish_conversion(t.model, t.disk);
    trial_end(&t);
}

static void cuts_during_a_conversion(void **state)
{
    (void)state;
    cut_a_conversion(1, 0, 40);
    cut_a_conversion(2, 3, 40);
}

static void chains_of_cuts_with_rotations(void **state)
{
    (void)state;
    for (uint64_t seed = 10; seed < 18; seed++) {
        chain(seed, (unsigned)(seed % 4), true);
    }
}

static void chains_on_free_threads(void **state)
{
    (void)state;
    for (uint64_t seed = 20; seed < 23; seed++) {
        chain(seed, 3, false);
    }
}

static void one_seed(uint64_t seed)
{
    const unsigned threads = (unsigned)(seed / 3 % 4);
    if (seed % 3 == 0) {
        cut_a_conversion(seed, threads, 300);
    } else {
        chain(seed, threads, seed % 3 == 1);
    }
}

int main(void)
{
    const char *seed = getenv("RDB_CRASH_SEED"), *seconds = getenv("RDB_CRASH_SECONDS");
    if (seed != NULL) {
        one_seed(strtoull(seed, NULL, 10));
        return 0;
    }
    if (seconds != NULL) {
        const int64_t until_us = os_monotonic_us() + strtoll(seconds, NULL, 10) * 1000000;
        for (uint64_t next = (uint64_t)os_wall_us(); os_monotonic_us() < until_us; next++) {
            one_seed(next);
        }
        return 0;
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cuts_during_a_conversion),
        cmocka_unit_test(chains_of_cuts_with_rotations),
        cmocka_unit_test(chains_on_free_threads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
