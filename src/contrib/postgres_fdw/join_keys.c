/*
 * contrib/postgres_fdw/join_keys.c: see join_keys.h.
 */
#include "contrib/postgres_fdw/join_keys.h"

#include "session/core.h"

/* The question for a remote column's type, and its answer. The server names the base type of a domain. */
typedef struct RemoteColumn {
    StrBuf sql;
    Oid type;
    int32_t typmod;
} RemoteColumn;

/* These types have the same equality on every server, under every deterministic collation. */
static bool has_portable_equality(const ValueType *type)
{
    const Oid collation = type->collation;
    switch (type->oid) {
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_BPCHAR: return collation == COLLATION_DEFAULT || collation == COLLATION_C || collation == COLLATION_POSIX;
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
    case OID_NUMERIC:
    case OID_UUID:
    case OID_BYTEA:
    case OID_DATE:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return true;
    default: return false;
    }
}

static bool is_integer(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 || type == OID_INT8;
}

static bool is_text(Oid type)
{
    return type == OID_TEXT || type == OID_VARCHAR;
}

/* A local text is compared with the remote column's cast to text, which must therefore equal the column's output. */
static bool keeps_values(const RemoteColumn *remote, const ValueType *local)
{
    if (is_text(local->oid)) {
        if (local->typmod >= 0 && local->typmod != remote->typmod) { /* Its input would cut trailing spaces. */
            return false;
        }
        return is_text(remote->type) || is_integer(remote->type) || remote->type == OID_UUID ||
               remote->type == OID_NAME || !pgfdw_is_built_in(remote->type);
    }
    if (is_integer(remote->type)) {
        return is_integer(local->oid) || (local->oid == OID_NUMERIC && local->typmod < 0);
    }
    return remote->type == local->oid && (local->typmod < 0 || local->typmod == remote->typmod);
}

/* A server fails on a character that its encoding lacks, where the join needs only no match. */
static bool fit_encoding(const Link *link, const ForeignKeys *keys)
{
    const char *own = encoding_name(byte_encoding_id(link->session->facts.database_encoding));
    if ((!is_text(keys->type.oid) && keys->type.oid != OID_BPCHAR) ||
        strcmp(link->remote->client->server_encoding, own) == 0) {
        return true;
    }
    for (uint32_t i = 0; i < keys->n; i++) {
        const Str key = strview_str(&keys->values[i].str);
        if (utf8_length(key.p, key.len) != key.len) {
            return false;
        }
    }
    return true;
}

static void write_question(void *arg, Link *link)
{
    const RemoteColumn *column = arg;
    link_put_parse(link, strbuf_str(&column->sql), NULL, 0);
    link_put_describe(link);
}

static Status take_description(void *arg, ClientMessage m)
{
    RemoteColumn *column = arg;
    if (m.type == 'T') {
        (void)message_u16(&m.body);    /* the number of columns */
        (void)message_string(&m.body); /* the name of the first */
        (void)message_u32(&m.body);    /* its table */
        (void)message_u16(&m.body);    /* its attribute number */
        column->type = message_u32(&m.body);
        (void)message_u16(&m.body); /* the size of the type */
        column->typmod = (int32_t)message_u32(&m.body);
    }
    return ST_OK;
}

static Status describe(Link *link, const ForeignRelation *relation, int16_t attribute, RemoteColumn *io_column)
{
    Ctx *cx = &link->session->cx;
    StrBuf *sql = &io_column->sql;
    strbuf_puts(sql, "SELECT ");
    pgfdw_put_column(relation, attribute, sql);
    strbuf_puts(sql, " FROM ");
    TRY(pgfdw_put_table(cx, relation, sql));
    if (sql->failed) {
        return ctx_nomem(cx, sql->len);
    }
    return link_run(link, &(LinkRequest){relation, sql->p, io_column, write_question, take_description});
}

Status join_keys_can_send(Link *link, const ForeignRelation *relation, const ForeignKeys *keys, bool *out_can)
{
    ASSERT(keys->column->kind == EXPR_COLUMN);
    const int16_t attribute = foreign_attribute(keys->column);
    if (attribute <= 0 || !has_portable_equality(&keys->type)) {
        *out_can = false;
        return ST_OK;
    }
    RemoteColumn remote = {.typmod = -1};
    strbuf_init(&remote.sql, &link->session->budget);
    const Status st = describe(link, relation, attribute, &remote);
    strbuf_done(&remote.sql);
    TRY(st);
    *out_can = keeps_values(&remote, &relation->rel->columns[attribute - 1].value_type) && fit_encoding(link, keys);
    return ST_OK;
}
