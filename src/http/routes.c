/*
 * http/routes.c: the table of routes, and which one a request gets.
 */
#include "http/routes.h"

#include "http/http_int.h"

/* One route for each path. */
static const HttpRoute *const ROUTES[] = {
    &ROUTE_QUERY,         &ROUTE_NEON,    &ROUTE_LOGIN,   &ROUTE_LOGOUT,    &ROUTE_HEALTH,
    &ROUTE_READY,         &ROUTE_METRICS, &ROUTE_OPENAPI, &ROUTE_WEBSOCKET, &ROUTE_CONSOLE,
    &ROUTE_CONSOLE_FILES, &ROUTE_CHANGES, &ROUTE_LIVE,    &ROUTE_IMPORT,
};

static bool has_prefix(Str text, Str prefix)
{
    return text.len >= prefix.len && memcmp(text.p, prefix.p, prefix.len) == 0;
}

static const HttpRoute *route_of(Str path)
{
    for (size_t i = 0; i < ARRAY_LEN(ROUTES); i++) {
        const Str pattern = str_from(ROUTES[i]->path);
        const bool is_prefix = pattern.p[pattern.len - 1] == '*';
        if (is_prefix ? has_prefix(path, (Str){pattern.p, pattern.len - 1}) : str_eq(path, pattern)) {
            return ROUTES[i];
        }
    }
    return NULL;
}

/* NULL unless the request is a call of gRPC. */
static const HttpRoute *grpc_route_of(const HttpExchange *x)
{
    const bool is_call = x->is_http2 && has_prefix(http_header(x, "content-type"), STR_LIT("application/grpc"));
    return is_call ? service_of(x->server)->options.grpc_route : NULL;
}

unsigned route_flags(HttpExchange *x)
{
    if (x->head.failed) {
        return 0;
    }
    const HttpRoute *route = grpc_route_of(x);
    route = route != NULL ? route : route_of(http_path(x));
    return route == NULL ? 0 : route->flags | (route->more_flags != NULL ? route->more_flags(x) : 0);
}

/* CORS: access_check has accepted the origin. */
static Status answer_preflight(HttpExchange *x)
{
    const Str asked = http_header(x, "access-control-request-headers");
    const Str method = str_from(route_of(http_path(x))->method);
    http_set_status(x, 204);
    http_add_header(x, "allow", method);
    http_add_header(x, "access-control-allow-methods", method);
    http_add_header(x, "access-control-max-age", STR_LIT("600"));
    if (asked.len > 0) {
        http_add_header(x, "access-control-allow-headers", asked);
    }
    return ST_OK;
}

static Status find_route(HttpExchange *x, const HttpRoute **out_route)
{
    static const HttpRoute preflight = {.method = "OPTIONS", .flags = ROUTE_IS_LOCAL, .step = answer_preflight};
    const Str path = http_path(x), asked = http_method(x);
    const Str method = str_eq(asked, STR_LIT("HEAD")) ? STR_LIT("GET") : asked;
    const HttpRoute *route = route_of(path);
    if (route == NULL) {
        const Status st =
            http_refuse(x, 404, ST_UNDEFINED_OBJECT, "route \"%.*s\" does not exist", (int)path.len, path.p);
        err_hint(&x->error, "GET /openapi.json describes the routes.");
        return st;
    }
    if (str_eq(method, STR_LIT("OPTIONS"))) {
        route = &preflight;
    }
    if (!str_eq(method, str_from(route->method))) {
        http_add_header(x, "allow", str_from(route->method));
        return http_refuse(x, 405, ST_PROTOCOL_VIOLATION, "route \"%.*s\" takes the method %s", (int)path.len, path.p,
                           route->method);
    }
    *out_route = route;
    return ST_OK;
}

static Status adopt(HttpExchange *x, const HttpRoute *route)
{
    ASSERT(route != NULL);
    x->state = arena_alloc0(&x->arena, route->state_bytes);
    if (x->state == NULL) {
        return ctx_nomem(&x->cx, route->state_bytes);
    }
    x->route = route;
    return ST_OK;
}

Status route_choose(HttpExchange *x)
{
    const HttpRoute *route = grpc_route_of(x);
    if (route != NULL) {
        TRY(adopt(x, route)); /* first, so that a refusal has the form of gRPC */
        return access_check(x, CLIENT_GRPC);
    }
    TRY(access_check(x, x->is_upgraded ? CLIENT_WEBSOCKET : CLIENT_HTTP));
    TRY(find_route(x, &route));
    return adopt(x, route);
}
