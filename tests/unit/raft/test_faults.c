/*
 * Random power cuts, partitions, transfers and changes of members under writes and reads, and the two planted bugs.
 * RDB_RAFT_RUNS and RDB_RAFT_SEED make it a long run.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/testing/planted.h"
#include "helper_group.h"

enum { VOTERS = 4, FAULTS = 16 };

static Replica *any_replica(Rig *rig)
{
    Replica *leader = rig_leader_now(rig);
    return leader != NULL && rng_below(&rig->rng, 2) == 0 ? leader : &rig->at[1 + rng_below(&rig->rng, VOTERS)];
}

static void read_somewhere(Rig *rig)
{
    const Replica *r = any_replica(rig);
    const Lsn acknowledged = rig->acknowledged;
    RaftRead read;
    if (r->group != NULL && raft_read_index(&rig->cx, r->group, TIMEOUT_US / 2, &read) == ST_OK) {
        ASSERT(lsn_le(acknowledged, read.lsn));
    }
}

/* The outcome does not matter: each of them may be refused, or cut off. */
static void ask_the_leader(Rig *rig, uint64_t id)
{
    const Replica *leader = rig_leader_now(rig);
    const uint64_t choice = rng_below(&rig->rng, 3);
    if (leader != NULL) {
        const Status status =
            choice == 0 ? raft_transfer(&rig->cx, leader->group, id)
                        : raft_change_members(&rig->cx, leader->group, choice == 1 ? RAFT_PROMOTE : RAFT_DEMOTE, id,
                                              NULL, (int64_t)rng_below(&rig->rng, 8000));
        ASSERT(status != ST_INTERNAL);
    }
}

static void one_fault(Rig *rig)
{
    Replica *r = any_replica(rig);
    switch (rng_below(&rig->rng, 9)) {
    case 0:
    case 1: replica_crash(r, rng_below(&rig->rng, 2) == 0); break;
    case 2: simnet_isolate(r->host, true); break;
    case 3: simnet_block(r->host, rig->at[1 + rng_below(&rig->rng, VOTERS)].host, true); break;
    case 4: simnet_set_weather(rig->net, &(SimWeather){100, 8000, 200, 300}); break;
    case 5: simnet_heal(rig->net); break;
    default: ask_the_leader(rig, 1 + rng_below(&rig->rng, VOTERS)); break;
    }
}

static void start_the_dead(Rig *rig, unsigned one_in)
{
    for (Replica *r = &rig->at[1]; r <= &rig->at[VOTERS]; r++) {
        if (r->group == NULL && rng_below(&rig->rng, one_in) == 0) {
            replica_start(r);
        }
        ASSERT(r->group == NULL || raft_state(r->group).condition == RAFT_RUNNING);
    }
}

static void random_faults(Rig *rig)
{
    rig->writes = true;
    rig->write_every_us = 10000;
    for (int i = 0; i < FAULTS; i++) {
        one_fault(rig);
        os_sleep_us((int64_t)rng_below(&rig->rng, rng_below(&rig->rng, 2) == 0 ? 5000 : 3 * TIMEOUT_US));
        read_somewhere(rig);
        err_clear(&rig->err);
        start_the_dead(rig, 2);
    }
    simnet_heal(rig->net);
    start_the_dead(rig, 1);
    rig_write(rig, 5);
    rig_check_all(rig);
}

static uint64_t number_from(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text != NULL ? strtoull(text, NULL, 10) : otherwise;
}

static void no_receipt_is_lost(void **state)
{
    (void)state;
    const uint64_t first = number_from("RDB_RAFT_SEED", 1);
    for (uint64_t seed = first; seed < first + number_from("RDB_RAFT_RUNS", 4); seed++) {
        fprintf(stderr, "# seed %llu\n", (unsigned long long)seed);
        assert_true(rig_run(seed, VOTERS, random_faults, NULL));
    }
}

static void a_seed_repeats_its_run(void **state)
{
    (void)state;
    uint64_t first = 0, second = 1;
    assert_true(rig_run(99, VOTERS, random_faults, &first));
    assert_true(rig_run(99, VOTERS, random_faults, &second));
    assert_int_equal(first, second);
}

/* ---- planted bugs ---- */

/* The followers' syncs are slow, and all lose power at once. The followers alone come back. */
static void lose_unsynced_entries(Rig *rig)
{
    simdisk_set_latency(rig->at[2].f->disk, 0, 0, TIMEOUT_US / 2);
    simdisk_set_latency(rig->at[3].f->disk, 0, 0, TIMEOUT_US / 2);
    rig_write(rig, 2);
    for (int id = 1; id <= 3; id++) {
        simdisk_cut_now(rig->at[id].f->disk);
    }
    for (int id = 1; id <= 3; id++) {
        replica_crash(&rig->at[id], false);
    }
    replica_start(&rig->at[2]);
    replica_start(&rig->at[3]);
    rig_check_receipts(rig, &rig->at[2]);
}

static void is_found(const char *plant)
{
    assert_true(rig_run(1, 3, lose_unsynced_entries, NULL));
    setenv("RDB_PLANT", plant, 1);
    const bool is_planted = PLANTED(plant);
    const bool holds = is_planted && rig_run(1, 3, lose_unsynced_entries, NULL);
    unsetenv("RDB_PLANT");
    if (!is_planted) {
        skip(); /* this build has no planted bugs */
    }
    assert_false(holds);
}

static void an_answer_before_the_sync_is_found(void **state)
{
    (void)state;
    is_found("answer_before_sync");
}

static void a_gate_on_the_local_sync_is_found(void **state)
{
    (void)state;
    is_found("gate_on_local_sync");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_receipt_is_lost),
        cmocka_unit_test(a_seed_repeats_its_run),
        cmocka_unit_test(an_answer_before_the_sync_is_found),
        cmocka_unit_test(a_gate_on_the_local_sync_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
