/*
 * cluster/node/engine_run.c: the life of one engine: recovery, following, promotion, leading, and closing.
 */
#include <inttypes.h>

#include "base/testing/planted.h"
#include "base/try.h"
#include "boot/boot.h"
#include "cluster/node/node_int.h"
#include "storage/pool/damage.h"
#include "storage/pool/health.h"
#include "txn/replay/replay.h"

enum {
    COMPLAIN_EVERY_US = 10 * 1000 * 1000,
    CATCH_UP_US = 2 * 1000 * 1000, /* for an elected node to replay the rest, if another has less to do */
    STABLE_US = 60 * 1000 * 1000,  /* after an engine has lasted so long, earlier failures no longer lengthen pauses */
};

typedef struct EngineRun {
    ClusterNode *node;
    uint64_t term;        /* in which the engine may write; 0 = it never could */
    uint64_t depositions; /* RaftState, at that time */
    uint64_t leader;      /* the last one that the server log has named */
    int64_t elected_us;   /* when the phase last became NODE_PROMOTING */
    int64_t next_hand_over_us;
    bool is_served;  /* the hook `ready` has succeeded */
    bool has_failed; /* for another reason than the loss of the lead */
} EngineRun;

static NodeStep check_node(ClusterNode *node)
{
    const NodeStep step = node_check_group(node);
    return step == STEP_GO_ON && node_should_leave(node) ? STEP_REJOIN : step;
}

/* ---- before the engine ---- */

static void on_read_ended(void *node, RaftRead read)
{
    (void)read;
    node_wake(node);
}

/* N1. *out_end covers every page on this node's disk, because only committed changes are written. */
static NodeStep await_read_index(ClusterNode *node, Lsn *out_end)
{
    int64_t complain_us = os_monotonic_us() + COMPLAIN_EVERY_US;
    NodeStep step = STEP_GO_ON;
    raft_read_listen(node->group, on_read_ended, node);
    const RaftTicket ticket = raft_read_request(node->group);
    for (;;) {
        const uint32_t seen = atomic_load(&node->events);
        step = check_node(node);
        if (step != STEP_GO_ON || raft_read_confirmed(node->group) >= ticket) {
            break;
        }
        if (os_monotonic_us() >= complain_us) {
            complain_us += COMPLAIN_EVERY_US;
            log_line(node->log, LOG_WARNING, "%s",
                     raft_state(node->group).leader == 0
                         ? "there is no leader: waiting for a majority of the cluster's voters"
                         : "waiting for the log from the leader");
        }
        node_attend(node, seen);
    }
    raft_read_listen(node->group, NULL, NULL);
    *out_end = raft_read_last(node->group).lsn;
    return step;
}

/* The node goes on voting during the pause. If it is elected, it resigns in favour of a node that has an engine. */
static NodeStep pause_after_failure(ClusterNode *node)
{
    const int64_t until_us = os_monotonic_us() + node_next_pause_us(node);
    for (;;) {
        const uint32_t seen = atomic_load(&node->events);
        const NodeStep step = check_node(node);
        if (step != STEP_GO_ON || os_monotonic_us() >= until_us) {
            return step != STEP_GO_ON ? step : STEP_NEXT_ENGINE;
        }
        const RaftState state = raft_state(node->group);
        if (state.role == RAFT_LEADER && node_best_successor(node) != 0) {
            raft_resign(node->group, state.term);
        }
        node_attend(node, seen);
    }
}

/* ---- opening and closing ---- */

static Status open_engine(EngineRun *t, Lsn recover_to, Error *err)
{
    ClusterNode *node = t->node;
    const NodeHooks *hooks = &node->options.hooks;
    EngineOptions options = node->options.engine;
    options.vfs = node->vfs;
    options.must_exist = true;
    options.entry_log = node->entry_log;
    options.recover_to = recover_to;
    options.cluster = &node->table;
    options.links = node->entry != NULL ? replica_entry_links(node->entry) : options.links;
    node_fill_table(node);
    node->watch.refused_for_space = node->watch.audit_failures = 0;
    TRY(node_is_further(node) ? ST_OK : manager_new(node, &node->table, err, &node->manager));
    TRY(router_new(node, &node->table, err, &node->router));
    ASSERT(node->engine == NULL); /* N1 */
    TRY(engine_open(&options, err, &node->engine));
    copy_source_resume(node->copy_source, engine_store(node->engine));
    router_start(node->router, node->engine);
    node_statistics_open(node);
    TRY(node_take_configuration(node, err));
    TRY(node->manager != NULL ? manager_start(node->manager, node->engine, err) : ST_OK);
    TRY(hooks->ready != NULL ? hooks->ready(hooks->arg, node->engine, err) : ST_OK);
    t->is_served = node->has_served = true;
    node->has_untried_copy = false;
    atomic_store(&node->keeps_failing, false);
    return ST_OK;
}

static void await_switchover(ClusterNode *node)
{
    mutex_lock(&node->mutex);
    while (node->is_switching) {
        cond_wait(&node->switched, &node->mutex);
    }
    mutex_unlock(&node->mutex);
}

/* Also of one that is half open. */
static void close_engine(EngineRun *t, NodeClosing how)
{
    ClusterNode *node = t->node;
    const NodeHooks *hooks = &node->options.hooks;
    Engine *engine = node->engine;
    if (engine != NULL && how == NODE_CLOSING_ABORT) {
        engine_depose(engine,
                      t->term != 0 ? "this node is no longer the leader" : "this node leaves its role as a follower");
        if (t->term != 0) {
            raft_resign(node->group, t->term); /* N2 */
        }
    }
    node_set_phase(node, NODE_WAITING);
    if (t->is_served && hooks->closing != NULL) {
        hooks->closing(hooks->arg, engine, how);
    }
    node_stop_upgrading(node);
    node_statistics_close(node);
    replica_entry_close_channels(node->peers);
    manager_stop(node->manager);
    if (node->router != NULL) {
        router_stop(node->router);
    }
    await_switchover(node);
    copy_source_pause(node->copy_source);
    if (engine != NULL) {
        node_watch_store(node);
        engine_close(engine, how == NODE_CLOSING_STOP && engine_state(engine, NULL) == ST_OK);
    }
    if (node->entry != NULL) {
        replica_entry_set_term(node->entry, 0);
    }
    manager_free(node->manager);
    router_free(node->router);
    node->engine = NULL;
    node->manager = NULL;
    node->router = NULL;
}

/* ---- following ---- */

static bool is_deposed(const EngineRun *t)
{
    return t->term != 0 && raft_state(t->node->group).depositions != t->depositions;
}

static bool follower_has_failed(EngineRun *t)
{
    Engine *engine = t->node->engine;
    t->has_failed = engine_state(engine, NULL) != ST_OK || store_health(engine_store(engine)).is_read_only;
    return t->has_failed;
}

/* N8. Nobody can write until an elected node has replayed its log, so readers must not hold that up. */
static void set_promoting(EngineRun *t, bool promotes)
{
    if (promotes && cluster_node_phase(t->node) != NODE_PROMOTING) {
        t->elected_us = os_monotonic_us();
    }
    txn_hurry_replay(engine_txns(t->node->engine), promotes && !PLANTED("promotion_waits_for_readers"));
    node_set_phase(t->node, promotes ? NODE_PROMOTING : NODE_FOLLOWING);
}

static void resign_if_behind(EngineRun *t)
{
    GroupHealth g;
    node_report(t->node);
    cluster_node_health(t->node, &g);
    if (os_monotonic_us() - t->elected_us >= CATCH_UP_US && health_should_yield(&g)) {
        node_resign(t->node, &g);
    }
}

/* Leaves t->term 0 if the node is not to lead yet, or no longer. */
static Status promote(EngineRun *t, const RaftState *state, Error *err)
{
    ClusterNode *node = t->node;
    Ctx cx;
    ASSERT(t->term == 0 && state->established); /* N2 */
    node_context(node, err, &cx);
    set_promoting(t, true);
    const Status st = engine_wait_replayed(&cx, node->engine, state->committed, NODE_REPORT_EVERY_US);
    if (st != ST_OK) {
        resign_if_behind(t);
        return ST_OK; /* The caller looks at the stop and at the engine, and comes again. */
    }
    if (!raft_allow_writes(node->group, state->term)) {
        raft_resign(node->group, state->term); /* N2 */
        os_sleep_us(NODE_REPORT_EVERY_US);
        return ST_OK;
    }
    t->term = state->term;
    t->depositions = state->depositions;
    node_statistics_inherit(node, t->term);
    if (node->entry != NULL) {
        replica_entry_set_term(node->entry, t->term);
    }
    return engine_promote(node->engine, state->committed, err);
}

static void name_leader(EngineRun *t, const RaftState *state)
{
    if (state->leader != t->leader && state->leader != 0 && state->role != RAFT_LEADER) {
        log_line(t->node->log, LOG_NOTICE, "following node %" PRIu64 " in term %" PRIu64, state->leader, state->term);
    }
    t->leader = state->leader;
}

/* STEP_GO_ON: the engine is promoted. */
static NodeStep follow(EngineRun *t)
{
    ClusterNode *node = t->node;
    Error err;
    while (t->term == 0) {
        const uint32_t seen = atomic_load(&node->events);
        const NodeStep step = check_node(node);
        if (step != STEP_GO_ON || follower_has_failed(t)) {
            return step != STEP_GO_ON ? step : STEP_NEXT_ENGINE;
        }
        const RaftState state = raft_state(node->group);
        name_leader(t, &state);
        err_clear(&err);
        if (!state.established) {
            set_promoting(t, false);
            probe_reads(node);
            node_attend(node, seen);
        } else if (promote(t, &state, &err) != ST_OK) {
            log_error(node->log, LOG_ERROR, &err, "taking the lead");
            t->has_failed = !is_deposed(t);
            return STEP_NEXT_ENGINE;
        }
    }
    return STEP_GO_ON;
}

/* ---- leading ---- */

/* A request to stop the node does not interrupt the hand-over, because the stop may be the reason for it. */
static void try_hand_over(EngineRun *t, SwitchoverKind kind, const char *reason)
{
    ClusterNode *node = t->node;
    Error err;
    Ctx cx;
    if (node_best_successor(node) == 0) {
        return;
    }
    log_line(node->log, LOG_NOTICE, "giving up the lead: %s", reason);
    err_clear(&err);
    ctx_init(&cx, &err, &node->budget, NULL);
    node_report(node);
    if (cluster_node_switchover(&cx, node, 0, kind) != ST_OK) {
        log_error(node->log, LOG_WARNING, &err, "handing the lead over");
    }
    t->next_hand_over_us = os_monotonic_us() + NODE_RETRY_US;
}

/* The monitor resigns if this takes too long, and at once if the disk hangs. */
static void hand_over_if_unfit(EngineRun *t)
{
    GroupHealth g;
    cluster_node_health(t->node, &g);
    if (os_monotonic_us() >= t->next_hand_over_us && health_should_yield(&g) && g.own.health != HEALTH_DISK_HANGS) {
        try_hand_over(t, SWITCHOVER_URGENT, health_traits(g.own.health)->name);
    }
}

/* Stops an engine whose data file has failed, if no voter can take over. It would lead on, and refuse every write. */
static void stop_if_unwritable(EngineRun *t)
{
    GroupHealth g;
    if (!store_health(engine_store(t->node->engine)).has_io_error) {
        return;
    }
    cluster_node_health(t->node, &g);
    if (health_best_successor(&g) == NULL) {
        engine_depose(t->node->engine, "its data file cannot be written");
    }
}

static NodeStep lead(EngineRun *t)
{
    ClusterNode *node = t->node;
    const NodeHooks *hooks = &node->options.hooks;
    const int64_t begin_us = os_monotonic_us();
    if (node->entry != NULL) {
        replica_entry_open_channels(node->entry, node->peers, node->engine);
    }
    node_set_phase(node, NODE_LEADING);
    log_line(node->log, LOG_NOTICE, "leading in term %" PRIu64, t->term);
    if (hooks->promoted != NULL) {
        hooks->promoted(hooks->arg, node->engine, t->term);
    }
    for (;;) {
        const uint32_t seen = atomic_load(&node->events);
        const NodeStep step = check_node(node);
        if (step == STEP_END && atomic_load(&node->stop) == STOP_ORDERLY) {
            await_switchover(node);
            try_hand_over(t, SWITCHOVER_PLANNED, "this node stops");
        } else if (step == STEP_REJOIN && raft_state(node->group).established) {
            try_hand_over(t, SWITCHOVER_URGENT, "its data are damaged");
        }
        if (step != STEP_GO_ON) {
            return step;
        }
        stop_if_unwritable(t);
        if (is_deposed(t) || engine_state(node->engine, NULL) != ST_OK) {
            /* Raft stops the engine before it announces the end of the term, so only a short term counts as a failure. */
            const bool hands_over = raft_state(node->group).transferee != 0;
            t->has_failed = !hands_over && !is_deposed(t) && os_monotonic_us() - begin_us < NODE_RETRY_US;
            return STEP_NEXT_ENGINE;
        }
        hand_over_if_unfit(t);
        node_attend(node, seen);
    }
}

/* ---- the whole ---- */

static bool is_only_member(ClusterNode *node)
{
    RaftMembers members;
    raft_members(node->group, &members);
    return members.count == 1;
}

/* A missing key file or certificate is no damage. Nor is a failure after the engine has opened. */
static bool shows_damage(ClusterNode *node, Status st)
{
    static const char *const needed[] = {"data", "catalog.root", "rustdb.version"};
    bool is_whole = true;
    for (size_t i = 0; st == ST_FILE_NOT_FOUND && is_whole && i < ARRAY_LEN(needed); i++) {
        if (vfs_exists(node->vfs, needed[i], NULL, &is_whole) != ST_OK) {
            return false;
        }
    }
    return node->engine == NULL && (status_is_damage(st) || !is_whole);
}

/* What an operator must mend ends a node that is starting, as it ends a single server. N6. */
static NodeStep after_failed_open(ClusterNode *node, Status st, const Error *err)
{
    if (st == ST_RETRY) { /* node_take_configuration */
        return STEP_NEXT_ENGINE;
    }
    const bool is_damage = shows_damage(node, st);
    const bool is_incurable = is_damage && (is_only_member(node) || node->has_untried_copy);
    const bool may_pass = st == ST_DISK_FULL || st == ST_IO_ERROR || st == ST_CRASH_SHUTDOWN || st == ST_LOG_LOST;
    if (is_incurable || (!is_damage && !may_pass && !node->has_served)) {
        return node_fail(node, err);
    }
    log_error(node->log, LOG_ERROR, err, "opening the database");
    if (is_damage) {
        node_note_damage(node);
    }
    return st == ST_LOG_LOST ? STEP_REJOIN : STEP_NEXT_ENGINE;
}

static NodeStep serve(EngineRun *t)
{
    const int64_t begin_us = os_monotonic_us();
    NodeStep step = follow(t);
    step = step == STEP_GO_ON ? lead(t) : step;
    if (os_monotonic_us() - begin_us >= STABLE_US) {
        t->node->retry_us = 0;
    }
    return step;
}

NodeStep node_run_engine(ClusterNode *node)
{
    EngineRun t = {.node = node};
    Error err;
    Lsn recover_to = LSN_NONE;
    node_set_phase(node, NODE_WAITING);
    node_await_configuration(node);
    NodeStep step = await_read_index(node, &recover_to);
    if (step != STEP_GO_ON) {
        return step;
    }
    copy_source_pause(node->copy_source);
    node_set_phase(node, NODE_RECOVERING);
    err_clear(&err);
    const Status st = open_engine(&t, recover_to, &err);
    step = st == ST_OK ? serve(&t) : after_failed_open(node, st, &err);
    if (step == STEP_END && atomic_load(&node->stop) == STOP_AT_ONCE) {
        raft_stop(node->group);
    }
    const bool is_clean = st == ST_OK && step == STEP_END && atomic_load(&node->stop) == STOP_ORDERLY &&
                          !is_deposed(&t) && raft_state(node->group).condition == RAFT_RUNNING &&
                          engine_state(node->engine, NULL) == ST_OK;
    if (t.term != 0 && !is_clean) {
        log_line(node->log, LOG_NOTICE, "no longer leading: term %" PRIu64 " has ended", t.term);
    }
    close_engine(&t, is_clean ? NODE_CLOSING_STOP : NODE_CLOSING_ABORT);
    if (step != STEP_NEXT_ENGINE) {
        return step;
    }
    copy_source_resume(node->copy_source, NULL);
    return st != ST_OK || t.has_failed ? pause_after_failure(node) : step;
}
