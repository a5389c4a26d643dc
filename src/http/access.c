/*
 * http/access.c: which requests are served, and as whom.
 *
 * A browser sends requests to any address for any page, so a server that trusts loopback must tell its own user from a
 * page that the user has open:
 *  A1  A request whose Origin is neither the server's nor in http_allowed_origins is refused before anything else.
 *  A2  `trust` needs a Host that no DNS answer can point here, no foreign Origin, and no sign of a proxy.
 */
#include "auth/base64.h"
#include "http/http_int.h"
#include "settings/value.h"

/* ---- origins ---- */

static bool strip_prefix(Str *io_text, Str prefix)
{
    if (io_text->len < prefix.len || !str_eq_ascii_nocase((Str){io_text->p, prefix.len}, prefix)) {
        return false;
    }
    *io_text = (Str){io_text->p + prefix.len, io_text->len - prefix.len};
    return true;
}

/* Behind a proxy that ends TLS, the server's own pages have an https origin on a connection in clear. */
static bool is_own_origin(const HttpExchange *x, Str origin)
{
    const bool has_scheme = strip_prefix(&origin, STR_LIT("https://")) ||
                            (!x->client.encrypted && strip_prefix(&origin, STR_LIT("http://")));
    return has_scheme && origin.len > 0 && str_eq_ascii_nocase(origin, request_host(x));
}

static Status check_origin(HttpExchange *x)
{
    const Str origin = http_header(x, "origin");
    if (origin.p == NULL || is_own_origin(x, origin)) {
        return ST_OK;
    }
    if (origin.len == 0 || str_eq_ascii_nocase(origin, STR_LIT("null")) ||
        !setting_list_has(service_setting(x->server, SETTING_http_allowed_origins).s, origin)) {
        const Status st = http_refuse(x, 403, ST_INSUFFICIENT_PRIVILEGE,
                                      "requests from origin \"%.*s\" are not allowed", (int)origin.len, origin.p);
        err_hint(&x->error, "The setting http_allowed_origins lists the origins that are.");
        return st;
    }
    http_add_header(x, "access-control-allow-origin", origin);
    http_add_header(x, "access-control-expose-headers", STR_LIT("rustdb-notice"));
    http_add_header(x, "vary", STR_LIT("origin"));
    return ST_OK;
}

static bool is_localhost_or_address(Str host)
{
    char text[SOCKET_ADDR_TEXT_BYTES];
    NetAddr address;
    Str name = {0};
    const bool is_bracketed = strip_prefix(&host, STR_LIT("["));
    if (!list_next(&host, is_bracketed ? ']' : ':', &name) || name.len >= sizeof text) {
        return false;
    }
    memcpy(text, name.p, name.len);
    text[name.len] = '\0';
    return str_eq_ascii_nocase(name, STR_LIT("localhost")) || net_addr_parse(text, &address);
}

/* Fields that gateways, balancers and tunnels add. A last '-' stands for any rest. */
static bool is_mark_of_proxy(Str name)
{
    static const char *const marks[] = {"cdn-loop",     "cf-connecting-ip", "forwarded", "true-client-ip",
                                        "via",          "x-client-ip",      "x-envoy-",  "x-forwarded",
                                        "x-forwarded-", "x-original-",      "x-real-ip"};
    for (size_t i = 0; i < ARRAY_LEN(marks) && name.len > 0; i++) {
        if ((name.p[0] | 0x20) == marks[i][0]) {
            const Str mark = str_from(marks[i]);
            Str rest = name;
            if (strip_prefix(&rest, mark) && (rest.len == 0 || mark.p[mark.len - 1] == '-')) {
                return true;
            }
        }
    }
    return false;
}

static bool has_passed_proxy(const HttpExchange *x)
{
    Str name, value;
    for (size_t at = 0; fields_next(&x->head, &at, &name, &value);) {
        if (is_mark_of_proxy(name)) {
            return true;
        }
    }
    return false;
}

bool http_may_trust(const HttpExchange *x)
{
    const Str origin = http_header(x, "origin");
    return is_localhost_or_address(request_host(x)) && (origin.p == NULL || is_own_origin(x, origin)) &&
           !has_passed_proxy(x);
}

/* ---- every request ---- */

/* A proxy might act on another one of them than the server does. */
static Status check_fields(HttpExchange *x)
{
    const Str single[] = {STR_LIT("authorization"), STR_LIT("host"), STR_LIT("origin")};
    unsigned seen = 0;
    Str name, value;
    for (size_t at = 0; fields_next(&x->head, &at, &name, &value);) {
        if (name.len == 0) {
            return err_set(&x->error, ST_PROTOCOL_VIOLATION, "the request has a header without a name");
        }
        for (unsigned i = 0; i < ARRAY_LEN(single); i++) {
            const unsigned bit = name.len == single[i].len && str_eq_ascii_nocase(name, single[i]) ? 1u << i : 0;
            if ((seen & bit) != 0) {
                return err_set(&x->error, ST_PROTOCOL_VIOLATION, "the request has more than one %s header",
                               single[i].p);
            }
            seen |= bit;
        }
    }
    return ST_OK;
}

Status access_check(HttpExchange *x, ClientProtocol protocol)
{
    TRY(check_fields(x));
    TRY(check_origin(x));
    if (!server_serves(x->server, protocol)) {
        return http_refuse(x, 403, ST_FEATURE_NOT_SUPPORTED, "the setting \"protocols\" does not list %s",
                           client_protocol_name(protocol));
    }
    Str coding;
    for (FieldItems codings = header_items(x, "content-encoding"); items_next(&codings, &coding);) {
        if (!str_eq_ascii_nocase(coding, STR_LIT("identity"))) {
            return http_refuse(x, 415, ST_FEATURE_NOT_SUPPORTED, "a body with a Content-Encoding is not supported");
        }
    }
    return ST_OK;
}

/* ---- login ---- */

const Client *http_client(const HttpExchange *x)
{
    return &x->client;
}

static bool is_grpc(const HttpExchange *x)
{
    return (x->route->flags & ROUTE_GRPC) != 0;
}

/* RFC 7617. Flight's clients leave the padding out. */
static Status read_basic(HttpExchange *x, Str encoded, Credentials *out)
{
    char *plain = arena_alloc(&x->arena, encoded.len + 1);
    size_t n = 0;
    if (plain == NULL) {
        return ctx_nomem(&x->cx, encoded.len);
    }
    const bool decoded = base64_decode(encoded, encoded.len % 4 == 0, (uint8_t *)plain, encoded.len, &n);
    const char *colon = decoded ? memchr(plain, ':', n) : NULL;
    if (colon != NULL) {
        out->kind = CREDENTIAL_PASSWORD;
        out->user = (Str){plain, (size_t)(colon - plain)};
        out->secret = (Str){colon + 1, n - out->user.len - 1};
    }
    return ST_OK;
}

static Status read_credentials(HttpExchange *x, Str field, Credentials *out_credentials)
{
    Credentials found = {.kind = CREDENTIAL_NONE, .user = STR_LIT(""), .secret = STR_LIT("")};
    if (strip_prefix(&field, STR_LIT("Basic "))) {
        TRY(read_basic(x, str_trim(field), &found));
    } else if (strip_prefix(&field, STR_LIT("Bearer "))) {
        found.kind = CREDENTIAL_TOKEN;
        found.secret = str_trim(field);
    }
    if (is_grpc(x)) {
        found.database = http_header(x, "database");
    } else {
        TRY(http_parameter(x, "database", &found.database));
    }
    found.database = found.database.len > 0 ? found.database : STR_LIT("postgres");
    *out_credentials = found;
    return ST_OK;
}

Status http_credentials(HttpExchange *x, Credentials *out_credentials)
{
    return read_credentials(x, http_header(x, "authorization"), out_credentials);
}

Status http_login_as(HttpExchange *x, const Credentials *credentials)
{
    if (x->has_principal) {
        return ST_OK;
    }
    const int64_t asked_us = x->is_upgraded ? os_monotonic_us() : x->task->since_us; /* credentials may come late */
    const ClientProtocol plain = x->is_upgraded ? CLIENT_WEBSOCKET : CLIENT_HTTP;
    const LoginRequest request = {.protocol = is_grpc(x) ? CLIENT_GRPC : plain,
                                  .client = &x->client,
                                  .credentials = *credentials,
                                  .may_trust = http_may_trust(x)};
    const Status st = login_check(x->task, &request, &x->error, &x->principal);
    x->has_principal = st == ST_OK;
    if (st != ST_OK) {
        x->not_before_us = asked_us + LOGIN_REFUSAL_US;
    }
    return st;
}

Status http_login_by(HttpExchange *x, Str field)
{
    Credentials credentials;
    TRY(read_credentials(x, field, &credentials));
    return http_login_as(x, &credentials);
}

Status http_login(HttpExchange *x)
{
    return x->has_principal ? ST_OK : http_login_by(x, http_header(x, "authorization"));
}

const Principal *http_principal(const HttpExchange *x)
{
    return x->has_principal ? &x->principal : NULL;
}
