/* The simulated machines: a disk, a host on the network, and a ClusterNode that comes and goes. */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

#include "os/sim/sched_machine.h"
#include "os/thread.h"
#include "session/replica/replica.h"
#include "simulator.h"

static void write_line(void *sink, const char *line, size_t len)
{
    const Machine *m = sink;
    const char *text = memchr(line, ' ', len); /* after the date, the time and the zone */
    for (int i = 0; i < 2 && text != NULL; i++) {
        text = memchr(text + 1, ' ', len - (size_t)(text + 1 - line));
    }
    text = text != NULL ? text + 1 : line;
    note(m->world, "  m%u %.*s", m->number, (int)(line + len - 1 - text), text);
}

static int64_t wall_clock(void *unused)
{
    (void)unused;
    return os_wall_us();
}

void machine_init(World *w, unsigned number)
{
    Machine *m = &w->machines[number - 1];
    char name[8];
    *m = (Machine){.world = w, .number = number};
    m->log = (Log){.min_level = LOG_INFO, .write_line = write_line, .sink = m, .now_us = wall_clock};
    (void)snprintf(name, sizeof name, "m%u", number);
    (void)snprintf(m->address, sizeof m->address, "%s:1", name);
    m->host = simnet_host(w->net, name);
    u64map_init(&m->commit_of_entry, &w->hardware);
    must(w,
         number == 1 ? simdisk_survivor(w->first_disk, 0, NULL, &m->disk) : simdisk_new(&w->hardware, NULL, &m->disk),
         NULL, "making a disk");
}

/* ---- hooks ---- */

static Status on_ready(void *arg, Engine *engine, Error *err)
{
    Machine *m = arg;
    const uint64_t id = cluster_node_id(m->node);
    (void)err;
    if (m->id != 0 && m->id != id && !m->may_lose_its_id) {
        violation(m->world, "m%u has lost its log although nothing was damaged: node %" PRIu64 " is now %" PRIu64,
                  m->number, m->id, id);
    }
    m->may_lose_its_id &= m->id == id;
    m->id = id;
    m->engine = engine;
    return ST_OK;
}

static void on_promoted(void *arg, Engine *engine, uint64_t term)
{
    const Machine *m = arg;
    uint64_t other = 0;
    (void)engine;
    if (u64map_get(&m->world->leader_of_term, term, &other)) {
        violation(m->world, "engines of m%" PRIu64 " and m%u have both led in term %" PRIu64, other, m->number, term);
    }
    MUST_HAVE(u64map_put(&m->world->leader_of_term, term, m->number));
}

/* Visits come and go at every scheduling point, so the list is walked anew after each. */
void machine_end_visits(Machine *m, Engine *engine)
{
    m->engine = NULL;
    while (m->visits != NULL) {
        Visit *v = m->visits;
        while (v != NULL && atomic_load(&v->intr) != 0) {
            v = v->next;
        }
        if (v == NULL) {
            os_sleep_us(1 * MS);
            continue;
        }
        const int32_t pid = v->session != NULL ? session_pid(v->session) : 0;
        atomic_store(&v->intr, INTR_TERMINATE);
        os_unpark(&v->intr, UINT_MAX);
        (void)(pid != 0 && engine_interrupt(engine, pid, INTR_TERMINATE));
    }
}

static void on_closing(void *arg, Engine *engine, NodeClosing how)
{
    (void)how;
    machine_end_visits(arg, engine);
}

static void on_ended(void *arg)
{
    ((Machine *)arg)->has_ended = true;
}

/* ---- starting and stopping ---- */

void machine_start(Machine *m)
{
    World *w = m->world;
    Error err;
    if (m->node != NULL || (m->membership != MEMBER && m->membership != LEAVING)) {
        return;
    }
    note(w, "m%u starts", m->number);
    err_clear(&err);
    simnet_power(m->host, true);
    simdisk_set_latency(m->disk, 0, 20, w->sync_us);
    must(w, simdisk_vfs(m->disk, &err, &m->vfs), &err, "opening a disk");
    const NodeOptions options = {
        .engine = {.vfs = m->vfs,
                   .log = w->is_verbose ? &m->log : NULL,
                   .budget = &w->memory,
                   .settings = w->settings,
                   .n_settings = w->setting_count},
        .address = m->address,
        .join_token = m->token[0] != '\0' ? m->token : NULL,
        .host = m->host,
        .hooks = {.arg = m, .ready = on_ready, .promoted = on_promoted, .closing = on_closing, .ended = on_ended}};
    m->has_ended = m->is_doomed = false;
    sched_enter_machine(m->number);
    const Status st = cluster_node_start(&options, &err, &m->node);
    sched_enter_machine(0);
    if (st != ST_OK && m->membership == LEAVING) {
        m->membership = GONE;
        vfs_free(m->vfs);
        m->vfs = NULL;
        return;
    }
    must(w, st, &err, "starting a node");
}

void machine_cut_power(Machine *m)
{
    if (m->node != NULL) {
        m->is_doomed = true;
        simdisk_cut_now(m->disk);
        simnet_power(m->host, false);
    }
}

void machine_stop(Machine *m, Ending how)
{
    static const char *const names[] = {"stops", "is killed", "loses power"};
    World *w = m->world;
    Error err;
    if (m->node == NULL) {
        return;
    }
    note(w, "m%u %s", m->number, names[how]);
    err_clear(&err);
    if (how == END_POWER_CUT) {
        machine_cut_power(m);
    } else if (how == END_KILL) {
        m->is_doomed = true;
        simdisk_cut_now(m->disk);
    }
    sched_pause_machine(m->number, 0);
    const Status st = cluster_node_stop(m->node, how == END_ORDERLY, &err);
    m->node = NULL;
    vfs_free(m->vfs);
    m->vfs = NULL;
    if (st != ST_OK && !m->is_doomed && m->membership == LEAVING) {
        m->membership = GONE;
    } else if (!m->is_doomed) {
        must(w, st, &err, "running a node");
    }
    if (how == END_POWER_CUT) {
        SimDisk *survivor = NULL;
        must(w, simdisk_survivor(m->disk, draw(w, 3) == 0 ? 0 : rng_next(&w->rng), &err, &survivor), &err, "a cut");
        simdisk_free(m->disk);
        m->disk = survivor;
    } else if (simdisk_is_cut(m->disk)) {
        simdisk_uncut(m->disk);
    }
}

void machines_reap(World *w)
{
    for (Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        if (m->has_ended) {
            machine_stop(m, END_ORDERLY);
        }
    }
}

void machines_revive(World *w)
{
    machines_reap(w);
    for (Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        machine_start(m);
    }
}

Machine *machine_that_leads(World *w)
{
    const uint64_t first = draw(w, MACHINES);
    for (uint64_t i = 0; i < MACHINES; i++) {
        Machine *m = &w->machines[(first + i) % MACHINES];
        if (m->engine != NULL && !engine_is_follower(m->engine)) {
            return m;
        }
    }
    return NULL;
}
