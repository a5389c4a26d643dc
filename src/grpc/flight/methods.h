/*
 * grpc/flight/methods.h: the methods of Flight that have a file of their own, and the state that each call has.
 */
#ifndef RDB_GRPC_FLIGHT_METHODS_H
#define RDB_GRPC_FLIGHT_METHODS_H

#include "arrow/reader.h"
#include "grpc/flight/execution.h"
#include "grpc/flight/messages.h"
#include "grpc/flight/result.h"

/* The grpc_state of every method. Whatever a call has left in it is released when the call ends. */
typedef struct FlightCall {
    const ProtobufCMessage *command; /* out of the request's envelope */
    Handle *statement;               /* a prepared one that it has taken; released */
    Handle *doomed;                  /* a handle that it has taken and that is to end with it; dropped */
    Str transaction_id;              /* of `statement`, when the call took it */
    char transaction_id_bytes[HANDLE_ID_BYTES];
    Execution execution;
    bool has_started; /* the step is past what it must do only once */
    FlightResult result;
    StrBuf parameters; /* rows of its own */
    /* Of DoPut: */
    const FLIGHT(FlightData) * data; /* the message that it has read and not yet worked on */
    ArrowReader reader;
    bool is_binding; /* the statement's parameters are incomplete */
} FlightCall;

/* Returns the state of the call, and initializes it on first use. */
FlightCall *flight_call(HttpExchange *x);
/* Sets `statement` and `transaction_id`, unless an earlier step has. May return ST_WOULD_BLOCK. */
STATUS flight_take_statement(HttpExchange *x, FlightCall *call, ProtobufCBinaryData id);

/*
 * Serves GetFlightInfo: answers with the schema and endpoints of a command's result. A read-only query outside a
 * transaction is put off until DoGet. Any other statement runs now, and its rows are spooled.
 */
STATUS flight_get_flight_info(HttpExchange *x);
/* Serves GetSchema: answers with the schema of a command's result, without running it. */
STATUS flight_get_schema(HttpExchange *x);
/* Serves DoGet: streams the result that a ticket names. */
STATUS flight_do_get(HttpExchange *x);
/* Serves DoPut: runs an update, or binds the rows that the client sends to a prepared query's parameters. */
STATUS flight_do_put(HttpExchange *x);
/* Serves DoAction: runs the named action. Fails with 0A000 for an unknown one. */
STATUS flight_do_action(HttpExchange *x);
/* Serves ListActions: sends the name and description of each supported action. */
STATUS flight_list_actions(HttpExchange *x);

#endif
