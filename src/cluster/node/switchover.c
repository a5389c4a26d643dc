/*
 * cluster/node/switchover.c: handing the lead to another node on purpose.
 *
 * Writes pause from the moment that transactions are held until the target is promoted. So all that may take long comes
 * first, while writes go on: the end of long transactions, a checkpoint, and the target's replay. Sessions that can move
 * leave during the pause, and their nodes take them to the next leader.
 */
#include <inttypes.h>

#include "base/minmax.h"
#include "base/try.h"
#include "cluster/node/node_int.h"
#include "cluster/route/route.h"
#include "session/cluster/carry.h"
#include "session/stats/transfer.h"
#include "storage/checkpoint.h"

enum {
    CATCH_UP_US_MAX = 5 * 1000 * 1000,
    CLOSE_ENOUGH_US = 3 * NODE_REPORT_EVERY_US, /* lag of replay, as far as reports show it */
    LOOK_EVERY_US = 2 * 1000,
    URGENT_DRAIN_US = 200 * 1000,
    DRAIN_SLICE_US = 50 * 1000, /* between two looks at interrupts */
    ROUNDS_MAX = 3,             /* of the preparation, and of the checkpoints in each */
    SHORT_WAIT_US = 200 * 1000, /* for open transactions; after a longer one the preparation is out of date */
    REDO_BYTES_MAX = 1 << 20,
    CHECKPOINTS_US_MAX = 30 * 1000 * 1000,
    /* Of the time that a stop may take. */
    PREPARED_PERCENT = 75,
    DRAINED_PERCENT = 85,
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
    Lsn checkpointed;            /* the end of the log before its last checkpoint; LSN_NONE before the first */
    int64_t checkpoints_left_us; /* of the time for all of them */
} Switchover;

/* A node that stops must hand over before its time is up. */
static int64_t deadline_after(const Switchover *s, int64_t wait_us, int stop_percent)
{
    const int64_t now_us = os_monotonic_us(), left_us = node_stop_deadline_us(s->node, stop_percent) - now_us;
    const int64_t allowed_us = MAX(left_us, URGENT_DRAIN_US);
    return now_us + MIN(wait_us, allowed_us);
}

static int64_t drain_timeout_us(const Switchover *s)
{
    return s->kind == SWITCHOVER_URGENT ? URGENT_DRAIN_US : node_setting(s->node, SETTING_cluster_drain_timeout);
}

static Status may_wait(Ctx *cx, const Switchover *s)
{
    return engine_state(s->node->engine, NULL) == ST_OK ? ctx_poll(cx) : not_leading(s->node, cx->err);
}

static Status refuse_long_transaction(Ctx *cx)
{
    return err_set(cx->err, ST_LOCK_NOT_AVAILABLE, "a transaction is open for longer than cluster_drain_timeout");
}

/* ---- before the pause ---- */

static Status end_long_transactions(Ctx *cx, const Switchover *s)
{
    uint64_t target = 0;
    Lsn replayed;
    if (s->kind == SWITCHOVER_OPTIONAL) {
        return refuse_long_transaction(cx);
    }
    TRY(choose_target(s->node, s->target, cx->err, &target));
    TRY(target_position(s->node, target, cx->err, &replayed));
    const uint32_t count = engine_end_watched_transactions(s->node->engine);
    log_line(s->node->log, LOG_WARNING, "ending %" PRIu32 " sessions whose transactions hold up the switchover", count);
    return ST_OK;
}

/* Waits for the transactions that are open now, and holds no new one back. */
static Status outwait(Ctx *cx, const Switchover *s, bool *out_was_long)
{
    const int64_t begin_us = os_monotonic_us(), deadline_us = deadline_after(s, drain_timeout_us(s), PREPARED_PERCENT);
    bool is_long = false;
    engine_watch_transactions(s->node->engine);
    while (engine_has_watched_transactions(s->node->engine)) {
        TRY(may_wait(cx, s));
        if (os_monotonic_us() >= deadline_us) {
            TRY(end_long_transactions(cx, s));
            break;
        }
        if (!is_long && os_monotonic_us() - begin_us >= SHORT_WAIT_US) {
            is_long = true;
            log_line(s->node->log, LOG_NOTICE, "waiting for open transactions before handing the lead over");
        }
        os_sleep_us(is_long ? DRAIN_SLICE_US : LOOK_EVERY_US);
    }
    *out_was_long = is_long;
    return ST_OK;
}

/*
 * This node's next engine recovers from the last checkpoint, while the node's clients wait. Each further checkpoint
 * writes only what has changed during the one before. A checkpoint that fails or is slow does not keep the lead here.
 */
static Status shorten_recovery(Ctx *cx, Switchover *s)
{
    Store *store = engine_store(s->node->engine);
    const int64_t deadline_us = deadline_after(s, s->checkpoints_left_us, PREPARED_PERCENT);
    for (unsigned i = 0; i < ROUNDS_MAX && wal_end(store).v - s->checkpointed.v > REDO_BYTES_MAX; i++) {
        s->checkpointed = wal_end(store);
        if (store_checkpoint_until(cx, store, deadline_us) != ST_OK) {
            err_clear(cx->err);
            break;
        }
    }
    s->checkpoints_left_us = deadline_us - os_monotonic_us();
    return may_wait(cx, s);
}

/* Under a steady stream of long transactions no round is short, and the pause lasts as long as they do. */
static Status prepare(Ctx *cx, Switchover *s, uint64_t *out_target)
{
    if (s->kind == SWITCHOVER_URGENT) {
        return await_catch_up(cx, s->node, s->target, out_target);
    }
    bool was_long = false;
    TRY(outwait(cx, s, &was_long));
    engine_save_last_logins(s->node->engine);
    for (unsigned round = 1;; round++) {
        TRY(shorten_recovery(cx, s));
        TRY(await_catch_up(cx, s->node, s->target, out_target));
        if (round == ROUNDS_MAX) {
            return ST_OK;
        }
        TRY(outwait(cx, s, &was_long));
        if (!was_long) {
            return ST_OK;
        }
    }
}

/* ---- the pause ---- */

/* The replies to the last commits should leave before the engine is deposed, or their clients are told 08007. */
static Status drain(Ctx *cx, const Switchover *s)
{
    const int64_t deadline_us = deadline_after(s, drain_timeout_us(s), DRAINED_PERCENT);
    router_wake_sessions(cluster_node_router(s->node), false);
    router_await_logins(cluster_node_router(s->node)); /* Their sessions then move like any other. */
    if (s->kind != SWITCHOVER_URGENT) {
        router_await_relayed_requests(cluster_node_router(s->node));
    }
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
    const bool has_sent = s->kind != SWITCHOVER_URGENT && node_statistics_send(cx, s->node, target);
    router_stop_accepting(cluster_node_router(s->node), atomic_load(&s->node->stop) != STOP_NOT_ASKED);
    const Status st = raft_transfer(cx, s->node->group, target);
    /* The engine can be deposed, and interrupt that wait, before the group has synced and published its new role. */
    const bool has_ended = st == ST_OK || engine_state(s->node->engine, NULL) != ST_OK;
    if (has_ended && !has_sent && s->kind != SWITCHOVER_URGENT) {
        engine_keep_statistics(s->node->engine);
    }
    return st;
}

static Status hand_over(Ctx *cx, Switchover *s)
{
    ClusterNode *node = s->node;
    uint64_t target = 0;
    TRY(choose_target(node, s->target, cx->err, &target));
    TRY(prepare(cx, s, &target));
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
    Switchover *s = arg;
    (void)engine;
    return s->target == cluster_node_id(s->node) ? ST_OK : hand_over(cx, s);
}

Status cluster_node_switchover(Ctx *cx, ClusterNode *node, uint64_t target, SwitchoverKind kind)
{
    Switchover s = {.node = node, .target = target, .kind = kind, .checkpoints_left_us = CHECKPOINTS_US_MAX};
    return cluster_node_as_leader(cx, node, switch_over, &s);
}
