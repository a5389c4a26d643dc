/*
 * grpc/flight/endpoints.h: the endpoints of a FlightInfo, and reading one for each group (distributed/partial_read.h).
 *
 * Clients must ask for that, because many fetch only the first endpoint, or ignore locations.
 */
#ifndef RDB_GRPC_FLIGHT_ENDPOINTS_H
#define RDB_GRPC_FLIGHT_ENDPOINTS_H

#include "grpc/flight/execution.h"
#include "grpc/flight/messages.h"

typedef struct Endpoints {
    uint32_t n;
    FLIGHT(FlightEndpoint) * v[GROUPS_MAX];
} Endpoints;

/* Returns whether the call's metadata asks for one endpoint for each group. */
bool endpoints_are_wanted(HttpExchange *x);
/*
 * Adds an endpoint with `ticket`. If the client wants endpoints by group, its location is the leader of `group`. Group
 * 0 means that any node takes the ticket.
 */
STATUS endpoints_add(Endpoints *to, HttpExchange *x, GroupId group, ProtobufCBinaryData ticket);
/* Adds one for each of d->groups. The execution's session stays with a handle that holds their snapshot. */
STATUS endpoints_divide(Endpoints *to, Execution *e, HttpExchange *x, Str query, const Description *d);
/*
 * Enters the execution, as execution_enter does, into a transaction of its own that has the ticket's snapshot. In it,
 * the ticket's query gives only the rows of the ticket's group.
 */
STATUS endpoints_enter(Execution *e, HttpExchange *x, const FLIGHT_SQL(TicketGroupQuery) * ticket);

#endif
