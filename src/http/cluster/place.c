/*
 * http/cluster/place.c: which node runs an exchange, and what it answers when that node is lost or deposed.
 */
#include "http/cluster/cluster.h"
#include "session/replica/replica.h"
#include "settings/value.h"

enum { HELD_POLL_US = 20 * 1000 };

unsigned cluster_route_flags(HttpExchange *x)
{
    return x->route->flags | (x->route->more_flags != NULL ? x->route->more_flags(x) : 0);
}

static Status read_route(HttpExchange *x, unsigned flags)
{
    const Str asked = http_header(x, "rustdb-cluster-route");
    SettingValue value = service_setting(x->server, SETTING_cluster_route);
    if (asked.p != NULL) {
        TRY(setting_read(&setting_defs[SETTING_cluster_route], asked, NULL, &x->error, &value));
    }
    if (asked.p != NULL && value.i == CLUSTER_ROUTE_ANY) {
        const Status st =
            err_set(&x->error, ST_FEATURE_NOT_SUPPORTED, "cluster_route \"any\" is not supported for HTTP and gRPC");
        err_hint(&x->error, "Leave the route out, or use PostgreSQL's protocol.");
        return st;
    }
    value.i = (flags & ROUTE_STAYS_HERE) != 0 ? CLUSTER_ROUTE_LOCAL : value.i;
    /* A request cannot ask for a node's role and try the next host, so `direct` leads to the leader. */
    const bool needs_leader =
        (flags & ROUTE_NEEDS_LEADER) != 0 || value.i == CLUSTER_ROUTE_ANY || value.i == CLUSTER_ROUTE_DIRECT;
    x->cluster_route = needs_leader ? CLUSTER_ROUTE_LEADER : (ClusterRoute)value.i;
    return ST_OK;
}

static Status find_node(HttpExchange *x, unsigned flags)
{
    TRY(read_route(x, flags));
    const RelayedClient client = {.client = x->client, .route = x->cluster_route, .protocol = CLIENT_HTTP};
    const UplinkOrder order = {.protocol = &HTTP1_PROTOCOL,
                               .client = &client,
                               .is_sticky = (flags & ROUTE_IS_STICKY) != 0,
                               .reuse = REUSE_AT_ONCE,
                               .since_us = x->task->since_us};
    TRY(uplink_find(x->task, &order, &x->error));
    return x->task->uplink != NULL ? relay_begin_exchange(x, &client) : ST_OK;
}

Status cluster_place(HttpExchange *x)
{
    const unsigned flags = cluster_route_flags(x);
    if ((flags & ROUTE_IS_LOCAL) != 0) {
        x->is_placed = true;
        return ST_OK;
    }
    if (server_is_draining(x->server)) {
        x->is_declined = true;
        return server_is_deposed(x->server) ? fence_not_begun(&x->error)
                                            : err_set(&x->error, ST_CANNOT_CONNECT_NOW, NULL);
    }
    if (x->task->fence.state == FENCE_DOWN) {
        TRY(x->is_from_peer ? ST_OK : find_node(x, flags));
        if (x->relay != NULL) {
            x->is_placed = true;
            return ST_OK;
        }
        fence_raise(x->task, 1000 * service_setting(x->server, SETTING_cluster_max_staleness).i);
    }
    /* A subscription never commits, and counts on its first output leaving at once. */
    if (x->task->fence.state != FENCE_UP || engine_is_follower(server_engine(x->server)) ||
        (flags & ROUTE_ENDLESS) != 0) {
        TRY(fence_pass(x->task, &x->error));
    }
    x->is_placed = x->is_fenced = true;
    return ST_OK;
}

Status cluster_admit(HttpExchange *x)
{
    Engine *engine = server_engine(x->server);
    if (x->had_session || x->has_begun || engine_is_follower(engine) || (cluster_route_flags(x) & ROUTE_ENDLESS) != 0) {
        return ST_OK;
    }
    x->is_declined = !engine_begin_series(engine);
    if (!x->is_declined) {
        return ST_OK;
    }
    if (x->is_from_peer || server_is_draining(x->server)) {
        x->is_fenced = false; /* The refusal shows no data. */
        return fence_not_begun(&x->error);
    }
    task_wake_at(x->task, os_monotonic_us() + HELD_POLL_US);
    return ST_WOULD_BLOCK;
}

void cluster_end_step(HttpExchange *x)
{
    Engine *engine = server_engine(x->server);
    ASSERT(!x->owes_answer);
    if (x->has_ended && x->had_session && !engine_is_follower(engine)) {
        x->owes_answer = true;
        engine_owe_answer(engine);
    }
    engine_end_series(engine);
}

void cluster_answer_unknown(HttpExchange *x)
{
    const unsigned flags = cluster_route_flags(x);
    err_clear(&x->error);
    x->error_status = 0;
    /* A subscription changes nothing, so its client is told to try again. */
    (void)((flags & ROUTE_ENDLESS) != 0 ? fence_not_begun(&x->error) : fence_unknown_outcome(&x->error));
    x->is_aborted = x->has_begun && (flags & ROUTE_GRPC) == 0;
    if (x->is_aborted) {
        return;
    }
    strbuf_done(&x->out);
    strbuf_init(&x->out, x->cx.budget);
    strbuf_reset(&x->trailers);
    if (x->route->fail != NULL) {
        x->route->fail(x);
    } else {
        http_answer_problem(x, http_error_status(x));
    }
}

bool cluster_overrules(HttpExchange *x, bool is_deliverable)
{
    const bool is_sound = is_deliverable && !x->is_aborted && x->error.status == ST_OK;
    if (x->task->fence.state != FENCE_FAILED && (is_sound || !server_is_deposed(x->server))) {
        return false;
    }
    cluster_answer_unknown(x);
    return true;
}
