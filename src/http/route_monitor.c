/*
 * http/route_monitor.c: GET /health, /ready and /metrics. While the engine opens, pgwire/waiting.c answers instead.
 */
#include "base/observe/metrics_text.h"
#include "base/try.h"
#include "http/cluster/cluster.h"
#include "http/http_int.h"
#include "http/routes.h"
#include "http/subscribe/subscription.h"
#include "monitor/monitor.h"
#include "os/net/cidr.h"
#include "session/replica/founding.h"
#include "session/stats/metrics.h"

static Status answer_ok(HttpExchange *x)
{
    http_set_type(x, "text/plain; charset=utf-8");
    strbuf_puts(http_out(x), "ok\n");
    return ST_OK;
}

static Status answer_health(HttpExchange *x)
{
    if (server_has_failed(http_server(x))) {
        return http_refuse(x, 503, ST_CANNOT_CONNECT_NOW, SERVER_FAILED_TEXT);
    }
    return answer_ok(x);
}

static Status answer_ready(HttpExchange *x)
{
    Server *server = http_server(x);
    if (server_is_draining(server) || engine_state(server_engine(server), NULL) != ST_OK) {
        return http_refuse(x, 503, ST_CANNOT_CONNECT_NOW, "the database system is shutting down");
    }
    if (engine_is_unconfirmed(server_engine(server))) {
        return http_refuse(x, 503, ST_CANNOT_CONNECT_NOW, UNCONFIRMED_TEXT);
    }
    Str role = {0};
    TRY(http_parameter(x, "role", &role));
    const bool wants_leader = str_eq(role, STR_LIT("leader")), wants_replica = str_eq(role, STR_LIT("replica"));
    if (role.p != NULL && !wants_leader && !wants_replica) {
        return err_set(http_error(x), ST_INVALID_PARAMETER_VALUE, "the parameter \"role\" must be leader or replica");
    }
    Str database = {0};
    uint32_t group = 0;
    TRY(http_parameter(x, "database", &database));
    TRY(owner_find(x, database, &group));
    const ClusterRoute route = wants_leader    ? CLUSTER_ROUTE_LEADER
                               : wants_replica ? CLUSTER_ROUTE_REPLICA
                                               : CLUSTER_ROUTE_LOCAL;
    const char *why_not = server_why_group_unready(server, group, route);
    if (why_not == NULL) {
        server_note_passed_probe(server, wants_leader && group == 0);
    }
    return why_not == NULL ? answer_ok(x) : http_refuse(x, 503, ST_CANNOT_CONNECT_NOW, "%s", why_not);
}

/* Reading the catalog may wait. A name that cannot be decoded needs no task, because it is refused. */
static unsigned flags_of_ready(HttpExchange *x)
{
    Str database = {0};
    if (server_cluster(http_server(x)) != NULL && http_parameter(x, "database", &database) != ST_OK) {
        err_clear(http_error(x));
    }
    return database.len == 0 ? ROUTE_IS_IMMEDIATE : 0;
}

/* It takes no session, so the metrics can be read while max_connections are in use. */
static Status admit_monitor(HttpExchange *x)
{
    const Str allowed = service_setting(http_server(x), SETTING_metrics_allow).s;
    if (http_may_trust(x) && cidr_list_has(allowed, &http_client(x)->peer)) {
        return ST_OK;
    }
    TRY(http_login(x));
    const Principal *who = http_principal(x);
    bool may = who->superuser;
    if (!may) {
        TRY(engine_may_monitor(http_ctx(x), server_engine(http_server(x)), str_from(who->user), &may));
    }
    if (!may) {
        const Status st = http_refuse(x, 403, ST_INSUFFICIENT_PRIVILEGE, "permission denied to read the metrics");
        err_hint(http_error(x), "They are for roles with the privileges of pg_monitor, and for metrics_allow.");
        return st;
    }
    return ST_OK;
}

static Status answer_metrics(HttpExchange *x)
{
    Server *server = http_server(x);
    Engine *engine = server_engine(server);
    StrBuf *out = http_out(x);
    TRY(admit_monitor(x));
    http_set_type(x, "text/plain; version=0.0.4; charset=utf-8");
    metrics_write_gauge(out, "rustdb_active_connections",
                        "Connections and requests that count against max_connections.", server_session_count(server));
    metrics_write_gauge(out, "rustdb_max_connections", "The setting max_connections.",
                        (double)engine_setting(engine, "max_connections"));
    subscriptions_write_metrics(server, out);
    server_write_route_metrics(server, out);
    return engine_write_metrics(http_ctx(x), engine, out);
}

enum { PROBE = ROUTE_IS_LOCAL | ROUTE_IS_PROBE, IMMEDIATE_PROBE = PROBE | ROUTE_IS_IMMEDIATE };

const HttpRoute ROUTE_HEALTH = {.method = "GET", .path = "/health", .flags = IMMEDIATE_PROBE, .step = answer_health};
const HttpRoute ROUTE_READY = {
    .method = "GET", .path = "/ready", .flags = PROBE, .more_flags = flags_of_ready, .step = answer_ready};
const HttpRoute ROUTE_METRICS = {.method = "GET", .path = "/metrics", .flags = PROBE, .step = answer_metrics};
