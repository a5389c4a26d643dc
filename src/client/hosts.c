/*
 * client/hosts.c: chooses among several hosts (PostgreSQL's manual, "Specifying Multiple Hosts").
 *
 * A host is passed over if it cannot be reached, is starting or stopping, or is not of the wanted kind. A login that
 * fails ends the search.
 */
#include <stdio.h>

#include "client/client_int.h"
#include "client/query.h"
#include "os/net/dial.h"
#include "os/thread.h"

enum { ARENA_BYTES = 256 };

typedef struct Search {
    ClientTarget target; /* with the host that is being tried */
    Budget *budget;
    Error *err;     /* of the last attempt */
    StrBuf earlier; /* the messages of the attempts before it */
    ServerKind kind;
    bool has_ended;
    Client *found;
} Search;

/* Servers before version 14 do not report it. */
static Status ask_kind(Client *c, Error *err)
{
    ClientRows rows = {0};
    Arena arena;
    arena_init(&arena, c->budget, ARENA_BYTES);
    c->stream.wait_ms = c->target.info->timeout_ms;
    const Status st = client_query(c,
                                   "SELECT pg_catalog.pg_is_in_recovery(),"
                                   " pg_catalog.current_setting('transaction_read_only')::boolean",
                                   &arena, err, &rows);
    c->stream.wait_ms = -1;
    c->is_standby = rows_text(&rows, 0, 0)[0];
    c->is_read_only = rows_text(&rows, 0, 1)[0];
    arena_done(&arena);
    return st;
}

static Status check_kind(Client *c, ServerKind kind, Error *err)
{
    TRY(kind != KIND_ANY && (c->is_standby == 0 || c->is_read_only == 0) ? ask_kind(c, err) : ST_OK);
    const bool is_standby = c->is_standby == 't', is_read_only = is_standby || c->is_read_only == 't';
    const char *fault = NULL;
    switch (kind) {
    case KIND_ANY: break;
    case KIND_READ_WRITE: fault = is_read_only ? "session is read-only" : NULL; break;
    case KIND_READ_ONLY: fault = is_read_only ? NULL : "session is not read-only"; break;
    case KIND_PRIMARY: fault = is_standby ? "server is in hot standby mode" : NULL; break;
    case KIND_STANDBY:
    case KIND_PREFER_STANDBY: fault = is_standby ? NULL : "server is not in hot standby mode"; break;
    }
    return fault == NULL
               ? ST_OK
               : err_set(err, ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION,
                         "connection to server at \"%s\", port %u failed: %s", c->target.host, c->target.port, fault);
}

static void try_address(Search *s)
{
    if (s->err->status != ST_OK) {
        strbuf_printf(&s->earlier, "%s%s", s->earlier.len > 0 ? "; " : "", s->err->message);
        err_clear(s->err);
    }
    Client *c = mem_alloc(s->budget, sizeof *c);
    if (c == NULL) {
        (void)err_set(s->err, ST_OUT_OF_MEMORY, NULL);
        s->has_ended = true;
        return;
    }
    *c = (Client){.target = s->target, .budget = s->budget, .stream.fd = -1, .state = 'I'};
    strbuf_init(&c->in, s->budget);
    strbuf_init(&c->out, s->budget);
    if (client_log_in(c, s->err) != ST_OK) {
        s->has_ended = (c->is_reached && strcmp(s->err->sqlstate, "57P03") != 0) ||
                       (s->target.cx != NULL && ctx_poll(s->target.cx) != ST_OK);
    } else if (check_kind(c, s->kind, s->err) == ST_OK) {
        s->found = c;
        s->has_ended = true;
        return;
    }
    client_close(c);
}

/* The numbers below n, which load_balance_hosts shuffles. */
static void choose_order(const ConnInfo *info, unsigned n, unsigned *out_order)
{
    for (unsigned i = 0; i < n; i++) {
        unsigned other = i;
        if (info->number[CONN_BALANCES] != 0) {
            os_random_bytes(&other, sizeof other);
            other %= i + 1;
        }
        out_order[i] = other < i ? out_order[other] : i;
        out_order[other] = i;
    }
}

/* `address` is the host's hostaddr. Without balancing, the stream tries the addresses of a name in their order. */
static void try_host(Search *s, const char *address)
{
    ClientTarget *t = &s->target;
    unsigned order[NET_RESOLVED_MAX] = {0};
    NetResolved all;
    (void)snprintf(t->address, sizeof t->address, "%s", address);
    if (t->info->number[CONN_BALANCES] == 0 || target_address(t)[0] == '/' ||
        net_resolve(target_address(t), t->port, NULL, &all) != ST_OK) {
        try_address(s);
        return;
    }
    choose_order(t->info, all.count, order);
    for (unsigned i = 0; !s->has_ended && i < all.count; i++) {
        net_addr_text(&all.at[order[i]], t->address);
        try_address(s);
    }
}

static void try_hosts(Search *s)
{
    ClientTarget *t = &s->target;
    unsigned order[CONN_HOSTS_MAX] = {0};
    bool is_listed = false;
    choose_order(t->info, t->info->n_hosts, order);
    for (unsigned i = 0; !s->has_ended && i < t->info->n_hosts; i++) {
        const ConnHost *h = &t->info->hosts[order[i]];
        if (t->tries_all || strcmp(h->name, t->host) == 0) {
            is_listed = true;
            t->host = h->name;
            t->port = t->tries_all ? h->port : t->port;
            try_host(s, h->address);
        }
    }
    if (!is_listed) {
        try_host(s, "");
    }
}

Status client_target(const ConnInfo *info, Error *err, ClientTarget *out_target)
{
    if (info->n_hosts == 0) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "no host was given");
    }
    *out_target = (ClientTarget){.host = info->hosts[0].name,
                                 .port = info->hosts[0].port,
                                 .tries_all = true,
                                 .user = info->v[CONN_USER],
                                 .database = info->v[CONN_DATABASE],
                                 .info = info};
    return ST_OK;
}

Status client_open(const ClientTarget *target, Budget *budget, Error *err, Client **out_client)
{
    Search s = {
        .target = *target, .budget = budget, .err = err, .kind = (ServerKind)target->info->number[CONN_SERVER_KIND]};
    err_clear(err);
    strbuf_init(&s.earlier, budget);
    try_hosts(&s);
    if (!s.has_ended && s.kind == KIND_PREFER_STANDBY) {
        s.kind = KIND_ANY;
        try_hosts(&s);
    }
    if (s.found != NULL) {
        *out_client = s.found;
    } else if (s.earlier.len > 0) {
        err_detail(err, "Earlier attempts: %s.", s.earlier.p);
    }
    strbuf_done(&s.earlier);
    ASSERT((s.found != NULL) == (err->status == ST_OK));
    return err->status;
}
