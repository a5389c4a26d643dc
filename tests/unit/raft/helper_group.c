/*
 * helper_group.c: see helper_group.h.
 */
#include "helper_group.h"

#include <stdio.h>
#include <stdlib.h>

#include "os/sim/sched.h"
#include "storage/follow/follow.h"

enum { RECORD_BYTES_MAX = 8192 };

/* ---- the owner ---- */

static void write_one(Replica *r)
{
    Rig *rig = r->rig;
    Fixture *f = r->f;
    uint8_t body[RECORD_BYTES_MAX] = {0};
    StoreOp op;
    const uint64_t number = ++rig->numbers;
    const uint32_t len = rig->record_bytes;
    if (op_begin(&f->cx, f->store, &(OpNeed){.wal_bytes = wal_record_bytes(0, len)}, &op) != ST_OK) {
        return;
    }
    store_u64(body, number);
    const Lsn end = store_log(&op, TEST_WAL, 0, TXN_NONE, NULL, 0, body, len);
    op_end(&op);
    if (wal_wait(&f->cx, f->store, end) == ST_OK) {
        ASSERT(rig->receipt_count < RECEIPTS_MAX);
        rig->receipts[rig->receipt_count++] = (Receipt){end, number};
        rig->acknowledged = lsn_max(rig->acknowledged, end);
    }
}

static void lead(Replica *r, RaftState state)
{
    Fixture *f = r->f;
    f->config.entry_log = r->node.log;
    f->config.recovery_end = state.committed;
    if (try_open(f, false) != ST_OK) {
        return;
    }
    if (raft_state(r->group).committed.v == state.committed.v && raft_allow_writes(r->group, state.term)) {
        store_end_following(f->store);
        while (!r->stops && f->err.status == ST_OK && raft_state(r->group).depositions == state.depositions) {
            if (r->checkpoints && store_checkpoint(&f->cx, f->store) == ST_OK) {
                r->checkpoints = false;
            } else if (r->rig->writes) {
                write_one(r);
            }
            os_sleep_us(r->rig->writes ? r->rig->write_every_us : TIMEOUT_US / 20);
        }
        raft_resign(r->group, state.term);
    }
    close_store(f, false);
}

static void own(void *arg)
{
    Replica *r = arg;
    while (!r->stops) {
        const RaftState state = raft_state(r->group);
        if (state.established) {
            lead(r, state);
            err_clear(&r->f->err);
        }
        os_sleep_us(TIMEOUT_US / 20);
    }
}

/* ---- replicas ---- */

Peers *rig_open_peers(Rig *rig, uint64_t id)
{
    PeerIdentity identity;
    Peers *peers = NULL;
    OK(rig, peer_identity_issue(&rig->founder, id, &rig->err, &identity));
    const PeersConfig config = {.budget = &rig->budget,
                                .identity = &identity,
                                .address = rig->at[id].address,
                                .host = rig->at[id].host,
                                .dead_us = 15 * TIMEOUT_US};
    OK(rig, peers_open(&config, &rig->err, &peers));
    return peers;
}

static void free_disk(Replica *r)
{
    void *fixture = r->f;
    if (fixture != NULL) {
        teardown(&fixture);
    }
}

static void new_disk(Replica *r)
{
    void *fixture = NULL;
    free_disk(r);
    setup_sim(&fixture);
    r->f = fixture;
    r->f->config.checkpoint_wal_bytes = 1 << 30;
    node_init(&r->node, r->f);
    r->node.config.background = true;
}

void replica_start(Replica *r)
{
    Rig *rig = r->rig;
    simdisk_set_latency(r->f->disk, 0, 0, 500 + (int64_t)rng_below(&rig->rng, 3000));
    simnet_power(r->host, true);
    node_open(&r->node);
    r->peers = rig_open_peers(rig, r->id);
    const RaftOptions options = {.id = r->id,
                                 .log = r->node.log,
                                 .peers = r->peers,
                                 .election_timeout_us = TIMEOUT_US,
                                 .log_retention_bytes = rig->retention_bytes,
                                 .budget = &rig->budget};
    OK(rig, raft_start(&options, &rig->err, &r->group));
    r->stops = false;
    OK(rig, os_thread_start("owner", own, r, &rig->err, &r->owner));
}

void replica_stop(Replica *r)
{
    if (r->group == NULL) {
        return;
    }
    r->stops = true;
    raft_stop(r->group);
    os_thread_join(r->owner);
    raft_free(r->group);
    r->group = NULL;
    peers_close(r->peers);
    node_close(&r->node);
}

void replica_crash(Replica *r, bool keeps_some)
{
    Fixture *f = r->f;
    SimDisk *found = NULL;
    simdisk_cut_now(f->disk);
    simnet_power(r->host, false);
    replica_stop(r);
    OK(f, simdisk_survivor(f->disk, keeps_some ? rng_next(&r->rig->rng) : 0, &f->err, &found));
    vfs_free(f->vfs);
    simdisk_free(f->disk);
    f->disk = found;
    OK(f, simdisk_vfs(f->disk, &f->err, &f->vfs));
}

void replica_copy(Replica *r)
{
    Replica *leader = rig_leader(r->rig);
    EntryMembers members;
    new_disk(r);
    node_copy(&leader->node, &r->node);
    entry_log_members(leader->node.log, &members);
    OK(r->f, entry_log_set_members(&r->f->cx, r->node.log, &members));
    node_close(&r->node);
}

static bool is_caught_up(Rig *rig, uint64_t id)
{
    RaftPeerStatus status;
    return raft_peer_status(rig_leader(rig)->group, id, &status) && status.caught_up;
}

void replica_join(Replica *r, bool as_voter)
{
    Rig *rig = r->rig;
    OK(rig, rig_change(rig, RAFT_ADD_LEARNER, r->id));
    replica_copy(r);
    replica_start(r);
    WAIT_UNTIL(is_caught_up(rig, r->id));
    if (as_voter) {
        OK(rig, rig_change(rig, RAFT_PROMOTE, r->id));
    }
}

/* ---- the group ---- */

Replica *rig_leader_now(Rig *rig)
{
    Replica *leader = NULL;
    uint64_t term = 0;
    for (Replica *r = &rig->at[1]; r <= &rig->at[REPLICAS_MAX]; r++) {
        const RaftState state = r->group != NULL ? raft_state(r->group) : (RaftState){0};
        ASSERT(!state.established || state.term != term);
        if (state.established && state.term > term) {
            leader = r;
            term = state.term;
        }
    }
    return leader;
}

Replica *rig_leader(Rig *rig)
{
    Replica *leader = NULL;
    WAIT_UNTIL((leader = rig_leader_now(rig)) != NULL && leader->f->store != NULL);
    return leader;
}

Replica *rig_follower(Rig *rig)
{
    const Replica *leader = rig_leader(rig);
    for (Replica *r = &rig->at[1]; r <= &rig->at[REPLICAS_MAX]; r++) {
        if (r->group != NULL && r != leader) {
            return r;
        }
    }
    UNREACHABLE();
}

Status rig_change(Rig *rig, RaftChangeKind kind, uint64_t id)
{
    err_clear(&rig->err);
    return raft_change_members(&rig->cx, rig_leader(rig)->group, kind, id, rig->at[id].address, PATIENCE_US);
}

void rig_write(Rig *rig, uint32_t receipts)
{
    const uint32_t wanted = rig->receipt_count + receipts;
    rig->writes = true;
    WAIT_UNTIL(rig->receipt_count >= wanted);
    rig->writes = false;
}

void rig_checkpoint(Rig *rig)
{
    Replica *leader = rig_leader(rig);
    leader->checkpoints = true;
    WAIT_UNTIL(!leader->checkpoints);
}

static int compare_receipts(const void *a, const void *b)
{
    const Lsn x = ((const Receipt *)a)->end, y = ((const Receipt *)b)->end;
    return lsn_lt(y, x) - lsn_lt(x, y);
}

void rig_check_receipts(Rig *rig, Replica *r)
{
    RaftRead read;
    EntryReader *reader = NULL;
    WalRecord record = {0};
    const uint32_t count = rig->receipt_count;
    qsort(rig->receipts, count, sizeof rig->receipts[0], compare_receipts);
    err_clear(&rig->err);
    if (raft_read_index(&rig->cx, r->group, PATIENCE_US, &read) != ST_OK) {
        rig->has_lost_a_receipt = true;
        return;
    }
    const Lsn from = entry_log_bounds(r->node.log).base.end;
    OK(rig, entry_reader_open(&rig->cx, r->node.log, from, &reader));
    for (uint32_t i = 0; i < count; i++) {
        const Receipt *receipt = &rig->receipts[i];
        while (lsn_lt(record.end, receipt->end) && entry_reader_next(&rig->cx, reader, &record) == ST_OK) {
        }
        const bool is_there = record.end.v == receipt->end.v && lsn_le(record.end, read.lsn) &&
                              record.type == TEST_WAL && load_u64(record.body) == receipt->number;
        rig->has_lost_a_receipt |= lsn_lt(from, receipt->end) && !is_there;
    }
    entry_reader_close(reader);
}

void rig_check_all(Rig *rig)
{
    for (Replica *r = &rig->at[1]; r <= &rig->at[REPLICAS_MAX]; r++) {
        if (r->group != NULL) {
            rig_check_receipts(rig, r);
            OK(rig, rig->err.status);
            ASSERT(!rig->has_lost_a_receipt);
        }
    }
}

typedef struct Run {
    Rig *rig;
    unsigned voters;
    void (*story)(Rig *rig);
} Run;

static void found(Rig *rig)
{
    Replica *first = &rig->at[1];
    OK(rig, peer_identity_found(1, &rig->err, &rig->founder));
    new_disk(first);
    open_store(first->f, true);
    close_store(first->f, true);
    node_found(&first->node);
    node_close(&first->node);
    replica_start(first);
}

static void run_story(void *arg)
{
    const Run *run = arg;
    Rig *rig = run->rig;
    OK(rig, simnet_new(&rig->budget, rng_next(&rig->rng), &rig->err, &rig->net));
    for (uint64_t id = 1; id <= REPLICAS_MAX; id++) {
        const char name[] = {(char)('a' + id - 1), '\0'};
        rig->at[id] = (Replica){.rig = rig, .id = id, .host = simnet_host(rig->net, name)};
        snprintf(rig->at[id].address, sizeof rig->at[id].address, "%s:1", name);
    }
    found(rig);
    for (unsigned id = 2; id <= run->voters; id++) {
        replica_join(&rig->at[id], true);
    }
    run->story(rig);
    for (uint64_t id = 1; id <= REPLICAS_MAX; id++) {
        replica_stop(&rig->at[id]);
        free_disk(&rig->at[id]);
    }
    simnet_free(rig->net);
}

bool rig_run(uint64_t seed, unsigned voters, void (*story)(Rig *rig), uint64_t *out_hash)
{
    Rig *rig = calloc(1, sizeof *rig);
    SchedStats stats;
    ASSERT(rig != NULL);
    rng_seed(&rig->rng, seed);
    budget_init(&rig->budget, "rig", NULL, 0, 0);
    ctx_init(&rig->cx, &rig->err, &rig->budget, NULL);
    rig->retention_bytes = UINT64_MAX;
    rig->write_every_us = 2000;
    rig->record_bytes = 100;
    OK(rig, raft_plugin_load(&rig->err));
    OK(rig, sched_run(seed, 8, run_story, &(Run){rig, voters, story}, &rig->err, &stats));
    budget_done(&rig->budget);
    const bool holds = !rig->has_lost_a_receipt;
    free(rig);
    if (out_hash != NULL) {
        *out_hash = stats.hash;
    }
    return holds;
}
