/*
 * pgwire/reply.c: see reply.h.
 */
#include <stdio.h>
#include <string.h>

#include "pgwire/pgwire.h"
#include "pgwire/reply.h"

enum {
    LENGTH_BYTES = 4,
    COLUMNS_MAX = 65535,
    COLUMN_BYTES = 18, /* of a RowDescription, behind the name */
    SHORT_BYTES = 64,  /* so much is written in one piece */
};

Reply reply_begin(OutQueue *q, char type)
{
    ASSERT(outq_open_bytes(q) == 0 && !q->failed);
    char *p = outq_reserve(q, 1 + LENGTH_BYTES);
    if (p == NULL) {
        return (Reply){q, NULL};
    }
    *p = type;
    return (Reply){q, p + 1};
}

/* A whole message with a short body, for which the caller gets the room; outq_commit follows. NULL: no memory, which that tells. */
static char *short_message(OutQueue *q, char type, size_t body_bytes)
{
    ASSERT(outq_open_bytes(q) == 0 && !q->failed);
    char *p = outq_reserve(q, 1 + LENGTH_BYTES + body_bytes);
    if (p == NULL) {
        return NULL;
    }
    *p = type;
    store_be32(p + 1, (uint32_t)(LENGTH_BYTES + body_bytes));
    return p + 1 + LENGTH_BYTES;
}

void reply_u8(Reply *r, uint8_t v)
{
    outq_append(r->q, &v, 1);
}

void reply_u16(Reply *r, uint16_t v)
{
    char b[2];
    store_be16(b, v);
    outq_append(r->q, b, sizeof b);
}

void reply_u32(Reply *r, uint32_t v)
{
    char b[4];
    store_be32(b, v);
    outq_append(r->q, b, sizeof b);
}

void reply_bytes(Reply *r, const void *p, size_t bytes)
{
    outq_append(r->q, p, bytes);
}

void reply_string(Reply *r, Str s)
{
    const char *zero = s.len > 0 ? memchr(s.p, '\0', s.len) : NULL;
    size_t len = zero != NULL ? (size_t)(zero - s.p) : s.len;
    if (LIKELY(len < SHORT_BYTES)) {
        char *to = outq_reserve(r->q, len + 1);
        if (to != NULL) {
            memcpy(to, s.p, len);
            to[len] = 0;
        }
        return;
    }
    outq_append(r->q, s.p, len);
    reply_u8(r, 0);
}

Status reply_end(Reply *r, Lsn gate, Error *err)
{
    uint64_t bytes = outq_open_bytes(r->q);
    if (!r->q->failed && bytes - 1 > WIRE_LARGE_BYTES_MAX) {
        outq_drop(r->q);
        return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "message of %llu bytes is too long for the protocol",
                       (unsigned long long)bytes);
    }
    if (!r->q->failed) {
        store_be32(r->length, (uint32_t)(bytes - 1));
    }
    return outq_commit(r->q, gate, err);
}

void reply_drop(Reply *r)
{
    outq_drop(r->q);
}

Reply reply_row_begin(OutQueue *q, uint16_t columns)
{
    char *p = short_message(q, 'D', 2);
    if (p == NULL) {
        return (Reply){q, NULL};
    }
    store_be16(p, columns);
    return (Reply){q, p - LENGTH_BYTES};
}

void reply_null(Reply *r)
{
    reply_u32(r, UINT32_MAX);
}

void reply_value(Reply *r, const void *p, size_t bytes)
{
    ASSERT(bytes <= INT32_MAX);
    if (LIKELY(bytes <= SHORT_BYTES)) {
        char *to = outq_reserve(r->q, LENGTH_BYTES + bytes);
        if (to != NULL) {
            store_be32(to, (uint32_t)bytes);
            memcpy(to + LENGTH_BYTES, p, bytes);
        }
        return;
    }
    reply_u32(r, (uint32_t)bytes);
    outq_append(r->q, p, bytes);
}

char *reply_value_room(Reply *r, size_t max)
{
    ASSERT(max <= REPLY_VALUE_ROOM_MAX);
    char *p = outq_reserve(r->q, LENGTH_BYTES + max);
    return p == NULL ? NULL : p + LENGTH_BYTES;
}

void reply_value_done(Reply *r, char *room, size_t max, size_t used)
{
    ASSERT(used <= max);
    store_be32(room - LENGTH_BYTES, (uint32_t)used);
    outq_trim(r->q, max - used);
}

Status reply_auth(OutQueue *q, Lsn gate, ReplyAuth what, Str data, Error *err)
{
    Reply r = reply_begin(q, 'R');
    reply_u32(&r, (uint32_t)what);
    reply_bytes(&r, data.p, data.len);
    return reply_end(&r, gate, err);
}

Status reply_encryption(OutQueue *q, Lsn gate, char answer, Error *err)
{
    outq_append(q, &answer, 1);
    return outq_commit(q, gate, err);
}

Status reply_negotiate(OutQueue *q, Lsn gate, uint32_t protocol, const Str *options, uint32_t n, Error *err)
{
    Reply r = reply_begin(q, 'v');
    /* The documentation says the minor version, PostgreSQL sends and libpq expects the whole. */
    reply_u32(&r, protocol);
    reply_u32(&r, n);
    for (uint32_t i = 0; i < n; i++) {
        reply_string(&r, options[i]);
    }
    return reply_end(&r, gate, err);
}

Status reply_parameter(OutQueue *q, Lsn gate, Str name, Str value, Error *err)
{
    Reply r = reply_begin(q, 'S');
    reply_string(&r, name);
    reply_string(&r, value);
    return reply_end(&r, gate, err);
}

Status reply_key_data(OutQueue *q, Lsn gate, uint32_t pid, Str key, Error *err)
{
    ASSERT(key.len >= 4 && key.len <= WIRE_CANCEL_KEY_BYTES_MAX);
    Reply r = reply_begin(q, 'K');
    reply_u32(&r, pid);
    reply_bytes(&r, key.p, key.len);
    return reply_end(&r, gate, err);
}

Status reply_ready(OutQueue *q, Lsn gate, char transaction_status, Error *err)
{
    ASSERT(transaction_status == 'I' || transaction_status == 'T' || transaction_status == 'E');
    char *p = short_message(q, 'Z', 1);
    if (p != NULL) {
        *p = transaction_status;
    }
    return outq_commit(q, gate, err);
}

Status reply_row_description(OutQueue *q, Lsn gate, const ReplyColumn *columns, uint32_t n, Error *err)
{
    ASSERT(n <= COLUMNS_MAX);
    Reply r = reply_begin(q, 'T');
    reply_u16(&r, (uint16_t)n);
    for (uint32_t i = 0; i < n; i++) {
        const ReplyColumn *c = &columns[i];
        reply_string(&r, c->name);
        char *p = outq_reserve(q, COLUMN_BYTES);
        if (p != NULL) {
            store_be32(p, c->table_oid);
            store_be16(p + 4, c->attnum);
            store_be32(p + 6, c->type_oid);
            store_be16(p + 10, (uint16_t)c->type_bytes);
            store_be32(p + 12, (uint32_t)c->typmod);
            store_be16(p + 16, c->format);
        }
    }
    return reply_end(&r, gate, err);
}

Status reply_parameter_description(OutQueue *q, Lsn gate, const uint32_t *type_oids, uint32_t n, Error *err)
{
    ASSERT(n <= COLUMNS_MAX);
    Reply r = reply_begin(q, 't');
    reply_u16(&r, (uint16_t)n);
    for (uint32_t i = 0; i < n; i++) {
        reply_u32(&r, type_oids[i]);
    }
    return reply_end(&r, gate, err);
}

Status reply_command_complete(OutQueue *q, Lsn gate, Str tag, Error *err)
{
    ASSERT(tag.len <= SHORT_BYTES); /* "INSERT 0 18446744073709551615" */
    char *p = short_message(q, 'C', tag.len + 1);
    if (p != NULL) {
        memcpy(p, tag.p, tag.len);
        p[tag.len] = 0;
    }
    return outq_commit(q, gate, err);
}

static void add_field(Reply *r, char code, const char *text)
{
    if (text != NULL) {
        reply_u8(r, (uint8_t)code);
        reply_string(r, str_from(text));
    }
}

static void add_position(Reply *r, char code, int32_t position)
{
    char text[sizeof "2147483647"];
    if (position > 0) {
        snprintf(text, sizeof text, "%d", position);
        add_field(r, code, text);
    }
}

static void add_fields(Reply *r, const char *severity, const Error *e)
{
    add_field(r, 'S', severity);
    add_field(r, 'V', severity); /* the same, never translated */
    add_field(r, 'C', e->sqlstate);
    add_field(r, 'M', e->message != NULL ? e->message : "");
    add_field(r, 'D', e->detail);
    add_field(r, 'H', e->hint);
    add_position(r, 'P', e->position);
    add_position(r, 'p', e->internal_position);
    add_field(r, 'q', e->internal_query);
    add_field(r, 'W', e->context);
    add_field(r, 's', e->schema_name);
    add_field(r, 't', e->table_name);
    add_field(r, 'c', e->column_name);
    add_field(r, 'd', e->datatype_name);
    add_field(r, 'n', e->constraint_name);
    add_field(r, 'R', e->routine);
    reply_u8(r, 0);
}

Status reply_problem(OutQueue *q, Lsn gate, ReplySeverity severity, const Error *problem, Error *err)
{
    static const char *const names[] = {"DEBUG", "LOG", "INFO", "NOTICE", "WARNING", "ERROR", "FATAL", "PANIC"};
    Reply r = reply_begin(q, severity < REPLY_ERROR ? 'N' : 'E');
    add_fields(&r, names[severity], problem);
    return reply_end(&r, gate, err);
}

/* A message without a body. */
static Status reply_bare(OutQueue *q, Lsn gate, char type, Error *err)
{
    (void)short_message(q, type, 0);
    return outq_commit(q, gate, err);
}

Status reply_parse_complete(OutQueue *q, Lsn gate, Error *err)
{
    return reply_bare(q, gate, '1', err);
}

Status reply_bind_complete(OutQueue *q, Lsn gate, Error *err)
{
    return reply_bare(q, gate, '2', err);
}

Status reply_close_complete(OutQueue *q, Lsn gate, Error *err)
{
    return reply_bare(q, gate, '3', err);
}

Status reply_no_data(OutQueue *q, Lsn gate, Error *err)
{
    return reply_bare(q, gate, 'n', err);
}

Status reply_empty_query(OutQueue *q, Lsn gate, Error *err)
{
    return reply_bare(q, gate, 'I', err);
}

Status reply_portal_suspended(OutQueue *q, Lsn gate, Error *err)
{
    return reply_bare(q, gate, 's', err);
}

Status reply_copy_begin(OutQueue *q, Lsn gate, char direction, uint16_t format, uint32_t columns, Error *err)
{
    ASSERT((direction == 'G' || direction == 'H' || direction == 'W') && columns <= COLUMNS_MAX);
    Reply r = reply_begin(q, direction);
    reply_u8(&r, (uint8_t)format);
    reply_u16(&r, (uint16_t)columns);
    for (uint32_t i = 0; i < columns; i++) {
        reply_u16(&r, format);
    }
    return reply_end(&r, gate, err);
}

Status reply_copy_data(OutQueue *q, Lsn gate, Str data, Error *err)
{
    Reply r = reply_begin(q, 'd');
    reply_bytes(&r, data.p, data.len);
    return reply_end(&r, gate, err);
}

Status reply_copy_done(OutQueue *q, Lsn gate, Error *err)
{
    return reply_bare(q, gate, 'c', err);
}

Status reply_notification(OutQueue *q, Lsn gate, uint32_t pid, Str channel, Str payload, Error *err)
{
    Reply r = reply_begin(q, 'A');
    reply_u32(&r, pid);
    reply_string(&r, channel);
    reply_string(&r, payload);
    return reply_end(&r, gate, err);
}
