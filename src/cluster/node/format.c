/*
 * cluster/node/format.c: raising the format of a cluster once all its nodes run a program that has the new one.
 *
 * A replica takes two steps. It *stores* the format in rustdb.version, after which an earlier program can neither open the
 * directory nor connect to the node. If it leads, it then *upgrades* the catalog, which makes the format active in its group.
 *
 *   1. Home's leader stores the format when every member has reported that its program has it.
 *   2. Any replica stores the format that another member of its group reports as stored.
 *   3. Home's leader upgrades when every member reports the format as stored.
 *   4. A replica of a further group stores the format that is active in its node's replica of home. Its leader upgrades at once.
 *
 * Nothing else is stored, so any leader goes on from where the last one stood.
 *
 * It keeps N7 of the invariants in README.md.
 */
#include <inttypes.h>
#include <limits.h>

#include "base/minmax.h"
#include "base/try.h"
#include "catalog/upgrade/upgrade.h"
#include "cluster/node/node_int.h"
#include "maintenance/maintenance.h"
#include "storage/archive/history.h"
#include "cluster/node/report_format.h"
#include "session/engine/format.h"

/* ---- the directory ---- */

static void take_stored(ClusterNode *node, int format)
{
    PeerTerm terms[PEER_TERMS_MAX];
    node->format.stored = format;
    node->sealed_generation = UINT64_MAX;
    if (node->peers != NULL) {
        peers_set_terms(node->peers, terms, join_terms(format, terms));
    }
}

/* A file that is missing or damaged is left to the engine, or to the base copy. */
Status node_read_format(ClusterNode *node, Error *err)
{
    int format = 0;
    const Status st = directory_read_format(node->vfs, &node->budget, err, &format);
    if (st != ST_OK && st != ST_FILE_NOT_FOUND && st != ST_CORRUPTED) {
        return st;
    }
    err_clear(err);
    node->format.is_known = st == ST_OK;
    take_stored(node, MAX(format, CATALOG_FORMAT_OLDEST_ACTIVE));
    return ST_OK;
}

static void store(ClusterNode *node, int format)
{
    Error err;
    err_clear(&err);
    if (directory_write_format(node->vfs, format, &err) != ST_OK) {
        log_error(node->log, LOG_WARNING, &err, "raising the format of the data directory");
        node->format.retry_us = os_monotonic_us() + NODE_RETRY_US;
        return;
    }
    log_line(
        node->log, LOG_NOTICE,
        "upgrading data directory \"%s\" from format %d to %d; earlier versions of RustDB cannot open it afterwards",
        vfs_root(node->vfs), node->format.stored, format);
    take_stored(node, format);
}

/* ---- the other members ---- */

typedef struct Census {
    int lowest, highest; /* of the stored formats, this replica's included */
    uint64_t obstacle;   /* a member that is not known to run a program with this format; 0 = none */
    bool is_older;       /* it is known to run an earlier one */
} Census;

static Census take_census(ClusterNode *node, const RaftStatus *status)
{
    Census c = {.lowest = node->format.stored, .highest = node->format.stored};
    for (const RaftPeerStatus *peer = status->at; peer < status->at + status->count; peer++) {
        NodeReport last = {.format = CATALOG_FORMAT_OLDEST_ACTIVE}, recent;
        if (peer->member.id == cluster_node_id(node)) {
            continue;
        }
        const bool has_reported = node_report_decode(peer->report, peer->report_len, &last);
        c.lowest = MIN(last.format, c.lowest);
        c.highest = last.format > c.highest && last.format <= CATALOG_FORMAT ? last.format : c.highest;
        /* A program that has yet to open its engine may still fail to, and be replaced by the earlier one. */
        const bool is_able = node_recent_report(node, peer, 1, &recent) && recent.phase == NODE_FOLLOWING &&
                             recent.newest_format >= CATALOG_FORMAT;
        if (!is_able && c.obstacle == 0) {
            c.obstacle = peer->member.id;
            c.is_older = has_reported && last.newest_format < CATALOG_FORMAT;
        }
    }
    return c;
}

static void name_obstacle(ClusterNode *node, const Census *c)
{
    if (c->obstacle != node->format.waits_for) {
        log_line(node->log, LOG_INFO, "upgrade: the cluster keeps format %d while node %" PRIu64 " %s",
                 node->format.stored, c->obstacle, c->is_older ? "runs an earlier version" : "is not up");
        node->format.waits_for = c->obstacle;
    }
}

/* ---- the catalog ---- */

static void run_upgrader(void *arg)
{
    ClusterNode *node = arg;
    _Atomic uint32_t *intr = &node->format.upgrader_intr;
    for (int64_t pause_us = NODE_RETRY_US;; pause_us = 2 * pause_us < NODE_RETRY_US_MAX ? 2 * pause_us : pause_us) {
        Error err;
        err_clear(&err);
        const Status st = engine_upgrade(node->engine, intr, &err);
        node_wake(node);
        if (st == ST_OK) {
            engine_renew_keys(node->engine, intr);
        }
        if (atomic_load(intr) != 0 || !engine_needs_upgrade(node->engine) ||
            engine_state(node->engine, NULL) != ST_OK) {
            return;
        }
        if (st != ST_OK) {
            log_error(node->log, LOG_WARNING, &err, "upgrading the catalog");
        }
        os_park(intr, 0, pause_us);
    }
}

static void start_upgrader(ClusterNode *node)
{
    Error err;
    ASSERT(node->format.stored == CATALOG_FORMAT && node->format.upgrader == NULL); /* N7 */
    err_clear(&err);
    atomic_store(&node->format.upgrader_intr, 0);
    if (os_thread_start("upgrade", run_upgrader, node, &err, &node->format.upgrader) != ST_OK) {
        log_error(node->log, LOG_WARNING, &err, "upgrading the catalog");
        node->format.retry_us = os_monotonic_us() + NODE_RETRY_US;
    }
}

void node_stop_upgrading(ClusterNode *node)
{
    if (node->format.upgrader != NULL) {
        atomic_store(&node->format.upgrader_intr, INTR_TERMINATE);
        os_unpark(&node->format.upgrader_intr, UINT_MAX);
        os_thread_join(node->format.upgrader);
        node->format.upgrader = NULL;
    }
}

bool node_is_upgrading(const ClusterNode *node)
{
    const NodePhase phase = atomic_load(&node->phase);
    if (phase < NODE_FOLLOWING || phase > NODE_LEADING) { /* After a start, the engine waits for the first leader. */
        return node->format.is_known && node->format.stored < CATALOG_FORMAT;
    }
    return engine_active_format(node->engine) < CATALOG_FORMAT;
}

/* A failure is the engine's, which reports it elsewhere. */
static void follow_catalog(ClusterNode *node)
{
    Error err;
    err_clear(&err);
    if (engine_active_format(node->engine) < node->format.stored && engine_follow_format(node->engine, &err) != ST_OK) {
        log_error(node->log, LOG_DEBUG, &err, "reading the active format");
    }
}

/* ---- the whole ---- */

static int format_to_store(ClusterNode *node, const Census *census, bool leads)
{
    const int active = engine_active_format(node->engine);
    const int known = MAX(census->highest, active);
    if (node_is_further(node)) {
        return MAX(replica_entry_active_format(node->entry), known);
    }
    if (leads && known < CATALOG_FORMAT && census->obstacle != 0) {
        name_obstacle(node, census);
    }
    return leads && census->obstacle == 0 ? CATALOG_FORMAT : known;
}

void node_tend_format(ClusterNode *node, const RaftStatus *status)
{
    const NodePhase phase = cluster_node_phase(node);
    const bool leads = phase == NODE_LEADING && status->state.role == RAFT_LEADER;
    if ((phase != NODE_FOLLOWING && phase != NODE_LEADING) || os_monotonic_us() < node->format.retry_us) {
        return;
    }
    if (phase == NODE_FOLLOWING) {
        follow_catalog(node);
    }
    const int active = engine_active_format(node->engine);
    if (node->groups != NULL) {
        groups_note_format(node->groups, active);
        groups_note_history(node->groups, store_history(engine_store(node->engine)).v);
    }
    if (node->format.stored == CATALOG_FORMAT && !engine_needs_upgrade(node->engine)) {
        return;
    }
    const Census census = take_census(node, status);
    const int due = format_to_store(node, &census, leads);
    if (due > node->format.stored) {
        store(node, due);
    }
    const bool is_safe = active == CATALOG_FORMAT || node_is_further(node) || census.lowest == CATALOG_FORMAT; /* N7 */
    if (leads && node->format.stored == CATALOG_FORMAT && is_safe && node->format.upgrader == NULL &&
        engine_needs_upgrade(node->engine)) {
        start_upgrader(node);
    }
}
