/*
 * client/client.c: messages to and from a server (PostgreSQL's manual, "Message Formats").
 */
#include "client/client.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "base/try.h"

enum { MESSAGE_BYTES_MAX = 0x3fffffff, READ_BYTES = 64 * 1024, CANCEL = 1234 << 16 | 5678 };

/* ---- fields ---- */

void message_put_u32(StrBuf *b, uint32_t v)
{
    char bytes[4];
    store_be32(bytes, v);
    strbuf_append(b, bytes, 4);
}

Str message_string(Str *io)
{
    const char *zero = io->len > 0 ? memchr(io->p, '\0', io->len) : NULL;
    Str s = {io->p, zero != NULL ? (size_t)(zero - io->p) : io->len};
    size_t used = s.len + (zero != NULL);
    *io = (Str){io->p + used, io->len - used};
    return s;
}

void message_problem(Str body, Error *out, char severity[SEVERITY_BYTES])
{
    Str message = {"", 0}, detail = message, hint = message, context = message, sqlstate = message;
    err_clear(out);
    (void)snprintf(severity, SEVERITY_BYTES, "ERROR");
    Str internal_query = message;
    int position = 0, internal_position = 0;
    while (body.len > 1) {
        char field = message_byte(&body);
        Str s = message_string(&body);
        switch (field) {
        case 'V': (void)snprintf(severity, SEVERITY_BYTES, "%.*s", (int)s.len, s.p); break;
        case 'C': sqlstate = s; break;
        case 'M': message = s; break;
        case 'D': detail = s; break;
        case 'H': hint = s; break;
        case 'W': context = s; break;
        case 'q': internal_query = s; break;
        case 'p': internal_position = (int)strtol(s.p, NULL, 10); break;
        case 'P': position = (int)strtol(s.p, NULL, 10); break; /* a zero byte follows */
        default: break;
        }
    }
    (void)err_set(out, ST_INTERNAL, "%.*s", (int)message.len, message.p);
    (void)snprintf(out->sqlstate, sizeof out->sqlstate, "%.*s", (int)sqlstate.len, sqlstate.p);
    if (detail.len > 0) {
        err_detail(out, "%.*s", (int)detail.len, detail.p);
    }
    if (hint.len > 0) {
        err_hint(out, "%.*s", (int)hint.len, hint.p);
    }
    if (context.len > 0) {
        err_context(out, "%.*s", (int)context.len, context.p);
    }
    if (internal_query.len > 0 && internal_position > 0) {
        err_position(out, internal_position);
        err_in_internal_query(out, internal_query.p, internal_query.len);
    }
    err_position(out, position);
}

/* ---- sending ---- */

static Status send_parts(Client *c, char type, Str body, Str end, Error *err)
{
    if (body.len + end.len > MESSAGE_BYTES_MAX) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    strbuf_reset(&c->out);
    strbuf_append(&c->out, &type, type != 0);
    message_put_u32(&c->out, (uint32_t)(body.len + end.len) + 4);
    strbuf_append(&c->out, body.p, body.len);
    strbuf_append(&c->out, end.p, end.len);
    return c->out.failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : stream_send(&c->stream, c->out.p, c->out.len, err);
}

Status client_send(Client *c, char type, const void *body, size_t bytes, Error *err)
{
    return send_parts(c, type, (Str){body, bytes}, STR_LIT(""), err);
}

Status client_send_query(Client *c, Str text, Error *err)
{
    return send_parts(c, 'Q', text, STR_LIT("\0"), err);
}

/* ---- receiving ---- */

static Status read_more(Client *c, size_t missing, int wait_ms, Error *err)
{
    size_t n = 0;
    if (c->at > 0) {
        memmove(c->in.p, c->in.p + c->at, c->in.len - c->at);
        c->in.len -= c->at;
        c->at = 0;
    }
    if (!strbuf_reserve(&c->in, MAX(missing, READ_BYTES))) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    const Status st = stream_read_within(&c->stream, c->in.p + c->in.len, c->in.cap - c->in.len - 1, wait_ms, err, &n);
    c->in.len += n;
    c->in.p[c->in.len] = '\0'; /* strings of a message without an end stop here */
    return st;
}

Status client_send_reading(Client *c, Str messages, Error *err)
{
    while (messages.len > 0) {
        Status st = stream_try_send(&c->stream, &messages, err);
        if (st == ST_WOULD_BLOCK) {
            st = read_more(c, 0, 0, err);
        }
        if (st == ST_WOULD_BLOCK) {
            st = stream_await_room(&c->stream, err);
        }
        if (st != ST_OK) {
            return st == ST_END ? err_set(err, ST_CONNECTION_FAILURE, "the server closed the connection") : st;
        }
    }
    return ST_OK;
}

static void note_parameter(Client *c, Str body)
{
    const Str name = message_string(&body), value = message_string(&body);
    if (str_eq(name, STR_LIT("server_version"))) {
        c->version = (int)strtol(value.p, NULL, 10);
    } else if (str_eq(name, STR_LIT("server_encoding"))) {
        (void)snprintf(c->server_encoding, sizeof c->server_encoding, "%.*s", (int)value.len, value.p);
    } else if (str_eq(name, STR_LIT("DateStyle"))) {
        (void)snprintf(c->date_style, sizeof c->date_style, "%.*s", (int)value.len, value.p);
    } else if (str_eq(name, STR_LIT("IntervalStyle"))) {
        (void)snprintf(c->interval_style, sizeof c->interval_style, "%.*s", (int)value.len, value.p);
    } else if (str_eq(name, STR_LIT("in_hot_standby"))) {
        c->is_standby = str_eq(value, STR_LIT("on")) ? 't' : 'f';
    } else if (str_eq(name, STR_LIT("default_transaction_read_only"))) {
        c->is_read_only = str_eq(value, STR_LIT("on")) ? 't' : 'f';
    }
    if (c->target.report != NULL) {
        c->target.report(c->target.report_arg, name, value);
    }
}

static ClientMessage take_message(Client *c, uint32_t bytes)
{
    const ClientMessage m = {c->in.p[c->at], {c->in.p + c->at + 5, bytes - 4}};
    c->at += 1 + (size_t)bytes;
    if (m.type == 'S') {
        note_parameter(c, m.body);
    } else if (m.type == 'N' && c->target.notice != NULL) {
        c->target.notice(c->target.report_arg, m.body);
    } else if (m.type == 'Z' && m.body.len > 0) {
        c->state = m.body.p[0];
    }
    return m;
}

Status client_receive_within(Client *c, int wait_ms, Error *err, ClientMessage *out_message)
{
    for (;;) {
        const size_t there = c->in.len - c->at;
        const uint32_t bytes = there >= 5 ? load_be32(c->in.p + c->at + 1) : 4;
        if (bytes < 4 || bytes > MESSAGE_BYTES_MAX) {
            return err_set(err, ST_PROTOCOL_VIOLATION, "this is no PostgreSQL server");
        }
        if (there > bytes) {
            *out_message = take_message(c, bytes);
            return ST_OK;
        }
        TRY(read_more(c, 1 + (size_t)bytes - there, wait_ms, err));
    }
}

Status client_receive(Client *c, Error *err, ClientMessage *out_message)
{
    const Status st = client_receive_within(c, c->stream.wait_ms, err, out_message);
    return st == ST_WOULD_BLOCK ? err_set(err, ST_CONNECTION_FAILURE, "timeout expired") : st;
}

void client_shrink_buffers(Client *c)
{
    strbuf_reset(&c->out);
    if (c->at == c->in.len) {
        strbuf_reset(&c->in);
        c->at = 0;
    }
}

/* ---- the end ---- */

static Status send_cancel(const Client *c, Stream *s, Error *err)
{
    char packet[16];
    size_t n = 0;
    store_be32(packet, sizeof packet);
    store_be32(packet + 4, CANCEL);
    memcpy(packet + 8, c->key, sizeof c->key);
    s->wait_ms = c->target.info->timeout_ms;
    TRY(stream_send(s, packet, sizeof packet, err));
    /* The server hangs up when it has cancelled. Before that, the next statement might be hit. */
    return stream_read(s, packet, sizeof packet, err, &n);
}

void client_cancel(const Client *c)
{
    Error err;
    Stream s;
    bool refused = false;
    err_clear(&err);
    if (stream_open(&c->target, c->encrypted, c->budget, &err, &refused, &s) == ST_OK) {
        const Status unwanted = send_cancel(c, &s, &err);
        (void)unwanted;
        stream_close(&s);
    }
}

void client_close(Client *c)
{
    if (c == NULL) {
        return;
    }
    if (c->stream.fd >= 0) {
        Error err;
        err_clear(&err);
        c->stream.wait_ms = 0; /* the server may be gone, or not reading */
        const Status unwanted = client_send(c, 'X', "", 0, &err);
        (void)unwanted;
        stream_close(&c->stream);
    }
    strbuf_done(&c->in);
    strbuf_done(&c->out);
    mem_free(c->budget, c, sizeof *c);
}
