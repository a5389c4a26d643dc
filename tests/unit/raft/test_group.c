/*
 * What a group promises, one story each: replication, failover, reads, members, transfer, and replicas that cannot go on.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/testing/planted.h"
#include "helper_group.h"

static RaftCounts counts_of(const Replica *r)
{
    RaftStatus status;
    os_sleep_us(TIMEOUT_US / 10); /* they are shown once a tick */
    raft_status(r->group, &status);
    return status.counts;
}

static Status read_at(Rig *rig, const Replica *r, int64_t timeout_us)
{
    RaftRead read = {0};
    const Lsn acknowledged = rig->acknowledged;
    err_clear(&rig->err);
    const Status status = raft_read_index(&rig->cx, r->group, timeout_us, &read);
    ASSERT(status != ST_OK || (lsn_le(acknowledged, read.lsn) && lsn_le(read.lsn, raft_state(r->group).committed)));
    err_clear(&rig->err);
    return status;
}

/* ---- replication and failover ---- */

static void a_lone_voter_commits_and_reads(Rig *rig)
{
    rig_write(rig, 10);
    replica_crash(&rig->at[1], false);
    replica_start(&rig->at[1]);
    ASSERT(read_at(rig, &rig->at[1], TIMEOUT_US / 2) == ST_OK);
    rig_write(rig, 10);
    rig_check_all(rig);
}

static void count_messages_of_commits(Rig *rig, int64_t write_every_us)
{
    enum { COMMITS = 200 };
    const Replica *leader = rig_leader(rig);
    const RaftCounts before = counts_of(leader);
    const int64_t begun_us = os_monotonic_us();
    rig->write_every_us = write_every_us;
    rig_write(rig, COMMITS);
    const RaftCounts after = counts_of(leader);
    const uint64_t heartbeats = (uint64_t)((os_monotonic_us() - begun_us) / (TIMEOUT_US / 10)) + 2;
    ASSERT(after.syncs - before.syncs == after.entries - before.entries);
    /* A heartbeat comes with a state, and its answer can cause a probe. */
    ASSERT(after.messages_sent - before.messages_sent <= 2 * (after.entries - before.entries + 3 * heartbeats));
    rig_check_all(rig);
}

static void a_commit_costs_one_message_for_each_follower(Rig *rig)
{
    count_messages_of_commits(rig, 100);
}

static void make_disks_fast(Rig *rig)
{
    for (int id = 1; id <= 3; id++) {
        simdisk_set_latency(rig->at[id].f->disk, 0, 0, 300);
    }
    rig->write_every_us = 100;
}

static void so_does_a_commit_at_a_moderate_rate(Rig *rig)
{
    make_disks_fast(rig);
    count_messages_of_commits(rig, 6000);
}

static uint64_t syncs_of_followers(Rig *rig)
{
    return counts_of(&rig->at[2]).syncs + counts_of(&rig->at[3]).syncs;
}

static void the_follower_that_no_commit_needs_gets_batches(Rig *rig)
{
    const uint64_t entries = counts_of(&rig->at[1]).entries, syncs = syncs_of_followers(rig);
    make_disks_fast(rig);
    rig_write(rig, 500);
    ASSERT(syncs_of_followers(rig) - syncs < (counts_of(&rig->at[1]).entries - entries) * 3 / 2);
    rig_check_all(rig);
}

/* Commits come so seldom that both followers have answered before the next. Returns the share of node 2 in their syncs. */
static double share_of_syncs_at_a_moderate_rate(Rig *rig)
{
    rig->write_every_us = 8000;
    rig_write(rig, 50);
    const uint64_t of_both = syncs_of_followers(rig), of_one = counts_of(&rig->at[2]).syncs;
    rig_write(rig, 300);
    return (double)(counts_of(&rig->at[2]).syncs - of_one) / (double)(syncs_of_followers(rig) - of_both);
}

static void similar_followers_get_batches_in_turns(Rig *rig)
{
    make_disks_fast(rig);
    const double share = share_of_syncs_at_a_moderate_rate(rig);
    ASSERT(share > 0.4 && share < 0.6);
    rig_check_all(rig);
}

static void the_slower_follower_gets_the_batches(Rig *rig)
{
    for (int slow = 2; slow <= 3; slow++) {
        make_disks_fast(rig);
        simdisk_set_latency(rig->at[slow].f->disk, 0, 0, 4000);
        const double share = share_of_syncs_at_a_moderate_rate(rig);
        ASSERT((slow == 2 ? share : 1 - share) < 0.25);
    }
    rig_check_all(rig);
}

static void a_batch_delays_neither_commits_nor_reads(Rig *rig)
{
    enum { SOON_US = 5000 };
    make_disks_fast(rig);
    for (int round = 0; round < 8; round++) {
        const Replica *follower = &rig->at[2 + round / 2 % 2];
        rig->writes = true;
        os_sleep_us(TIMEOUT_US + 1300 * round);
        if (round % 2 == 0) {
            ASSERT(read_at(rig, follower, SOON_US) == ST_OK);
            continue;
        }
        simnet_isolate(follower->host, true);
        const uint32_t enough = rig->receipt_count + 2;
        os_sleep_us(SOON_US);
        ASSERT(rig->receipt_count >= enough);
        simnet_heal(rig->net);
        os_sleep_us(2 * TIMEOUT_US);
    }
    rig->writes = false;
    rig_check_all(rig);
}

static void a_dead_leader_is_replaced(Rig *rig)
{
    for (int round = 0; round < 3; round++) {
        rig_write(rig, 10);
        Replica *old = rig_leader(rig);
        rig->writes = true;
        os_sleep_us((int64_t)rng_below(&rig->rng, 5000));
        replica_crash(old, true);
        rig_write(rig, 10);
        replica_start(old);
        rig_check_all(rig);
    }
}

static void a_killed_leader_is_replaced_within_a_timeout(Rig *rig)
{
    os_sleep_us(2 * TIMEOUT_US); /* Replicas that have just started elect nobody (lease.c). */
    rig_check_all(rig);
    replica_stop(rig_leader(rig));
    const int64_t begun_us = os_monotonic_us();
    WAIT_UNTIL(rig_leader_now(rig) != NULL);
    ASSERT(os_monotonic_us() - begun_us < TIMEOUT_US);
}

static void an_isolated_leader_neither_commits_nor_reads(Rig *rig)
{
    rig_write(rig, 5);
    Replica *old = rig_leader(rig);
    const uint64_t depositions = raft_state(old->group).depositions;
    simnet_isolate(old->host, true);
    rig->writes = true;
    ASSERT(read_at(rig, old, 3 * TIMEOUT_US) == ST_CANNOT_CONNECT_NOW);
    const RaftState state = raft_state(old->group);
    ASSERT(state.depositions == depositions + 1 && !raft_allow_writes(old->group, state.term));
    ASSERT(lsn_lt(state.committed, state.flushed)); /* a tail, which the next leader's entries replace */
    rig_write(rig, 5);
    simnet_heal(rig->net);
    rig_check_all(rig);
}

static void a_returning_follower_does_not_disturb_the_leader(Rig *rig)
{
    const Replica *leader = rig_leader(rig);
    const uint64_t term = raft_state(leader->group).term;
    simnet_isolate(rig_follower(rig)->host, true);
    os_sleep_us(10 * TIMEOUT_US);
    simnet_heal(rig->net);
    rig_check_all(rig);
    ASSERT(rig_leader(rig) == leader && raft_state(leader->group).term == term);
}

/* A sync that takes ten election timeouts holds the Raft thread as a pause of the process does. */
static void a_paused_follower_does_not_campaign(Rig *rig)
{
    const Replica *leader = rig_leader(rig);
    const Replica *paused = rig_follower(rig);
    const uint64_t elections = counts_of(paused).elections;
    simdisk_set_latency(paused->f->disk, 0, 0, 10 * TIMEOUT_US);
    rig_write(rig, 3);
    simdisk_set_latency(paused->f->disk, 0, 0, 1000);
    rig_check_all(rig);
    ASSERT(rig_leader(rig) == leader && counts_of(paused).elections == elections);
}

static void a_paused_leader_confirms_no_old_read(Rig *rig)
{
    const Replica *paused = rig_leader(rig);
    simdisk_set_latency(paused->f->disk, 0, 0, 10 * TIMEOUT_US);
    rig->writes = true;
    WAIT_UNTIL(rig_leader_now(rig) != paused);
    simdisk_set_latency(paused->f->disk, 0, 0, 1000);
    rig_write(rig, 5);
    ASSERT(raft_state(paused->group).established); /* as far as it knows */
    ASSERT(read_at(rig, paused, PATIENCE_US) == ST_OK && !raft_state(paused->group).established);
    rig_check_all(rig);
}

static void a_follower_catches_up_from_the_disk(Rig *rig)
{
    Replica *late = rig_follower(rig);
    replica_stop(late);
    rig->record_bytes = 8000;
    rig->write_every_us = 100;
    rig_write(rig, 600);
    /* After a restart the plug-in remembers no entry. */
    for (Replica *r = &rig->at[1]; r <= &rig->at[3]; r++) {
        replica_stop(r);
        replica_start(r);
    }
    rig_check_all(rig);
    ASSERT(counts_of(late).syncs < 20);
}

/* ---- reads and reports ---- */

static void note_ticket(void *arg, RaftRead read)
{
    atomic_store((_Atomic RaftTicket *)arg, read.ticket);
}

static void reads_share_rounds(Rig *rig)
{
    rig->writes = true;
    for (const Replica *r = &rig->at[1]; r <= &rig->at[3]; r++) {
        for (int i = 0; i < 20; i++) {
            ASSERT(read_at(rig, r, PATIENCE_US) == ST_OK);
        }
        _Atomic RaftTicket told = 0;
        RaftTicket ticket = 0;
        const RaftTicket before = raft_read_confirmed(r->group);
        raft_read_listen(r->group, note_ticket, (void *)&told);
        for (int i = 0; i < 100; i++) {
            ticket = raft_read_request(r->group);
        }
        ASSERT(ticket > before && ticket <= before + 2);
        WAIT_UNTIL(atomic_load(&told) >= ticket);
        raft_read_listen(r->group, NULL, NULL);
    }
    rig->writes = false;
    raft_stop(rig->at[2].group);
    ASSERT(read_at(rig, &rig->at[2], -1) == ST_ADMIN_SHUTDOWN);
}

static void a_read_asks_only_a_majority_while_that_answers(Rig *rig)
{
    enum { READS = 100 };
    const Replica *leader = rig_leader(rig);
    for (int id = 2; id <= 3; id++) {
        const uint64_t before = counts_of(leader).messages_sent;
        for (int i = 0; i < READS; i++) {
            ASSERT(read_at(rig, leader, TIMEOUT_US / 20) == ST_OK);
        }
        ASSERT(counts_of(leader).messages_sent - before < 3 * READS / 2);
        simnet_isolate(rig->at[id].host, true);
        ASSERT(read_at(rig, leader, TIMEOUT_US / 20) == ST_OK);
        simnet_heal(rig->net);
        os_sleep_us(2 * TIMEOUT_US);
    }
}

static bool has_report(const Replica *r, uint64_t id, const char *text)
{
    RaftPeerStatus status;
    return raft_peer_status(r->group, id, &status) &&
           str_eq((Str){(char *)status.report, status.report_len}, str_from(text));
}

static void every_replica_hears_of_every_other(Rig *rig)
{
    RaftPeerStatus status;
    raft_publish(rig->at[2].group, "two", 3, true);
    WAIT_UNTIL(has_report(&rig->at[1], 2, "two") && has_report(&rig->at[2], 2, "two") &&
               has_report(&rig->at[3], 2, "two"));
    replica_crash(&rig->at[2], false);
    os_sleep_us(3 * TIMEOUT_US);
    ASSERT(raft_peer_status(rig->at[3].group, 2, &status) && status.silent_us > 2 * TIMEOUT_US && !status.caught_up);
    ASSERT(raft_peer_status(rig->at[3].group, 1, &status) && status.silent_us < TIMEOUT_US &&
           status.role == RAFT_LEADER);
    ASSERT(!raft_peer_status(rig->at[3].group, 4, &status));
}

/* ---- members ---- */

static void a_learner_counts_for_no_majority(Rig *rig)
{
    replica_join(&rig->at[4], false);
    rig_write(rig, 5);
    rig_check_all(rig);
    replica_stop(&rig->at[2]);
    replica_stop(&rig->at[3]);
    ASSERT(read_at(rig, &rig->at[4], 5 * TIMEOUT_US) == ST_CANNOT_CONNECT_NOW && rig_leader_now(rig) == NULL);
}

static void members_change_one_at_a_time(Rig *rig)
{
    RaftMembers members;
    rig->writes = true;
    ASSERT(rig_change(rig, RAFT_REMOVE, 1) == ST_OBJECT_NOT_IN_PREREQUISITE_STATE);
    ASSERT(rig_change(rig, RAFT_PROMOTE, 4) == ST_OBJECT_NOT_IN_PREREQUISITE_STATE);
    ASSERT(rig_change(rig, RAFT_REMOVE, 4) == ST_OK && rig_change(rig, RAFT_PROMOTE, 2) == ST_OK);
    ASSERT(raft_change_members(&rig->cx, rig->at[2].group, RAFT_REMOVE, 3, NULL, -1) ==
           ST_OBJECT_NOT_IN_PREREQUISITE_STATE);
    ASSERT(raft_change_members(&rig->cx, rig->at[1].group, RAFT_ADD_LEARNER, 4, "d", -1) == ST_INVALID_PARAMETER_VALUE);

    replica_stop(&rig->at[3]);
    os_sleep_us(2 * TIMEOUT_US);
    ASSERT(rig_change(rig, RAFT_DEMOTE, 2) == ST_OBJECT_NOT_IN_PREREQUISITE_STATE); /* 1 and the dead 3 would remain */
    rig->writes = false;
    replica_join(&rig->at[4], true);
    OK(rig, rig_change(rig, RAFT_REMOVE, 2));
    ASSERT(rig_change(rig, RAFT_ADD_LEARNER, 2) == ST_OBJECT_NOT_IN_PREREQUISITE_STATE);
    replica_stop(&rig->at[2]);

    /* Replica 3 has missed three changes, and must then help to elect. */
    replica_start(&rig->at[3]);
    rig_check_all(rig);
    replica_crash(&rig->at[1], false);
    rig_write(rig, 5);
    raft_members(rig->at[3].group, &members);
    ASSERT(members.count == 3 && raft_members_voters(&members) == 3 && raft_members_find(&members, 2) == NULL);
    rig_check_all(rig);
}

static void a_change_without_a_majority_has_an_open_outcome(Rig *rig)
{
    simnet_isolate(rig_leader(rig)->host, true);
    ASSERT(rig_change(rig, RAFT_ADD_LEARNER, 4) == ST_TRANSACTION_RESOLUTION_UNKNOWN);
    simnet_heal(rig->net);
    rig_write(rig, 3);
    OK(rig, rig_change(rig, RAFT_ADD_LEARNER, 4));
}

/* Only replica 2 has the entry that removes it. It is elected, commits that entry, and leaves a working group behind. */
static void a_leader_can_inherit_its_removal(Rig *rig)
{
    rig_check_all(rig);
    simnet_block(rig->at[1].host, rig->at[3].host, true);
    simnet_block(rig->at[2].host, rig->at[1].host, true);
    ASSERT(raft_change_members(&rig->cx, rig->at[1].group, RAFT_REMOVE, 2, NULL, TIMEOUT_US / 4) ==
           ST_TRANSACTION_RESOLUTION_UNKNOWN);
    replica_crash(&rig->at[1], false);
    WAIT_UNTIL(raft_state(rig->at[2].group).condition == RAFT_REMOVED);
    replica_stop(&rig->at[2]);
    simnet_heal(rig->net);
    replica_start(&rig->at[1]);
    rig_write(rig, 3);
    rig_check_all(rig);
}

static void a_leader_that_has_removed_itself_confirms_no_old_read(Rig *rig)
{
    const Replica *removed = &rig->at[2];
    raft_allow_leases(removed->group, true);
    rig_check_all(rig);
    simnet_block(rig->at[1].host, rig->at[3].host, true);
    simnet_block(removed->host, rig->at[1].host, true);
    ASSERT(raft_change_members(&rig->cx, rig->at[1].group, RAFT_REMOVE, 2, NULL, TIMEOUT_US / 4) ==
           ST_TRANSACTION_RESOLUTION_UNKNOWN);
    replica_crash(&rig->at[1], false);
    WAIT_UNTIL(raft_state(removed->group).depositions > 0);
    simnet_heal(rig->net);
    simnet_block(removed->host, rig->at[1].host, true);
    simnet_block(removed->host, rig->at[3].host, true);
    Lsn lsn;
    ASSERT(raft_state(removed->group).condition == RAFT_RUNNING && !raft_read_leased(removed->group, &lsn));
    ASSERT(read_at(rig, removed, 2 * TIMEOUT_US) == ST_CANNOT_CONNECT_NOW);
    replica_stop(&rig->at[2]);
    replica_start(&rig->at[1]);
    rig_write(rig, 3);
    rig_check_all(rig);
}

static bool has_one_member(const Replica *r)
{
    RaftMembers members;
    raft_members(r->group, &members);
    return members.count == 1;
}

/* The one voter that remains is a majority, so the library would confirm the removed leader's reads without asking it. */
static void a_removed_leader_confirms_no_read_for_a_lone_voter(Rig *rig)
{
    Replica *lone = &rig->at[1], *removed = &rig->at[2];
    Lsn lsn;
    raft_allow_leases(removed->group, true);
    rig_check_all(rig);
    simnet_block(removed->host, lone->host, true);
    ASSERT(raft_change_members(&rig->cx, lone->group, RAFT_REMOVE, 2, NULL, TIMEOUT_US / 4) ==
           ST_TRANSACTION_RESOLUTION_UNKNOWN);
    replica_crash(lone, false);
    simnet_heal(rig->net);
    replica_start(lone);
    raft_set_eligible(lone->group, false);
    WAIT_UNTIL(has_one_member(removed) && has_one_member(lone));
    simnet_isolate(removed->host, true);
    raft_set_eligible(lone->group, true);
    const RaftState state = raft_state(removed->group);
    ASSERT(state.condition == RAFT_RUNNING && state.depositions == 1); /* It has led, and still answers. */
    rig_write(rig, 3);
    ASSERT(!raft_read_leased(removed->group, &lsn) && read_at(rig, removed, TIMEOUT_US) == ST_CANNOT_CONNECT_NOW);
    replica_stop(removed);
}

/* ---- leases ---- */

static bool has_lease(const Replica *r)
{
    Lsn lsn;
    return raft_read_leased(r->group, &lsn);
}

static Replica *leader_with_lease(Rig *rig)
{
    Replica *leader = rig_leader(rig);
    raft_allow_leases(leader->group, true);
    WAIT_UNTIL(read_at(rig, leader, PATIENCE_US) == ST_OK && has_lease(leader));
    return leader;
}

/* Watches until another replica leads. Returns whether the old leader had a lease at that moment. */
static bool lease_overlaps_successor(Rig *rig, const Replica *old)
{
    const int64_t deadline_us = os_monotonic_us() + PATIENCE_US;
    for (;; os_sleep_us(TIMEOUT_US / 200)) {
        ASSERT(os_monotonic_us() < deadline_us);
        for (const Replica *r = &rig->at[1]; r <= &rig->at[3]; r++) {
            if (r != old && r->group != NULL && raft_state(r->group).role == RAFT_LEADER) {
                return has_lease(old);
            }
        }
    }
}

static void a_lease_is_renewed_while_it_is_used(Rig *rig)
{
    ASSERT(read_at(rig, rig_leader(rig), PATIENCE_US) == ST_OK && !has_lease(rig_leader(rig)));
    const Replica *leader = leader_with_lease(rig);
    const uint64_t rounds = raft_read_confirmed(leader->group);
    for (int i = 0; i < 1000; i++) {
        ASSERT(has_lease(leader) && !has_lease(rig_follower(rig)));
        os_sleep_us(1000);
    }
    ASSERT(raft_read_confirmed(leader->group) - rounds <= 12);
    os_sleep_us(2 * TIMEOUT_US);
    ASSERT(!has_lease(leader));
}

/* The followers are far more impatient than their leader, which does not notice that it is cut off. One may also be restarted. */
static bool lease_of_isolated_leader_overlaps(Rig *rig, bool restarts)
{
    Replica *old = leader_with_lease(rig);
    raft_configure(old->group, 10 * TIMEOUT_US, rig->retention_bytes);
    for (Replica *r = &rig->at[1]; r <= &rig->at[3]; r++) {
        if (r != old) {
            simnet_block(old->host, r->host, true);
            simnet_block(r->host, old->host, true);
            if (restarts) {
                replica_stop(r);
                replica_start(r);
            }
            raft_configure(r->group, TIMEOUT_US / 8, rig->retention_bytes);
        }
    }
    const bool overlaps = lease_overlaps_successor(rig, old);
    for (const Replica *r = &rig->at[1]; r <= &rig->at[3]; r++) {
        raft_configure(r->group, TIMEOUT_US, rig->retention_bytes);
    }
    simnet_heal(rig->net);
    WAIT_UNTIL(raft_state(old->group).depositions > 0);
    return overlaps;
}

static void nobody_is_elected_during_a_lease(Rig *rig)
{
    ASSERT(!lease_of_isolated_leader_overlaps(rig, false));
}

static void planted_faults_of_leases_are_found(Rig *rig)
{
    static const char *const plants[] = {"broken_promise", "lease_outlives_pause"};
    for (size_t i = 0; i < ARRAY_LEN(plants); i++) {
        ASSERT(setenv("RDB_PLANT", plants[i], 1) == 0);
        ASSERT(!PLANTED(plants[i]) || lease_of_isolated_leader_overlaps(rig, false));
        ASSERT(unsetenv("RDB_PLANT") == 0);
    }
}

/* A slow sync holds the leader's thread, so it counts no ticks and hears of no successor. */
static bool lease_of_paused_leader_overlaps(Rig *rig)
{
    const Replica *old = leader_with_lease(rig);
    simdisk_set_latency(old->f->disk, 0, 0, 10 * TIMEOUT_US);
    rig->writes = true;
    const bool overlaps = lease_overlaps_successor(rig, old);
    ASSERT(raft_state(old->group).established); /* as far as it knows */
    rig->writes = false;
    simdisk_set_latency(old->f->disk, 0, 0, 1000);
    WAIT_UNTIL(!raft_state(old->group).established);
    return overlaps;
}

static void no_lease_outlives_a_pause(Rig *rig)
{
    ASSERT(!lease_of_paused_leader_overlaps(rig));
    ASSERT(setenv("RDB_PLANT", "lease_outlives_pause", 1) == 0);
    ASSERT(!PLANTED("lease_outlives_pause") || lease_of_paused_leader_overlaps(rig));
    ASSERT(unsetenv("RDB_PLANT") == 0);
}

static void a_restart_breaks_no_promise(Rig *rig)
{
    ASSERT(!lease_of_isolated_leader_overlaps(rig, true));
}

static void a_lease_ends_before_the_heir_is_named(Rig *rig)
{
    const Replica *old = leader_with_lease(rig), *heir = rig_follower(rig);
    const int64_t begun_us = os_monotonic_us();
    OK(rig, raft_transfer(&rig->cx, old->group, heir->id));
    ASSERT(!lease_overlaps_successor(rig, old) && os_monotonic_us() - begun_us < TIMEOUT_US / 2);
}

/* ---- handing over ---- */

static void await_rest(Rig *rig)
{
    for (const Replica *r = &rig->at[1]; r <= &rig->at[3]; r++) {
        raft_allow_rest(r->group, true);
    }
    WAIT_UNTIL(raft_is_resting(rig->at[1].group) && raft_is_resting(rig->at[2].group) &&
               raft_is_resting(rig->at[3].group));
}

static void an_idle_group_rests_until_it_is_used(Rig *rig)
{
    enum { TIMEOUTS = 20, BEATS = 4 * TIMEOUTS + 2 };
    await_rest(rig);
    const Replica *leader = rig_leader(rig);
    const RaftCounts before = counts_of(leader);
    os_sleep_us(TIMEOUTS * (int64_t)TIMEOUT_US);
    ASSERT(counts_of(leader).messages_sent - before.messages_sent <= 2 * (uint64_t)BEATS);
    ASSERT(read_at(rig, rig_follower(rig), TIMEOUT_US / 10) == ST_OK && !raft_is_resting(leader->group));
    await_rest(rig);
    rig_write(rig, 3);
    await_rest(rig);
    Replica *follower = rig_follower(rig);
    replica_crash(follower, true);
    replica_start(follower);
    await_rest(rig);
    rig_check_all(rig);
    ASSERT(counts_of(leader).elections == before.elections);
}

static bool is_resting_leader_replaced(Rig *rig)
{
    await_rest(rig);
    const Replica *old = rig_leader(rig);
    simnet_isolate(old->host, true);
    os_sleep_us(5 * (int64_t)TIMEOUT_US);
    ASSERT(raft_state(old->group).role != RAFT_LEADER);
    const bool is_replaced = rig_leader_now(rig) != NULL;
    simnet_heal(rig->net);
    return is_replaced;
}

static void a_leader_that_is_lost_at_rest_is_replaced(Rig *rig)
{
    ASSERT(is_resting_leader_replaced(rig));
    ASSERT(setenv("RDB_PLANT", "rest_outlives_leader", 1) == 0);
    ASSERT(!PLANTED("rest_outlives_leader") || !is_resting_leader_replaced(rig));
    ASSERT(unsetenv("RDB_PLANT") == 0);
}

static void the_lead_is_handed_over_under_load(Rig *rig)
{
    rig->writes = true;
    for (uint64_t target = 2; target <= 3; target++) {
        const int64_t begun_us = os_monotonic_us();
        OK(rig, raft_transfer(&rig->cx, rig_leader(rig)->group, target));
        ASSERT(rig_leader(rig)->id == target && os_monotonic_us() - begun_us < TIMEOUT_US);
    }
    ASSERT(raft_transfer(&rig->cx, rig->at[1].group, 2) == ST_OBJECT_NOT_IN_PREREQUISITE_STATE);
    ASSERT(raft_transfer(&rig->cx, rig->at[3].group, 4) == ST_OBJECT_NOT_IN_PREREQUISITE_STATE);

    /* The records that wait during a transfer that fails are proposed afterwards. */
    const RaftState before = raft_state(rig->at[3].group);
    replica_stop(&rig->at[1]);
    ASSERT(raft_transfer(&rig->cx, rig->at[3].group, 1) == ST_QUERY_CANCELED);
    err_clear(&rig->err);
    rig_write(rig, 5);
    ASSERT(raft_state(rig->at[3].group).depositions == before.depositions);
    OK(rig, raft_transfer(&rig->cx, rig->at[3].group, 0));
    ASSERT(rig_leader(rig)->id == 2);
    rig_check_all(rig);
}

static void a_leader_resigns_without_an_election_timeout(Rig *rig)
{
    const Replica *old = rig_leader(rig);
    rig_write(rig, 3);
    const int64_t begun_us = os_monotonic_us();
    raft_resign(old->group, raft_state(old->group).term);
    WAIT_UNTIL(rig_leader(rig) != old);
    ASSERT(os_monotonic_us() - begun_us < TIMEOUT_US);
    rig_check_all(rig);
}

static void an_ineligible_replica_leads_only_if_it_must(Rig *rig)
{
    raft_set_eligible(rig->at[2].group, false);
    rig_check_all(rig);
    replica_stop(&rig->at[1]);
    ASSERT(rig_leader(rig)->id == 3);
    rig_write(rig, 3);
    replica_stop(&rig->at[3]);
    replica_start(&rig->at[1]); /* it lacks entries, and cannot win */
    ASSERT(rig_leader(rig)->id == 2);
}

/* ---- replicas that cannot go on ---- */

static void a_replica_behind_the_log_needs_a_base_copy(Rig *rig)
{
    Replica *late = &rig->at[3];
    replica_stop(late);
    rig->record_bytes = 8000;
    rig_write(rig, 40);
    rig_checkpoint(rig);
    ASSERT(entry_log_bounds(rig->at[1].node.log).base.index < 10); /* kept for it */
    raft_configure(rig->at[1].group, TIMEOUT_US, 0);
    rig_checkpoint(rig);
    ASSERT(entry_log_bounds(rig->at[1].node.log).base.index > 10);

    replica_start(late);
    WAIT_UNTIL(raft_state(late->group).condition == RAFT_NEEDS_BASE_COPY);
    ASSERT(raft_state(late->group).leader == 1 && read_at(rig, late, -1) != ST_OK);
    replica_stop(late);
    replica_copy(late);
    replica_start(late);
    replica_stop(&rig->at[2]);
    rig_write(rig, 5);
    rig_check_all(rig);
}

static void a_replica_that_lost_entries_stops(Rig *rig)
{
    Replica *r = &rig->at[3];
    Fixture *f = r->f;
    SimDisk *old = NULL;
    replica_stop(r);
    simdisk_cut_now(f->disk);
    OK(f, simdisk_survivor(f->disk, UINT64_MAX, &f->err, &old));
    simdisk_uncut(f->disk);
    replica_start(r);
    rig_write(rig, 5);
    rig_check_all(rig);
    replica_stop(r);
    vfs_free(f->vfs);
    simdisk_free(f->disk);
    f->disk = old;
    OK(f, simdisk_vfs(f->disk, &f->err, &f->vfs));
    replica_start(r);
    WAIT_UNTIL(raft_state(r->group).condition == RAFT_LOG_LOST);
    ASSERT(raft_failure(r->group, NULL) == ST_LOG_LOST);
    rig_write(rig, 5);
}

static void fill_disk(Rig *rig, const Replica *full)
{
    simdisk_set_capacity(full->f->disk, simdisk_used_bytes(full->f->disk));
    rig->record_bytes = 8000;
    rig_write(rig, 60);
    WAIT_UNTIL(raft_state(full->group).condition == RAFT_STALLED);
}

static void finding_the_same_leader_again_is_no_election(Rig *rig)
{
    const Replica *full = &rig->at[3];
    RaftStatus status;
    fill_disk(rig, full);
    simdisk_set_capacity(full->f->disk, 0);
    rig_write(rig, 5);
    rig_check_all(rig);
    raft_status(full->group, &status);
    ASSERT(status.counts.elections < status.state.term); /* The first leader has term 2. */
}

static void a_full_follower_stalls_and_returns(Rig *rig)
{
    const Replica *full = &rig->at[3];
    fill_disk(rig, full);

    /* With the other follower gone nothing commits, and the leader must notice. */
    replica_stop(&rig->at[2]);
    WAIT_UNTIL(rig_leader_now(rig) == NULL);
    simdisk_set_capacity(full->f->disk, 0);
    rig_write(rig, 5);
    ASSERT(raft_state(full->group).condition == RAFT_RUNNING);
    rig_check_all(rig);
}

static void a_failed_sync_ends_the_replica(Rig *rig)
{
    Replica *old = rig_leader(rig);
    simdisk_fail_at(old->f->disk, SIM_SYNCS, 1, true, ST_IO_ERROR);
    rig_write(rig, 5);
    ASSERT(raft_state(old->group).condition == RAFT_FAILED && raft_failure(old->group, NULL) != ST_OK);
    replica_crash(old, true);
    replica_start(old);
    rig_check_all(rig);
}

typedef struct Story {
    void (*tell)(Rig *rig);
    unsigned voters;
} Story;

static void run(void **state)
{
    const Story *story = *state;
    assert_true(rig_run(1, story->voters, story->tell, NULL));
}

#define STORY(tell, voters)                                                                                            \
    {                                                                                                                  \
        .name = #tell, .test_func = run, .initial_state = &(Story){tell, voters},                                      \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_lone_voter_commits_and_reads, 1),
        STORY(a_commit_costs_one_message_for_each_follower, 3),
        STORY(so_does_a_commit_at_a_moderate_rate, 3),
        STORY(the_follower_that_no_commit_needs_gets_batches, 3),
        STORY(similar_followers_get_batches_in_turns, 3),
        STORY(the_slower_follower_gets_the_batches, 3),
        STORY(a_batch_delays_neither_commits_nor_reads, 3),
        STORY(a_dead_leader_is_replaced, 3),
        STORY(a_killed_leader_is_replaced_within_a_timeout, 3),
        STORY(an_isolated_leader_neither_commits_nor_reads, 3),
        STORY(a_returning_follower_does_not_disturb_the_leader, 3),
        STORY(a_paused_follower_does_not_campaign, 3),
        STORY(a_paused_leader_confirms_no_old_read, 3),
        STORY(a_follower_catches_up_from_the_disk, 3),
        STORY(reads_share_rounds, 3),
        STORY(a_read_asks_only_a_majority_while_that_answers, 3),
        STORY(every_replica_hears_of_every_other, 3),
        STORY(a_learner_counts_for_no_majority, 3),
        STORY(members_change_one_at_a_time, 3),
        STORY(a_change_without_a_majority_has_an_open_outcome, 3),
        STORY(a_leader_can_inherit_its_removal, 3),
        STORY(a_leader_that_has_removed_itself_confirms_no_old_read, 3),
        STORY(a_removed_leader_confirms_no_read_for_a_lone_voter, 2),
        STORY(a_lease_is_renewed_while_it_is_used, 3),
        STORY(nobody_is_elected_during_a_lease, 3),
        STORY(planted_faults_of_leases_are_found, 3),
        STORY(no_lease_outlives_a_pause, 3),
        STORY(a_restart_breaks_no_promise, 3),
        STORY(a_lease_ends_before_the_heir_is_named, 3),
        STORY(an_idle_group_rests_until_it_is_used, 3),
        STORY(a_leader_that_is_lost_at_rest_is_replaced, 3),
        STORY(the_lead_is_handed_over_under_load, 3),
        STORY(a_leader_resigns_without_an_election_timeout, 3),
        STORY(an_ineligible_replica_leads_only_if_it_must, 3),
        STORY(a_replica_behind_the_log_needs_a_base_copy, 3),
        STORY(a_replica_that_lost_entries_stops, 3),
        STORY(a_full_follower_stalls_and_returns, 3),
        STORY(finding_the_same_leader_again_is_no_election, 3),
        STORY(a_failed_sync_ends_the_replica, 3),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
