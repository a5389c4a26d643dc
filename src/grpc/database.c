/*
 * grpc/database.c: the service rustdb.v1.Database: SQL in, and rows of text out; changes and live queries.
 */
#include <math.h>

#include "base/try.h"
#include "grpc/events.h"
#include "grpc/protos.h"
#include "grpc/result.h"
#include "grpc/services.h"
#include "http/sql_run.h"
#include "http/subscribe/subscription.h"
#include "types/text/text_format.h"

enum { PARAMS_MAX = 65535 };

typedef struct QueryCall {
    SqlRequest request; /* query.p is NULL until it has been read */
    SqlRun run;
    StrBuf held; /* Execute's message until it is whole; initialized with the run */
} QueryCall;

/* ---- the request ---- */

/*
 * An integer that a double holds exactly has no exponent, so that it is valid for the integer types. A larger one has
 * an exponent, so that they refuse it: the client may have rounded it.
 */
static const char *number_text(Arena *arena, double number)
{
    char text[FLOAT_TEXT_BYTES];
    if (fabs(number) < 0x1p53 && number == trunc(number)) {
        return arena_printf(arena, "%lld", (long long)number);
    }
    return arena_strndup(arena, text, float8_text(number, 1, text));
}

static Status read_param(Ctx *cx, const Google__Protobuf__Value *value, size_t index, SessionValue *out_param)
{
    const char *text = NULL;
    switch (value->kind_case) {
    case GOOGLE__PROTOBUF__VALUE__KIND_NULL_VALUE: *out_param = (SessionValue){.p = NULL}; return ST_OK;
    case GOOGLE__PROTOBUF__VALUE__KIND_STRING_VALUE: text = value->string_value; break;
    case GOOGLE__PROTOBUF__VALUE__KIND_BOOL_VALUE: text = value->bool_value ? "true" : "false"; break;
    case GOOGLE__PROTOBUF__VALUE__KIND_NUMBER_VALUE: text = number_text(cx->arena, value->number_value); break;
    default:
        (void)err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "parameter $%zu must be a string, number, boolean or null",
                      index + 1);
        err_hint(cx->err, "Send an array or a JSON document as a string, such as \"{1,2}\".");
        return ST_INVALID_PARAMETER_VALUE;
    }
    if (text == NULL) {
        return ctx_nomem(cx, FLOAT_TEXT_BYTES);
    }
    *out_param = (SessionValue){.p = text, .len = (uint32_t)strlen(text)};
    return ST_OK;
}

static Status read_request(HttpExchange *x, const RowFormat *format, SqlRequest *out_request)
{
    Ctx *cx = http_ctx(x);
    const Rustdb__V1__QueryRequest *message = NULL;
    TRY(grpc_request(x, &message));
    if (message->n_params > PARAMS_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "\"params\" can have at most %d elements", PARAMS_MAX);
    }
    SessionValue *params = ARENA_ARRAY(cx->arena, SessionValue, message->n_params);
    if (params == NULL) {
        return ctx_nomem(cx, message->n_params * sizeof *params);
    }
    for (size_t i = 0; i < message->n_params; i++) {
        TRY(read_param(cx, message->params[i], i, &params[i]));
    }
    *out_request = (SqlRequest){
        .query = str_from(message->query), .params = params, .n_params = (uint32_t)message->n_params, .format = format};
    return ST_OK;
}

/* ---- the methods ---- */

static Status begin(HttpExchange *x, QueryCall *call, const RowFormat *format)
{
    Session *session = NULL;
    if (call->request.query.p == NULL) {
        TRY(read_request(x, format, &call->request));
    }
    TRY(http_session(x, &session));
    sql_run_begin(&call->run, x, session, &call->request);
    strbuf_init(&call->held, http_ctx(x)->budget);
    return ST_OK;
}

static Status execute(HttpExchange *x)
{
    QueryCall *call = grpc_state(x);
    if (call->run.phase == SQL_IDLE) {
        TRY(begin(x, call, &FORMAT_ONE_MESSAGE));
        call->run.writer.out = &call->held;
    }
    TRY(sql_run_advance(&call->run));
    const StrBuf empty = *http_out(x); /* a swap, because nothing may fail after the commit */
    ASSERT(empty.len == 0);
    *http_out(x) = call->held;
    call->held = empty;
    return ST_OK;
}

static Status query(HttpExchange *x)
{
    QueryCall *call = grpc_state(x);
    if (call->run.phase == SQL_IDLE) {
        TRY(begin(x, call, &FORMAT_MESSAGES));
    }
    return sql_run_advance(&call->run);
}

static void close_call(HttpExchange *x)
{
    QueryCall *call = grpc_state(x);
    if (call->run.phase != SQL_IDLE) {
        sql_run_done(&call->run);
        strbuf_done(&call->held);
    }
}

/* ---- subscriptions ---- */

static Status read_changes(HttpExchange *x, SubscriptionRequest *request)
{
    Ctx *cx = http_ctx(x);
    const Rustdb__V1__ChangesRequest *message = NULL;
    TRY(grpc_request(x, &message));
    Str *tables = ARENA_ARRAY(cx->arena, Str, message->n_tables);
    if (tables == NULL) {
        return ctx_nomem(cx, message->n_tables * sizeof *tables);
    }
    for (size_t i = 0; i < message->n_tables; i++) {
        tables[i] = str_from(message->tables[i]);
    }
    request->kind = SUBSCRIBES_CHANGES;
    request->tables = tables;
    request->n_tables = message->n_tables;
    request->after = request->after.len > 0 ? request->after : str_from(message->after);
    return ST_OK;
}

static Status read_live(HttpExchange *x, SubscriptionRequest *request)
{
    SqlRequest sql = {.params = NULL};
    TRY(read_request(x, NULL, &sql));
    request->kind = SUBSCRIBES_LIVE;
    request->query = sql.query;
    request->params = sql.params;
    request->n_params = sql.n_params;
    return ST_OK;
}

static Status subscribe(HttpExchange *x, Status (*read)(HttpExchange *x, SubscriptionRequest *request))
{
    Subscription *sub = grpc_state(x);
    if (sub->request.format == NULL) {
        SubscriptionRequest request = {.format = &EVENTS_AS_PROTOBUF, .after = http_header(x, "last-event-id")};
        TRY(read(x, &request));
        subscription_init(sub, x, &request);
    }
    return subscription_step(sub);
}

static Status changes(HttpExchange *x)
{
    return subscribe(x, read_changes);
}

static Status live(HttpExchange *x)
{
    return subscribe(x, read_live);
}

static void close_subscription(HttpExchange *x)
{
    subscription_done(grpc_state(x));
}

static const GrpcMethod METHODS[] = {
    {.name = "Execute",
     .request = &rustdb__v1__query_request__descriptor,
     .state_bytes = sizeof(QueryCall),
     .step = execute,
     .close = close_call},
    {.name = "Query",
     .request = &rustdb__v1__query_request__descriptor,
     .state_bytes = sizeof(QueryCall),
     .step = query,
     .close = close_call},
    {.name = "Changes",
     .flags = ROUTE_ENDLESS,
     .request = &rustdb__v1__changes_request__descriptor,
     .state_bytes = sizeof(Subscription),
     .step = changes,
     .close = close_subscription},
    {.name = "Live",
     .flags = ROUTE_ENDLESS,
     .request = &rustdb__v1__query_request__descriptor,
     .state_bytes = sizeof(Subscription),
     .step = live,
     .close = close_subscription},
};

const GrpcService SERVICE_DATABASE = {
    .name = "rustdb.v1.Database", .methods = METHODS, .n_methods = ARRAY_LEN(METHODS)};
