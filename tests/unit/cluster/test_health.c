/* The judgement of disks and of members, on made-up measurements. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rng.h"
#include "cluster/health/health.h"
#include "cluster/node/report_format.h"

#define MS INT64_C(1000)
#define SECOND (1000 * MS)

/* ---- disks ---- */

static DiskSample beside_fast_disks(void)
{
    return (DiskSample){.limit_us = 3 * SECOND, .has_majority = true};
}

/* One call after another, with a sample after each. */
static void call(DiskState *d, DiskSample *s, IoClass c, int count, int64_t us, int64_t bytes)
{
    for (int i = 0; i < count; i++) {
        s->io.calls[c]++;
        s->io.spent_us[c] += us;
        s->io.bytes += bytes;
        s->elapsed_us = us > 250 * MS ? us : 250 * MS;
        disk_judge(d, s);
    }
}

static void a_disk_becomes_slow_and_recovers_only_over_time(void **state)
{
    DiskState d = {0};
    DiskSample s = beside_fast_disks();
    (void)state;
    call(&d, &s, IO_CLASS_WAL, 1, 20 * SECOND, 0);
    assert_false(d.is_slow);
    call(&d, &s, IO_CLASS_WAL, 3, 800 * MS, 0);
    assert_true(d.is_slow);
    call(&d, &s, IO_CLASS_WAL, 4, MS, 0);
    assert_true(d.is_slow);
    call(&d, &s, IO_CLASS_WAL, 8, MS, 0);
    assert_false(d.is_slow);
    call(&d, &s, IO_CLASS_READS, 4, 800 * MS, 0);
    assert_true(d.is_slow);
    s.elapsed_us = 60 * SECOND;
    disk_judge(&d, &s);
    assert_false(d.is_slow);
    assert_int_equal(disk_worst_delay(d.delays), 0);
}

static bool is_slow_beside_reads(int64_t sync_us, int64_t read_us)
{
    DiskState d = {0};
    DiskSample s = beside_fast_disks();
    for (int i = 0; i < 20; i++) {
        s.io.disk_reads.calls += 16;
        s.io.disk_reads.spent_us += 16 * read_us;
        s.io.disk_reads.bytes += 16 << 20;
        call(&d, &s, IO_CLASS_WAL, 1, sync_us, 16 << 20);
    }
    return d.is_slow;
}

static void a_backup_does_not_hide_slow_syncs(void **state)
{
    (void)state;
    assert_true(is_slow_beside_reads(800 * MS, 40 * MS));
    assert_false(is_slow_beside_reads(800 * MS, 300 * MS));
    assert_false(is_slow_beside_reads(300 * MS, 40 * MS));
}

static void load_and_equal_disks_are_not_slow(void **state)
{
    DiskState d = {0};
    DiskSample s = beside_fast_disks();
    (void)state;
    call(&d, &s, IO_CLASS_WAL, 50, 90 * MS, 0);
    assert_false(d.is_slow);
    call(&d, &s, IO_CLASS_WAL, 50, 500 * MS, 16 << 20);
    assert_false(d.is_slow);
    call(&d, &s, IO_CLASS_WRITES, 50, 2 * SECOND, 0);
    assert_false(d.is_slow);
    s.of_majority.of[IO_CLASS_WAL] = 8;
    call(&d, &s, IO_CLASS_WAL, 50, 800 * MS, 0);
    assert_false(d.is_slow);
    s.has_majority = false;
    call(&d, &s, IO_CLASS_READS, 50, 800 * MS, 0);
    assert_false(d.is_slow);
}

static void quick_calls_do_not_hide_a_slow_file(void **state)
{
    DiskState d = {0};
    DiskSample s = beside_fast_disks();
    (void)state;
    for (int i = 0; i < 3; i++) {
        s.awaits_writes = true;
        s.io.pending_us[IO_CLASS_WRITES] = SECOND;
        call(&d, &s, IO_CLASS_WRITES, 6, MS, 0);
        s.awaits_writes = false;
        s.io.pending_us[IO_CLASS_WRITES] = 0;
        s.io.calls[IO_CLASS_WRITES] += 60;
        call(&d, &s, IO_CLASS_WRITES, 1, 2 * SECOND, 0);
    }
    assert_true(d.is_slow);
}

static bool hangs(IoClass c, int64_t pending_us, bool awaits_writes)
{
    DiskState d = {0};
    DiskSample s = beside_fast_disks();
    s.io.pending_us[c] = pending_us;
    s.awaits_writes = awaits_writes;
    disk_judge(&d, &s);
    return d.hangs;
}

static void a_long_write_hangs_sooner_if_it_is_awaited(void **state)
{
    (void)state;
    assert_false(hangs(IO_CLASS_READS, 2 * SECOND, true));
    assert_true(hangs(IO_CLASS_READS, 3 * SECOND, false));
    assert_false(hangs(IO_CLASS_WRITES, 20 * SECOND, false));
    assert_true(hangs(IO_CLASS_WRITES, 5 * SECOND, true));
    assert_true(hangs(IO_CLASS_WRITES, 30 * SECOND, false));
}

/* ---- groups ---- */

enum { A, B, C, NODES, OVERDUE = 1000, COMMITTED = 2000 };

typedef struct Rig {
    RaftStatus status;
    NodeReport reports[NODES];
    GroupHealth group;
} Rig;

/* A leads. A node's id is its place plus one. */
static void begin(Rig *r)
{
    *r = (Rig){.status = {.state = {.leader = A + 1, .committed = {COMMITTED}}, .count = NODES}};
    for (unsigned i = 0; i < NODES; i++) {
        r->status.at[i] = (RaftPeerStatus){.member = {.id = i + 1, .voter = true},
                                           .heard = true,
                                           .role = i == A ? RAFT_LEADER : RAFT_FOLLOWER,
                                           .flushed = {COMMITTED}};
        r->reports[i] = (NodeReport){.phase = i == A ? NODE_LEADING : NODE_FOLLOWING, .replayed = {COMMITTED}};
    }
}

static const GroupHealth *at(Rig *r, unsigned self)
{
    const HealthBasis basis = {.self = self + 1,
                               .election_timeout_us = SECOND,
                               .overdue = {OVERDUE},
                               .flags = r->reports[self].flags,
                               .delays = r->reports[self].delays};
    for (unsigned i = 0; i < NODES; i++) {
        r->status.at[i].report_len = (uint32_t)node_report_encode(&r->reports[i], r->status.at[i].report);
    }
    r->status.state.role = r->status.at[self].role;
    health_judge(&r->status, &basis, &r->group);
    return &r->group;
}

static void expect_b(Rig *r, Health health, bool acknowledges)
{
    const GroupHealth *g = at(r, C);
    assert_int_equal(g->at[B].health, health);
    assert_int_equal(health_for_survey(health).acknowledges, acknowledges);
    assert_int_equal(health_takes_readers(g, &g->at[B]), health == HEALTH_OK);
    assert_int_equal(health_best_successor(at(r, A))->id, (health == HEALTH_OK ? B : C) + 1);
    assert_false(health_should_yield(at(r, A)));
}

static void a_follower_has_the_worst_health_that_applies(void **state)
{
    Rig r;
    (void)state;
    begin(&r);
    expect_b(&r, HEALTH_OK, true);
    r.reports[B].flags = NODE_DISK_IS_SLOW;
    expect_b(&r, HEALTH_SLOW_DISK, true);
    r.reports[B].replayed.v = OVERDUE - 1;
    expect_b(&r, HEALTH_REPLAY_LAGS, true);
    assert_false(health_computes(&r.group.at[B]));
    r.reports[B].phase = NODE_RECOVERING;
    expect_b(&r, HEALTH_RECOVERING, true);
    r.status.at[B].flushed.v = OVERDUE - 1;
    expect_b(&r, HEALTH_CATCHING_UP, false);
    r.status.at[B].role = RAFT_CANDIDATE;
    expect_b(&r, HEALTH_CUT_OFF, false);
    r.status.at[B].condition = RAFT_STALLED;
    expect_b(&r, HEALTH_CANNOT_WRITE, false);
    r.reports[B].flags = NODE_DISK_HANGS;
    expect_b(&r, HEALTH_DISK_HANGS, false);
    r.status.at[B].silent_us = 2 * SECOND;
    expect_b(&r, HEALTH_DOWN, false);
}

static void only_a_node_that_can_commit_leads(void **state)
{
    Rig r;
    (void)state;
    begin(&r);
    r.status.at[B].silent_us = 2 * SECOND;
    assert_true(health_leads(at(&r, A)));
    r.status.at[C].silent_us = 2 * SECOND;
    assert_false(health_leads(at(&r, A)));
    r.status.busy_us = 2 * SECOND;
    assert_true(health_leads(at(&r, A)));
    r.reports[A].flags = NODE_WAL_HANGS;
    assert_false(health_leads(at(&r, A)));
}

static void a_leader_yields_only_to_a_better_node(void **state)
{
    Rig r;
    DiskDelays delays;
    (void)state;
    begin(&r);
    r.reports[A].flags = NODE_DISK_IS_SLOW;
    assert_true(health_should_yield(at(&r, A)));
    r.reports[B].replayed.v = r.reports[C].replayed.v = 1;
    assert_false(health_should_yield(at(&r, A)));
    r.reports[A].flags = NODE_DISK_HANGS;
    r.reports[A].delays.of[IO_CLASS_READS] = 12;
    assert_true(health_should_yield(at(&r, A)));
    r.reports[B].delays.of[IO_CLASS_READS] = 10;
    r.reports[C].delays.of[IO_CLASS_READS] = 11;
    assert_false(health_should_yield(at(&r, A)));
    assert_true(health_majority_delays(at(&r, A), &delays));
    assert_int_equal(delays.of[IO_CLASS_READS], 11);
    r.status.at[C].heard = false;
    assert_false(health_majority_delays(at(&r, A), &delays));
}

static void the_healthiest_survivor_campaigns(void **state)
{
    Rig r;
    Rng rng;
    (void)state;
    rng_seed(&rng, 1);
    for (int round = 0; round < 500; round++) {
        begin(&r);
        r.status.state.leader = 0;
        r.status.at[A].heard = false;
        for (unsigned i = B; i <= C; i++) {
            r.status.at[i].role = RAFT_CANDIDATE;
            r.reports[i].flags = NODE_IS_CUT_OFF | (rng_below(&rng, 2) == 0 ? NODE_DISK_IS_SLOW : 0u);
            r.reports[i].replayed.v = rng_below(&rng, COMMITTED);
            r.reports[i].phase = rng_below(&rng, 4) == 0 ? NODE_RECOVERING : NODE_FOLLOWING;
        }
        const Health b = at(&r, B)->own.fitness, c = at(&r, C)->own.fitness;
        assert_int_equal(health_should_campaign(at(&r, B)), b <= c);
        assert_int_equal(health_should_campaign(at(&r, C)), c <= b);
    }
}

static void an_election_leaves_no_node_out(void **state)
{
    Rig r;
    (void)state;
    begin(&r);
    r.status.at[A].silent_us = 5 * SECOND;
    assert_false(health_is_left_out(at(&r, B), SECOND));
    assert_true(health_is_left_out(at(&r, B), 4 * SECOND));
    r.status.at[C].role = RAFT_CANDIDATE;
    assert_false(health_is_left_out(at(&r, B), 4 * SECOND));
}

static void only_a_silent_majority_isolates(void **state)
{
    Rig r;
    (void)state;
    begin(&r);
    r.status.at[A].silent_us = 5 * SECOND;
    r.status.at[C].role = RAFT_CANDIDATE;
    assert_false(health_is_isolated(at(&r, B), 4 * SECOND));
    r.status.at[C].silent_us = 5 * SECOND;
    assert_true(health_is_isolated(at(&r, B), 4 * SECOND));
    assert_false(health_is_isolated(at(&r, B), SECOND));
    r.status.at[C].member.voter = false;
    assert_false(health_is_isolated(at(&r, B), 4 * SECOND));
}

static void clients_are_sent_only_to_a_sound_host(void **state)
{
    static const uint32_t obstacles[] = {NODE_IS_STOPPING, NODE_CANNOT_WRITE, NODE_DISK_HANGS, NODE_IS_DAMAGED};
    Rig r;
    (void)state;
    begin(&r);
    r.reports[B].phase = NODE_RECOVERING;
    r.status.at[C].role = RAFT_CANDIDATE;
    assert_true(health_has_other_host(at(&r, A)));
    for (size_t i = 0; i < ARRAY_LEN(obstacles); i++) {
        r.reports[C].flags = obstacles[i];
        assert_false(health_has_other_host(at(&r, A)));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_disk_becomes_slow_and_recovers_only_over_time),
        cmocka_unit_test(a_backup_does_not_hide_slow_syncs),
        cmocka_unit_test(load_and_equal_disks_are_not_slow),
        cmocka_unit_test(quick_calls_do_not_hide_a_slow_file),
        cmocka_unit_test(a_long_write_hangs_sooner_if_it_is_awaited),
        cmocka_unit_test(a_follower_has_the_worst_health_that_applies),
        cmocka_unit_test(only_a_node_that_can_commit_leads),
        cmocka_unit_test(a_leader_yields_only_to_a_better_node),
        cmocka_unit_test(the_healthiest_survivor_campaigns),
        cmocka_unit_test(an_election_leaves_no_node_out),
        cmocka_unit_test(only_a_silent_majority_isolates),
        cmocka_unit_test(clients_are_sent_only_to_a_sound_host),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
