/*
 * net/cluster/fence.c: see fence.h.
 */
#include "net/login_int.h"
#include "session/replica/reads.h"
#include "session/replica/replica.h"

enum {
    REPLAY_WAIT_US = 5 * 1000,  /* on the worker's thread; replay is mostly a moment behind the commit index */
    REPLAY_POLL_US = 10 * 1000, /* after that, without a thread */
};

/* ---- who waits for a round ---- */

/* Wakes those whose round has ended or whose time is up. */
static void wake_waiters(Server *s, uint64_t ticket, int64_t now_us)
{
    ClusterState *cluster = &s->cluster;
    size_t kept = 0;
    mutex_lock(&cluster->mutex);
    cluster->ended_ticket = ticket > cluster->ended_ticket ? ticket : cluster->ended_ticket;
    for (size_t i = 0; i < cluster->waiters.n; i++) {
        const FenceWaiter waiter = cluster->waiters.v[i];
        if (waiter.ticket <= ticket || waiter.until_us <= now_us) {
            connection_wake(s, waiter.key, SIGNAL_WAKE);
        } else {
            cluster->waiters.v[kept++] = waiter;
        }
    }
    cluster->waiters.n = kept;
    mutex_unlock(&cluster->mutex);
}

void server_round_ended(Server *s, uint64_t ticket)
{
    wake_waiters(s, ticket, 0);
}

/* The waiters of a stranded node stay in the list, because the node may have found a leader by their turn. */
void fences_expire(Server *s, int64_t now_us)
{
    ClusterState *cluster = &s->cluster;
    wake_waiters(s, 0, now_us);
    if (!cluster->ops->is_stranded(cluster->ops->arg)) {
        return;
    }
    mutex_lock(&cluster->mutex);
    for (size_t i = 0; i < cluster->waiters.n; i++) {
        connection_wake(s, cluster->waiters.v[i].key, SIGNAL_WAKE);
    }
    mutex_unlock(&cluster->mutex);
}

static Status await_round(Connection *c)
{
    ClusterState *cluster = &c->server->cluster;
    Fence *f = &c->fence;
    if (f->awaited == f->read.ticket) {
        return ST_WOULD_BLOCK;
    }
    mutex_lock(&cluster->mutex);
    const bool has_ended = f->read.ticket <= cluster->ended_ticket;
    const bool is_listed =
        !has_ended && VEC_PUSH(&cluster->waiters, ((FenceWaiter){connection_key(c), f->read.ticket, f->until_us}));
    mutex_unlock(&cluster->mutex);
    if (is_listed) {
        f->awaited = f->read.ticket;
    } else if (has_ended) {
        connection_wake(c->server, connection_key(c), SIGNAL_WAKE);
    } else {
        task_wake_at(c, os_monotonic_us() + REPLAY_POLL_US); /* no memory for the list */
    }
    return ST_WOULD_BLOCK;
}

/* ---- raising ---- */

void fence_raise(Connection *c, int64_t staleness_us)
{
    Fence *f = &c->fence;
    if (f->state == FENCE_FAILED) {
        return;
    }
    f->state = FENCE_UP;
    f->log_end = engine_is_follower(c->server->engine) ? (Lsn){UINT64_MAX} : wal_end(c->server->store);
    f->staleness_us = staleness_us;
    f->read = (ClusterRead){0};
    f->awaited = 0;
}

void fence_raise_for(Connection *c, const Session *session)
{
    Fence *f = &c->fence;
    const SessionReadState reads = session_read_state(session);
    if (f->state == FENCE_DOWN || outq_queued_bytes(&c->out) == 0) {
        f->n_ended = reads.n_ended;
    }
    f->session = session;
    f->guards_output = !engine_is_follower(c->server->engine);
    fence_raise(c, reads.staleness_us);
}

/* ---- passing ---- */

/* On the leader it is false only if the engine is deposed, and has not been told yet. */
static bool holds_commits(Connection *c, Lsn lsn, bool may_wait)
{
    Engine *engine = c->server->engine;
    if (may_wait && lsn_lt(engine_replayed_lsn(engine), lsn) && engine_is_follower(engine)) {
        Error ignored; /* a stopped engine deposes the server */
        Ctx cx;
        err_clear(&ignored);
        login_ctx(c, &ignored, &cx);
        (void)!engine_wait_replayed(&cx, engine, lsn, REPLAY_WAIT_US);
    }
    return lsn_le(lsn, engine_replayed_lsn(engine));
}

/* A commit in several groups may have been acknowledged while its part in this one is only prepared. */
static bool holds_parts(Connection *c, Lsn lsn, bool may_wait)
{
    Engine *engine = c->server->engine;
    Error ignored; /* as above */
    Ctx cx;
    if (!engine_is_follower(engine)) {
        return true;
    }
    err_clear(&ignored);
    login_ctx(c, &ignored, &cx);
    return engine_wait_parts(&cx, engine, lsn, c->fence.staleness_us, may_wait ? REPLAY_WAIT_US : 0) == ST_OK;
}

static Status refuse(Connection *c, Error *err)
{
    Fence *f = &c->fence;
    f->state = FENCE_FAILED;
    if (f->read.has_lsn && holds_commits(c, f->read.lsn, false) && !holds_parts(c, f->read.lsn, false)) {
        const Status st = err_set(err, ST_CANNOT_CONNECT_NOW, "this node waits for a transaction that is in doubt");
        err_hint(err, "Connect to the leader, or set cluster_max_staleness to read older data.");
        return st;
    }
    if (f->read.has_lsn) {
        return err_set(err, ST_CANNOT_CONNECT_NOW, "this node is too far behind the leader of the cluster");
    }
    const Status st = err_set(err, ST_CANNOT_CONNECT_NOW, "this node cannot reach a majority of the cluster");
    err_hint(err, "Connect to another node, or set cluster_max_staleness to read older data.");
    return st;
}

Status fence_pass(Connection *c, Error *err)
{
    const ServerCluster *ops = c->server->cluster.ops;
    Fence *f = &c->fence;
    if (f->state == FENCE_DOWN || f->state == FENCE_FAILED) {
        return f->state == FENCE_DOWN ? ST_OK : refuse(c, err);
    }
    if (f->state == FENCE_UP) {
        f->state = FENCE_ASKED;
        f->until_us = os_monotonic_us() + CLUSTER_PATIENCE_US;
    }
    const bool had_lsn = f->read.has_lsn;
    if ((had_lsn || ops->confirm(ops->arg, f->staleness_us, &f->read)) && holds_commits(c, f->read.lsn, !had_lsn) &&
        holds_parts(c, f->read.lsn, !had_lsn)) {
        f->state = FENCE_DOWN;
        return ST_OK;
    }
    const int64_t now_us = os_monotonic_us();
    if (now_us >= f->until_us || (!f->read.has_lsn && ops->is_stranded(ops->arg))) {
        return refuse(c, err);
    }
    if (f->read.has_lsn) {
        task_wake_at(c, now_us + REPLAY_POLL_US);
        return ST_WOULD_BLOCK;
    }
    return await_round(c);
}

Status fence_pass_with(Connection *c, Lsn gate, Error *err)
{
    Fence *f = &c->fence;
    if (f->state != FENCE_UP || lsn_le(gate, f->log_end)) {
        TRY(fence_pass(c, err));
    }
    if (!task_is_durable(c, gate)) {
        return ST_WOULD_BLOCK;
    }
    f->state = FENCE_DOWN;
    return ST_OK;
}

/* A transaction that has read nothing has nothing to prove, and one that has written proves it with its commit. */
static bool is_exempt(const Fence *f)
{
    if (f->state != FENCE_UP || f->session == NULL) {
        return false;
    }
    const SessionReadState reads = session_read_state(f->session);
    return reads.n_ended == f->n_ended && !reads.has_failed && (!reads.has_begun || reads.has_written);
}

bool fence_lets_out(Connection *c)
{
    const Fence *f = &c->fence;
    return f->state == FENCE_DOWN || is_exempt(f) || fence_pass_with(c, outq_last_gate(&c->out), NULL) == ST_OK;
}

/* ---- errors ---- */

Status fence_unknown_outcome(Error *err)
{
    const Status st = err_set(err, ST_TRANSACTION_RESOLUTION_UNKNOWN,
                              "the outcome of the request is unknown, because the node that served it was lost or "
                              "has lost the majority");
    err_hint(err, "Connect again, and find out whether the transaction has committed before you repeat it.");
    return st;
}

Status fence_lost_server(Error *err)
{
    return err_set(err, ST_ADMIN_SHUTDOWN, "terminating connection due to a failover");
}

Status fence_not_begun(Error *err)
{
    return err_set(err, ST_CANNOT_CONNECT_NOW, "the cluster is failing over");
}
