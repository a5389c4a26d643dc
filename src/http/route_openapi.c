/*
 * http/route_openapi.c: GET /openapi.json, the description of the routes.
 */
#include "http/routes.h"

extern const Str OPENAPI_JSON; /* the build makes it of openapi.json */

static Status step(HttpExchange *x)
{
    http_set_type(x, "application/json");
    strbuf_append(http_out(x), OPENAPI_JSON.p, OPENAPI_JSON.len);
    return ST_OK;
}

const HttpRoute ROUTE_OPENAPI = {.method = "GET", .path = "/openapi.json", .flags = ROUTE_IS_LOCAL, .step = step};
