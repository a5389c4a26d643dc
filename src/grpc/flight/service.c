/*
 * grpc/flight/service.c: the table of Flight's methods, the end of every call, and Handshake.
 */
#include "base/try.h"
#include "grpc/flight/endpoints.h"
#include "grpc/flight/methods.h"
#include "grpc/services.h"

FlightCall *flight_call(HttpExchange *x)
{
    FlightCall *call = grpc_state(x);
    if (call->parameters.budget == NULL) {
        strbuf_init(&call->parameters, http_ctx(x)->budget);
        arrow_reader_init(&call->reader, http_ctx(x)->arena);
    }
    return call;
}

/* The transaction is read once: a call that waits for it while it is rolled back must fail, and not run on its own. */
Status flight_take_statement(HttpExchange *x, FlightCall *call, ProtobufCBinaryData id)
{
    if (call->statement == NULL) {
        TRY(handle_take(x, HANDLE_STATEMENT, str_of_bytes(id), &call->statement));
        call->transaction_id = handle_transaction_of(x, call->statement, call->transaction_id_bytes);
    }
    return ST_OK;
}

static void close_call(HttpExchange *x)
{
    FlightCall *call = flight_call(x);
    execution_close(&call->execution, x);
    result_done(&call->result);
    strbuf_done(&call->parameters);
    if (call->is_binding) {
        Budget *budget = call->statement->parameters.budget;
        strbuf_done(&call->statement->parameters);
        strbuf_init(&call->statement->parameters, budget);
    }
    handle_release(x, call->statement);
    handle_drop(x, call->doomed);
}

/* A client that shows a token keeps it. Flight's clients shake hands only once, so a new one lasts while it is used. */
static Status give_token(HttpExchange *x)
{
    const Principal *principal = http_principal(x);
    Credentials credentials;
    int64_t expires_s = 0;
    StrBuf value;
    TRY(http_credentials(x, &credentials));
    strbuf_init(&value, http_ctx(x)->budget);
    strbuf_puts(&value, "Bearer ");
    Status st = ST_OK;
    if (credentials.kind == CREDENTIAL_TOKEN) {
        strbuf_append(&value, credentials.secret.p, credentials.secret.len);
    } else {
        st = login_create_token(http_task(x), http_client(x), principal, TOKEN_IS_RENEWED, &value, http_error(x),
                                &expires_s);
    }
    if (st == ST_OK && value.failed) {
        st = ctx_nomem(http_ctx(x), value.len);
    }
    if (st == ST_OK) {
        http_add_header(x, "authorization", strbuf_str(&value));
    }
    strbuf_done(&value);
    return st;
}

/* Some clients send a request and wait for its response; others send none, and would not read one. */
static Status handshake(HttpExchange *x)
{
    static const FLIGHT(HandshakeResponse) RESPONSE = ARROW__FLIGHT__PROTOCOL__HANDSHAKE_RESPONSE__INIT;
    FlightCall *call = flight_call(x);
    const FLIGHT(HandshakeRequest) *request = NULL;
    if (!call->has_started) {
        TRY(give_token(x));
        call->has_started = true;
    }
    for (;;) {
        TRY(http_push(x));
        const Status st = grpc_next(x, &request);
        if (st != ST_OK) {
            return st == ST_END ? ST_OK : st;
        }
        TRY(grpc_send(x, &RESPONSE.base));
    }
}

/* A client that follows endpoints has its handles at the leader, and takes each ticket to its location. */
static unsigned at_handles(HttpExchange *x)
{
    return endpoints_are_wanted(x) ? ROUTE_NEEDS_LEADER : ROUTE_IS_STICKY;
}

static unsigned at_location(HttpExchange *x)
{
    return endpoints_are_wanted(x) ? ROUTE_STAYS_HERE : ROUTE_IS_STICKY;
}

#define METHOD(method, type, function, where)                                                                          \
    {                                                                                                                  \
        .name = (method), .request = FLIGHT_TYPE(type), .state_bytes = sizeof(FlightCall), .step = (function), where,  \
        .close = close_call                                                                                            \
    }

static const GrpcMethod METHODS[] = {
    METHOD("GetFlightInfo", flight_descriptor, flight_get_flight_info, .more_flags = at_handles),
    METHOD("DoGet", ticket, flight_do_get, .more_flags = at_location),
    METHOD("DoPut", flight_data, flight_do_put, .more_flags = at_handles),
    METHOD("DoAction", action, flight_do_action, .more_flags = at_handles),
    METHOD("GetSchema", flight_descriptor, flight_get_schema, .more_flags = at_handles),
    METHOD("Handshake", handshake_request, handshake, .flags = ROUTE_NEEDS_LEADER | ROUTE_NEEDS_HOME),
    METHOD("ListActions", empty, flight_list_actions, .more_flags = at_handles),
    {.name = "ListFlights"},
    {.name = "PollFlightInfo"},
    {.name = "DoExchange"},
};

const GrpcService SERVICE_FLIGHT = {.name = "arrow.flight.protocol.FlightService",
                                    .methods = METHODS,
                                    .n_methods = ARRAY_LEN(METHODS),
                                    .shared = &FLIGHT_HANDLES};
