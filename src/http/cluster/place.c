/*
 * http/cluster/place.c: which node runs an exchange, and what it answers when that node is lost or deposed.
 */
#include "http/cluster/cluster.h"
#include "session/replica/replica.h"
#include "settings/value.h"

enum { HELD_POLL_US = 20 * 1000, KEPT_BYTES = 1 << 20 };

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

static int64_t seeking_since_us(const HttpExchange *x)
{
    return x->declined_us != 0 ? x->declined_us : x->task->since_us;
}

/* A database may move while a route reads the whole body, before it takes a session. */
static size_t kept_bytes_max(const HttpExchange *x)
{
    const size_t body_bytes_max = 1024 * (size_t)service_setting(x->server, SETTING_http_max_body).i;
    return x->may_move ? KEPT_BYTES + body_bytes_max : x->relay != NULL ? KEPT_BYTES : 0;
}

/* A relayed exchange ends with this server. So a switchover of home waits for it a little, and none begins meanwhile. */
static Status await_switchover(HttpExchange *x, unsigned flags)
{
    atomic_store(&x->task->traits, (flags & ROUTE_ENDLESS) == 0 ? CLIENT_AWAITS_GROUP : 0);
    if (!server_evicts(x->server)) {
        return ST_OK;
    }
    atomic_store(&x->task->traits, 0);
    task_wake_at(x->task, os_monotonic_us() + HELD_POLL_US);
    return ST_WOULD_BLOCK;
}

static Status find_node(HttpExchange *x, unsigned flags)
{
    const Str database = owner_database_of(x);
    uint32_t group = 0;
    atomic_store(&x->task->traits, 0);
    TRY(owner_find(x, database, &group));
    if (group != 0) {
        TRY(await_switchover(x, flags));
    }
    /* A placed database has no shards, so the only location of its tickets is its leader. */
    const bool is_at_handles = group != 0 && (flags & ROUTE_STAYS_HERE) != 0;
    TRY(read_route(x, is_at_handles ? flags | ROUTE_NEEDS_LEADER : flags));
    const RelayedClient client = {.client = x->client, .route = x->cluster_route, .protocol = CLIENT_HTTP};
    const UplinkOrder order = {.protocol = &HTTP1_PROTOCOL,
                               .client = &client,
                               .group = group,
                               .needs_group = group != 0,
                               .is_sticky = (flags & ROUTE_IS_STICKY) != 0,
                               .reuse = REUSE_AT_ONCE,
                               .since_us = seeking_since_us(x)};
    TRY(uplink_find(x->task, &order, &x->error));
    if (x->task->uplink != NULL) {
        TRY(relay_begin_exchange(x, &client));
    }
    x->may_move = database.len > 0;
    x->kept_max = kept_bytes_max(x);
    return ST_OK;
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
    if ((flags & ROUTE_ENDLESS) != 0) { /* A WebSocket is accepted before it has a session. */
        TRY(owner_check(x));
    }
    x->is_placed = x->is_fenced = true;
    return ST_OK;
}

bool cluster_rewind(HttpExchange *x)
{
    const int64_t now_us = os_monotonic_us();
    if (x->may_move && x->declined_us == 0) {
        x->declined_us = now_us;
    }
    if (x->has_begun || now_us >= seeking_since_us(x) + CLUSTER_PATIENCE_US || !request_rewind_body(x)) {
        return false;
    }
    x->is_placed = false;
    return true;
}

bool cluster_start_over(HttpExchange *x)
{
    if (!x->may_move || x->relay != NULL || x->had_session || server_is_draining(x->server) || !cluster_rewind(x)) {
        return false;
    }
    if (x->route->close != NULL) {
        x->route->close(x);
    }
    x->route = NULL;
    x->type = NULL;
    x->has_principal = x->is_declined = false;
    x->task->fence = (Fence){0};
    strbuf_reset(&x->headers);
    strbuf_reset(&x->out);
    err_clear(&x->error);
    task_wake_at(x->task, os_monotonic_us());
    return true;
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
