/*
 * grpc/services.h: the services of the server.
 */
#ifndef RDB_GRPC_SERVICES_H
#define RDB_GRPC_SERVICES_H

#include "grpc/call.h"

extern const GrpcService SERVICE_DATABASE;
extern const GrpcService SERVICE_FLIGHT;
extern const GrpcService SERVICE_HEALTH;
extern const GrpcService SERVICE_REFLECTION, SERVICE_REFLECTION_ALPHA;

extern const GrpcService *const GRPC_SERVICES[]; /* ends with NULL */

/* Returns the service with that full name, or NULL. */
const GrpcService *grpc_service_named(Str name);
/* Returns the state that the calls of `service` share, or NULL if it has none. */
void *grpc_state_of_service(HttpExchange *x, const GrpcService *service);

#endif
