/* One run: a cluster is founded, suffers faults under load, heals, and is checked. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "boot/boot.h"
#include "catalog/catalog.h"
#include "os/sim/sched.h"
#include "os/sim/sched_machine.h"
#include "os/thread.h"
#include "session/replica/replica.h"
#include "simulator.h"

#define SETTLE_US (60 * SECONDS)
#define RUN_US (600 * SECONDS)
enum { FAULTS_PER_RUN = 10 };

static void print(const char *fmt, va_list ap)
{
    printf("# %9.4f ", (double)os_monotonic_us() / 1e6);
    vprintf(fmt, ap);
    putchar('\n');
    (void)fflush(stdout);
}

void note(const World *w, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    if (w->is_verbose) {
        print(fmt, ap);
    }
    va_end(ap);
}

void violation(const World *w, const char *fmt, ...)
{
    va_list ap;
    printf("# seed %" PRIu64 ":\n", w->seed);
    va_start(ap, fmt);
    print(fmt, ap);
    va_end(ap);
    _exit(EXIT_VIOLATION);
}

void must(const World *w, Status st, const Error *err, const char *doing)
{
    if (st != ST_OK) {
        violation(w, "%s: %s: %s", doing, status_name(st), err != NULL && err->message != NULL ? err->message : "");
    }
}

/* ---- the beginning ---- */

static void set(World *w, const char *name, const char *value)
{
    ASSERT(w->setting_count < SETTINGS_MAX);
    w->settings[2 * (size_t)w->setting_count] = name;
    w->settings[2 * (size_t)w->setting_count++ + 1] = value;
}

void world_init(World *w, uint64_t seed, const char *key_file)
{
    *w = (World){.seed = seed, .last_acknowledged = -1};
    budget_init(&w->hardware, "hardware", NULL, 0, 0);
    budget_init(&w->memory, "nodes", NULL, 0, 0);
    rng_seed(&w->rng, seed);
    w->receipts.budget = &w->hardware;
    u64map_init(&w->leader_of_term, &w->hardware);
    u64map_init(&w->term_of_committed, &w->hardware);
    u64map_init(&w->digest_of_entry, &w->hardware);
    u64map_init(&w->group_of_log, &w->hardware);
    w->sync_us = 100 + (int64_t)draw(w, 5 * MS);
    set(w, "buffer_pool_size", draw(w, 2) == 0 ? "2MB" : "8MB");
    set(w, "max_connections", "20");
    set(w, "undo_memory", "4MB");
    set(w, "direct_io", "off");
    set(w, "cluster_election_timeout", "400ms");
    set(w, "cluster_drain_timeout", "200ms");
    set(w, "cluster_log_retention", draw(w, 3) == 0 ? "64MB" : "0");
    set(w, "cluster_replicas", draw(w, 4) == 0 ? "5" : "3");
    set(w, "cluster_read_leases", draw(w, 2) == 0 ? "on" : "off");
    if (key_file != NULL) {
        set(w, "encryption_key_file", key_file);
    }
}

void world_add_databases(World *w)
{
    w->has_shards = w->has_databases = true;
    w->tenant.notes.budget = w->tenant.roles.budget = &w->hardware;
    set(w, "cluster_spread_databases", "on");
}

static EngineOptions single_server(World *w, Vfs *vfs)
{
    return (EngineOptions){.vfs = vfs, .budget = &w->memory, .settings = w->settings, .n_settings = w->setting_count};
}

void make_first_disk(void *world)
{
    World *w = world;
    SimDisk *disk = NULL;
    Vfs *vfs = NULL;
    Engine *engine = NULL;
    Visit v;
    visit_init(w, &v);
    must(w, simdisk_new(&w->hardware, &v.err, &disk), &v.err, "making a disk");
    must(w, simdisk_vfs(disk, &v.err, &vfs), &v.err, "opening a disk");
    const EngineOptions options = single_server(w, vfs);
    must(w, engine_open(&options, &v.err, &engine), &v.err, "initialising");
    visit_adopt(&v, engine);
    must(w, make_tables(&v), &v.err, "making the tables");
    if (w->has_databases) {
        must(w, make_tenant(&v), &v.err, "making the tenant");
    }
    visit_done(&v);
    engine_close(engine, true);
    vfs_free(vfs);
    w->first_disk = disk;
}

/* ---- healing ---- */

/* `rows` are the addresses of all nodes, each with its status. */
static bool is_whole(World *w, const char *rows)
{
    size_t len = 0;
    bool is_all_up = true;
    for (Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        char row[32];
        const int row_len = snprintf(row, sizeof row, "%s|up|", m->address);
        if (m->membership == LEAVING && strstr(rows, m->address) == NULL) {
            machine_stop(m, END_ORDERLY);
            m->membership = GONE;
        } else if (m->membership != UNUSED && m->membership != GONE) {
            is_all_up &= strstr(rows, row) != NULL && m->engine != NULL && !m->may_lose_its_id;
            len += (size_t)row_len;
        }
    }
    return is_all_up && len == strlen(rows);
}

static bool has_settled(World *w, Visit *v)
{
    ask_for_tokens(w);
    machines_revive(w);
    const char *query = "SELECT address, status FROM rustdb_nodes UNION ALL"
                        " SELECT kind, detail FROM rustdb_cluster_jobs WHERE state = 'running'";
    return visit_once(v, machine_that_leads(w), "%s", query) && is_whole(w, v->rows.p);
}

void settle(World *w)
{
    const int64_t deadline_us = os_monotonic_us() + SETTLE_US;
    Visit v;
    note(w, "everything heals");
    visit_init(w, &v);
    simnet_heal(w->net);
    for (Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        sched_pause_machine(m->number, 0);
        simdisk_set_latency(m->disk, 0, 20, w->sync_us);
    }
    expect_progress(w, NULL);
    while (!has_settled(w, &v)) {
        if (os_monotonic_us() > deadline_us) {
            violation(w, "no progress after healing; the last answer was: %s", v.rows.p);
        }
        os_sleep_us(250 * MS);
    }
    for (Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        m->membership = m->membership == LEAVING ? MEMBER : m->membership;
    }
    visit_done(&v);
}

/* ---- the end ---- */

static bool is_contents_checked(Visit *v)
{
    return check_contents(v) == ST_OK;
}

/* A healed cluster can still have an election, so a failure is tried again. NULL stands for the leader. */
static void insist(Visit *v, Machine *m, bool (*action)(Visit *v), const char *what)
{
    const int64_t deadline_us = os_monotonic_us() + SETTLE_US;
    for (;;) {
        const bool is_done = visit_begin(v, m != NULL ? m : machine_that_leads(v->world)) && action(v);
        visit_end(v);
        if (is_done) {
            return;
        }
        if (os_monotonic_us() > deadline_us) {
            violation(v->world, "the healed cluster cannot %s: %s", what, v->err.message != NULL ? v->err.message : "");
        }
        os_sleep_us(100 * MS);
    }
}

static bool has_spread(Visit *v)
{
    return visit_run(v, "SELECT count(DISTINCT group_id) FROM rustdb_shards") == ST_OK && strcmp(v->rows.p, "3|") == 0;
}

static void await_spread(World *w)
{
    Visit v;
    visit_init(w, &v);
    insist(&v, NULL, has_spread, "spread its shards");
    visit_done(&v);
}

static void expect_digest(const Visit *v, const Machine *m, StrBuf *digest)
{
    if (digest->len == 0) {
        strbuf_puts(digest, v->rows.p);
    } else if (strcmp(digest->p, v->rows.p) != 0) {
        violation(v->world, "m%u has the contents %s, and another node %s", m->number, v->rows.p, digest->p);
    }
}

static void report_problem(void *world, const char *text)
{
    violation(world, "the verifier has found: %s", text);
}

/* Takes a stopped node's directory out of the cluster, and has the verifier look at all its pages. */
static void verify_directory(World *w, Machine *m, Visit *v, StrBuf *digest)
{
    CatalogCheck check = {.arg = w, .report = report_problem};
    EngineBasics basics = {0};
    EntryLogConfig config;
    Engine *engine = NULL;
    Vfs *vfs = NULL;
    atomic_store(&v->intr, 0);
    err_clear(&v->err);
    must(w, simdisk_vfs(m->disk, &v->err, &vfs), &v->err, "opening a disk");
    EngineOptions options = single_server(w, vfs);
    options.no_threads = true;
    must(w, engine_basics_read(vfs, &options, &w->memory, &v->err, &basics), &v->err, "reading the keys");
    entry_log_config_default(&config);
    config.master_keys = basics.master_keys;
    must(w, entry_log_dissolve(&v->cx, vfs, &w->memory, NULL, &config), &v->err, "dissolving a log");
    engine_basics_done(&basics);
    must(w, engine_open(&options, &v->err, &engine), &v->err, "opening a node's directory");
    must(w, engine_check(engine, &check, &v->err), &v->err, "verifying");
    visit_adopt(v, engine);
    must(w, check_contents(v), &v->err, "reading a node's directory");
    expect_digest(v, m, digest);
    visit_end(v);
    engine_close(engine, false);
    vfs_free(vfs);
}

static void check_and_stop(World *w)
{
    Machine *chosen = NULL;
    StrBuf digest;
    Visit v;
    visit_init(w, &v);
    strbuf_init(&digest, &w->hardware);
    insist(&v, NULL, write_receipt, "commit");
    for (Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        if (m->membership == MEMBER) {
            insist(&v, w->has_shards ? NULL : m, is_contents_checked, "read");
            expect_digest(&v, m, &digest);
            chosen = chosen == NULL || draw(w, 2) == 0 ? m : chosen;
        }
    }
    if (w->has_databases) {
        check_tenant(w);
    }
    for (Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        machine_stop(m, END_POWER_CUT);
    }
    spies_watch(NULL);
    if (!w->has_shards && draw(w, 4) == 0) {
        verify_directory(w, chosen, &v, &digest);
    }
    strbuf_done(&digest);
    visit_done(&v);
}

typedef struct Watchdog {
    const World *world;
    _Atomic uint32_t is_over;
} Watchdog;

static void watch(void *arg)
{
    Watchdog *dog = arg;
    while (atomic_load(&dog->is_over) == 0) {
        if (os_monotonic_us() >= RUN_US) {
            violation(dog->world, "the run does not end");
        }
        os_park(&dog->is_over, 0, RUN_US);
    }
}

void run_world(void *world)
{
    World *w = world;
    Watchdog dog = {.world = w};
    OsThread *watchdog = NULL, *clients[CLIENTS + TENANT_CLIENTS];
    const unsigned n_clients = CLIENTS + (w->has_databases ? TENANT_CLIENTS : 0);
    must(w, os_thread_start("watchdog", watch, &dog, NULL, &watchdog), NULL, "starting a thread");
    must(w, simnet_new(&w->hardware, w->seed, NULL, &w->net), NULL, "making the network");
    for (unsigned number = 1; number <= MACHINES; number++) {
        machine_init(w, number);
    }
    w->machines[0].membership = MEMBER;
    w->machines[1].membership = w->machines[2].membership = WANTS_TOKEN;
    spies_watch(w);
    machine_start(&w->machines[0]);
    for (unsigned i = 0; i < n_clients; i++) {
        must(w, os_thread_start("client", i < CLIENTS ? client_main : tenant_client_main, w, NULL, &clients[i]), NULL,
             "starting a thread");
    }
    settle(w);
    if (w->has_shards) {
        await_spread(w);
    }
    if (draw(w, 4) == 0) {
        sched_preempt();
    }
    for (unsigned i = 0; i < FAULTS_PER_RUN; i++) {
        inflict_fault(w);
    }
    settle(w);
    w->are_clients_done = true;
    for (unsigned i = 0; i < n_clients; i++) {
        os_thread_join(clients[i]);
    }
    check_and_stop(w);
    simnet_free(w->net);
    budget_done(&w->memory); /* the nodes have freed all that they took */
    atomic_store(&dog.is_over, 1);
    os_unpark(&dog.is_over, 1);
    os_thread_join(watchdog);
}
