/*
 * Founding and forcing a cluster, with a power cut after the writes of each: the same call goes on, and the data are there.
 * RDB_EVERY_CUT=1 tries every write, and not only a sample.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "boot/boot.h"
#include "cluster/node.h"
#include "os/sim/sched.h"
#include "os/sim/simdisk.h"
#include "os/thread.h"
#include "peer/simnet.h"

enum { SAMPLED_CUTS = 4, LOOK_EVERY_US = 1000, LOOKS_MAX = 60 * 1000 };

static const char *const settings[] = {"buffer_pool_size", "2MB", "max_connections", "20", "direct_io", "off"};

typedef struct Trial {
    Budget hardware, memory;
    SimNet *net;
    bool has_founder; /* the role that the single server was initialised with */
} Trial;

static void must(Status st, const Error *err)
{
    if (st != ST_OK) {
        print_error("%s: %s\n", status_name(st), err != NULL && err->message != NULL ? err->message : "");
        abort();
    }
}

static EngineOptions options_on(Trial *t, SimDisk *disk)
{
    EngineOptions o = {.budget = &t->memory, .settings = settings, .n_settings = ARRAY_LEN(settings) / 2};
    must(simdisk_vfs(disk, NULL, &o.vfs), NULL);
    return o;
}

static void crash_as_single_server(Trial *t, SimDisk *disk)
{
    EngineOptions o = options_on(t, disk);
    Engine *engine = NULL;
    Error err;
    err_clear(&err);
    o.admin = "founder";
    must(engine_open(&o, &err, &engine), &err);
    engine_close(engine, false);
    vfs_free(o.vfs);
}

static void on_promoted(void *arg, Engine *engine, uint64_t term)
{
    Trial *t = arg;
    EngineLogin login;
    Error err;
    Ctx cx;
    (void)term;
    err_clear(&err);
    ctx_init(&cx, &err, &t->memory, NULL);
    must(engine_login(&cx, engine, STR_LIT("founder"), STR_LIT("postgres"), &login), &err);
    t->has_founder = login.role_exists;
}

static void lead_once(Trial *t, SimDisk *disk)
{
    const NodeOptions o = {.engine = options_on(t, disk),
                           .address = "a:1",
                           .host = simnet_host(t->net, "a"),
                           .hooks = {.arg = t, .promoted = on_promoted}};
    ClusterNode *node = NULL;
    Error err;
    err_clear(&err);
    t->has_founder = false;
    must(cluster_node_start(&o, &err, &node), &err);
    for (int i = 0; i < LOOKS_MAX && cluster_node_phase(node) < NODE_LEADING; i++) {
        os_sleep_us(LOOK_EVERY_US);
    }
    must(cluster_node_stop(node, false, &err), &err);
    ASSERT(t->has_founder);
    vfs_free(o.engine.vfs);
}

static void force(Trial *t, SimDisk *disk)
{
    const EngineOptions o = options_on(t, disk);
    Error err;
    err_clear(&err);
    must(cluster_force(&o, &err), &err);
    vfs_free(o.vfs);
}

static void force_and_lead(Trial *t, SimDisk *disk)
{
    force(t, disk);
    lead_once(t, disk);
}

/* Runs `step` on the disk, and then `again` on what a cut during it leaves. */
static void cut_during(Trial *t, SimDisk *disk, void (*step)(Trial *, SimDisk *), void (*again)(Trial *, SimDisk *))
{
    const uint64_t first = simdisk_io_count(disk);
    uint64_t writes = 0;
    step(t, disk);
    for (uint64_t io = simdisk_next_change(disk, first); io != 0; io = simdisk_next_change(disk, io)) {
        writes++;
    }
    ASSERT(writes > SAMPLED_CUTS);
    const uint64_t stride = getenv("RDB_EVERY_CUT") != NULL ? 1 : writes / SAMPLED_CUTS;
    uint64_t n = stride / 2;
    for (uint64_t io = simdisk_next_change(disk, first); io != 0; io = simdisk_next_change(disk, io)) {
        if (++n % stride == 0) {
            SimDisk *survivor = NULL;
            must(simdisk_survivor_at(disk, io, io, NULL, &survivor), NULL);
            again(t, survivor);
            simdisk_free(survivor);
        }
    }
}

static void found_and_force(void *arg)
{
    Trial *t = arg;
    SimDisk *disk = NULL;
    must(simnet_new(&t->hardware, 1, NULL, &t->net), NULL);
    must(simdisk_new(&t->hardware, NULL, &disk), NULL);
    must(simdisk_record(disk, true, NULL), NULL);
    crash_as_single_server(t, disk);
    cut_during(t, disk, lead_once, lead_once);
    cut_during(t, disk, force, force_and_lead);
    simdisk_free(disk);
    simnet_free(t->net);
}

static void founding_and_forcing_survive_power_cuts(void **state)
{
    Trial t = {0};
    (void)state;
    budget_init(&t.hardware, "hardware", NULL, 0, 0);
    budget_init(&t.memory, "node", NULL, 0, 0);
    assert_int_equal(sched_run(1, 100, found_and_force, &t, NULL, NULL), ST_OK);
    assert_true(t.has_founder);
    budget_done(&t.memory);
    budget_done(&t.hardware);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(founding_and_forcing_survive_power_cuts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
