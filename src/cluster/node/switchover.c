/*
 * cluster/node/switchover.c: handing the lead to another node on purpose.
 *
 * Writes pause from the moment that transactions are held until the target is promoted. So the target first catches up with
 * replay while writes go on, and the pause ends as soon as the running transactions have. Sessions that can move
 * leave during the pause, and their nodes take them to the next leader.
 */
#include <inttypes.h>

#include "base/try.h"
#include "cluster/node/node_int.h"
#include "cluster/route/route.h"
#include "session/cluster/carry.h"

enum {
    CATCH_UP_US_MAX = 5 * 1000 * 1000,
    CLOSE_ENOUGH_US = 3 * NODE_REPORT_EVERY_US, /* lag of replay, as far as reports show it */
    LOOK_EVERY_US = 2 * 1000,
    URGENT_DRAIN_US = 200 * 1000,
    DRAIN_SLICE_US = 50 * 1000, /* between two looks at interrupts */
};

static Status not_leading(ClusterNode *node, Error *err)
{
    return err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %" PRIu64 " is not the leader",
                   cluster_node_id(node));
}

static Status target_position(ClusterNode *node, uint64_t target, Error *err, Lsn *out_replayed)
{
    GroupHealth g;
    if (engine_state(node->engine, NULL) != ST_OK) {
        return not_leading(node, err);
    }
    cluster_node_health(node, &g);
    const MemberHealth *member = health_member(&g, target);
    if (member == NULL || !health_may_succeed(&g, member)) {
        const Status st =
            err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %" PRIu64 " cannot take the lead", target);
        err_detail(err, "The new leader must be a voter that is up, has recovered, and can write.");
        return st;
    }
    *out_replayed = member->report.replayed;
    return ST_OK;
}

static Status choose_target(ClusterNode *node, uint64_t named, Error *err, uint64_t *out_target)
{
    *out_target = named != 0 ? named : node_best_successor(node);
    return *out_target != 0 ? ST_OK
                            : err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "no other node can take the lead");
}

/*
 * Each round waits until the target has replayed what was durable when the round began. A short round means little lag.
 * Unless a target is `named`, each look chooses anew, because the best one may just have been cut off.
 */
static Status await_catch_up(Ctx *cx, ClusterNode *node, uint64_t named, uint64_t *out_target)
{
    const int64_t deadline_us = os_monotonic_us() + CATCH_UP_US_MAX;
    int64_t round_us = os_monotonic_us();
    Lsn goal = engine_replayed_lsn(node->engine);
    for (bool has_reached_one = false;; os_sleep_us(LOOK_EVERY_US)) {
        Lsn replayed = LSN_NONE;
        TRY(ctx_poll(cx));
        TRY(choose_target(node, named, cx->err, out_target));
        TRY(target_position(node, *out_target, cx->err, &replayed));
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
                                             "node %" PRIu64 " is too far behind to take the lead", *out_target);
        }
    }
}

typedef struct Switchover {
    ClusterNode *node;
    uint64_t target;
    SwitchoverKind kind;
} Switchover;

static int64_t drain_deadline_us(const Switchover *s)
{
    return os_monotonic_us() +
           (s->kind == SWITCHOVER_URGENT ? URGENT_DRAIN_US : node_setting(s->node, SETTING_cluster_drain_timeout));
}

static Status may_wait(Ctx *cx, const Switchover *s)
{
    return engine_state(s->node->engine, NULL) == ST_OK ? ctx_poll(cx) : not_leading(s->node, cx->err);
}

static Status refuse_long_transaction(Ctx *cx)
{
    return err_set(cx->err, ST_LOCK_NOT_AVAILABLE, "a transaction is open for longer than cluster_drain_timeout");
}

/*
 * An optional switchover first waits for the transactions that are open now. It holds new transactions back only if
 * these have ended in time.
 */
static Status outwait(Ctx *cx, const Switchover *s)
{
    const int64_t deadline_us = drain_deadline_us(s);
    engine_watch_transactions(s->node->engine);
    while (engine_has_watched_transactions(s->node->engine)) {
        TRY(os_monotonic_us() < deadline_us ? may_wait(cx, s) : refuse_long_transaction(cx));
        os_sleep_us(DRAIN_SLICE_US);
    }
    return ST_OK;
}

/* The replies to the last commits should leave before the engine is deposed, or their clients are told 08007. */
static Status drain(Ctx *cx, const Switchover *s)
{
    const int64_t deadline_us = drain_deadline_us(s);
    router_wake_sessions(cluster_node_router(s->node), false);
    while (engine_has_mobile_sessions(s->node->engine) && os_monotonic_us() < deadline_us) {
        TRY(may_wait(cx, s));
        os_sleep_us(LOOK_EVERY_US);
    }
    while (!engine_wait_drained(s->node->engine, DRAIN_SLICE_US)) {
        TRY(may_wait(cx, s));
        if (os_monotonic_us() >= deadline_us) {
            return s->kind == SWITCHOVER_OPTIONAL ? refuse_long_transaction(cx) : ST_OK;
        }
    }
    os_sleep_us(LOOK_EVERY_US);
    return ST_OK;
}

static Status drain_and_transfer(Ctx *cx, const Switchover *s, uint64_t target)
{
    Lsn replayed;
    TRY(drain(cx, s));
    TRY(target_position(s->node, target, cx->err, &replayed)); /* It may have failed meanwhile. */
    return raft_transfer(cx, s->node->group, target);
}

static Status hand_over(Ctx *cx, const Switchover *s)
{
    ClusterNode *node = s->node;
    uint64_t target = 0;
    TRY(choose_target(node, s->target, cx->err, &target));
    TRY(s->kind == SWITCHOVER_OPTIONAL ? outwait(cx, s) : ST_OK);
    TRY(await_catch_up(cx, node, s->target, &target));
    log_line(node->log, LOG_NOTICE, "handing the lead to node %" PRIu64, target);
    engine_hold_transactions(node->engine);
    const Status st = drain_and_transfer(cx, s, target);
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

static Status switch_over(void *arg, Ctx *cx, Engine *engine)
{
    const Switchover *s = arg;
    (void)engine;
    return s->target == cluster_node_id(s->node) ? ST_OK : hand_over(cx, s);
}

Status cluster_node_switchover(Ctx *cx, ClusterNode *node, uint64_t target, SwitchoverKind kind)
{
    return cluster_node_as_leader(cx, node, switch_over, &(Switchover){node, target, kind});
}
