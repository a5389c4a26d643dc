/*
 * cluster/node/replica.c: the life of one log, and of the Raft group that runs on it.
 */
#include "base/try.h"
#include "cluster/node/node_int.h"
#include "storage/pool/damage.h"

static void on_raft_change(void *node, unsigned what)
{
    if ((what & ~(unsigned)RAFT_CHANGED_REPORT) != 0) {
        node_wake(node);
        monitor_wake(node);
    }
}

NodeStep node_check_group(ClusterNode *node)
{
    const RaftState state = raft_state(node->group);
    if (state.condition == RAFT_REMOVED) {
        node_note_removal(node);
    }
    if (atomic_load(&node->is_removed) || atomic_load(&node->stop) != STOP_NOT_ASKED) {
        return STEP_END;
    }
    if (founder_check(node, &node->failure) != ST_OK) {
        return STEP_END;
    }
    switch (state.condition) {
    case RAFT_NEEDS_BASE_COPY: node->copy_from = state.leader; return STEP_BASE_COPY;
    case RAFT_LOG_LOST: return STEP_REJOIN;
    case RAFT_FAILED: return STEP_REOPEN_LOG;
    default: return STEP_GO_ON;
    }
}

static Status open_replica(Ctx *cx, ClusterNode *node)
{
    TRY(node_read_format(node, cx->err)); /* A base copy brings the file along. */
    TRY(node_open_log(cx, node));
    node_tend_seal(node);
    TRY(node_write_mark(node, cluster_node_id(node), false, cx->err)); /* N4 */
    TRY(copy_source_open(&node->budget, node->log, node->peers, node->vfs, node->entry_log, cx->err,
                         &node->copy_source));
    const RaftOptions options = {.id = cluster_node_id(node),
                                 .log = node->entry_log,
                                 .peers = node->peers,
                                 .election_timeout_us = node_setting(node, SETTING_cluster_election_timeout),
                                 .log_retention_bytes = (uint64_t)node_setting(node, SETTING_cluster_log_retention),
                                 .budget = &node->budget,
                                 .logger = node->log,
                                 .changed = on_raft_change,
                                 .owner = node};
    node->members_index = UINT64_MAX;
    ASSERT(node->mark.id == options.id); /* N4 */
    TRY(raft_start(&options, cx->err, &node->group));
    TRY(monitor_start(node, cx->err));
    copy_source_resume(node->copy_source, NULL);
    return ST_OK;
}

static void close_replica(ClusterNode *node)
{
    monitor_stop(node);
    copy_source_close(node->copy_source);
    raft_free(node->group);
    entry_log_close(node->entry_log);
    node->copy_source = NULL;
    node->group = NULL;
    node->entry_log = NULL;
}

/* A leader that has handed over stays until the election is decided, which may take its vote. */
static void await_successor(ClusterNode *node)
{
    const int64_t until_us = os_monotonic_us() + node_setting(node, SETTING_cluster_election_timeout);
    for (;;) {
        const uint32_t seen = atomic_load(&node->events);
        const RaftState state = raft_state(node->group);
        if (state.depositions == 0 || state.leader != 0 || state.condition != RAFT_RUNNING ||
            os_monotonic_us() >= until_us) {
            return;
        }
        node_attend(node, seen);
    }
}

static NodeStep after_failed_open(ClusterNode *node, Status st, const Error *err)
{
    const bool is_lost = st == ST_LOG_LOST || st == ST_FILE_NOT_FOUND || status_is_damage(st);
    if (!is_lost && st != ST_DISK_FULL && !node->has_served) {
        return node_fail(node, err);
    }
    log_error(node->log, LOG_ERROR, err, "opening the log");
    return is_lost ? STEP_REJOIN : STEP_REOPEN_LOG;
}

static NodeStep run_engines(ClusterNode *node)
{
    Error err;
    NodeStep step = STEP_NEXT_ENGINE;
    node_remember_members(node);
    while (step == STEP_NEXT_ENGINE) {
        step = node_run_engine(node);
    }
    err_clear(&err);
    if ((step == STEP_REOPEN_LOG || step == STEP_REJOIN) && raft_failure(node->group, &err) != ST_OK) {
        log_error(node->log, LOG_ERROR, &err, "replicating the log");
    }
    if (step == STEP_END && atomic_load(&node->stop) == STOP_ORDERLY) {
        await_successor(node);
    }
    node_remember_members(node);
    return step;
}

NodeStep node_run_replica(ClusterNode *node)
{
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, &node->budget, NULL);
    node_set_phase(node, NODE_WAITING);
    const Status st = open_replica(&cx, node);
    const NodeStep step = st == ST_OK ? run_engines(node) : after_failed_open(node, st, &err);
    close_replica(node);
    return step;
}
