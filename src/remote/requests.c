/*
 * remote/requests.c: requests and their answers, and what is done when one fails or is interrupted (R2 of remote.h).
 */
#include "base/map.h"
#include "os/net/dial.h"
#include "os/thread.h"
#include "remote/remote_int.h"

/* A cancel that arrives before its statement has begun has no effect, so it is repeated. */
enum { CANCEL_AGAIN_MS = 500 };

/* ---- encodings ---- */

void remote_put_text(const RemoteConnection *c, Str text, StrBuf *out)
{
    const size_t at = out->len;
    strbuf_append(out, text.p, text.len);
    if (c->encoding != NULL && !out->failed && text.len > 0) {
        out->len = at + byte_encoding_encode(c->encoding, (Str){out->p + at, text.len}, out->p + at);
        out->p[out->len] = '\0';
    }
}

static void put_decoded(const RemoteConnection *c, Str bytes, StrBuf *out)
{
    const size_t len = byte_encoding_decode(c->encoding, bytes, NULL);
    if (strbuf_reserve(out, len + 1)) {
        out->len += byte_encoding_decode(c->encoding, bytes, out->p + out->len);
        out->p[out->len] = '\0';
    }
}

/* Converts the texts of a DataRow, an ErrorResponse or a NotificationResponse to UTF-8. */
static Status decode_message(RemoteConnection *c, ClientMessage *io_message, Error *why)
{
    StrBuf *out = &c->converted;
    Str body = io_message->body;
    const Str head = message_bytes(&body, io_message->type == 'D'   ? sizeof(uint16_t)
                                          : io_message->type == 'A' ? sizeof(uint32_t)
                                                                    : 0);
    strbuf_reset(out);
    strbuf_append(out, head.p, head.len);
    while (io_message->type == 'D' && body.len > 0) {
        const uint32_t bytes = message_u32(&body);
        const Str value = message_bytes(&body, bytes != UINT32_MAX ? bytes : 0);
        message_put_u32(out, value.len != bytes ? bytes : (uint32_t)byte_encoding_decode(c->encoding, value, NULL));
        put_decoded(c, value, out);
    }
    put_decoded(c, body, out);
    io_message->body = strbuf_str(out);
    return out->failed ? err_set(why, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

/* ---- failures ---- */

static void repair_text(Error *e, const char *text)
{
    size_t bad = 0;
    if (text == NULL) {
        return;
    }
    char *rest = e->text + (text - e->text);
    while (!utf8_valid(rest, strlen(rest), &bad)) {
        rest[bad] = '?';
        rest += bad;
    }
}

void remote_repair_texts(Error *io_error)
{
    repair_text(io_error, io_error->message);
    repair_text(io_error, io_error->detail);
    repair_text(io_error, io_error->hint);
    repair_text(io_error, io_error->context);
}

static Status connection_lost(const RemoteConnection *c, const char *why, Error *err)
{
    if (c->name[0] != '\0') {
        (void)err_set(err, ST_CONNECTION_FAILURE, "connection to server \"%s\" was lost", c->name);
    } else {
        (void)err_set(err, ST_CONNECTION_FAILURE, "connection to the remote server was lost");
    }
    if (why != NULL) {
        err_detail(err, "%s", why);
    }
    return ST_CONNECTION_FAILURE;
}

/* Reports an interrupt, or else the failure `why` of the client, and restores R2. `is_whole`: no message was sent in part. */
static Status fail(RemoteConnection *c, const Error *why, bool is_whole, Error *err)
{
    Session *s = c->session;
    const Status local = why->status == ST_OUT_OF_MEMORY ? err_set(&s->error, why->status, NULL) : ctx_poll(&s->cx);
    if (local != ST_OK && is_whole) {
        remote_abandon(c);
    } else {
        remote_break(c);
    }
    if (local == ST_OK) {
        return connection_lost(c, why->message, err);
    }
    if (err != &s->error) {
        err_copy(err, &s->error);
    }
    return local;
}

static bool is_sqlstate(const char *text)
{
    return strlen(text) == 5 && strspn(text, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == 5 &&
           strncmp(text, "00", 2) != 0;
}

static Status report(const Error *remote, Error *err)
{
    if (err->status != ST_OK) {
        return ST_FDW_ERROR;
    }
    (void)err_set(err, ST_FDW_ERROR, "%s", remote->message);
    if (is_sqlstate(remote->sqlstate)) {
        memcpy(err->sqlstate, remote->sqlstate, sizeof err->sqlstate);
    }
    if (remote->detail != NULL) {
        err_detail(err, "%s", remote->detail);
    }
    if (remote->hint != NULL) {
        err_hint(err, "%s", remote->hint);
    }
    if (remote->context != NULL) {
        err_context(err, "%s", remote->context);
    }
    return ST_FDW_ERROR;
}

/*
 * Takes the next message. It refuses the data of a COPY FROM, and counts the requests that have ended. The memory
 * of a long row is given back then, because the connection may stay idle for long.
 */
static Status next_message(RemoteConnection *c, int wait_ms, Error *why, ClientMessage *out_message)
{
    TRY(client_receive_within(c->client, wait_ms, why, out_message));
    if (out_message->type == 'Z' && c->n_pending > 0) {
        c->n_pending--;
        out_message->body = STR_LIT("");
        client_shrink_buffers(c->client);
        strbuf_reset(&c->converted);
    }
    c->has_error |= out_message->type == 'E';
    if (out_message->type == 'G') {
        static const char reason[] = "COPY is not supported on this connection";
        return client_send(c->client, 'f', reason, sizeof reason, why);
    }
    const bool has_texts = out_message->type == 'D' || out_message->type == 'E' || out_message->type == 'A';
    return c->encoding != NULL && has_texts ? decode_message(c, out_message, why) : ST_OK;
}

/* Reports an ErrorResponse, after the requests that are under way have ended. */
static Status take_error(RemoteConnection *c, Str body, Error *err)
{
    char severity[SEVERITY_BYTES];
    Error remote, why;
    ClientMessage m;
    message_problem(body, &remote, severity);
    remote_repair_texts(&remote);
    if (strcmp(severity, "ERROR") != 0) {
        remote_break(c);
        return connection_lost(c, remote.message, err);
    }
    err_clear(&why);
    while (c->n_pending > 0) {
        if (next_message(c, -1, &why, &m) != ST_OK) {
            return fail(c, &why, true, err);
        }
    }
    return report(&remote, err);
}

/* ---- sending and receiving ---- */

Status remote_send(RemoteConnection *c, Str messages, uint32_t n_requests, Error *err)
{
    Error why;
    if (remote_is_broken(c)) {
        return connection_lost(c, NULL, err);
    }
    err_clear(&why);
    c->n_pending += n_requests;
    c->has_error = false;
    return client_send_reading(c->client, messages, &why) == ST_OK ? ST_OK : fail(c, &why, false, err);
}

Status remote_send_query(RemoteConnection *c, Str sql, Error *err)
{
    Error why;
    if (remote_is_broken(c)) {
        return connection_lost(c, NULL, err);
    }
    if (c->encoding != NULL) {
        strbuf_reset(&c->converted);
        remote_put_text(c, sql, &c->converted);
        sql = strbuf_str(&c->converted);
    }
    if (c->encoding != NULL && c->converted.failed) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    err_clear(&why);
    c->n_pending++;
    c->has_error = false;
    return client_send_query(c->client, sql, &why) == ST_OK ? ST_OK : fail(c, &why, false, err);
}

static Status receive_within(RemoteConnection *c, int wait_ms, Error *err, ClientMessage *out_message)
{
    Error why;
    if (remote_is_broken(c)) {
        return connection_lost(c, NULL, err);
    }
    err_clear(&why);
    for (;;) {
        const Status st = next_message(c, wait_ms, &why, out_message);
        if (st == ST_WOULD_BLOCK) {
            return st;
        }
        /* A server that never pauses would otherwise outlast a cancel. */
        if (st != ST_OK || ctx_poll(&c->session->cx) != ST_OK) {
            return fail(c, &why, true, err);
        }
        switch (out_message->type) {
        case 'N':
        case 'S': break;
        case 'E': return take_error(c, out_message->body, err);
        case 'G':
        case 'H':
        case 'W':
            remote_abandon(c);
            return err_set(err, ST_FEATURE_NOT_SUPPORTED, "COPY is not supported on a remote connection");
        default: return ST_OK;
        }
    }
}

Status remote_receive(RemoteConnection *c, Error *err, ClientMessage *out_message)
{
    return receive_within(c, -1, err, out_message);
}

Status remote_try_receive(RemoteConnection *c, Error *err, ClientMessage *out_message)
{
    return receive_within(c, 0, err, out_message);
}

Status remote_finish(RemoteConnection *c, Error *err)
{
    ClientMessage m;
    while (c->n_pending > 0) {
        TRY(remote_receive(c, err, &m));
    }
    return ST_OK;
}

/* ---- rows ---- */

Status remote_split_row(Str body, uint32_t n, Error *err, Str *out_values)
{
    if (message_u16(&body) != n) {
        return err_set(err, ST_DATATYPE_MISMATCH, "the remote query has returned another number of columns than %u", n);
    }
    for (uint32_t i = 0; i < n; i++) {
        const bool has_length = body.len >= sizeof(uint32_t);
        const uint32_t bytes = message_u32(&body);
        if (!has_length || (bytes != UINT32_MAX && bytes > body.len)) {
            return err_set(err, ST_PROTOCOL_VIOLATION, "the remote server has sent a malformed row");
        }
        const Str value = bytes == UINT32_MAX ? (Str){NULL, 0} : message_bytes(&body, bytes);
        if (value.len > 0 && (memchr(value.p, '\0', value.len) != NULL || !utf8_valid(value.p, value.len, NULL))) {
            return err_set(err, ST_CHARACTER_NOT_IN_REPERTOIRE, "the remote server has sent a text that is not UTF-8");
        }
        out_values[i] = value;
    }
    return ST_OK;
}

typedef struct Collector {
    Arena *arena;
    VEC(const char *) values;
    Str *row;
    uint32_t n_columns;
    size_t n_rows;
} Collector;

static Status collect_row(Collector *rows, Str body, Error *err)
{
    TRY(remote_split_row(body, rows->n_columns, err, rows->row));
    for (const Str *value = rows->row; value < rows->row + rows->n_columns; value++) {
        const char *copy = value->p != NULL ? arena_strndup(rows->arena, value->p, value->len) : NULL;
        if ((copy == NULL && value->p != NULL) || !VEC_PUSH(&rows->values, copy)) {
            return err_set(err, ST_OUT_OF_MEMORY, NULL);
        }
    }
    rows->n_rows++;
    return ST_OK;
}

static Status collect_rows(RemoteConnection *c, Collector *rows, Error *err, ClientRows *out_rows)
{
    ClientMessage m;
    while (c->n_pending > 0) {
        TRY(remote_receive(c, err, &m));
        if (m.type == 'T') {
            rows->n_columns = message_u16(&m.body);
            rows->n_rows = rows->values.n = 0;
            rows->row = ARENA_ARRAY(rows->arena, Str, rows->n_columns + 1);
            if (rows->row == NULL) {
                return err_set(err, ST_OUT_OF_MEMORY, NULL);
            }
        } else if (m.type == 'D' && rows->row != NULL) {
            TRY(collect_row(rows, m.body, err));
        }
    }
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

Status remote_execute(RemoteConnection *c, const char *sql, Arena *arena, Error *err, ClientRows *out_rows)
{
    if (sql == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    TRY(remote_send_query(c, str_from(sql), err));
    if (out_rows == NULL) {
        return remote_finish(c, err);
    }
    Collector rows = {.arena = arena, .values.budget = &c->session->budget};
    const Status st = collect_rows(c, &rows, err, out_rows);
    VEC_DONE(&rows.values);
    remote_abandon(c);
    return st;
}

/* ---- cleaning up ---- */

/* Returns whether all requests have ended within `ms`, and with `is_strict` whether none has failed. */
static bool drain(RemoteConnection *c, int ms, bool is_strict)
{
    const int64_t end_us = os_monotonic_us() + (int64_t)ms * 1000;
    ClientMessage m;
    Error why;
    err_clear(&why);
    while (c->n_pending > 0) {
        const int64_t left_ms = (end_us - os_monotonic_us()) / 1000;
        if (left_ms <= 0 || next_message(c, (int)left_ms, &why, &m) != ST_OK || (is_strict && m.type == 'E')) {
            return false;
        }
    }
    return true;
}

static bool cancel_and_drain(RemoteConnection *c)
{
    const int64_t end_us = os_monotonic_us() + (int64_t)REMOTE_CLEANUP_MS * 1000;
    c->info.timeout_ms = CANCEL_AGAIN_MS;
    do {
        client_cancel(c->client);
        if (drain(c, CANCEL_AGAIN_MS, false)) {
            return true;
        }
    } while (os_monotonic_us() < end_us && !net_has_hung_up(c->client->stream.fd));
    return false;
}

void remote_abandon(RemoteConnection *c)
{
    Ctx *cx = &c->session->cx;
    if (c->n_pending == 0) {
        return;
    }
    const uint32_t masked = atomic_exchange(&cx->intr_masked, UINT32_MAX);
    if (!cancel_and_drain(c)) {
        remote_break(c);
    }
    atomic_store(&cx->intr_masked, masked);
}

void remote_begin_clean_up(RemoteConnection *c, const char *sql)
{
    Ctx *cx = &c->session->cx;
    Error why;
    remote_abandon(c);
    if (remote_is_broken(c)) {
        return;
    }
    err_clear(&why);
    const uint32_t masked = atomic_exchange(&cx->intr_masked, UINT32_MAX);
    c->n_pending++;
    c->client->stream.wait_ms = REMOTE_CLEANUP_MS;
    const bool is_sent = client_send_query(c->client, str_from(sql), &why) == ST_OK;
    c->client->stream.wait_ms = -1;
    if (!is_sent) {
        remote_break(c);
    }
    atomic_store(&cx->intr_masked, masked);
}

static void await_clean_up(RemoteConnection *c, int ms)
{
    Ctx *cx = &c->session->cx;
    const uint32_t masked = atomic_exchange(&cx->intr_masked, UINT32_MAX);
    if (!drain(c, ms, true)) {
        remote_break(c);
    }
    atomic_store(&cx->intr_masked, masked);
}

void remote_end_clean_up(RemoteConnection *c)
{
    await_clean_up(c, REMOTE_CLEANUP_MS);
}

void remote_undo_part(RemoteConnection *c, const char *sql)
{
    remote_begin_clean_up(c, sql);
    await_clean_up(c, REMOTE_UNDO_MS);
}

void remote_clean_up(RemoteConnection *c, const char *sql)
{
    remote_begin_clean_up(c, sql);
    remote_end_clean_up(c);
}
