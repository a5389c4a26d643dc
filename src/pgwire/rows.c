/*
 * pgwire/rows.c: typed chunks to DataRow messages.
 *
 * What each column needs is found out once a chunk; integers and texts, which most values are, are then written straight into the
 * output queue, and only the others go through the type's output function.
 */
#include <string.h>

#include "base/guard.h"
#include "base/shared_block.h"
#include "base/work.h"
#include "pgwire/pgwire_int.h"

/* How a column's values are written. */
typedef enum ColumnForm {
    FORM_BOOL_TEXT,
    FORM_I16_TEXT,
    FORM_I32_TEXT,
    FORM_I64_TEXT,
    FORM_U32_TEXT,
    FORM_16, /* binary, big-endian */
    FORM_32,
    FORM_64,
    FORM_BYTES,     /* as they are */
    FORM_OUT,       /* type_out */
    FORM_SEND,      /* type_send */
    FORM_CONVERTED, /* type_out, then into the client's encoding */
} ColumnForm;

static ColumnForm text_form(const ValueType *t)
{
    switch (t->oid) {
    case OID_BOOL: return FORM_BOOL_TEXT;
    case OID_INT2: return FORM_I16_TEXT;
    case OID_INT4: return FORM_I32_TEXT;
    case OID_INT8: return FORM_I64_TEXT;
    case OID_OID: return FORM_U32_TEXT;
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_BPCHAR:
    case OID_JSON:
    case OID_NAME: return FORM_BYTES;
    default: return FORM_OUT;
    }
}

static ColumnForm binary_form(const ValueType *t)
{
    switch (t->oid) {
    case OID_INT2: return FORM_16;
    case OID_INT4:
    case OID_OID: return FORM_32;
    case OID_INT8: return FORM_64;
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_BPCHAR:
    case OID_JSON:
    case OID_BYTEA:
    case OID_NAME: return FORM_BYTES;
    default: return FORM_SEND;
    }
}

/* For a client that does not take UTF-8. type_send converts by itself. */
static ColumnForm converting_form(ColumnForm form, bool binary)
{
    return form != FORM_BYTES && form != FORM_OUT ? form : binary ? FORM_SEND : FORM_CONVERTED;
}

Status rows_describe(Connection *c, const LogicalColumns *columns, const RowFormats *formats, Error *err)
{
    Arena *arena = &c->scratch->arena;
    ReplyColumn *out = ARENA_ARRAY(arena, ReplyColumn, columns->n);
    if (out == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        const LogicalColumn *column = &columns->v[i];
        const TypeRow *type = type_by_oid(column->type.oid);
        out[i] = (ReplyColumn){
            .name = str_from(column->name != NULL ? column->name : "?column?"),
            .table_oid = column->table,
            .attnum = (uint16_t)column->attribute,
            .type_oid = type_is_composite_or_array(&column->type) ? column->type.domain : column->type.oid,
            .type_bytes = type != NULL ? type->len : -1,
            .typmod = column->type.typmod,
            .format = (uint16_t)row_format(formats, i),
        };
    }
    Converter *converter = answer_converter(c);
    Status st = converter == NULL ? ST_OK : convert_column_names(c, converter, out, columns->n, err);
    if (st == ST_OK) {
        st = reply_row_description(&c->out, session_gate(pg(c)->session), out, columns->n, err);
    }
    arena_reset(arena);
    return st;
}

/* Decimal digits of v, written so that they end at `end`; returns their begin. */
static char *digits(uint64_t v, char *end)
{
    static const char pairs[] = "00010203040506070809101112131415161718192021222324252627282930313233343536373839"
                                "40414243444546474849505152535455565758596061626364656667686970717273747576777879"
                                "8081828384858687888990919293949596979899";
    while (v >= 100) {
        end -= 2;
        memcpy(end, pairs + 2 * (v % 100), 2);
        v /= 100;
    }
    if (v >= 10) {
        end -= 2;
        memcpy(end, pairs + 2 * v, 2);
    } else {
        *--end = (char)('0' + v);
    }
    return end;
}

static void put_integer(Reply *r, int64_t v)
{
    char buf[24];
    char *end = buf + sizeof buf;
    char *from = digits(v < 0 ? 0 - (uint64_t)v : (uint64_t)v, end);
    if (v < 0) {
        *--from = '-';
    }
    reply_value(r, from, (size_t)(end - from));
}

/* A long text goes to the output queue without a copy, and leaves the buffer empty. */
static void put_buffer(Reply *r, StrBuf *buffer)
{
    if (LIKELY(buffer->len < SHARED_BYTES_MIN)) {
        reply_value(r, buffer->p, buffer->len);
        return;
    }
    BlockHold hold;
    const Str text = strbuf_share(buffer, &hold);
    reply_value(r, text.p, text.len);
    block_release(&hold);
}

/* Through the type's own function; `fx` has the statement's facts. */
static Status put_other(Reply *r, FnCtx *fx, StrBuf *text, ColumnForm form, const ValueType *t, const void *value)
{
    Status st = form == FORM_OUT ? type_out(fx, t, value, text) : type_send(fx, t, value, text);
    if (st == ST_OK && text->failed) {
        st = err_set(fx->cx->err, ST_OUT_OF_MEMORY, NULL);
    }
    if (st == ST_OK) {
        put_buffer(r, text);
    }
    strbuf_reset(text); /* frees it after a long value */
    return st;
}

static Status put_converted(Reply *r, FnCtx *fx, StrBuf *text, const ValueType *t, const void *value)
{
    StrBuf converted;
    strbuf_init(&converted, fx->cx->budget);
    Status st = type_out(fx, t, value, text);
    if (st == ST_OK && text->failed) {
        st = ctx_nomem(fx->cx, text->len);
    }
    StrBuf *out = text;
    if (st == ST_OK && ascii_prefix(strbuf_str(text)) < text->len) {
        st = converter_from_utf8(fx->facts->client_converter, fx->cx, strbuf_str(text), &converted);
        out = &converted;
    }
    if (st == ST_CHARACTER_NOT_IN_REPERTOIRE && t->oid == OID_NAME &&
        byte_encoding_id(fx->facts->database_encoding) == ENC_SQL_ASCII &&
        fx->facts->client_converter->encoding == ENC_UTF8) { /* The name of a role or a database has characters. */
        err_clear(fx->cx->err);
        st = ST_OK;
        out = text;
    }
    if (st == ST_OK) {
        put_buffer(r, out);
    }
    strbuf_done(&converted);
    strbuf_reset(text); /* the next value expects it empty */
    return st;
}

static Status put_value(Reply *r, FnCtx *fx, StrBuf *text, ColumnForm form, const ValueType *t, const void *value)
{
    char wide[8];
    switch (form) {
    case FORM_BOOL_TEXT: reply_value(r, *(const uint8_t *)value ? "t" : "f", 1); break;
    case FORM_I16_TEXT: put_integer(r, *(const int16_t *)value); break;
    case FORM_I32_TEXT: put_integer(r, *(const int32_t *)value); break;
    case FORM_I64_TEXT: put_integer(r, *(const int64_t *)value); break;
    case FORM_U32_TEXT: put_integer(r, *(const uint32_t *)value); break;
    case FORM_16:
        store_be16(wide, *(const uint16_t *)value);
        reply_value(r, wide, 2);
        break;
    case FORM_32:
        store_be32(wide, *(const uint32_t *)value);
        reply_value(r, wide, 4);
        break;
    case FORM_64:
        store_be64(wide, *(const uint64_t *)value);
        reply_value(r, wide, 8);
        break;
    case FORM_BYTES: reply_value(r, strview_ptr(value), ((const StrView *)value)->len); break;
    case FORM_OUT:
    case FORM_SEND: return put_other(r, fx, text, form, t, value);
    case FORM_CONVERTED: return put_converted(r, fx, text, t, value);
    }
    return ST_OK;
}

static Status put_row(Reply *r, FnCtx *fx, StrBuf *text, const LogicalColumns *columns, const uint8_t *forms,
                      const Chunk *chunk, uint32_t row)
{
    for (uint32_t i = 0; i < columns->n; i++) {
        const Vector *v = &chunk->columns[i];
        if (vec_is_null(v, row)) {
            reply_null(r);
            continue;
        }
        Status st = put_value(r, fx, text, (ColumnForm)forms[i], &columns->v[i].type, vec_at(v, row));
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

static Status send_row(Connection *c, FnCtx *fx, const LogicalColumns *columns, const uint8_t *forms,
                       const Chunk *chunk, uint32_t row, Lsn gate)
{
    Reply r = reply_row_begin(&c->out, (uint16_t)columns->n);
    Status st = GUARDED(fx->cx, put_row(&r, fx, &c->scratch->text, columns, forms, chunk, row));
    if (st != ST_OK) {
        reply_drop(&r);
        return st;
    }
    return reply_end(&r, gate, fx->cx->err);
}

Status rows_send(Connection *c, const LogicalColumns *columns, const RowFormats *formats, const Chunk *chunk)
{
    Ctx *cx = session_ctx(pg(c)->session);
    Arena *arena = &c->scratch->arena;
    FnCtx fx = {.cx = cx, .arena = arena, .facts = session_facts(pg(c)->session)};
    uint8_t few[64];
    uint8_t *forms = columns->n <= sizeof few ? few : arena_alloc(arena, columns->n);
    if (forms == NULL) {
        return err_set(cx->err, ST_OUT_OF_MEMORY, NULL);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        const ValueType *t = &columns->v[i].type;
        forms[i] = (uint8_t)(row_format(formats, i) == 0 ? text_form(t) : binary_form(t));
        if (UNLIKELY(fx.facts->client_converter != NULL)) {
            forms[i] = (uint8_t)converting_form((ColumnForm)forms[i], row_format(formats, i) != 0);
        }
    }
    Lsn gate = session_gate(pg(c)->session);
    Status st = ST_OK;
    for (uint32_t i = 0; i < chunk_rows(chunk) && st == ST_OK; i++) {
        uint64_t queued = outq_queued_bytes(&c->out);
        st = send_row(c, &fx, columns, forms, chunk, sel_row(chunk->sel, i), gate);
        st = st != ST_OK ? st : ctx_work(cx, 4 * (outq_queued_bytes(&c->out) - queued));
        /* A chunk of long values may be larger than the queue should get: send as we go. */
        if (outq_queued_bytes(&c->out) >= SEND_BYTES) {
            connection_flush(c, false);
        }
    }
    arena_reset(arena);
    return st;
}
