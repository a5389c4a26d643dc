/*
 * grpc/result.c: rustdb.v1.QueryResponse, encoded in place. protobuf-c would need a struct for each value.
 */
#include "grpc/result.h"

#include "base/try.h"
#include "base/varint.h"
#include "grpc/call.h"
#include "grpc/frame.h"
#include "session/reuse.h"

/* The numbers of the fields in database.proto and in google/protobuf/struct.proto. */
enum { RESPONSE_COLUMNS = 1, RESPONSE_ROWS = 2, RESPONSE_TAG = 3 };
enum { COLUMN_NAME = 1, COLUMN_TYPE = 2 };
enum { LIST_VALUES = 1, VALUE_NULL = 1, VALUE_STRING = 3 };

enum {
    SPARE_BYTES = 128, /* below the limit of a message: for the tag, and for lengths that are not counted yet */
    ROW_BYTES_MAX = INT32_MAX - SPARE_BYTES, /* no decoder of protobuf takes a larger message */
};

typedef struct Messages {
    size_t open_at; /* of the message that takes more rows, as grpc_message_begin gave it; 0 = none */
} Messages;

static Status check_memory(RowWriter *w)
{
    return w->out->failed || w->text->failed ? ctx_nomem(w->fx.cx, w->out->len) : ST_OK;
}

static size_t open_message(RowWriter *w)
{
    Messages *m = w->state;
    if (m->open_at == 0) {
        m->open_at = grpc_message_begin(w->out);
    }
    return m->open_at;
}

static Status put_columns(RowWriter *w)
{
    (void)open_message(w);
    for (uint32_t i = 0; i < w->columns->n; i++) {
        strbuf_reset(w->text);
        TRY(session_type_name(w->session, &w->columns->v[i].type, w->text));
        const size_t at = protobuf_begin(RESPONSE_COLUMNS, w->out);
        protobuf_put_bytes(COLUMN_NAME, str_from(row_column_name(w, i)), w->out);
        protobuf_put_bytes(COLUMN_TYPE, strbuf_str(w->text), w->out);
        protobuf_end(at, w->out);
        TRY(check_memory(w));
    }
    return ST_OK;
}

static void put_value(Str text, StrBuf *out)
{
    if (text.p == NULL) {
        protobuf_put_length(LIST_VALUES, 2, out);
        protobuf_put_number(VALUE_NULL, 0, out);
    } else {
        protobuf_put_length(LIST_VALUES, 1 + varint_bytes(text.len) + text.len, out);
        protobuf_put_bytes(VALUE_STRING, text, out);
    }
}

/* Fails through `too_large` before the buffer passes end_bytes. */
static Status put_row(RowWriter *w, const Chunk *chunk, uint32_t row, size_t end_bytes, Status (*too_large)(Error *err))
{
    const size_t at = protobuf_begin(RESPONSE_ROWS, w->out);
    for (uint32_t i = 0; i < w->columns->n && w->out->len <= end_bytes; i++) {
        Str text = {0};
        TRY(row_text(w, chunk, row, i, &text));
        if (text.len > end_bytes - w->out->len) {
            return too_large(w->fx.cx->err);
        }
        put_value(text, w->out);
    }
    protobuf_end(at, w->out);
    return w->out->len > end_bytes ? too_large(w->fx.cx->err) : check_memory(w);
}

static void put_tag(RowWriter *w, const char *tag)
{
    const size_t at = open_message(w);
    protobuf_put_bytes(RESPONSE_TAG, str_from(tag), w->out);
    grpc_message_end(w->out, at);
}

/* ---- one message ---- */

static Status result_too_large(Error *err)
{
    const Status st =
        err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "the result is larger than the 4 MB that Execute returns");
    err_hint(err, "The method Query streams a result of any size.");
    return st;
}

static Status add_row(RowWriter *w, const Chunk *chunk, uint32_t row)
{
    return put_row(w, chunk, row, GRPC_CLIENT_MESSAGE_BYTES - SPARE_BYTES, result_too_large);
}

const RowFormat FORMAT_ONE_MESSAGE = {
    .state_bytes = sizeof(Messages), .begin = put_columns, .row = add_row, .end = put_tag};

/* ---- a stream of messages ---- */

static Status row_too_large(Error *err)
{
    return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "a row is larger than the 2 GB that a message can hold");
}

/* G1: the buffer is passed on when it is full, so its last message ends then. */
static void end_if_full(RowWriter *w)
{
    Messages *m = w->state;
    if (http_out_is_full(w->x)) {
        grpc_message_end(w->out, m->open_at);
        m->open_at = 0;
    }
}

/* Makes the bytes from `from` on a message of their own. */
static Status split_message(RowWriter *w, size_t from)
{
    Messages *m = w->state;
    StrBuf *out = w->out;
    const size_t moved = out->len - from;
    if (!strbuf_reserve(out, FRAME_PREFIX_BYTES)) {
        return check_memory(w);
    }
    memmove(out->p + from + FRAME_PREFIX_BYTES, out->p + from, moved + 1); /* with the buffer's zero byte */
    out->len += FRAME_PREFIX_BYTES;
    frame_store_prefix(out->p + m->open_at - FRAME_PREFIX_BYTES, from - m->open_at);
    m->open_at = from + FRAME_PREFIX_BYTES;
    return ST_OK;
}

static Status stream_columns(RowWriter *w)
{
    TRY(put_columns(w));
    end_if_full(w);
    return ST_OK;
}

static Status stream_row(RowWriter *w, const Chunk *chunk, uint32_t row)
{
    const size_t at = open_message(w), from = w->out->len;
    TRY(put_row(w, chunk, row, from + ROW_BYTES_MAX, row_too_large));
    if (from > at && w->out->len - at > GRPC_CLIENT_MESSAGE_BYTES) {
        TRY(split_message(w, from));
    }
    end_if_full(w);
    return ST_OK;
}

const RowFormat FORMAT_MESSAGES = {
    .state_bytes = sizeof(Messages), .begin = stream_columns, .row = stream_row, .end = put_tag};
