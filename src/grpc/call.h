/*
 * grpc/call.h: a call of gRPC, as a method sees it.
 *
 * Key idea: a call is an HTTP/2 exchange (http/exchange.h), and a method is a step function like a route's. It uses the
 * exchange for metadata, login, session and back-pressure, and this header for messages:
 *
 *     TRY(grpc_request(x, &request));
 *     TRY(http_session(x, &session));
 *     ...
 *     return grpc_send(x, &response.base);
 *
 * A new service is a GrpcService, a line in services.h and a row in services.c. Its messages are a file in proto/ and a
 * line in meson.build, and "grpc/protos.h" then declares them.
 *
 * Invariants
 *  G1  http_out holds whole messages whenever it is passed on.
 *  G2  A call ends with exactly one status. If that is an error, what is still in http_out is dropped.
 */
#ifndef RDB_GRPC_CALL_H
#define RDB_GRPC_CALL_H

#include "grpc/protobuf.h"
#include "http/exchange.h"

enum { GRPC_CLIENT_MESSAGE_BYTES = 4 << 20 }; /* the largest message that clients accept by default */

typedef enum GrpcCode {
    GRPC_OK,
    GRPC_CANCELLED,
    GRPC_UNKNOWN,
    GRPC_INVALID_ARGUMENT,
    GRPC_DEADLINE_EXCEEDED,
    GRPC_NOT_FOUND,
    GRPC_ALREADY_EXISTS,
    GRPC_PERMISSION_DENIED,
    GRPC_RESOURCE_EXHAUSTED,
    GRPC_FAILED_PRECONDITION,
    GRPC_ABORTED,
    GRPC_OUT_OF_RANGE,
    GRPC_UNIMPLEMENTED,
    GRPC_INTERNAL,
    GRPC_UNAVAILABLE,
    GRPC_DATA_LOSS,
    GRPC_UNAUTHENTICATED,
} GrpcCode;

typedef struct GrpcMethod {
    const char *name;
    const ProtobufCMessageDescriptor *request; /* the type of the client's messages */
    bool is_anonymous;                         /* otherwise http_login has succeeded before the first step */
    unsigned
        flags; /* ROUTE_ENDLESS, ROUTE_NEEDS_LEADER, ROUTE_IS_STICKY, ROUTE_IS_PROBE. An anonymous method is local */
    unsigned (*more_flags)(HttpExchange *x); /* by the call's metadata; may be NULL */
    size_t state_bytes;                      /* of grpc_state, zeroed */
    /* As HttpRoute.step. NULL: the method answers UNIMPLEMENTED with 0A000. */
    Status (*step)(HttpExchange *x);
    void (*close)(HttpExchange *x); /* as HttpRoute.close; may be NULL */
} GrpcMethod;

typedef struct GrpcService {
    const char *name; /* with its package */
    const GrpcMethod *methods;
    size_t n_methods;
    const ServerService *shared; /* makes grpc_service_state; NULL = none. Its `tick` may be NULL */
} GrpcService;

/* Returns the method's state, of GrpcMethod.state_bytes. A method uses it instead of http_state. */
void *grpc_state(HttpExchange *x);
/* Returns the state that all calls of this service share, which GrpcService.shared has made. */
void *grpc_service_state(HttpExchange *x);

/* ---- the client's messages ---- */

/*
 * grpc_request and grpc_next give a struct of the type GrpcMethod.request in *out_message. They fail with
 * RESOURCE_EXHAUSTED above http_max_body (8 kB before a login), with UNIMPLEMENTED for a compressed message, and as
 * protobuf_unpack does.
 */

/*
 * Reads the client's only message, and fails with 08P01 unless there is exactly one. The message lives as long as the
 * exchange, and a later call gives it again.
 */
STATUS grpc_request(HttpExchange *x, void *out_message);
/*
 * Reads the next message of a client's stream, valid until the next call. Returns ST_END when the client has ended the
 * stream.
 */
STATUS grpc_next(HttpExchange *x, void *out_message);

/* ---- the server's messages ---- */

/* These append to http_out. Between two messages, http_flush or http_push passes them on and gives back-pressure. */

/*
 * Encodes a message and appends it to http_out. Between two messages, http_flush or http_push passes them on and
 * applies back-pressure.
 */
STATUS grpc_send(HttpExchange *x, const ProtobufCMessage *message);
/* Begins a message that the caller encodes in place, by appending to `out`. Returns the offset for grpc_message_end. */
size_t grpc_message_begin(StrBuf *out);
/* Completes a message by storing its length in its prefix. `at` is what grpc_message_begin has returned. */
void grpc_message_end(StrBuf *out, size_t at);

/* ---- errors ---- */

/*
 * Sets http_error, and makes `code` the gRPC status of the call instead of the one that follows from the SQLSTATE.
 * Returns `st`.
 */
STATUS grpc_refuse(HttpExchange *x, GrpcCode code, Status st, const char *fmt, ...) PRINTF_LIKE(4, 5);

#endif
