/*
 * Followers and promotions under random transactions (txn/stress/follower.h), on simulated disks.
 *
 * Three nodes have the same log. A thread in the place of Raft moves the leader's entries to the others, unevenly, restarts
 * followers and cuts their power. Each term ends at a random record. Then some node is promoted, and the deposed leader goes on
 * as a follower. The followers' snapshots must equal the model, and each new leader must pass the verifier.
 *
 * In `make test` a few seeds run. RDB_REPLAY_SECONDS=n tries new ones for n seconds, and RDB_REPLAY_SEED runs one. With
 * RDB_REPLAY_FREE=1 the threads run without the deterministic scheduler, for the thread sanitizer.
 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/rng.h"
#include "os/sim/sched.h"
#include "os/sim/simdisk.h"
#include "pool_choice.h"
#include "storage/entries/entry_log.h"
#include "txn/replay/replay.h"
#include "txn/stress/follower.h"

enum { NODES = 3, TERMS = 4, ENTRY_LSN_BYTES = 8, PUMP_IDLE_US = 1000, WRONG_ANSWER_EXIT = 3 };

typedef struct Node {
    SimDisk *disk;
    Vfs *vfs;
    Budget budget;
    EntryLog *log;
    StressFollower *engine;
} Node;

typedef struct Totals {
    StressFollowerStats followers;
    uint64_t restarts, in_doubt;
} Totals;

typedef struct Group {
    uint64_t seed;
    Rng rng; /* the pump's while it runs */
    Error err;
    Ctx cx; /* likewise */
    Budget disks;
    Stress *stress;
    Totals *totals;
    Node nodes[NODES];
    Node *leader;
    uint64_t term;
    bool reports_floor;
    OsThread *pump;
    _Atomic uint32_t wakes;
    _Atomic int64_t entries_left; /* until the term ends; negative: it does not */
    _Atomic bool stop;
} Group;

static uint64_t seed_at_hand;

static void broken(void *arg, const char *text)
{
    (void)arg;
    fprintf(stderr, "seed %llu: %s\n", (unsigned long long)seed_at_hand, text);
    fflush(stderr);
    if (getenv("RDB_PLANT") != NULL) {
        _exit(WRONG_ANSWER_EXIT);
    }
    abort();
}

#define OK(g, call)                                                                                                    \
    do {                                                                                                               \
        if ((call) != ST_OK) {                                                                                         \
            fprintf(stderr, "%s\n", (g)->err.message != NULL ? (g)->err.message : "");                                 \
            broken(NULL, #call);                                                                                       \
        }                                                                                                              \
    } while (0)

/* ---- nodes ---- */

static EntryLogConfig log_config(Group *g)
{
    const StoreConfig *store = &stress_settings(g->stress)->store;
    EntryLogConfig c;
    entry_log_config_default(&c);
    c.ring_bytes = store->wal_ring_bytes;
    c.direct_io = false;
    c.master_keys = store->master_keys;
    return c;
}

static void open_log(Group *g, Node *n)
{
    const EntryLogConfig config = log_config(g);
    OK(g, entry_log_open(&g->cx, n->vfs, &n->budget, NULL, &config, &n->log));
}

static void open_engine(Group *g, Node *n)
{
    const StressFollowerConfig config = {.vfs = n->vfs,
                                         .budget = &n->budget,
                                         .entry_log = n->log,
                                         .recovery_end = entry_log_bounds(n->log).readable.end,
                                         .readers = 1 + (unsigned)rng_below(&g->rng, 2),
                                         .delay_us = rng_below(&g->rng, 2) == 0 ? 0 : 3000,
                                         .small_loser_bytes = rng_below(&g->rng, 2) == 0 ? 0 : UINT32_MAX};
    n->engine = stress_follow(g->stress, &config);
}

static void close_engine(Group *g, Node *n)
{
    stress_follower_free(n->engine, &g->totals->followers);
    n->engine = NULL;
}

/* Every entry that a log has is committed. */
static void append(Group *g, Node *n, const Entry *entry)
{
    OK(g, entry_log_append(&g->cx, n->log, entry, 1, entry->index - 1));
    OK(g, entry_log_sync(&g->cx, n->log));
    entry_log_commit(n->log, entry->index);
}

static uint64_t last_index(const Node *n)
{
    return entry_log_bounds(n->log).last.index;
}

static void catch_up(Group *g, Node *n)
{
    for (uint64_t index = last_index(n) + 1; index <= last_index(g->leader); index++) {
        Entry entry;
        OK(g, entry_log_read(&g->cx, g->leader->log, index, &entry));
        append(g, n, &entry);
    }
}

static void cut_power(Group *g, Node *n)
{
    SimDisk *survivor;
    stress_follower_expect_faults(n->engine);
    simdisk_cut_at(n->disk, 1 + rng_below(&g->rng, 20)); /* perhaps in the middle of a restartpoint */
    os_sleep_us((int64_t)rng_below(&g->rng, 2000));
    simdisk_cut_now(n->disk);
    close_engine(g, n);
    entry_log_close(n->log);
    vfs_free(n->vfs);
    OK(g, simdisk_survivor(n->disk, rng_below(&g->rng, UINT64_MAX), &g->err, &survivor));
    simdisk_free(n->disk);
    n->disk = survivor;
    OK(g, simdisk_vfs(n->disk, &g->err, &n->vfs));
    open_log(g, n);
    entry_log_commit(n->log, last_index(n));
}

/* What it has not received yet, it may meet in recovery or in replay. */
static void restart(Group *g, Node *n)
{
    rng_below(&g->rng, 2) == 0 ? cut_power(g, n) : close_engine(g, n);
    if (rng_below(&g->rng, 2) == 0) {
        catch_up(g, n);
    }
    open_engine(g, n);
    g->totals->restarts++;
}

/* ---- in the place of Raft ---- */

static void wake_pump(void *arg)
{
    Group *g = arg;
    atomic_fetch_add(&g->wakes, 1);
    os_unpark(&g->wakes, 1);
}

static void serve_followers(Group *g)
{
    uint64_t needed = UINT64_MAX, floor = UINT64_MAX;
    for (Node *n = g->nodes; n < g->nodes + NODES; n++) {
        if (n == g->leader) {
            continue;
        }
        if (rng_below(&g->rng, 3) == 0) {
            catch_up(g, n);
        }
        if (rng_below(&g->rng, 100) == 0) {
            restart(g, n);
        }
        const uint64_t oldest = txn_oldest_snapshot(stress_follower_system(n->engine)).v;
        floor = oldest < floor ? oldest : floor;
        needed = last_index(n) < needed ? last_index(n) : needed;
    }
    for (Node *n = g->nodes; n < g->nodes + NODES; n++) {
        entry_log_keep_from(n->log, needed + 1);
    }
    const bool heeds = g->reports_floor && atomic_load(&g->entries_left) >= 0; /* the verifier wants all purged */
    txn_set_follower_floor(stress_follower_system(g->leader->engine), heeds ? (Ts){floor} : TS_NONE);
}

/* The entry's data up to a random record. They are the LSN, and records that each begin with their length. */
static Str some_records(Group *g, Str data)
{
    size_t len = ENTRY_LSN_BYTES;
    const size_t least = rng_below(&g->rng, data.len);
    do {
        len += load_u32(data.p + len);
    } while (len < least);
    return (Str){data.p, len};
}

/* Returns false when the term has ended. */
static bool take_entry(Group *g, Str data)
{
    Node *n = g->leader;
    const bool is_last = atomic_load(&g->entries_left) > 0 && atomic_fetch_sub(&g->entries_left, 1) == 1;
    if (is_last) {
        entry_log_end_term(n->log, g->term);
        data = some_records(g, data);
    } else {
        entry_log_taken(n->log);
    }
    append(g, n, &(Entry){.index = last_index(n) + 1, .term = g->term, .data = data});
    return !is_last;
}

static void pump_main(void *arg)
{
    Group *g = arg;
    Store *store = txn_store(stress_follower_system(g->leader->engine));
    while (!atomic_load(&g->stop)) {
        const uint32_t wakes = atomic_load(&g->wakes);
        const Str data = entry_log_peek(g->leader->log, g->term);
        if (data.len == 0) {
            os_park(&g->wakes, wakes, PUMP_IDLE_US);
            wal_request(store, rng_below(&g->rng, 4) == 0 ? wal_end(store) : LSN_NONE); /* entries end anywhere */
        } else if (take_entry(g, data)) {
            serve_followers(g);
        } else {
            return;
        }
    }
}

/* ---- terms ---- */

static void elect(Group *g, Node *winner)
{
    for (Node *n = g->nodes; n < g->nodes + NODES; n++) {
        if (n != g->leader) {
            catch_up(g, n);
        }
    }
    g->term++;
    g->leader = winner;
    for (Node *n = g->nodes; n < g->nodes + NODES; n++) {
        OK(g, entry_log_set_vote(&g->cx, n->log, (EntryVote){.term = g->term}));
    }
    append(g, winner, &(Entry){.index = last_index(winner) + 1, .term = g->term});
    entry_log_on_records(winner->log, wake_pump, g);
    OK(g, entry_log_lead(winner->log, g->term, &g->err));
}

static void verify(Group *g)
{
    txn_set_follower_floor(stress_system(g->stress), TS_NONE);
    if (stress_verify(g->stress) != ST_OK) {
        broken(NULL, "the verifier has failed");
    }
}

static void stop_pump(Group *g)
{
    atomic_store(&g->stop, true);
    os_thread_join(g->pump);
    entry_log_on_records(g->leader->log, NULL, NULL);
}

/* The last term is not cut short, and ends with a clean stop. */
static void run_term(Group *g, bool is_last)
{
    StressConfig *config = stress_settings(g->stress);
    const int64_t entries = is_last ? -1 : 1 + (int64_t)rng_below(&g->rng, 150);
    const bool verifies_first = rng_below(&g->rng, 2) == 0;
    elect(g, &g->nodes[rng_below(&g->rng, NODES)]);
    Node *n = g->leader;
    const Lsn end = entry_log_bounds(n->log).readable.end;
    atomic_store(&g->stop, false);
    atomic_store(&g->entries_left, -1);
    OK(g, os_thread_start("pump", pump_main, g, &g->err, &g->pump));
    stress_promote(n->engine, end, stress_acknowledged(g->stress, UINT64_MAX));
    stress_cut(g->stress);
    if (verifies_first || stress_has_in_doubt(g->stress)) { /* otherwise it works beside the rollback of losers */
        verify(g);
    }
    config->faults = !is_last;
    atomic_store(&g->entries_left, entries);
    stress_run(g->stress);
    if (is_last) {
        verify(g);
    }
    stop_pump(g);
    entry_log_end_term(n->log, g->term);
    stress_close(g->stress, false);
    config->faults = false;
    close_engine(g, n);
    open_engine(g, n);
}

/* ---- a run ---- */

/* A single server works for a while and stops. Each node begins as a copy of it. */
static SimDisk *make_first_server(Group *g)
{
    SimDisk *disk;
    Budget budget;
    Vfs *vfs;
    budget_init(&budget, "single server", NULL, 0, 0);
    OK(g, simdisk_new(&g->disks, &g->err, &disk));
    OK(g, simdisk_vfs(disk, &g->err, &vfs));
    OK(g, stress_open(g->stress, vfs, &budget, NULL, true, 0));
    StressConfig *config = stress_settings(g->stress);
    const unsigned txns = config->txns;
    config->txns = 5;
    stress_run(g->stress);
    config->txns = txns < 100 ? txns : 100;
    stress_close(g->stress, true);
    vfs_free(vfs);
    budget_done(&budget);
    simdisk_cut_now(disk);
    return disk;
}

static void make_nodes(Group *g)
{
    static const EntryMembers members = {.n = 1, .v = {{.id = 1, .is_voter = 1, .address = "node:1"}}};
    const EntryLogConfig config = log_config(g);
    SimDisk *first = make_first_server(g);
    for (Node *n = g->nodes; n < g->nodes + NODES; n++) {
        budget_init(&n->budget, "node", NULL, 0, 0);
        OK(g, simdisk_survivor(first, UINT64_MAX, &g->err, &n->disk));
        OK(g, simdisk_vfs(n->disk, &g->err, &n->vfs));
        OK(g, entry_log_convert(&g->cx, n->vfs, &n->budget, NULL, &config, &members));
        open_log(g, n);
        open_engine(g, n);
    }
    simdisk_free(first);
    g->leader = &g->nodes[0];
    g->term = 1;
}

static void run_group(void *arg)
{
    Group *g = arg;
    if (sched_active() && g->seed % 3 == 0) {
        sched_preempt();
    }
    make_nodes(g);
    for (unsigned term = 1; term <= TERMS; term++) {
        run_term(g, term == TERMS);
    }
    for (Node *n = g->nodes; n < g->nodes + NODES; n++) {
        close_engine(g, n);
        entry_log_close(n->log);
        vfs_free(n->vfs);
        simdisk_free(n->disk);
        budget_done(&n->budget);
    }
}

static void run_seed(uint64_t seed, Totals *io_totals)
{
    Group g = {.seed = seed, .totals = io_totals};
    StressConfig config;
    StressStats stats;
    SchedStats switches;
    Error err;
    seed_at_hand = seed;
    stress_config(seed, &config);
    pool_choose(seed, &config.store);
    config.store.wal_ring_bytes = 2 << 20;
    rng_seed(&g.rng, mix64(~seed));
    g.reports_floor = rng_below(&g.rng, 2) == 0;
    g.stress = stress_new(&config, &(StressSink){.fail = broken});
    budget_init(&g.disks, "disks", NULL, 0, 0);
    err_clear(&g.err);
    err_clear(&err);
    ctx_init(&g.cx, &g.err, &g.disks, NULL);
    if (getenv("RDB_REPLAY_FREE") != NULL) {
        run_group(&g);
    } else {
        OK(&g, sched_run(seed, 1 + (unsigned)(seed % 7) * 4, run_group, &g, &err, &switches));
    }
    stress_stats(g.stress, &stats);
    io_totals->in_doubt += stats.in_doubt;
    stress_free(g.stress);
    budget_done(&g.disks);
}

static void print_totals(uint64_t seeds, const Totals *t)
{
    printf("# %llu seeds: %llu snapshots compared, %llu cancelled, %llu notes, %llu restarts, %llu prepared at "
           "promotions\n",
           (unsigned long long)seeds, (unsigned long long)t->followers.snapshots,
           (unsigned long long)t->followers.cancelled, (unsigned long long)t->followers.notes,
           (unsigned long long)t->restarts, (unsigned long long)t->in_doubt);
}

static const uint64_t SEEDS[] = {1, 2, 3};

static void followers_equal_the_model(void **state)
{
    Totals totals = {0};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(SEEDS); i++) {
        run_seed(SEEDS[i], &totals);
    }
    print_totals(ARRAY_LEN(SEEDS), &totals);
    assert_true(totals.followers.snapshots > 0 && totals.followers.cancelled > 0);
    assert_true(totals.followers.notes > 0 && totals.restarts > 0);
}

/* In a child, since the model or an assertion ends the process. */
static void a_missing_horizon_is_found(void **state)
{
    (void)state;
#ifdef RDB_SLOW_CHECKS
    int status = 0;
    fflush(NULL);
    const pid_t child = fork();
    if (child == 0) {
        Totals totals = {0};
        setenv("RDB_PLANT", "no_horizon", 1);
        for (uint64_t seed = 1; seed <= 50; seed++) {
            run_seed(seed, &totals);
        }
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status) ? WEXITSTATUS(status) == WRONG_ANSWER_EXIT : WTERMSIG(status) == SIGABRT);
#else
    skip();
#endif
}

int main(void)
{
    const char *one = getenv("RDB_REPLAY_SEED"), *seconds = getenv("RDB_REPLAY_SECONDS");
    if (one == NULL && seconds == NULL) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(a_missing_horizon_is_found),
                                           cmocka_unit_test(followers_equal_the_model)};
        return cmocka_run_group_tests(tests, NULL, NULL);
    }
    const uint64_t first = one != NULL ? strtoull(one, NULL, 10) : (uint64_t)os_wall_us();
    const int64_t until_us = os_monotonic_us() + (seconds != NULL ? strtoll(seconds, NULL, 10) * 1000000 : 0);
    Totals totals = {0};
    uint64_t seed = first;
    do {
        printf("# seed %llu\n", (unsigned long long)seed); /* for a failed assertion, which does not name it */
        fflush(stdout);
        run_seed(seed++, &totals);
    } while (os_monotonic_us() < until_us);
    print_totals(seed - first, &totals);
    return 0;
}
