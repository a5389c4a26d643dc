/*
 * cluster/node/monitor.c: see monitor.h.
 */
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "catalog/upgrade/features.h"
#include "cluster/node/node_int.h"
#include "cluster/node/report_format.h"
#include "net/cluster/cluster.h"

enum {
    LOOK_EVERY_US = 250 * 1000,
    RESTING_LOOK_EVERY_US = 1000 * 1000,
    PAUSE_US = 1000 * 1000,      /* a wake-up that is so late means that the process did not run */
    HAND_OVER_US = 2500 * 1000,  /* for the node's thread to hand over in order */
    UNCONFIRMED_LIMITS = 2,      /* a leader whose WAL hangs leads so long without an answer about its term */
    STRANDED_AFTER_TIMEOUTS = 3, /* at least */
    COMMIT_MARKS = 8,
};

/* What the thread remembers from one look to the next. All times are those of os_monotonic_us. */
typedef struct Watch {
    ClusterNode *node;
    int64_t now_us, limit_us;
    int64_t running_since_us; /* the end of the last pause of the process */
    RaftStatus status;
    GroupHealth group;
    bool shares_health; /* FEATURE_HEALTH */
    DiskState disk;
    int64_t sampled_us;
    Lsn marks[COMMIT_MARKS]; /* a ring of committed positions, which spans the limit */
    uint64_t mark_count;
    int64_t marked_us;
    uint64_t term;
    int64_t contact_us;      /* when it last had contact, or the term changed */
    int64_t fit_to_lead_us;  /* when it last had no reason to yield */
    uint64_t abandoned_term; /* in which it has stopped the engine behind the Raft thread's back */
    bool doubts_term;        /* the last look has ended with TERM_UNKNOWN */
    bool has_had_contact;    /* until then the other nodes may be starting too */
    Health logged;
} Watch;

static NodeMonitor *home_monitor(ClusterNode *node)
{
    return node_is_further(node) ? &replica_entry_home(node->entry)->monitor : &node->monitor;
}

IoMeter *monitor_meter(ClusterNode *node)
{
    return &home_monitor(node)->meter;
}

/* ---- the report ---- */

static bool shares_health(const NodeReport *report)
{
    return report->format >= feature_format(FEATURE_HEALTH);
}

/* An earlier format has one flag for all faults of the disk. */
static uint32_t published_flags_locked(const NodeMonitor *m)
{
    if (shares_health(&m->report)) {
        return m->report.flags | m->basis.flags;
    }
    return m->report.flags | ((m->basis.flags & NODE_HANGS) != 0 ? NODE_CANNOT_WRITE : 0u);
}

static void publish_locked(ClusterNode *node, bool is_urgent)
{
    const NodeMonitor *m = &node->monitor;
    NodeReport report = m->report;
    uint8_t bytes[NODE_REPORT_BYTES];
    report.flags = published_flags_locked(m);
    report.delays = shares_health(&report) ? m->basis.delays : (DiskDelays){0};
    raft_publish(node->group, bytes, node_report_encode(&report, bytes), is_urgent);
}

void monitor_publish(ClusterNode *node, const NodeReport *report, bool awaits_writes, bool is_urgent)
{
    NodeMonitor *m = &node->monitor;
    mutex_lock(&m->mutex);
    const bool has_changed = report->phase != m->report.phase || report->flags != m->report.flags;
    m->report = *report;
    m->reported_us = os_monotonic_us();
    m->awaits_writes = awaits_writes;
    publish_locked(node, is_urgent);
    mutex_unlock(&m->mutex);
    if (has_changed) {
        monitor_wake(node);
    }
}

uint32_t monitor_published_flags(ClusterNode *node)
{
    mutex_lock(&node->monitor.mutex);
    const uint32_t flags = published_flags_locked(&node->monitor);
    mutex_unlock(&node->monitor.mutex);
    return flags;
}

/* ---- for other threads ---- */

static HealthBasis basis_of(ClusterNode *node)
{
    mutex_lock(&node->monitor.basis_mutex);
    const HealthBasis basis = node->monitor.basis;
    mutex_unlock(&node->monitor.basis_mutex);
    return basis;
}

uint32_t monitor_findings(ClusterNode *node)
{
    return basis_of(node).flags;
}

void cluster_node_judge(ClusterNode *node, const RaftStatus *status, GroupHealth *out_group)
{
    const HealthBasis basis = basis_of(node);
    health_judge(status, &basis, out_group);
}

void cluster_node_health(ClusterNode *node, GroupHealth *out_group)
{
    RaftStatus status;
    raft_status(node->group, &status);
    cluster_node_judge(node, &status, out_group);
}

bool cluster_node_is_stranded(ClusterNode *node)
{
    return atomic_load(&node->monitor.is_stranded);
}

bool cluster_node_awaits_disk(ClusterNode *node)
{
    return (monitor_findings(node) & (NODE_HANGS | NODE_DISK_IS_SLOW)) != 0;
}

bool cluster_node_reopens_soon(ClusterNode *node)
{
    return cluster_node_phase(node) >= NODE_WAITING && !atomic_load(&node->keeps_failing) &&
           !atomic_load(&node->monitor.is_stalled) && !cluster_node_is_stranded(node) &&
           !cluster_node_awaits_disk(node);
}

/* ---- measuring ---- */

/* H6 */
static int64_t while_running_us(const Watch *w, int64_t us)
{
    return MIN(us, w->now_us - w->running_since_us);
}

/* Recovery, promotion and closing wait for all their writes. So does a node's thread that has stopped reporting. */
static bool awaits_writes(const Watch *w)
{
    NodeMonitor *m = &w->node->monitor;
    mutex_lock(&m->mutex);
    const bool is_busy = m->report.phase == NODE_FOLLOWING ? lsn_lt(m->report.replayed, m->basis.overdue)
                                                           : m->report.phase != NODE_LEADING;
    const bool awaits = is_busy || m->awaits_writes || w->now_us - m->reported_us >= w->limit_us;
    mutex_unlock(&m->mutex);
    return awaits;
}

static void sample_disk(Watch *w)
{
    DiskSample sample = {.io = io_meter_read(monitor_meter(w->node)),
                         .elapsed_us = w->now_us - w->sampled_us,
                         .limit_us = w->limit_us,
                         .awaits_writes = awaits_writes(w)};
    sample.has_majority = w->shares_health && health_majority_delays(&w->group, &sample.of_majority);
    for (IoClass c = 0; c < IO_CLASSES; c++) {
        sample.io.pending_us[c] = while_running_us(w, sample.io.pending_us[c]);
    }
    disk_judge(&w->disk, &sample);
    w->sampled_us = w->now_us;
}

static void mark_commits(Watch *w, HealthBasis *io_basis)
{
    const int64_t every_us = w->limit_us / COMMIT_MARKS;
    w->marked_us = w->now_us - while_running_us(w, w->now_us - w->marked_us);
    for (unsigned i = 0; i < COMMIT_MARKS && w->now_us - w->marked_us >= every_us; i++) {
        Lsn *oldest = &w->marks[w->mark_count++ % COMMIT_MARKS];
        io_basis->overdue = *oldest;
        *oldest = w->status.state.committed;
        w->marked_us += every_us;
    }
}

static bool wal_hangs(const Watch *w)
{
    const RaftState *state = &w->status.state;
    const int64_t limit_us = w->doubts_term ? w->group.basis.election_timeout_us : w->limit_us;
    return while_running_us(w, w->status.busy_us) >= limit_us ||
           (state->role == RAFT_LEADER && state->term == w->abandoned_term);
}

static void note_contact(Watch *w)
{
    const GroupHealth *g = &w->group;
    const int64_t timeout_us = g->basis.election_timeout_us;
    if ((g->has_contact && w->status.busy_us < timeout_us) || g->state.term != w->term) {
        w->contact_us = w->now_us;
        w->term = g->state.term;
    }
    const int64_t leaderless_us = while_running_us(w, w->now_us - w->contact_us);
    const bool is_left_out = health_is_left_out(g, leaderless_us) && !PLANTED("cut_node_waits");
    const bool is_isolated = w->has_had_contact && health_is_isolated(g, leaderless_us);
    const bool is_overdue =
        leaderless_us + timeout_us >= CLUSTER_PATIENCE_US && leaderless_us >= STRANDED_AFTER_TIMEOUTS * timeout_us;
    const bool is_hopeless = g->state.role != RAFT_LEADER && (is_isolated || is_overdue);
    w->has_had_contact |= g->has_contact;
    atomic_store(&w->node->monitor.is_left_out, is_left_out);
    atomic_store(&w->node->monitor.is_stranded, is_left_out || is_hopeless);
}

static void set_basis_locked(NodeMonitor *m, HealthBasis basis)
{
    mutex_lock(&m->basis_mutex);
    m->basis = basis;
    mutex_unlock(&m->basis_mutex);
}

static void judge(Watch *w)
{
    ClusterNode *node = w->node;
    NodeMonitor *m = &node->monitor;
    HealthBasis basis = w->group.basis;
    mark_commits(w, &basis);
    basis.is_left_out = node_is_further(node) && atomic_load(&home_monitor(node)->is_left_out);
    basis.delays = w->disk.delays;
    basis.flags = (wal_hangs(w) ? NODE_WAL_HANGS : 0u) | (w->disk.hangs ? NODE_DISK_HANGS : 0u) |
                  (w->disk.is_slow ? NODE_DISK_IS_SLOW : 0u) |
                  (w->group.own.fitness == HEALTH_REPLAY_LAGS ? NODE_REPLAY_LAGS : 0u) |
                  (!w->group.has_contact || basis.is_left_out ? NODE_IS_CUT_OFF : 0u);
    mutex_lock(&m->mutex);
    const bool has_changed = basis.flags != m->basis.flags;
    set_basis_locked(m, basis);
    if (m->reported_us != 0) {
        publish_locked(node, has_changed);
    }
    mutex_unlock(&m->mutex);
    raft_status(node->group, &w->status);
    health_judge(&w->status, &basis, &w->group);
    if (has_changed) {
        node_wake(node);
    }
}

/* ---- acting ---- */

/* Recoveries and elections have lines of their own. */
static void log_health(Watch *w)
{
    const Health health = atomic_load(&w->node->monitor.is_left_out) ? w->group.own.health : w->group.own.fitness;
    const bool is_fault = health_traits(health)->has_fault || health == HEALTH_SLOW_DISK || health == HEALTH_CUT_OFF;
    if (health != w->logged && (is_fault || health == HEALTH_OK)) {
        log_line(w->node->log, is_fault ? LOG_WARNING : LOG_NOTICE, "health of this node: %s",
                 health_traits(health)->name);
        w->logged = health;
    }
}

static void steer_elections(const Watch *w)
{
    const GroupHealth *g = &w->group;
    const MemberHealth *best = health_best_successor(g);
    uint32_t places = 0;
    for (uint32_t i = 0; best != NULL && i < g->count; i++) {
        places |= health_may_succeed(g, &g->at[i]) && g->at[i].fitness == best->fitness ? 1u << i : 0;
    }
    raft_prefer_successors(w->node->group, places);
    raft_set_eligible(w->node->group, health_should_campaign(g));
}

/* A switchover needs the disk. Lag is left to `promote`, which knows whether the engine still replays. */
static void resign_if_unfit(Watch *w)
{
    const GroupHealth *g = &w->group;
    if (!health_should_yield(g) || g->own.fitness == HEALTH_REPLAY_LAGS) {
        w->fit_to_lead_us = w->now_us;
    } else if (g->own.fitness == HEALTH_DISK_HANGS || w->now_us - w->fit_to_lead_us >= HAND_OVER_US) {
        node_resign(w->node, g);
        w->fit_to_lead_us = w->now_us;
    }
}

/* H7. While the Raft thread waits for the disk, it cannot learn that the others have elected another leader. */
static bool has_lost_lead(Watch *w)
{
    const GroupHealth *g = &w->group;
    const int64_t busy_us = while_running_us(w, w->status.busy_us);
    Error ignored;
    Ctx cx;
    w->doubts_term = false;
    if (g->state.role != RAFT_LEADER || g->state.term == w->abandoned_term || busy_us < g->basis.election_timeout_us) {
        return false;
    }
    err_clear(&ignored);
    ctx_init(&cx, &ignored, &w->node->budget, NULL);
    cx.intr = &w->node->monitor.intr;
    const TermAnswer answer = probe_term(&cx, w->node, g);
    w->doubts_term = answer == TERM_UNKNOWN;
    return answer == TERM_HAS_ENDED || (w->doubts_term && busy_us >= UNCONFIRMED_LIMITS * w->limit_us);
}

static void abandon_term(Watch *w)
{
    w->abandoned_term = w->group.state.term;
    judge(w); /* first, because closing the engine asks cluster_node_awaits_disk */
    raft_resign(w->node->group, w->abandoned_term);
    entry_log_end_term(w->node->entry_log, w->abandoned_term);
    node_wake(w->node);
}

/* ---- the thread ---- */

static void look(Watch *w)
{
    HealthBasis basis = basis_of(w->node);
    /* A starting node takes its cluster's settings after this thread has begun. */
    basis.election_timeout_us = node_setting(w->node, SETTING_cluster_election_timeout);
    w->limit_us = health_limit_us(basis.election_timeout_us);
    raft_status(w->node->group, &w->status);
    health_judge(&w->status, &basis, &w->group);
    w->shares_health = shares_health(&w->group.own.report);
    if (w->now_us - w->sampled_us >= LOOK_EVERY_US / 2) {
        sample_disk(w);
    }
    note_contact(w);
    atomic_store(&w->node->monitor.is_stalled, w->status.state.condition == RAFT_STALLED);
    judge(w);
    log_health(w);
    steer_elections(w);
    resign_if_unfit(w);
    if (has_lost_lead(w) && !PLANTED("hung_leader_keeps_clients")) {
        abandon_term(w);
    }
}

static void monitor_main(void *arg)
{
    ClusterNode *node = arg;
    NodeMonitor *m = &node->monitor;
    Watch w = {.node = node, .disk.io = io_meter_read(monitor_meter(node))};
    w.now_us = w.running_since_us = w.sampled_us = w.fit_to_lead_us = os_monotonic_us();
    for (uint32_t seen = atomic_load(&m->events); atomic_load(&m->intr) == 0; seen = atomic_load(&m->events)) {
        look(&w);
        const int64_t wait_us = raft_is_resting(node->group) ? RESTING_LOOK_EVERY_US : LOOK_EVERY_US;
        const int64_t due_us = os_monotonic_us() + wait_us;
        os_park(&m->events, seen, wait_us);
        w.now_us = os_monotonic_us();
        w.running_since_us = w.now_us - due_us >= PAUSE_US ? w.now_us : w.running_since_us;
    }
}

Status monitor_start(ClusterNode *node, Error *err)
{
    NodeMonitor *m = &node->monitor;
    ASSERT(m->thread == NULL && node->group != NULL);
    mutex_lock(&m->mutex);
    set_basis_locked(m, (HealthBasis){.self = cluster_node_id(node),
                                      .election_timeout_us = node_setting(node, SETTING_cluster_election_timeout)});
    m->reported_us = 0;
    mutex_unlock(&m->mutex);
    atomic_store(&m->intr, 0);
    probe_serve_terms(node);
    return os_thread_start("monitor", monitor_main, node, err, &m->thread);
}

void monitor_wake(ClusterNode *node)
{
    atomic_fetch_add(&node->monitor.events, 1);
    os_unpark(&node->monitor.events, 1);
}

void monitor_stop(ClusterNode *node)
{
    NodeMonitor *m = &node->monitor;
    probe_withdraw_terms(node);
    if (m->thread != NULL) {
        atomic_store(&m->intr, INTR_TERMINATE);
        monitor_wake(node);
        os_thread_join(m->thread);
        m->thread = NULL;
    }
    atomic_store(&m->is_left_out, false);
}
