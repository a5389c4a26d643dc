/*
 * Faults under which a node answers but makes no progress, each with what the cluster must conclude (src/cluster/health).
 * Each begins on a whole cluster of at least three voters.
 */
#include "cluster/health/health.h"

#include "os/thread.h"
#include "session/replica/replica.h"
#include "simulator.h"
#include "txn/replay/replay.h"

#define EXPECT_US (9 * SECONDS)
#define HANG_US (16 * SECONDS)

#define EXPECT_SOON(w, condition)                                                                                      \
    for (const int64_t until_us = os_monotonic_us() + EXPECT_US; !(condition); os_sleep_us(100 * MS)) {                \
        if (os_monotonic_us() > until_us) {                                                                            \
            violation(w, "%s waits in vain for %s", __func__, #condition);                                             \
        }                                                                                                              \
    }

/* False if the machine has no engine. The visit keeps that open, and opens no session, which could wait for the disk. */
static bool view_of(Machine *m, GroupHealth *out_group)
{
    Visit v;
    if (m == NULL || m->engine == NULL) {
        return false;
    }
    visit_init(m->world, &v);
    const bool has_view = visit_enter(&v, m);
    if (has_view) {
        cluster_node_health(m->node, out_group);
    }
    visit_done(&v);
    return has_view;
}

/* HEALTH_COUNT = the observer cannot tell. */
static Health seen_by(Machine *observer, const Machine *m)
{
    GroupHealth g;
    const MemberHealth *member = view_of(observer, &g) ? health_member(&g, m->id) : NULL;
    return member != NULL ? member->health : HEALTH_COUNT;
}

static bool leads(const Machine *m)
{
    return m->engine != NULL && !engine_is_follower(m->engine);
}

typedef struct Voters {
    Machine *leader, *follower, *third;
} Voters;

static bool find_healthy_voters(World *w, Voters *out)
{
    GroupHealth g;
    *out = (Voters){.leader = machine_that_leads(w)};
    if (!view_of(out->leader, &g)) {
        return false;
    }
    for (Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        const MemberHealth *member = health_member(&g, m->id);
        if (member != NULL && member->health != HEALTH_OK) {
            return false;
        }
        if (member != NULL && member->is_voter && m != out->leader) {
            out->third = out->follower;
            out->follower = m;
        }
    }
    return true;
}

/* No judgement outlasts its cause. False: there are too few voters. */
static bool begin(World *w, Voters *out)
{
    w->idle_until_us = 0;
    settle(w);
    os_sleep_us(500 * MS); /* A connection that has gone silent shows by then. */
    for (unsigned seconds = 0; !find_healthy_voters(w, out); seconds++) {
        if (seconds > 65) {
            violation(w, "a healed node does not become healthy");
        }
        os_sleep_us(1 * SECONDS);
        w->idle_until_us = seconds % 8 == 5 ? os_monotonic_us() + 6 * SECONDS : w->idle_until_us; /* That is cheaper. */
    }
    w->idle_until_us = 0;
    return out->third != NULL;
}

/* ---- disks ---- */

/* Calls that have begun take their time. */
static void heal_disk(World *w, const Machine *m, int64_t call_us)
{
    simdisk_set_latency(m->disk, 0, 20, w->sync_us);
    w->idle_until_us = os_monotonic_us() + call_us;
    os_sleep_us(call_us);
}

void hang_syncs(World *w)
{
    Voters v;
    if (begin(w, &v)) {
        const Machine *m = draw(w, 2) == 0 ? v.leader : v.follower;
        note(w, "the syncs of m%u hang", m->number);
        simdisk_set_latency(m->disk, 0, 100, HANG_US);
        expect_progress(w, m);
        EXPECT_SOON(w, !leads(m));
        heal_disk(w, m, HANG_US);
    }
}

/* The clients' tables fit the buffer pool, so this stands for a statement that misses it. */
static void read_page(void *machine)
{
    const Machine *m = machine;
    uint8_t page[PAGE_BYTES];
    File *file = NULL;
    must(m->world, vfs_open(m->vfs, "data", FILE_READONLY, NULL, &file), NULL, "opening the data file");
    must(m->world, file_read(file, page, sizeof page, 0, NULL), NULL, "reading the data file");
    file_close(file);
}

void hang_reads(World *w)
{
    Voters v;
    OsThread *reader = NULL;
    if (begin(w, &v)) {
        Machine *m = draw(w, 2) == 0 ? v.leader : v.follower;
        note(w, "the reads of m%u hang", m->number);
        simdisk_set_latency(m->disk, HANG_US, 20, w->sync_us);
        must(w, os_thread_start("reader", read_page, m, NULL, &reader), NULL, "starting a thread");
        EXPECT_SOON(w, !leads(m) && seen_by(v.third, m) >= HEALTH_DISK_HANGS);
        expect_progress(w, m);
        heal_disk(w, m, HANG_US);
        os_thread_join(reader);
    }
}

void slow_leader(World *w)
{
    Voters v;
    if (begin(w, &v)) {
        note(w, "the syncs of the leader m%u are slow", v.leader->number);
        simdisk_set_latency(v.leader->disk, 0, 100, 110 * MS + (int64_t)draw(w, 200 * MS));
        EXPECT_SOON(w, !leads(v.leader));
        expect_progress(w, v.leader);
        heal_disk(w, v.leader, 0);
    }
}

void slow_all_disks(World *w)
{
    Voters v;
    if (!begin(w, &v)) {
        return;
    }
    note(w, "all disks are slow");
    for (const Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        simdisk_set_latency(m->disk, 0, 100, 110 * MS);
    }
    for (const int64_t until_us = os_monotonic_us() + 5 * SECONDS; os_monotonic_us() < until_us;) {
        if (seen_by(v.third, v.leader) == HEALTH_SLOW_DISK) {
            violation(w, "m%u counts as slow among equals", v.leader->number);
        }
        os_sleep_us(100 * MS);
    }
    settle(w);
}

static bool is_refused_more(World *w, const Machine *m)
{
    write_ballast(w);
    const Health health = seen_by(machine_that_leads(w), m);
    return health != HEALTH_COUNT && !health_for_survey(health).acknowledges;
}

void fill_follower(World *w)
{
    Voters v;
    if (begin(w, &v)) {
        note(w, "the disk of the follower m%u stays full", v.follower->number);
        simdisk_set_capacity(v.follower->disk, 1);
        EXPECT_SOON(w, is_refused_more(w, v.follower));
        expect_progress(w, v.follower);
        simdisk_set_capacity(v.follower->disk, 0);
    }
}

/* ---- one link ---- */

void cut_link(World *w)
{
    Voters v;
    if (begin(w, &v)) {
        note(w, "the link between m%u and m%u is cut", v.leader->number, v.follower->number);
        simnet_block(v.leader->host, v.follower->host, true);
        simnet_block(v.follower->host, v.leader->host, true);
        os_sleep_us(3 * SECONDS);
        if (!leads(v.leader)) { /* An earlier switchover was still under way. */
            return;
        }
        if (!cluster_node_is_stranded(v.follower->node) || seen_by(v.third, v.follower) < HEALTH_CUT_OFF) {
            violation(w, "m%u still gets clients", v.follower->number);
        }
        expect_progress(w, v.follower);
    }
}

/* ---- reports ---- */

typedef struct Report {
    Machine *machine;
    OsThread *thread;
    Visit visit;
    bool has_begun;
} Report;

static void run_report(void *report)
{
    Report *r = report;
    Visit *v = &r->visit;
    v->is_patient = true;
    if (visit_begin(v, r->machine)) {
        txn_set_replay_delay(engine_txns(v->engine), -1);
        r->has_begun = visit_run(v, "BEGIN; SELECT count(*) FROM ballast") == ST_OK;
        (void)visit_run(v, "SELECT pg_sleep(60)");
        txn_set_replay_delay(engine_txns(v->engine), 1 * SECONDS);
    }
    visit_end(v);
}

static void end_report(Report *r)
{
    if (r->thread == NULL) {
        return;
    }
    if (r->visit.session != NULL) {
        (void)engine_interrupt(r->visit.engine, session_pid(r->visit.session), INTR_TERMINATE);
    }
    os_thread_join(r->thread);
    visit_done(&r->visit);
}

/* Reports hold up replay on all followers, and then the leader is lost. */
void long_reports(World *w)
{
    Voters v;
    Report reports[MACHINES] = {0};
    if (!begin(w, &v)) {
        return;
    }
    note(w, "all followers run reports");
    for (Report *r = reports; r < reports + MACHINES; r++) {
        r->machine = &w->machines[r - reports];
        if (r->machine != v.leader && r->machine->engine != NULL) {
            visit_init(w, &r->visit);
            must(w, os_thread_start("report", run_report, r, NULL, &r->thread), NULL, "starting a thread");
            EXPECT_SOON(w, r->has_begun);
        }
    }
    run_at_leader(w, "TRUNCATE ballast");
    EXPECT_SOON(w, seen_by(v.leader, v.follower) == HEALTH_REPLAY_LAGS);
    machine_stop(v.leader, END_POWER_CUT);
    EXPECT_SOON(w, machine_that_leads(w) != NULL);
    for (Report *r = reports; r < reports + MACHINES; r++) {
        end_report(r);
    }
}
