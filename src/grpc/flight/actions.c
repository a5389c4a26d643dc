/*
 * grpc/flight/actions.c: DoAction and ListActions: the beginning and the end of prepared statements and transactions.
 *
 * Closing or rolling back what is gone succeeds, so that a driver can clean up after an expiry and go on.
 */
#include "base/try.h"
#include "grpc/flight/methods.h"
#include "session/replica/replica.h"

static Status send_result(HttpExchange *x, ProtobufCBinaryData body)
{
    FLIGHT(Result) result = ARROW__FLIGHT__PROTOCOL__RESULT__INIT;
    result.body = body;
    return grpc_send(x, &result.base);
}

/* Sends the message that names the call's new handle, which lives on from now. */
static Status hand_out(HttpExchange *x, FlightCall *call, const ProtobufCMessage *message)
{
    ProtobufCBinaryData envelope = {0};
    TRY(flight_seal(x, message, &envelope));
    TRY(send_result(x, envelope));
    handle_release(x, call->doomed);
    call->doomed = NULL;
    return ST_OK;
}

/* ---- prepared statements ---- */

/* The handle keeps the text. Plans are kept by the sessions that run it. */
static Status create_prepared_statement(HttpExchange *x, FlightCall *call)
{
    const FLIGHT_SQL(ActionCreatePreparedStatementRequest) *request = (const void *)call->command;
    FLIGHT_SQL(ActionCreatePreparedStatementResult) result;
    const Str transaction_id = str_of_bytes(request->transaction_id);
    Description d = {0};
    TRY(execution_enter(&call->execution, x, transaction_id));
    TRY(execution_describe(&call->execution, x, str_from(request->query), &d));
    TRY(execution_finish(&call->execution, x));

    TRY(handle_new(x, HANDLE_STATEMENT, &call->doomed));
    Handle *h = call->doomed;
    h->n_params = d.n_params;
    strbuf_puts(&h->query, request->query);
    if (h->query.failed) {
        return ctx_nomem(http_ctx(x), strlen(request->query));
    }
    if (call->execution.transaction != NULL) {
        handle_join_transaction(x, h, call->execution.transaction);
    }
    protobuf_c_message_init(FLIGHT_SQL_TYPE(action_create_prepared_statement_result), &result);
    result.has_prepared_statement_handle = result.has_dataset_schema = result.has_parameter_schema = true;
    result.prepared_statement_handle = bytes_of_str(handle_id(h));
    TRY(flight_schema_bytes(x, d.columns, d.n_columns, &result.dataset_schema));
    TRY(flight_schema_bytes(x, d.params, d.n_params, &result.parameter_schema));
    return hand_out(x, call, &result.base);
}

static Status close_prepared_statement(HttpExchange *x, FlightCall *call)
{
    const FLIGHT_SQL(ActionClosePreparedStatementRequest) *request = (const void *)call->command;
    return handle_take_if_any(x, HANDLE_STATEMENT, str_of_bytes(request->prepared_statement_handle), &call->doomed);
}

/* ---- transactions ---- */

static Status begin_transaction(HttpExchange *x, FlightCall *call)
{
    FLIGHT_SQL(ActionBeginTransactionResult) result;
    TRY(handle_new(x, HANDLE_TRANSACTION, &call->doomed));
    handles_follow_into(x, call->doomed);
    protobuf_c_message_init(FLIGHT_SQL_TYPE(action_begin_transaction_result), &result);
    result.has_transaction_id = true;
    result.transaction_id = bytes_of_str(handle_id(call->doomed));
    return hand_out(x, call, &result.base);
}

static Status end_session_block(HttpExchange *x, Handle *transaction, bool commits)
{
    HttpSession *kept = transaction->session;
    Session *session = NULL;
    transaction->session = NULL;
    TRY(http_session_attach(x, kept));
    TRY(http_session(x, &session));
    const bool has_failed = session_status(session) == 'E';
    TRY(sql_run_command(x, session, commits ? STR_LIT("COMMIT") : STR_LIT("ROLLBACK"), 0));
    if (commits && has_failed) { /* there is no command tag to tell it */
        return grpc_refuse(x, GRPC_ABORTED, ST_IN_FAILED_SQL_TRANSACTION,
                           "the transaction has been rolled back, because one of its statements has failed");
    }
    return ST_OK;
}

static Status take_and_end(HttpExchange *x, FlightCall *call, Str id, bool commits)
{
    TRY(commits ? handle_take(x, HANDLE_TRANSACTION, id, &call->doomed)
                : handle_take_if_any(x, HANDLE_TRANSACTION, id, &call->doomed));
    const bool has_run = call->doomed != NULL && call->doomed->session != NULL;
    return has_run ? end_session_block(x, call->doomed, commits) : ST_OK;
}

static Status end_transaction(HttpExchange *x, FlightCall *call)
{
    enum { COMMIT = 1, ROLLBACK = 2 };
    const FLIGHT_SQL(ActionEndTransactionRequest) *request = (const void *)call->command;
    const Str id = str_of_bytes(request->transaction_id);
    const int action = (int)request->action;
    if (action != COMMIT && action != ROLLBACK) {
        return err_set(http_error(x), ST_PROTOCOL_VIOLATION, "EndTransaction must commit or roll back");
    }
    const Status st = take_and_end(x, call, id, action == COMMIT);
    if (st != ST_WOULD_BLOCK && st != ST_OBJECT_IN_USE) {
        handles_leave_transaction(x, id, st == ST_OK);
    }
    return st;
}

/* Drivers send it when they disconnect, and do not roll back first. */
static Status close_session(HttpExchange *x, FlightCall *call)
{
    FLIGHT(CloseSessionResult) result = ARROW__FLIGHT__PROTOCOL__CLOSE_SESSION_RESULT__INIT;
    ProtobufCBinaryData body = {0};
    (void)call;
    handles_drop_own(x);
    if (login_is_renewable(http_principal(x)) && !engine_is_follower(server_engine(http_server(x)))) {
        TRY(login_revoke_token(http_task(x), http_client(x), http_principal(x), http_error(x)));
    }
    result.status = ARROW__FLIGHT__PROTOCOL__CLOSE_SESSION_RESULT__STATUS__CLOSED;
    TRY(flight_pack(x, &result.base, &body));
    return send_result(x, body);
}

/* ---- the two methods ---- */

static const struct {
    const char *name;
    const ProtobufCMessageDescriptor *request; /* in the body's envelope; NULL = the body says nothing */
    Status (*run)(HttpExchange *x, FlightCall *call);
    const char *description;
} ACTIONS[] = {
    {"CreatePreparedStatement", FLIGHT_SQL_TYPE(action_create_prepared_statement_request), create_prepared_statement,
     "Analyses a statement, and gives its handle and the schemas of its result and its parameters."},
    {"ClosePreparedStatement", FLIGHT_SQL_TYPE(action_close_prepared_statement_request), close_prepared_statement,
     "Frees a prepared statement."},
    {"BeginTransaction", FLIGHT_SQL_TYPE(action_begin_transaction_request), begin_transaction,
     "Gives the id of a new transaction."},
    {"EndTransaction", FLIGHT_SQL_TYPE(action_end_transaction_request), end_transaction,
     "Commits a transaction or rolls it back."},
    {"CloseSession", NULL, close_session,
     "Rolls back the caller's transactions on this connection, frees its prepared statements and results, and revokes "
     "the token of its Handshake."},
};

Status flight_do_action(HttpExchange *x)
{
    FlightCall *call = flight_call(x);
    const FLIGHT(Action) *action = NULL;
    size_t i = 0;
    TRY(grpc_request(x, &action));
    while (i < ARRAY_LEN(ACTIONS) && strcmp(action->type, ACTIONS[i].name) != 0) {
        i++;
    }
    if (i == ARRAY_LEN(ACTIONS)) {
        return err_set(http_error(x), ST_FEATURE_NOT_SUPPORTED, "Flight action \"%s\" is not supported", action->type);
    }
    if (ACTIONS[i].request != NULL && call->command == NULL) {
        TRY(flight_open(x, action->body, &call->command));
        TRY(call->command->descriptor != ACTIONS[i].request ? flight_misplaced(x, call->command, action->type) : ST_OK);
    }
    return ACTIONS[i].run(x, call);
}

Status flight_list_actions(HttpExchange *x)
{
    const FLIGHT(Empty) *request = NULL;
    TRY(grpc_request(x, &request));
    for (size_t i = 0; i < ARRAY_LEN(ACTIONS); i++) {
        FLIGHT(ActionType) type = ARROW__FLIGHT__PROTOCOL__ACTION_TYPE__INIT;
        type.type = (char *)ACTIONS[i].name;
        type.description = (char *)ACTIONS[i].description;
        TRY(grpc_send(x, &type.base));
    }
    return ST_OK;
}
