/*
 * cluster/node/switchover.c: handing the lead to another node on purpose.
 *
 * Writes pause from the moment that transactions are held until the target is promoted. So the target first catches up with
 * replay while writes go on, and running transactions get only a moment. One that takes longer is rolled back.
 */
#include <inttypes.h>

#include "base/try.h"
#include "cluster/node/node_int.h"

enum {
    CATCH_UP_US_MAX = 5 * 1000 * 1000,
    CLOSE_ENOUGH_US = 3 * NODE_REPORT_EVERY_US, /* lag of replay, as far as reports show it */
    LOOK_EVERY_US = 2 * 1000,
    DRAIN_US = 200 * 1000,
};

static Status not_leading(ClusterNode *node, Error *err)
{
    return err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %" PRIu64 " is not the leader",
                   cluster_node_id(node));
}

static Status target_position(ClusterNode *node, uint64_t target, Error *err, Lsn *out_replayed)
{
    RaftPeerStatus peer;
    NodeReport report;
    if (engine_state(node->engine, NULL) != ST_OK) {
        return not_leading(node, err);
    }
    if (!raft_peer_status(node->group, target, &peer) || !node_may_succeed(node, &peer, &report)) {
        const Status st =
            err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %" PRIu64 " cannot take the lead", target);
        err_detail(err, "The new leader must be a voter that is up, has recovered, and can write.");
        return st;
    }
    *out_replayed = report.replayed;
    return ST_OK;
}

/* Each round waits until the target has replayed what was durable when the round began. A short round means little lag. */
static Status await_catch_up(Ctx *cx, ClusterNode *node, uint64_t target)
{
    const int64_t deadline_us = os_monotonic_us() + CATCH_UP_US_MAX;
    int64_t round_us = os_monotonic_us();
    Lsn goal = engine_replayed_lsn(node->engine);
    for (bool has_reached_one = false;; os_sleep_us(LOOK_EVERY_US)) {
        Lsn replayed = LSN_NONE;
        TRY(ctx_poll(cx));
        TRY(target_position(node, target, cx->err, &replayed));
        const int64_t now_us = os_monotonic_us();
        if (lsn_le(goal, replayed)) {
            if (now_us - round_us <= CLOSE_ENOUGH_US) {
                return ST_OK;
            }
            has_reached_one = true;
            round_us = now_us;
            goal = engine_replayed_lsn(node->engine);
        }
        if (now_us >= deadline_us) {
            return has_reached_one ? ST_OK
                                   : err_set(cx->err, ST_QUERY_CANCELED,
                                             "node %" PRIu64 " is too far behind to take the lead", target);
        }
    }
}

/* The replies to the last commits should leave before the engine is deposed, or their clients are told 08007. */
static void drain(Engine *engine)
{
    const int64_t deadline_us = os_monotonic_us() + DRAIN_US;
    Store *store = engine_store(engine);
    if (!engine_wait_drained(engine, DRAIN_US)) {
        return;
    }
    const Lsn end = wal_end(store);
    wal_request(store, end);
    for (bool is_durable = false; !is_durable && os_monotonic_us() < deadline_us; os_sleep_us(LOOK_EVERY_US)) {
        is_durable = lsn_le(end, wal_durable(store));
    }
}

static Status hand_over(Ctx *cx, ClusterNode *node, uint64_t target)
{
    target = target != 0 ? target : node_best_successor(node);
    if (target == 0) {
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "no other node can take the lead");
    }
    TRY(await_catch_up(cx, node, target));
    log_line(node->log, LOG_NOTICE, "handing the lead to node %" PRIu64, target);
    engine_hold_transactions(node->engine);
    drain(node->engine);
    const Status st = raft_transfer(cx, node->group, target);
    if (st != ST_OK) {
        engine_resume_transactions(node->engine);
    }
    return st;
}

Status cluster_node_as_leader(Ctx *cx, ClusterNode *node, LeaderWork *work, void *arg)
{
    mutex_lock(&node->mutex);
    const bool leads = cluster_node_phase(node) == NODE_LEADING, was_switching = node->is_switching;
    node->is_switching |= leads;
    mutex_unlock(&node->mutex);
    if (!leads) {
        return not_leading(node, cx->err);
    }
    if (was_switching) {
        return err_set(cx->err, ST_OBJECT_IN_USE, "another switchover is under way");
    }
    const Status st = work(arg, cx, node->engine);
    mutex_lock(&node->mutex);
    node->is_switching = false;
    cond_broadcast(&node->switched);
    mutex_unlock(&node->mutex);
    return st;
}

typedef struct Switchover {
    ClusterNode *node;
    uint64_t target;
} Switchover;

static Status switch_over(void *arg, Ctx *cx, Engine *engine)
{
    const Switchover *s = arg;
    (void)engine;
    return s->target == cluster_node_id(s->node) ? ST_OK : hand_over(cx, s->node, s->target);
}

Status cluster_node_switchover(Ctx *cx, ClusterNode *node, uint64_t target)
{
    return cluster_node_as_leader(cx, node, switch_over, &(Switchover){node, target});
}
