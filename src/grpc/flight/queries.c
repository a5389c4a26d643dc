/*
 * grpc/flight/queries.c: GetFlightInfo, GetSchema and DoGet.
 *
 * Key idea: a statement runs once, and in the call where that is safe. Clients may never fetch a result, cancel the
 * fetch, or go on with their transaction while it is underway. So only a query that only reads, outside of a
 * transaction, waits for DoGet and streams from there. Every other statement runs in GetFlightInfo, and DoGet sends its
 * result from a spool. Either way the ticket is good for one DoGet, unlike those of endpoints.h.
 */
#include "base/try.h"
#include "grpc/flight/catalog.h"
#include "grpc/flight/endpoints.h"
#include "grpc/flight/methods.h"

/* ---- GetFlightInfo and GetSchema ---- */

typedef struct Query {
    Str text, transaction_id, parameters;
    uint32_t n_params; /* of a prepared statement, when it was prepared */
} Query;

static Status read_command(HttpExchange *x, FlightCall *call, const FLIGHT(FlightDescriptor) * *out_descriptor)
{
    TRY(grpc_request(x, out_descriptor));
    return call->command == NULL ? flight_command(x, *out_descriptor, &call->command) : ST_OK;
}

static Status find_query(HttpExchange *x, FlightCall *call, const char *method, Query *out_query)
{
    if (call->command->descriptor == FLIGHT_SQL_TYPE(command_statement_query)) {
        const FLIGHT_SQL(CommandStatementQuery) *command = (const void *)call->command;
        *out_query = (Query){.text = str_from(command->query), .transaction_id = str_of_bytes(command->transaction_id)};
        return ST_OK;
    }
    if (call->command->descriptor != FLIGHT_SQL_TYPE(command_prepared_statement_query)) {
        return flight_misplaced(x, call->command, method);
    }
    const FLIGHT_SQL(CommandPreparedStatementQuery) *command = (const void *)call->command;
    TRY(flight_take_statement(x, call, command->prepared_statement_handle));
    const Handle *h = call->statement;
    *out_query = (Query){strbuf_str(&h->query), call->transaction_id, strbuf_str(&h->parameters), h->n_params};
    return ST_OK;
}

static Status describe_query(HttpExchange *x, FlightCall *call, const char *method, Query *out_query,
                             Description *out_description)
{
    TRY(find_query(x, call, method, out_query));
    TRY(execution_enter(&call->execution, x, out_query->transaction_id));
    return execution_describe(&call->execution, x, out_query->text, out_description);
}

Status flight_get_schema(HttpExchange *x)
{
    FlightCall *call = flight_call(x);
    const FLIGHT(FlightDescriptor) *descriptor = NULL;
    FLIGHT(SchemaResult) result = ARROW__FLIGHT__PROTOCOL__SCHEMA_RESULT__INIT;
    Description d = {0};
    Query query = {0};
    TRY(read_command(x, call, &descriptor));
    if (!flight_catalog_schema(call->command, &d.columns, &d.n_columns)) {
        TRY(describe_query(x, call, "GetSchema", &query, &d));
        TRY(execution_finish(&call->execution, x));
    }
    TRY(flight_schema_bytes(x, d.columns, d.n_columns, &result.schema));
    return grpc_send(x, &result.base);
}

static Status send_info(HttpExchange *x, const FLIGHT(FlightDescriptor) * descriptor, const Description *d,
                        Endpoints *endpoints, int64_t rows)
{
    FLIGHT(FlightInfo) info = ARROW__FLIGHT__PROTOCOL__FLIGHT_INFO__INIT;
    info.flight_descriptor = (FLIGHT(FlightDescriptor) *)descriptor;
    info.endpoint = endpoints->v;
    info.n_endpoint = endpoints->n;
    info.total_records = rows;
    info.total_bytes = -1;
    info.ordered = endpoints->n == 1;
    TRY(flight_schema_bytes(x, d->columns, d->n_columns, &info.schema));
    return grpc_send(x, &info.base);
}

/* The ticket of a statement without rows names no handle, so that a client need not fetch it. */
static Status make_ticket(HttpExchange *x, const Handle *result, ProtobufCBinaryData *out_ticket)
{
    FLIGHT_SQL(TicketStatementQuery) ticket = ARROW__FLIGHT__PROTOCOL__SQL__TICKET_STATEMENT_QUERY__INIT;
    ticket.has_statement_handle = result != NULL;
    ticket.statement_handle = bytes_of_str(result != NULL ? handle_id(result) : STR_LIT(""));
    return flight_seal(x, &ticket.base, out_ticket);
}

static Status put_off(HttpExchange *x, const Query *query, Handle *result)
{
    strbuf_append(&result->query, query->text.p, query->text.len);
    strbuf_append(&result->parameters, query->parameters.p, query->parameters.len);
    result->n_params = query->n_params;
    return result->query.failed || result->parameters.failed
               ? ctx_nomem(http_ctx(x), query->text.len + query->parameters.len)
               : ST_OK;
}

/* `result` is NULL for a statement without rows. The commit comes last, when nothing else can fail any more. */
static Status run_now(HttpExchange *x, FlightCall *call, const Query *query, Handle *result)
{
    Execution *e = &call->execution;
    SqlRequest request = {.query = query->text, .n_params = query->n_params};
    if (result != NULL) {
        handle_begin_spool(x, result, e->session);
        call->result.spool = &result->spool;
        request.format = &FORMAT_FLIGHT;
        request.format_options = &call->result;
        TRY(execution_join_runs(e, x));
    }
    TRY(execution_start(e, x, &request, query->parameters));
    const Status st = execution_advance(e, x);
    ASSERT(st != ST_WOULD_BLOCK); /* nothing has gone to the client */
    return st == ST_OK ? result_end(&call->result, x) : st;
}

Status flight_get_flight_info(HttpExchange *x)
{
    FlightCall *call = flight_call(x);
    const FLIGHT(FlightDescriptor) *descriptor = NULL;
    ProtobufCBinaryData ticket = {0};
    Endpoints endpoints = {0};
    Description d = {0};
    Query query = {0};
    TRY(read_command(x, call, &descriptor));
    if (flight_catalog_schema(call->command, &d.columns, &d.n_columns)) {
        TRY(endpoints_add(&endpoints, x, 0, descriptor->cmd)); /* the command is its own ticket */
        return send_info(x, descriptor, &d, &endpoints, -1);
    }
    TRY(describe_query(x, call, "GetFlightInfo", &query, &d));
    if (d.n_params > 0 && query.parameters.len == 0) {
        return err_set(http_error(x), ST_UNDEFINED_PARAMETER, "no values are bound to the parameters of the statement");
    }
    const bool waits = d.only_reads && query.transaction_id.len == 0;
    if (waits && d.groups.n > 0 && endpoints_are_wanted(x)) {
        TRY(endpoints_divide(&endpoints, &call->execution, x, query.text, &d));
        TRY(send_info(x, descriptor, &d, &endpoints, -1));
        return execution_finish(&call->execution, x);
    }
    TRY(d.has_rows ? handle_new(x, HANDLE_RESULT, &call->doomed) : ST_OK);
    TRY(make_ticket(x, call->doomed, &ticket));
    TRY(endpoints_add(&endpoints, x, GROUP_HOME, ticket));
    TRY(waits ? put_off(x, &query, call->doomed) : run_now(x, call, &query, call->doomed));
    TRY(execution_finish(&call->execution, x));
    TRY(flight_after_commit(x, send_info(x, descriptor, &d, &endpoints, waits ? -1 : call->result.rows)));
    handle_release(x, call->doomed);
    call->doomed = NULL;
    return ST_OK;
}

/* ---- DoGet ---- */

/* This stream has no session that the end of its token could terminate. */
static Status send_spool(HttpExchange *x, Spool *spool)
{
    Status st = ST_OK;
    while (st == ST_OK) {
        TRY(http_flush(x));
        TRY(login_confirm(http_task(x), http_principal(x), http_error(x)));
        st = spool_next(spool, http_ctx(x), http_out(x));
    }
    return st == ST_END ? ST_OK : st;
}

static Status stream(HttpExchange *x, FlightCall *call, SqlRequest *request, Str parameters)
{
    Execution *e = &call->execution;
    if (!call->has_started) {
        TRY(execution_enter(e, x, STR_LIT("")));
        request->format_options = &call->result;
        call->has_started = true;
        TRY(execution_start(e, x, request, parameters));
    }
    TRY(execution_advance(e, x));
    TRY(result_end(&call->result, x));
    return execution_finish(e, x);
}

static Status get_result(HttpExchange *x, FlightCall *call)
{
    const Str id =
        str_of_bytes(((const FLIGHT_SQL(TicketStatementQuery) *)(const void *)call->command)->statement_handle);
    if (id.len == 0) {
        flight_put_schema(NULL, 0, http_out(x));
        return ST_OK;
    }
    TRY(call->doomed == NULL ? handle_take(x, HANDLE_RESULT, id, &call->doomed) : ST_OK);
    Handle *h = call->doomed;
    if (h->query.len == 0) {
        return send_spool(x, &h->spool);
    }
    SqlRequest request = {.query = strbuf_str(&h->query), .n_params = h->n_params, .format = &FORMAT_FLIGHT};
    return stream(x, call, &request, strbuf_str(&h->parameters));
}

static Status get_group(HttpExchange *x, FlightCall *call)
{
    const FLIGHT_SQL(TicketGroupQuery) *ticket = (const void *)call->command;
    SqlRequest request = {.query = str_from(ticket->query), .format = &FORMAT_FLIGHT};
    TRY(call->has_started ? ST_OK : endpoints_enter(&call->execution, x, ticket));
    return stream(x, call, &request, STR_LIT(""));
}

static Status get_catalog(HttpExchange *x, FlightCall *call)
{
    SqlRequest request = {0};
    if (!call->has_started) {
        strbuf_reset(&call->parameters);
        flight_catalog_query(call->command, &request, &call->parameters);
        TRY(call->parameters.failed ? ctx_nomem(http_ctx(x), call->parameters.len) : ST_OK);
    }
    return stream(x, call, &request, strbuf_str(&call->parameters));
}

Status flight_do_get(HttpExchange *x)
{
    FlightCall *call = flight_call(x);
    const FLIGHT(Ticket) *ticket = NULL;
    TRY(grpc_request(x, &ticket));
    TRY(call->command == NULL ? flight_open(x, ticket->ticket, &call->command) : ST_OK);
    if (call->command->descriptor == FLIGHT_SQL_TYPE(ticket_statement_query)) {
        return get_result(x, call);
    }
    if (call->command->descriptor == FLIGHT_SQL_TYPE(ticket_group_query)) {
        return get_group(x, call);
    }
    if (call->command->descriptor == FLIGHT_SQL_TYPE(command_get_sql_info)) {
        return sql_info_send(x, (const void *)call->command);
    }
    if (!flight_catalog_schema(call->command, &call->result.fields, &call->result.n_fields)) {
        return flight_misplaced(x, call->command, "DoGet");
    }
    return get_catalog(x, call);
}
