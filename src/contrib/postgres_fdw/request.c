/*
 * contrib/postgres_fdw/request.c: requests in the extended query protocol (PostgreSQL's manual, "Message Formats").
 *
 * No request relies on a statement of an earlier transaction, so a pooler may stand between the servers.
 */
#include <stdlib.h>

#include "contrib/postgres_fdw/link.h"
#include "session/statement/frame_statement.h"

enum { MESSAGE_BYTES_MAX = 0x3fffffff, REQUEST_KEPT_BYTES = 64 * 1024 };

/* ---- writing ---- */

static size_t begin_message(StrBuf *out, char type)
{
    strbuf_putc(out, type);
    const size_t start = out->len;
    message_put_u32(out, 0);
    return start;
}

static void end_message(StrBuf *out, size_t start)
{
    out->failed |= out->len - start > MESSAGE_BYTES_MAX;
    if (!out->failed) {
        store_be32(out->p + start, (uint32_t)(out->len - start));
    }
}

static void put_u16(StrBuf *out, uint32_t value)
{
    const char bytes[] = {(char)(value >> 8), (char)value};
    ASSERT(value <= UINT16_MAX);
    strbuf_append(out, bytes, sizeof bytes);
}

static void put_name(StrBuf *out, const char *name)
{
    strbuf_append(out, name, strlen(name) + 1);
}

static void put_close(StrBuf *out, char kind, const char *name)
{
    const size_t start = begin_message(out, 'C');
    strbuf_putc(out, kind);
    put_name(out, name);
    end_message(out, start);
}

static void put_parse(Link *link, const char *statement, Str sql, const Oid *types, uint32_t n_types)
{
    StrBuf *out = &link->request;
    const size_t start = begin_message(out, 'P');
    put_name(out, statement);
    remote_put_text(link->remote, sql, out);
    strbuf_putc(out, '\0');
    put_u16(out, n_types);
    for (uint32_t i = 0; i < n_types; i++) {
        message_put_u32(out, types[i]);
    }
    end_message(out, start);
}

void link_put_parse(Link *link, Str sql, const Oid *types, uint32_t n_types)
{
    put_parse(link, "", sql, types, n_types);
    link->parsed_last = "";
}

void link_put_kept_parse(Link *link, Str sql, LinkKept *io_kept)
{
    static const char *const names[LINK_KEPT_STATEMENTS] = {"postgres_fdw_whole", "postgres_fdw_rest"};
    const char *name = names[io_kept->slot];
    uint64_t *latest = &link->n_kept[io_kept->slot];
    if (io_kept->number == 0 || io_kept->number != *latest || io_kept->transaction != link->transaction) {
        put_close(&link->request, 'S', name);
        put_parse(link, name, sql, NULL, 0);
        io_kept->number = ++*latest;
        io_kept->transaction = link->transaction;
    }
    link->parsed_last = name;
}

void link_put_describe(Link *link)
{
    StrBuf *out = &link->request;
    const size_t start = begin_message(out, 'D');
    strbuf_putc(out, 'S');
    put_name(out, link->parsed_last);
    end_message(out, start);
}

void link_put_bind(Link *link, const char *portal, LinkValues values)
{
    StrBuf *out = &link->request;
    const size_t start = begin_message(out, 'B');
    put_name(out, portal);
    put_name(out, link->parsed_last);
    put_u16(out, 0); /* all parameters are texts */
    put_u16(out, values.n);
    for (const Str *value = values.v; value < values.v + values.n; value++) {
        const size_t at = out->len + sizeof(uint32_t);
        message_put_u32(out, UINT32_MAX);
        if (value->p != NULL) {
            remote_put_text(link->remote, *value, out);
        }
        if (value->p != NULL && !out->failed) {
            store_be32(out->p + at - sizeof(uint32_t), (uint32_t)(out->len - at));
        }
    }
    put_u16(out, 0); /* and all results */
    end_message(out, start);
}

void link_put_execute(Link *link, const char *portal, uint32_t rows_max)
{
    StrBuf *out = &link->request;
    const size_t start = begin_message(out, 'E');
    put_name(out, portal);
    message_put_u32(out, rows_max);
    end_message(out, start);
}

static void put_statement(Link *link, const char *sql)
{
    static const Str none[1];
    link_put_parse(link, str_from(sql), NULL, 0);
    link_put_bind(link, "", (LinkValues){none, 0});
    link_put_execute(link, "", 0);
}

void link_put_own(Link *link, const char *sql)
{
    put_statement(link, sql);
    link->n_own_statements++;
}

void link_close_portal(Link *link, const char *portal)
{
    put_close(&link->closing, 'P', portal);
}

/* ---- running ---- */

uint64_t link_rows_of_tag(Str body)
{
    const Str tag = message_string(&body);
    uint64_t rows = 0;
    for (size_t i = 0; i < tag.len; i++) {
        rows = ascii_digit(tag.p[i]) ? rows * 10 + (uint64_t)(tag.p[i] - '0') : 0;
    }
    return rows;
}

/* Sends the request, and waits for the first answer. */
static Status send_request(Link *link, const LinkRequest *request, ClientMessage *out_first)
{
    Session *s = link->session;
    StrBuf *out = &link->request;
    TRY(link_begin_request(link));
    request->write(request->arg, link);
    end_message(out, begin_message(out, 'S'));
    if (out->failed) { /* The savepoints have been noted as set, so the transaction cannot go on without this request. */
        remote_break(link->remote);
        return ctx_nomem(&s->cx, out->len);
    }
    TRY(remote_send(link->remote, strbuf_str(out), 1, &s->error));
    return remote_receive(link->remote, &s->error, out_first);
}

static Status take_answers(Link *link, const LinkRequest *request, ClientMessage m)
{
    Error *err = &link->session->error;
    for (uint32_t n_skipped = 0; m.type != 'Z';) {
        if (m.type == 'C' && n_skipped < link->n_own_statements) {
            n_skipped++;
        } else if (m.type == 'T' || m.type == 'D' || m.type == 'C' || m.type == 's') {
            TRY(request->take(request->arg, m));
        }
        TRY(remote_receive(link->remote, err, &m));
    }
    link->has_worked = true;
    return ST_OK;
}

/* The server may have closed a connection that was idle. Nothing is lost if the first request is sent again. */
static Status run(Link *link, const LinkRequest *request)
{
    const bool may_repeat = !link->is_in_transaction;
    ClientMessage first;
    if (may_repeat && (link->remote == NULL || remote_is_broken(link->remote))) {
        TRY(link_reconnect(link, request->relation));
    }
    Status st = send_request(link, request, &first);
    if (st == ST_CONNECTION_FAILURE && may_repeat) {
        err_clear(&link->session->error);
        TRY(link_reconnect(link, request->relation));
        st = send_request(link, request, &first);
    }
    TRY(st);
    return take_answers(link, request, first);
}

Status link_run(Link *link, const LinkRequest *request)
{
    const Status st = run(link, request);
    if (st != ST_OK && link->remote != NULL) {
        remote_abandon(link->remote); /* K1 */
    }
    if (st == ST_FDW_ERROR) {
        frame_error_context(&link->session->error, "remote SQL command: %s", request->sql);
    }
    if (link->request.cap > REQUEST_KEPT_BYTES) {
        strbuf_done(&link->request);
        strbuf_init(&link->request, &link->session->budget);
    }
    return st;
}

/* ---- one row ---- */

enum { ROW_COLUMNS_MAX = 4 };

typedef struct FirstRow {
    const char *sql;
    Ctx *cx;
    Arena *arena;
    const char **values;
    uint32_t n; /* 0 once the row is there */
} FirstRow;

static void write_query(void *arg, Link *link)
{
    put_statement(link, ((const FirstRow *)arg)->sql);
}

static Status take_first_row(void *arg, ClientMessage m)
{
    FirstRow *row = arg;
    Str texts[ROW_COLUMNS_MAX];
    if (m.type != 'D' || row->n == 0) {
        return ST_OK;
    }
    TRY(remote_split_row(m.body, row->n, row->cx->err, texts));
    for (uint32_t i = 0; i < row->n; i++) {
        row->values[i] = texts[i].p != NULL ? arena_strndup(row->arena, texts[i].p, texts[i].len) : "";
        if (row->values[i] == NULL) {
            return ctx_nomem(row->cx, texts[i].len);
        }
    }
    row->n = 0;
    return ST_OK;
}

Status link_query_row(Link *link, const ForeignRelation *relation, const char *sql, Arena *arena, uint32_t n,
                      const char **out_values)
{
    FirstRow row = {sql, &link->session->cx, arena, out_values, n};
    ASSERT(n <= ROW_COLUMNS_MAX);
    if (sql == NULL) {
        return ctx_nomem(row.cx, 1);
    }
    for (uint32_t i = 0; i < n; i++) {
        out_values[i] = "";
    }
    return link_run(link, &(LinkRequest){relation, sql, &row, write_query, take_first_row});
}
