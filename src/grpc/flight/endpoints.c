/*
 * grpc/flight/endpoints.c: see endpoints.h.
 */
#include "grpc/flight/endpoints.h"

#include <stdio.h>

#include "base/try.h"
#include "distributed/partial_read.h"
#include "distributed/roster/cluster_sql.h"

static const char METADATA[] = "rustdb-endpoints";

typedef struct Endpoint {
    FLIGHT(FlightEndpoint) message;
    FLIGHT(Ticket) ticket;
    FLIGHT(Location) location, *locations;
} Endpoint;

bool endpoints_are_wanted(HttpExchange *x)
{
    return http_header(x, METADATA).p != NULL;
}

static Status locate(HttpExchange *x, GroupId group, Endpoint *e)
{
    Ctx *cx = http_ctx(x);
    StrView address;
    bool is_known = false;
    TRY(cluster_leader_address(cx, server_engine(http_server(x)), group, cx->arena, &address, &is_known));
    if (!is_known) {
        const Status st =
            err_set(cx->err, ST_CANNOT_CONNECT_NOW, "the address of group %u's leader is not known", group);
        err_detail(cx->err, "The group has no leader now, or the cluster's upgrade is not finished.");
        return st;
    }
    e->location.uri = arena_printf(cx->arena, "grpc+%s://%.*s", http_client(x)->encrypted ? "tls" : "tcp",
                                   (int)address.len, strview_ptr(&address));
    e->message.location = &e->locations;
    e->message.n_location = 1;
    return e->location.uri != NULL ? ST_OK : ctx_nomem(cx, address.len);
}

Status endpoints_add(Endpoints *to, HttpExchange *x, GroupId group, ProtobufCBinaryData ticket)
{
    const Str wanted = http_header(x, METADATA);
    if (wanted.p != NULL && !str_eq(wanted, STR_LIT("groups"))) {
        return err_set(http_error(x), ST_INVALID_PARAMETER_VALUE, "the metadata %s must be \"groups\"", METADATA);
    }
    Endpoint *e = ARENA_NEW(http_ctx(x)->arena, Endpoint);
    if (e == NULL) {
        return ctx_nomem(http_ctx(x), sizeof *e);
    }
    *e = (Endpoint){ARROW__FLIGHT__PROTOCOL__FLIGHT_ENDPOINT__INIT, ARROW__FLIGHT__PROTOCOL__TICKET__INIT,
                    ARROW__FLIGHT__PROTOCOL__LOCATION__INIT, &e->location};
    e->ticket.ticket = ticket;
    e->message.ticket = &e->ticket;
    to->v[to->n++] = &e->message;
    return wanted.p != NULL && group != 0 && server_cluster(http_server(x)) != NULL ? locate(x, group, e) : ST_OK;
}

static Status begin(Execution *e, HttpExchange *x)
{
    return sql_run_command(x, e->session, STR_LIT("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"), SQL_IN_BLOCK);
}

Status endpoints_divide(Endpoints *to, Execution *e, HttpExchange *x, Str query, const Description *d)
{
    FLIGHT_SQL(TicketGroupQuery) ticket = ARROW__FLIGHT__PROTOCOL__SQL__TICKET_GROUP_QUERY__INIT;
    PartialRead read = {0};
    ticket.query = arena_strndup(http_ctx(x)->arena, query.p, query.len);
    TRY(ticket.query != NULL ? begin(e, x) : ctx_nomem(http_ctx(x), query.len));
    TRY(partial_read_export(e->session, &read) == ST_OK ? ST_OK : http_batch_failed(x, e->session));
    ticket.fingerprint = d->fingerprint;
    ticket.snapshot = read.snapshot.v;
    ticket.snapshot_name = read.snapshot_name;
    for (uint32_t i = 0; i < d->groups.n; i++) {
        ProtobufCBinaryData bytes = {0};
        ticket.group_id = d->groups.v[i];
        TRY(flight_seal(x, &ticket.base, &bytes));
        TRY(endpoints_add(to, x, ticket.group_id, bytes));
    }
    return handle_new(x, HANDLE_TRANSACTION, &e->transaction);
}

Status endpoints_enter(Execution *e, HttpExchange *x, const FLIGHT_SQL(TicketGroupQuery) * ticket)
{
    PartialRead read = {.group = ticket->group_id, .fingerprint = ticket->fingerprint, .snapshot = {ticket->snapshot}};
    Description d = {0};
    (void)snprintf(read.snapshot_name, sizeof read.snapshot_name, "%s", ticket->snapshot_name);
    TRY(execution_enter(e, x, STR_LIT("")));
    TRY(execution_describe(e, x, str_from(ticket->query), &d));
    if (!d.only_reads || ticket->snapshot == 0) {
        return err_set(http_error(x), ST_PROTOCOL_VIOLATION, "the ticket is malformed");
    }
    TRY(begin(e, x));
    e->has_own_block = true;
    return partial_read_import(e->session, &read) == ST_OK ? ST_OK : http_batch_failed(x, e->session);
}
