/*
 * http/subscribe/route.c: GET /changes and GET /live, as server-sent events or as a WebSocket.
 *
 * A browser can set no header on a WebSocket, and credentials never stand in a URL. So a WebSocket without
 * `Authorization` is accepted first, and logs in with its first message.
 */
#include "http/http_int.h"
#include "http/json_body.h"
#include "http/routes.h"
#include "http/subscribe/message.h"
#include "http/subscribe/subscription.h"
#include "types/io.h"
#include "types/json/json.h"

enum { CLOSE_CODE_BASE = 4000 }; /* plus the status: RFC 6455 leaves the codes from here on to applications */

static const char EVENT_STREAM[] = "text/event-stream";

typedef struct SubscribeState {
    MessageReader messages;
    Subscription subscription;
} SubscribeState;

typedef Status RequestReader(HttpExchange *x, SubscriptionRequest *request);

/* ---- the request ---- */

/* Commas within double quotes are part of a name. `out_names` NULL: it only counts. */
static size_t split_names(Str list, Str *out_names)
{
    size_t n = 0, begin = 0;
    bool is_quoted = false;
    for (size_t i = 0; list.len > 0 && i <= list.len; i++) {
        if (i < list.len && (is_quoted || list.p[i] != ',')) {
            is_quoted ^= list.p[i] == '"';
            continue;
        }
        if (out_names != NULL) {
            out_names[n] = str_trim((Str){list.p + begin, i - begin});
        }
        n++;
        begin = i + 1;
    }
    return n;
}

static Status read_changes(HttpExchange *x, SubscriptionRequest *request)
{
    Str list = {0};
    TRY(http_parameter(x, "tables", &list));
    Str *names = ARENA_ARRAY(&x->arena, Str, split_names(list, NULL));
    if (names == NULL) {
        return ctx_nomem(&x->cx, list.len);
    }
    request->kind = SUBSCRIBES_CHANGES;
    request->tables = names;
    request->n_tables = split_names(list, names);
    return ST_OK;
}

static Status read_live(HttpExchange *x, SubscriptionRequest *request)
{
    JsonQuery query = {.is_array = NULL};
    Str params = {0};
    request->kind = SUBSCRIBES_LIVE;
    TRY(http_parameter(x, "query", &request->query));
    TRY(http_parameter(x, "params", &params));
    if (params.p != NULL) {
        TRY(json_check(&x->cx, params));
        TRY(json_params_read(x, json_trim(params), &query));
    }
    request->params = query.request.params;
    request->n_params = query.request.n_params;
    return ST_OK;
}

/* A client that reconnects repeats its URL, so the header is the newer cursor. */
static Status read_request(HttpExchange *x, RequestReader *read, Subscription *sub)
{
    SubscriptionRequest request = {.format = &EVENTS_AS_JSON, .after = http_header(x, "last-event-id")};
    if (request.after.len == 0) {
        TRY(http_parameter(x, "after", &request.after));
    }
    TRY(read(x, &request));
    subscription_init(sub, x, &request);
    return ST_OK;
}

/* ---- the WebSocket ---- */

static Status read_authorization(HttpExchange *x, Str message, Str *out_field)
{
    const Str name = STR_LIT("authorization");
    Str member = {0};
    if (message.p != NULL && json_check(&x->cx, message) == ST_OK && json_first(message) == '{') {
        TRY(json_member(&x->cx, message, &name, 0, &member));
    }
    if (member.p != NULL && json_first(member) == '"' && json_body_text(x, json_trim(member), out_field) == ST_OK) {
        return ST_OK;
    }
    err_clear(&x->error); /* it might quote a secret */
    return err_set(&x->error, ST_PROTOCOL_VIOLATION, "the first message must be {\"authorization\": \"...\"}");
}

/* ST_END: the client has closed it. */
static Status attend_websocket(HttpExchange *x, MessageReader *messages)
{
    const bool has_header = http_header(x, "authorization").p != NULL;
    Str field = {0};
    if (messages->frames == NULL) {
        TRY(has_header ? http_login(x) : ST_OK);
        TRY(message_accept(messages, x));
        TRY(http_push(x)); /* it cannot block: there is no gate yet, and nothing has been passed on */
        if (!has_header) {
            http_set_deadline(x, service_patience_us(x->server));
        }
    }
    TRY(message_listen(messages));
    if (x->has_principal) {
        return ST_OK;
    }
    if (server_is_draining(x->server)) {
        return err_set(&x->error, ST_CANNOT_CONNECT_NOW, "the database system is shutting down");
    }
    if (!messages->has_message) {
        if (x->out.len > 0) {
            TRY(http_push(x));
            connection_wake(x->server, x->task_key, SIGNAL_WAKE); /* input may have waited for the room */
        }
        return ST_WOULD_BLOCK;
    }
    http_clear_deadline(x);
    TRY(read_authorization(x, messages->first, &field));
    return http_login_by(x, field);
}

/* ---- the routes ---- */

static Status admit_stream(HttpExchange *x)
{
    const char *const types[] = {EVENT_STREAM};
    if (x->has_principal) {
        return ST_OK;
    }
    if (http_accepted(x, types, 1) != 0) {
        return http_refuse(x, 406, ST_FEATURE_NOT_SUPPORTED, "this route answers with %s", EVENT_STREAM);
    }
    const Status st = http_login(x);
    if (st != ST_OK && http_header(x, "authorization").p == NULL) {
        err_hint(&x->error, "A browser's EventSource cannot send credentials. Use a WebSocket or fetch.");
    }
    return st;
}

static Status step(HttpExchange *x, RequestReader *read)
{
    SubscribeState *state = http_state(x);
    Subscription *sub = &state->subscription;
    const Status admitted = x->is_upgraded ? attend_websocket(x, &state->messages) : admit_stream(x);
    if (admitted != ST_OK) {
        return admitted == ST_END ? ST_OK : admitted;
    }
    if (sub->request.format == NULL) {
        TRY(read_request(x, read, sub));
        http_set_type(x, x->is_upgraded ? NULL : EVENT_STREAM);
        http_add_header(x, "x-accel-buffering", STR_LIT("no")); /* nginx would hold events back */
    }
    const Status st = subscription_step(sub);
    return st == ST_WOULD_BLOCK && x->has_begun && str_eq(http_method(x), STR_LIT("HEAD")) ? ST_OK : st;
}

static Status step_changes(HttpExchange *x)
{
    return step(x, read_changes);
}

static Status step_live(HttpExchange *x)
{
    return step(x, read_live);
}

static void write_error(HttpExchange *x, unsigned status)
{
    EventWriter writer = {.x = x};
    strbuf_init(&writer.text, x->cx.budget);
    event_json_error(&writer, status);
    strbuf_done(&writer.text);
}

static void fail(HttpExchange *x)
{
    const SubscribeState *state = http_state(x);
    const bool is_in_event = state->subscription.writer.is_in_event;
    const unsigned status = http_error_status(x);
    /* EventSource gives up for good on any status but 200, so one that reconnects is not told to try again by 503. */
    const bool retries = status == 503 && !x->is_upgraded && http_header(x, "last-event-id").len > 0;
    if (!x->has_begun && !retries) {
        http_answer_problem(x, status);
    } else if (x->is_upgraded) {
        if (!is_in_event) {
            write_error(x, status);
        }
        message_put_close(CLOSE_CODE_BASE + status, str_from(x->error.message), &x->out);
    } else if (is_in_event) {
        http_abort(x);
    } else {
        http_set_type(x, EVENT_STREAM);
        write_error(x, status);
    }
}

static void close_route(HttpExchange *x)
{
    SubscribeState *state = http_state(x);
    subscription_done(&state->subscription);
    message_reader_done(&state->messages);
}

const HttpRoute ROUTE_CHANGES = {.method = "GET",
                                 .path = "/changes",
                                 .flags = ROUTE_STREAMS | ROUTE_ENDLESS,
                                 .state_bytes = sizeof(SubscribeState),
                                 .step = step_changes,
                                 .fail = fail,
                                 .close = close_route};

const HttpRoute ROUTE_LIVE = {.method = "GET",
                              .path = "/live",
                              .flags = ROUTE_STREAMS | ROUTE_ENDLESS,
                              .state_bytes = sizeof(SubscribeState),
                              .step = step_live,
                              .fail = fail,
                              .close = close_route};
