/*
 * grpc/status.h: an error as the status and trailers of a call.
 */
#ifndef RDB_GRPC_STATUS_H
#define RDB_GRPC_STATUS_H

#include "grpc/call.h"

/* Returns the gRPC status code for an error's SQLSTATE, or GRPC_UNKNOWN if none fits. */
GrpcCode grpc_code_of(const Error *problem);
/* Adds the trailers for http_error. Together they stay below the 8 kB of metadata that clients accept by default. */
void grpc_put_error(HttpExchange *x, GrpcCode code);

#endif
