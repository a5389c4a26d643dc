/*
 * cluster/node/report.c: what a node tells the others about itself, and what it concludes from their reports.
 */
#include <stdio.h>

#include "base/minmax.h"
#include "catalog/upgrade/features.h"
#include "cluster/node/node_int.h"
#include "cluster/node/report_format.h"
#include "os/sim/sched.h"
#include "os/usage.h"
#include "session/replica/replica.h"
#include "storage/pool/health.h"
#include "txn/ctid/watch.h"
#include "txn/replay/replay.h"

enum {
    MEASURE_EVERY_US = 1000 * 1000,
    CANNOT_WRITE_FOR_US = 30 * 1000 * 1000, /* after the last write that failed */
    ALIVE_TIMEOUTS = 3, /* a follower that is silent for so many election timeouts is not waited for */
};

/* ---- the others ---- */

bool cluster_node_report(ClusterNode *node, uint64_t id, NodeReport *out_report, int64_t *out_age_us)
{
    RaftPeerStatus peer;
    if (!raft_peer_status(node->group, id, &peer) || !node_report_decode(peer.report, peer.report_len, out_report)) {
        return false;
    }
    *out_age_us = peer.report_age_us;
    return true;
}

bool node_recent_report(ClusterNode *node, const RaftPeerStatus *peer, int64_t timeouts, NodeReport *out_report)
{
    return peer->member.id != cluster_node_id(node) && peer->heard && peer->condition == RAFT_RUNNING &&
           peer->silent_us < timeouts * node_setting(node, SETTING_cluster_election_timeout) &&
           node_report_decode(peer->report, peer->report_len, out_report);
}

uint64_t node_best_successor(ClusterNode *node)
{
    GroupHealth g;
    cluster_node_health(node, &g);
    const MemberHealth *best = health_best_successor(&g);
    return best != NULL ? best->id : 0;
}

void node_resign(ClusterNode *node, const GroupHealth *g)
{
    log_line(node->log, LOG_NOTICE, "giving up the lead at once: %s", health_traits(g->own.health)->name);
    raft_resign(node->group, g->state.term);
}

static void heed_followers(ClusterNode *node, const RaftStatus *status)
{
    Ts oldest = TS_NONE;
    Lsn furthest = LSN_NONE;
    for (uint32_t i = 0; i < status->count; i++) {
        NodeReport report;
        if (!node_recent_report(node, &status->at[i], ALIVE_TIMEOUTS, &report) || report.phase != NODE_FOLLOWING) {
            continue;
        }
        if (report.oldest_snapshot.v != 0 && (oldest.v == 0 || report.oldest_snapshot.v < oldest.v)) {
            oldest = report.oldest_snapshot;
        }
        if (report.wanted_watch != 0) {
            ctid_watch_request(engine_txns(node->engine), report.wanted_watch);
        }
        furthest = status->at[i].member.voter ? lsn_max(furthest, report.replayed) : furthest;
    }
    txn_set_follower_floor(engine_txns(node->engine), oldest);
    txn_set_followers_replayed(engine_txns(node->engine), furthest.v != 0 ? furthest : LSN_MAX);
}

/* ---- damage ---- */

void node_note_damage(ClusterNode *node)
{
    if (node->watch.damaged_since_us == 0) {
        node->watch.damaged_since_us = os_monotonic_us() | 1;
        log_line(node->log, LOG_WARNING,
                 "the data of this node are damaged: it copies them again once a majority of the voters is sound "
                 "without it");
    }
}

/* N5. The wait lets another node that has met damage at the same time be heard first. */
bool node_should_leave(ClusterNode *node)
{
    const int64_t since_us = node->watch.damaged_since_us;
    if (since_us == 0 || os_monotonic_us() - since_us < node_setting(node, SETTING_cluster_election_timeout)) {
        return false;
    }
    GroupHealth g;
    uint32_t voters = 0, sound = 0;
    cluster_node_health(node, &g);
    for (const MemberHealth *m = g.at; m < g.at + g.count; m++) {
        voters += m->is_voter;
        sound += m->is_voter && m->id != g.own.id && health_traits(m->fitness)->may_lead;
    }
    return 2 * sound > voters;
}

void node_watch_store(ClusterNode *node)
{
    const StoreHealth health = store_health(engine_store(node->engine));
    const uint64_t audit_failures = engine_audit_failures(node->engine);
    if (health.is_read_only || health.refused_for_space > node->watch.refused_for_space ||
        audit_failures > node->watch.audit_failures) {
        node->watch.cannot_write_until_us = os_monotonic_us() + CANNOT_WRITE_FOR_US;
    }
    node->watch.refused_for_space = health.refused_for_space;
    node->watch.audit_failures = audit_failures;
    if (health.damaged_reads > 0) {
        node_note_damage(node);
    }
}

/* ---- this node ---- */

static void measure_process(NodeWatch *w, int64_t elapsed_us)
{
    enum { PERMILLE = 1000 };
    const OsUsage usage = os_usage();
    const int64_t permille = (usage.cpu_us - w->cpu_us) * PERMILLE / (elapsed_us * w->report.processors);
    w->report.cpu_permille = (uint32_t)MIN(permille, PERMILLE);
    w->report.memory_bytes = usage.resident_bytes > 0 ? (uint64_t)usage.resident_bytes : 0;
    w->cpu_us = usage.cpu_us;
}

static void measure_load(ClusterNode *node, int64_t now_us)
{
    NodeWatch *w = &node->watch;
    if (vfs_free_bytes(node->vfs, NULL, &w->report.disk_free_bytes) != ST_OK) {
        w->report.disk_free_bytes = 0;
    }
    w->report.processors = 1;
    if (!sched_active()) { /* A simulated run must not depend on the real machine. */
        w->report.processors = node->engine != NULL ? engine_processors(node->engine) : os_cpu_count();
        measure_process(w, now_us > w->measured_us ? now_us - w->measured_us : 1);
    }
    w->measured_us = now_us;
}

static uint32_t own_flags(ClusterNode *node, const RaftState *state, int64_t now_us)
{
    const bool is_draining = node_is_further(node) ? replica_entry_shuns_lead(node->entry)
                                                   : node->manager != NULL && manager_is_draining(node->manager);
    uint32_t flags = 0;
    if (state->condition == RAFT_STALLED || now_us < node->watch.cannot_write_until_us) {
        flags |= NODE_CANNOT_WRITE;
    }
    if (is_draining || atomic_load(&node->stop) != STOP_NOT_ASKED) {
        flags |= NODE_IS_STOPPING;
    }
    if (node->watch.damaged_since_us != 0) {
        flags |= NODE_IS_DAMAGED;
    }
    if (keyring_current(entry_log_keyring(node->entry_log)) != 0) {
        flags |= NODE_IS_ENCRYPTED;
    }
    if (node_is_upgrading(node)) {
        flags |= NODE_IS_UPGRADING;
    }
    return flags;
}

/* The figures of the load change all the time, and can wait for the next heartbeat. */
static bool is_urgent(const NodeReport *a, const NodeReport *b)
{
    return a->phase != b->phase || a->flags != b->flags || a->format != b->format || a->sessions != b->sessions ||
           a->replayed.v != b->replayed.v || a->oldest_snapshot.v != b->oldest_snapshot.v ||
           a->wanted_watch != b->wanted_watch;
}

void node_report(ClusterNode *node)
{
    NodeWatch *w = &node->watch;
    NodeReport *report = &w->report;
    const int64_t now_us = os_monotonic_us();
    const NodeReport before = *report;
    RaftStatus status;
    raft_status(node->group, &status);
    report->phase = cluster_node_phase(node);
    const bool has_engine = report->phase >= NODE_FOLLOWING && report->phase <= NODE_LEADING;
    if (has_engine) {
        node_watch_store(node);
        heed_followers(node, &status);
    }
    if (report->processors == 0 || now_us - w->measured_us >= MEASURE_EVERY_US) {
        measure_load(node, now_us);
    }
    node_tend_format(node, &status);
    node_tend_seal(node);
    report->format = (uint16_t)node->format.stored;
    report->newest_format = CATALOG_FORMAT;
    report->flags = own_flags(node, &status.state, now_us);
    report->replayed = has_engine ? engine_replayed_lsn(node->engine) : LSN_NONE;
    report->oldest_snapshot =
        report->phase == NODE_FOLLOWING ? txn_oldest_snapshot(engine_txns(node->engine)) : TS_NONE;
    report->wanted_watch = report->phase == NODE_FOLLOWING ? ctid_watch_wanted(engine_txns(node->engine)) : 0;
    report->sessions = has_engine ? engine_session_count(node->engine) : 0;
    node_tend_departure(node, &status, report);
    (void)snprintf(report->version, sizeof report->version, "%s", RDB_VERSION);
    if (node->format.stored >= feature_format(FEATURE_ZONES) && !node_is_further(node)) {
        const Str zone = server_setting(node->settings, SETTING_cluster_zone).s;
        (void)snprintf(report->zone, sizeof report->zone, "%.*s", (int)zone.len, zone.p);
    }

    monitor_publish(node, report, has_engine && store_awaits_writes(engine_store(node->engine)),
                    is_urgent(&before, report));
    raft_allow_leases(node->group, server_setting(node->settings, SETTING_cluster_read_leases).i != 0 &&
                                       node->format.stored >= feature_format(FEATURE_LEASES));
    raft_allow_rest(node->group, node->format.stored >= feature_format(FEATURE_IDLE_GROUPS));
    w->published_us = now_us;
    node_tell_entry(node, &status);
}
