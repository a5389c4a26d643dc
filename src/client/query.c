/*
 * client/query.c: see query.h.
 */
#include "client/query.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/map.h"
#include "base/try.h"

/* Records the error, and reads on until the server is ready again or has hung up. */
static Status take_error(Client *c, Str body, Error *err)
{
    char severity[SEVERITY_BYTES];
    Error later;
    ClientMessage m = {0};
    message_problem(body, err, severity);
    err_clear(&later);
    while (m.type != 'Z' && strcmp(severity, "ERROR") == 0 && client_receive(c, &later, &m) == ST_OK) {
    }
    return err->status;
}

/* ---- results ---- */

typedef struct Collector {
    Arena *arena;
    VEC(const char *) values;
    uint32_t n_columns;
    size_t n_rows;
    const ByteEncoding *encoding; /* Client.query_encoding */
} Collector;

static const char *copy_value(const Collector *rows, Str value)
{
    if (rows->encoding == NULL) {
        return arena_strndup(rows->arena, value.p, value.len);
    }
    char *text = arena_alloc(rows->arena, byte_encoding_decode(rows->encoding, value, NULL) + 1);
    if (text != NULL) {
        text[byte_encoding_decode(rows->encoding, value, text)] = '\0';
    }
    return text;
}

static Status collect_row(Collector *rows, Str body, Error *err)
{
    if (message_u16(&body) != rows->n_columns) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "the server sent a row that does not fit its description");
    }
    for (uint32_t i = 0; i < rows->n_columns; i++) {
        const uint32_t bytes = message_u32(&body);
        const Str value = message_bytes(&body, bytes != UINT32_MAX ? bytes : 0);
        const char *copy = bytes != UINT32_MAX ? copy_value(rows, value) : NULL;
        if ((copy == NULL && bytes != UINT32_MAX) || !VEC_PUSH(&rows->values, copy)) {
            return err_set(err, ST_OUT_OF_MEMORY, NULL);
        }
    }
    rows->n_rows++;
    return ST_OK;
}

/* Reads up to ReadyForQuery. `rows` may be NULL. */
static Status read_results(Client *c, Collector *rows, Error *err)
{
    for (ClientMessage m = {0}; m.type != 'Z';) {
        TRY(client_receive(c, err, &m));
        if (m.type == 'E') {
            return take_error(c, m.body, err);
        }
        if (m.type == 'G') {
            TRY(client_send(c, 'f', "no data", sizeof "no data", err));
        } else if (m.type == 'T' && rows != NULL) {
            rows->n_columns = message_u16(&m.body);
            rows->n_rows = rows->values.n = 0;
        } else if (m.type == 'D' && rows != NULL) {
            TRY(collect_row(rows, m.body, err));
        }
    }
    return ST_OK;
}

static Status send_text(Client *c, const char *sql, Error *err)
{
    if (sql == NULL || c->query_encoding == NULL) {
        return sql != NULL ? client_send_query(c, str_from(sql), err) : err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    StrBuf text;
    strbuf_init(&text, c->budget);
    strbuf_puts(&text, sql);
    const Str bytes = {text.p, byte_encoding_encode(c->query_encoding, strbuf_str(&text), text.p)};
    const Status st = text.failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : client_send_query(c, bytes, err);
    strbuf_done(&text);
    return st;
}

static Status read_rows(Client *c, Collector *rows, Error *err, ClientRows *out_rows)
{
    TRY(read_results(c, rows, err));
    const char **values = ARENA_ARRAY(rows->arena, const char *, rows->values.n + 1);
    if (values == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    for (size_t i = 0; i < rows->values.n; i++) {
        values[i] = rows->values.v[i];
    }
    *out_rows = (ClientRows){values, rows->n_rows, rows->n_columns};
    return ST_OK;
}

Status client_query(Client *c, const char *sql, Arena *arena, Error *err, ClientRows *out_rows)
{
    Collector rows = {.arena = arena, .values.budget = c->budget, .encoding = c->query_encoding};
    TRY(send_text(c, sql, err));
    const Status st = out_rows != NULL ? read_rows(c, &rows, err, out_rows) : read_results(c, NULL, err);
    VEC_DONE(&rows.values);
    return st;
}

Status client_parse(Client *c, const char *sql, Error *err)
{
    StrBuf body;
    strbuf_init(&body, c->budget);
    strbuf_putc(&body, '\0'); /* the unnamed statement */
    strbuf_append(&body, sql, strlen(sql) + 1);
    strbuf_append(&body, "\0", sizeof(uint16_t)); /* no types of parameters */
    const Status st = body.failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : client_send(c, 'P', body.p, body.len, err);
    strbuf_done(&body);
    TRY(st);
    TRY(client_send(c, 'S', "", 0, err));
    return read_results(c, NULL, err);
}

/* ---- COPY ---- */

Status client_copy_begin(Client *c, const char *sql, Error *err)
{
    TRY(send_text(c, sql, err));
    for (ClientMessage m = {0}; m.type != 'G' && m.type != 'H' && m.type != 'W';) {
        TRY(client_receive(c, err, &m));
        if (m.type == 'E') {
            return take_error(c, m.body, err);
        }
        if (m.type == 'Z') {
            return err_set(err, ST_PROTOCOL_VIOLATION, "the server did not begin to copy");
        }
    }
    return ST_OK;
}

Status client_copy_next(Client *c, int wait_ms, Error *err, Str *out_data)
{
    for (;;) {
        ClientMessage m;
        TRY(client_receive_within(c, wait_ms, err, &m));
        switch (m.type) {
        case 'd': *out_data = m.body; return ST_OK;
        case 'E': return take_error(c, m.body, err);
        case 'Z': return ST_END;
        default: break;
        }
    }
}

Status client_copy_end(Client *c, Error *err)
{
    TRY(client_send(c, 'c', "", 0, err));
    return read_results(c, NULL, err);
}

/* Money with other decimals keeps its locale: under C, 1,500 yen would be written as $15.00 (money.h). */
Status client_set_up_transfer(Client *c, Error *err)
{
    return client_query(c,
                        "SELECT pg_catalog.set_config('search_path', '', false); SET datestyle = ISO;"
                        " SET intervalstyle = postgres; SET extra_float_digits = 3; SET statement_timeout = 0;"
                        " SELECT set_config('lc_monetary', 'C', false) WHERE scale(0::money::numeric) = 2;"
                        " SET lock_timeout = 0; SET idle_in_transaction_session_timeout = 0;"
                        " SELECT set_config(name, '0', false) FROM pg_settings"
                        " WHERE name IN ('transaction_timeout', 'idle_session_timeout')",
                        NULL, err, NULL);
}

/* ---- writing SQL ---- */

static void put_quoted(StrBuf *out, const char *text, char quote, bool escapes)
{
    strbuf_puts(out, escapes ? " E" : "");
    strbuf_putc(out, quote);
    for (const char *p = text; *p != '\0'; p++) {
        strbuf_append(out, p, *p == quote || (escapes && *p == '\\'));
        strbuf_putc(out, *p);
    }
    strbuf_putc(out, quote);
}

static void put_argument(StrBuf *out, char kind, const char *text)
{
    ASSERT(kind == 's' || kind == 'I' || kind == 'L' || kind == 'R');
    if (text == NULL) {
        out->failed = true;
    } else if (kind == 's') {
        strbuf_puts(out, text);
    } else {
        put_quoted(out, text, kind == 'I' ? '"' : '\'', kind == 'L' && strchr(text, '\\') != NULL);
    }
}

char *sql_format(Arena *arena, const char *format, ...)
{
    StrBuf text;
    va_list arguments;
    strbuf_init(&text, arena->budget);
    va_start(arguments, format);
    for (const char *p = format; *p != '\0'; p++) {
        if (*p != '%' || *++p == '%') {
            strbuf_putc(&text, *p);
        } else {
            put_argument(&text, *p, va_arg(arguments, const char *));
        }
    }
    va_end(arguments);
    char *sql = text.failed ? NULL : arena_strndup(arena, text.p, text.len);
    strbuf_done(&text);
    return sql;
}

uint64_t lsn_from_text(const char *text)
{
    char *end = NULL;
    const uint64_t high = strtoull(text, &end, 16);
    if (end == text || *end != '/' || end[1] == '\0') {
        return 0;
    }
    const uint64_t low = strtoull(end + 1, &end, 16);
    return *end == '\0' && high <= UINT32_MAX && low <= UINT32_MAX ? high << 32 | low : 0;
}

const char *lsn_to_text(uint64_t lsn, char out[LSN_TEXT_BYTES])
{
    (void)snprintf(out, LSN_TEXT_BYTES, "%X/%X", (uint32_t)(lsn >> 32), (uint32_t)lsn);
    return out;
}
