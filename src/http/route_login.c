/*
 * http/route_login.c: POST /login gives a token for credentials, and POST /logout revokes the bearer's token.
 */
#include <time.h>

#include "base/try.h"
#include "http/routes.h"

static Status log_in(HttpExchange *x)
{
    StrBuf *out = http_out(x);
    int64_t expires_s = 0;
    char expires_at[sizeof "2000-01-01T00:00:00Z"] = "";
    struct tm fields;
    TRY(http_login(x));
    strbuf_puts(out, "{\"token\":\"");
    TRY(login_create_token(http_task(x), http_client(x), http_principal(x), TOKEN_EXPIRES, out, http_error(x),
                           &expires_s));
    (void)strftime(expires_at, sizeof expires_at, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&(time_t){expires_s}, &fields));
    strbuf_printf(out, "\",\"expires_at\":\"%s\"}\n", expires_at);
    http_set_type(x, "application/json");
    return ST_OK;
}

static Status log_out(HttpExchange *x)
{
    TRY(http_login(x));
    if (!http_principal(x)->origin.by_token) {
        return http_refuse(x, 400, ST_INVALID_PARAMETER_VALUE, "/logout takes a Bearer token");
    }
    TRY(login_revoke_token(http_task(x), http_client(x), http_principal(x), http_error(x)));
    http_set_status(x, 204);
    return ST_OK;
}

enum { AT_TOKENS = ROUTE_NEEDS_LEADER | ROUTE_NEEDS_HOME };

const HttpRoute ROUTE_LOGIN = {.method = "POST", .path = "/login", .flags = AT_TOKENS, .step = log_in};
const HttpRoute ROUTE_LOGOUT = {.method = "POST", .path = "/logout", .flags = AT_TOKENS, .step = log_out};
