/*
 * cli/link_wire.c: a server as a link: simple queries and COPY over client/client.h.
 */
#include "cli/shell.h"

typedef struct WireLink {
    Link link; /* first */
    Client *client;
    VEC(ShellColumn) columns;
    VEC(Str) values;
} WireLink;

static Status tell_columns(WireLink *l, Str body, const ShellSink *sink)
{
    l->columns.n = 0;
    for (uint32_t n = message_u16(&body); n > 0; n--) {
        ShellColumn c = {.name = message_string(&body)};
        Str rest = message_bytes(&body, 18);
        c.type = rest.len == 18 ? load_be32(rest.p + 6) : 0;
        if (!VEC_PUSH(&l->columns, c)) {
            return ST_OUT_OF_MEMORY;
        }
    }
    sink->columns(sink->arg, l->columns.v, (uint32_t)l->columns.n);
    return ST_OK;
}

static Status tell_row(WireLink *l, Str body, const ShellSink *sink)
{
    l->values.n = 0;
    for (uint32_t n = message_u16(&body); n > 0; n--) {
        uint32_t bytes = message_u32(&body);
        Str value = bytes == UINT32_MAX ? (Str){NULL, 0} : message_bytes(&body, bytes);
        if (!VEC_PUSH(&l->values, value)) {
            return ST_OUT_OF_MEMORY;
        }
    }
    if (l->values.n == l->columns.n) {
        sink->row(sink->arg, l->values.v, (uint32_t)l->values.n);
    }
    return ST_OK;
}

static Status copy_in(WireLink *l, const ShellSink *sink, Error *err)
{
    Str line;
    LineResult r;
    Status st = ST_OK;
    while ((r = sink->copy_in(sink->arg, &line)) == LINE_READ) {
        st = st == ST_OK ? client_send(l->client, 'd', line.p, line.len, err) : st;
    }
    if (st != ST_OK) {
        return st;
    }
    return r == LINE_ABANDONED ? client_send(l->client, 'f', COPY_ABANDONED, sizeof COPY_ABANDONED, err)
                               : client_send(l->client, 'c', "", 0, err);
}

static void tell_notification(Str body, const ShellSink *sink)
{
    int32_t pid = (int32_t)message_u32(&body);
    Str channel = message_string(&body);
    sink->notification(sink->arg, pid, channel, message_string(&body));
}

static Status take_answer(WireLink *l, char type, Str body, const ShellSink *sink, Error *err)
{
    Error problem;
    char severity[SEVERITY_BYTES];
    Status st = ST_OK;
    switch (type) {
    case 'T': st = tell_columns(l, body, sink); break;
    case 'D': st = tell_row(l, body, sink); break;
    case 'C': sink->done(sink->arg, body.p); break;
    case 'A': tell_notification(body, sink); break;
    case 'G': return copy_in(l, sink, err);
    case 'd': sink->copy_out(sink->arg, body); break;
    case 'E':
    case 'N':
        message_problem(body, &problem, severity);
        sink->problem(sink->arg, severity, &problem);
        break;
    default: break;
    }
    return st != ST_OK ? err_set(err, st, NULL) : ST_OK;
}

static Status run(Link *link, Str text, const ShellSink *sink, Error *err)
{
    WireLink *l = (WireLink *)link;
    ClientMessage m = {0};
    Status st = client_send_query(l->client, text, err);
    while (st == ST_OK && m.type != 'Z') {
        st = client_receive(l->client, err, &m);
        if (st == ST_OK) {
            st = take_answer(l, m.type, m.body, sink, err);
        }
    }
    return st;
}

static void cancel(Link *link)
{
    client_cancel(((WireLink *)link)->client);
}

static char status(Link *link)
{
    return ((WireLink *)link)->client->state;
}

static void close_link(Link *link)
{
    WireLink *l = (WireLink *)link;
    client_close(l->client);
    VEC_DONE(&l->columns);
    VEC_DONE(&l->values);
    mem_free(link->budget, l, sizeof *l);
}

static void report(void *link, Str name, Str value)
{
    link_report(link, name, value);
}

static const LinkOps OPS = {run, cancel, status, close_link};

Client *link_wire_client(Link *link)
{
    ASSERT(link->ops == &OPS);
    return ((WireLink *)link)->client;
}

Status link_open_wire(const ClientTarget *target, Budget *budget, Error *err, Link **out_link)
{
    WireLink *l = mem_alloc0(budget, sizeof *l);
    if (l == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    l->link = (Link){.ops = &OPS, .budget = budget};
    l->columns.budget = l->values.budget = budget;
    ClientTarget reported = *target;
    reported.report = report;
    reported.report_arg = &l->link;
    Status st = client_open(&reported, budget, err, &l->client);
    if (st != ST_OK) {
        close_link(&l->link);
        return st;
    }
    l->link.encrypted = l->client->stream.tls != NULL;
    if (l->link.encrypted) {
        tls_facts(l->client->stream.tls, &l->link.tls);
    }
    *out_link = &l->link;
    return ST_OK;
}
