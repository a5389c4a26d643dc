/*
 * grpc/call.c: the one HTTP route of gRPC. It finds the method, steps it, and ends the call with its status.
 */
#include "base/try.h"
#include "grpc/frame.h"
#include "grpc/service.h"
#include "grpc/services.h"
#include "grpc/status.h"
#include "os/thread.h"
#include "settings/settings.h"

enum {
    ANONYMOUS_MESSAGE_BYTES = 8 * 1024, /* decoded, a message can take 50 times its size */
    STREAM_ARENA_BYTES = 2048,
};

static const char CONTENT_TYPE[] = "application/grpc";

typedef struct Call {
    const GrpcService *service;
    const GrpcMethod *method; /* NULL until the fields below are initialized */
    void *state;
    FrameReader reader;
    Arena stream_arena; /* of the message that grpc_next gave last */
    void *request;      /* of grpc_request */
    bool input_has_ended;
    int64_t deadline_us; /* 0 = none */
    GrpcCode refusal;    /* of grpc_refuse */
} Call;

void *grpc_state(HttpExchange *x)
{
    const Call *call = http_state(x);
    return call->state;
}

void *grpc_service_state(HttpExchange *x)
{
    const Call *call = http_state(x);
    return grpc_state_of_service(x, call->service);
}

Status grpc_refuse(HttpExchange *x, GrpcCode code, Status st, const char *fmt, ...)
{
    Call *call = http_state(x);
    va_list ap;
    if (http_error(x)->status == ST_OK) {
        call->refusal = code;
    }
    va_start(ap, fmt);
    (void)err_setv(http_error(x), st, fmt, ap);
    va_end(ap);
    return st;
}

/* ---- messages ---- */

static Status read_buffered(HttpExchange *x, Call *call, Str *out_message)
{
    const bool is_known = http_principal(x) != NULL;
    const int64_t max_kb = server_setting(engine_settings(server_engine(http_server(x))), SETTING_http_max_body).i;
    const size_t max_bytes = (size_t)max_kb * 1024;
    const bool is_setting = is_known || max_bytes < ANONYMOUS_MESSAGE_BYTES;
    const Status st =
        frame_read(http_ctx(x), &call->reader, is_setting ? max_bytes : ANONYMOUS_MESSAGE_BYTES, out_message);
    if (st == ST_PROGRAM_LIMIT_EXCEEDED && is_setting) {
        err_hint(http_error(x), "The setting http_max_body is the limit.");
    } else if (st == ST_FEATURE_NOT_SUPPORTED) {
        http_add_header(x, "grpc-accept-encoding", STR_LIT("identity"));
    }
    return st;
}

static Status next_message(HttpExchange *x, Call *call, Str *out_message)
{
    while (!call->input_has_ended) {
        const Status st = call->reader.input.len > 0 ? read_buffered(x, call, out_message) : ST_WOULD_BLOCK;
        if (st != ST_WOULD_BLOCK) {
            return st;
        }
        TRY(http_body_next(x, &call->reader.input));
        call->input_has_ended = call->reader.input.len == 0;
    }
    return frame_is_open(&call->reader)
               ? err_set(http_error(x), ST_PROTOCOL_VIOLATION, "the request ends in the middle of a message")
               : ST_END;
}

Status grpc_request(HttpExchange *x, void *out_message)
{
    Call *call = http_state(x);
    Ctx *cx = http_ctx(x);
    Str bytes = {0};
    Status st;
    while ((st = next_message(x, call, &bytes)) == ST_OK && call->request == NULL) {
        TRY(protobuf_unpack(cx, cx->arena, call->method->request, bytes, &call->request));
    }
    if (st == ST_OK || (st == ST_END && call->request == NULL)) {
        return err_set(cx->err, ST_PROTOCOL_VIOLATION, "method %s takes exactly one message", call->method->name);
    }
    TRY(st == ST_END ? ST_OK : st);
    memcpy(out_message, &call->request, sizeof call->request);
    return ST_OK;
}

Status grpc_next(HttpExchange *x, void *out_message)
{
    Call *call = http_state(x);
    Str bytes = {0};
    arena_reset(&call->stream_arena);
    TRY(next_message(x, call, &bytes));
    return protobuf_unpack(http_ctx(x), &call->stream_arena, call->method->request, bytes, out_message);
}

Status grpc_send(HttpExchange *x, const ProtobufCMessage *message)
{
    StrBuf *out = http_out(x);
    const size_t at = grpc_message_begin(out);
    protobuf_put_fields(message, out);
    grpc_message_end(out, at);
    return out->failed ? ctx_nomem(http_ctx(x), out->len) : ST_OK;
}

/* ---- the beginning ---- */

static Status check_head(HttpExchange *x)
{
    if (!str_eq(http_method(x), STR_LIT("POST"))) {
        http_set_status(x, 405);
        return err_set(http_error(x), ST_PROTOCOL_VIOLATION, "a call of gRPC takes the method POST");
    }
    if (!http_has_type(x, CONTENT_TYPE) && !http_has_type(x, "application/grpc+proto")) {
        http_set_status(x, 415);
        return err_set(http_error(x), ST_FEATURE_NOT_SUPPORTED, "the content type of a call must be %s", CONTENT_TYPE);
    }
    return ST_OK;
}

static Status set_deadline(HttpExchange *x, Call *call)
{
    const Str timeout = http_header(x, "grpc-timeout");
    int64_t after_us = 0;
    if (timeout.p == NULL) {
        return ST_OK;
    }
    if (!frame_parse_timeout(timeout, &after_us)) {
        return err_set(http_error(x), ST_PROTOCOL_VIOLATION, "invalid grpc-timeout");
    }
    if (after_us == 0) {
        return grpc_refuse(x, GRPC_DEADLINE_EXCEEDED, ST_QUERY_CANCELED, "the request's deadline has passed");
    }
    call->deadline_us = os_monotonic_us() + after_us;
    http_set_deadline(x, after_us);
    return ST_OK;
}

/* A path is /SERVICE/METHOD. */
static const GrpcMethod *method_of(Str path, const GrpcService **out_service)
{
    const char *slash = path.len > 1 && path.p[0] == '/' ? memchr(path.p + 1, '/', path.len - 1) : NULL;
    if (slash == NULL) {
        return NULL;
    }
    const Str service_name = {path.p + 1, (size_t)(slash - path.p) - 1};
    const Str name = {slash + 1, path.len - service_name.len - 2};
    const GrpcService *service = grpc_service_named(service_name);
    for (size_t i = 0; service != NULL && i < service->n_methods; i++) {
        if (str_eq(name, str_from(service->methods[i].name))) {
            *out_service = service;
            return &service->methods[i];
        }
    }
    return NULL;
}

static Status begin(HttpExchange *x, Call *call)
{
    Ctx *cx = http_ctx(x);
    const Str path = http_path(x);
    TRY(check_head(x));
    const GrpcMethod *method = method_of(path, &call->service);
    if (method == NULL || method->step == NULL) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "method \"%.*s\" %s", (int)path.len, path.p,
                       method == NULL ? "does not exist" : "is not supported");
    }
    TRY(set_deadline(x, call));
    call->state = arena_alloc0(cx->arena, method->state_bytes);
    if (call->state == NULL) {
        return ctx_nomem(cx, method->state_bytes);
    }
    http_set_type(x, CONTENT_TYPE);
    frame_reader_init(&call->reader, cx->budget);
    arena_init(&call->stream_arena, cx->budget, STREAM_ARENA_BYTES);
    call->method = method;
    return ST_OK;
}

/* ---- the route ---- */

static Status step(HttpExchange *x)
{
    Call *call = http_state(x);
    if (call->method == NULL) {
        TRY(begin(x, call));
    }
    ASSERT(call->method != NULL);
    if (!call->method->is_anonymous) {
        TRY(http_login(x));
        login_renew_token(http_task(x), http_principal(x));
    }
    TRY(call->method->step(x));
    http_add_trailer(x, "grpc-status", STR_LIT("0"));
    return ST_OK;
}

static unsigned flags_of_method(HttpExchange *x)
{
    const GrpcService *service = NULL;
    const GrpcMethod *method = method_of(http_path(x), &service);
    if (method == NULL || method->step == NULL) {
        return ROUTE_IS_LOCAL;
    }
    return method->flags | (method->is_anonymous ? ROUTE_IS_LOCAL : 0) |
           (method->more_flags != NULL ? method->more_flags(x) : 0);
}

static GrpcCode code_of_failure(HttpExchange *x, const Call *call)
{
    if (http_error(x)->status == ST_TRANSACTION_RESOLUTION_UNKNOWN) {
        return grpc_code_of(http_error(x)); /* it may have replaced a refusal */
    }
    const GrpcCode code = call->refusal != GRPC_OK ? call->refusal : grpc_code_of(http_error(x));
    const bool is_late = call->deadline_us != 0 && os_monotonic_us() >= call->deadline_us;
    return code == GRPC_CANCELLED && is_late ? GRPC_DEADLINE_EXCEEDED : code;
}

static void fail(HttpExchange *x)
{
    StrBuf *out = http_out(x);
    strbuf_done(out); /* G2: it may end with a part of a message */
    strbuf_init(out, http_ctx(x)->budget);
    http_set_type(x, CONTENT_TYPE);
    grpc_put_error(x, code_of_failure(x, http_state(x)));
}

static void close_call(HttpExchange *x)
{
    Call *call = http_state(x);
    if (call->method == NULL) {
        return;
    }
    if (call->method->close != NULL) {
        call->method->close(x);
    }
    arena_done(&call->stream_arena);
    frame_reader_done(&call->reader);
}

const HttpRoute GRPC_ROUTE = {.method = "POST",
                              .path = "*",
                              .flags = ROUTE_STREAMS | ROUTE_GRPC,
                              .more_flags = flags_of_method,
                              .state_bytes = sizeof(Call),
                              .step = step,
                              .fail = fail,
                              .close = close_call};
