/*
 * contrib/postgres_fdw/row_queue.c: see row_queue.h.
 */
#include "contrib/postgres_fdw/row_queue.h"

#include "base/minmax.h"
#include "base/try.h"

enum { MEMORY_BYTES = 2 * 1024 * 1024, READ_BYTES = 256 * 1024, LENGTH_BYTES = sizeof(uint32_t) };

void row_queue_init(RowQueue *q, Session *s)
{
    *q = (RowQueue){.session = s};
    strbuf_init(&q->memory, &s->budget);
}

void row_queue_clear(RowQueue *q)
{
    strbuf_reset(&q->memory);
    q->n_rows = q->written_bytes = q->read_bytes = q->at = 0;
}

void row_queue_done(RowQueue *q)
{
    strbuf_done(&q->memory);
    temp_free(q->file);
}

static Status spill(RowQueue *q)
{
    Session *s = q->session;
    if (q->file == NULL) {
        TRY(session_temp_create(s, &s->error, &q->file));
    }
    TRY(temp_write(q->file, q->memory.p, q->memory.len, q->written_bytes, &s->error));
    q->written_bytes += q->memory.len;
    strbuf_reset(&q->memory);
    return ST_OK;
}

Status row_queue_add(RowQueue *q, Str row)
{
    const uint32_t length = (uint32_t)row.len;
    if (q->memory.len > MEMORY_BYTES) {
        TRY(spill(q));
    }
    strbuf_append(&q->memory, &length, LENGTH_BYTES);
    strbuf_append(&q->memory, row.p, row.len);
    q->n_rows++;
    return q->memory.failed ? ctx_nomem(&q->session->cx, row.len) : ST_OK;
}

/* Reads from the file until memory has `bytes` from q->at on. */
static Status need(RowQueue *q, size_t bytes)
{
    StrBuf *m = &q->memory;
    if (m->len - q->at >= bytes) {
        return ST_OK;
    }
    if (q->at > 0) {
        memmove(m->p, m->p + q->at, m->len - q->at);
    }
    m->len -= q->at;
    q->at = 0;
    const size_t more = MIN(MAX(bytes - m->len, (size_t)READ_BYTES), (size_t)(q->written_bytes - q->read_bytes));
    ASSERT(m->len + more >= bytes);
    if (!strbuf_reserve(m, more)) {
        return ctx_nomem(&q->session->cx, more);
    }
    TRY(temp_read(q->file, m->p + m->len, more, q->read_bytes, &q->session->error));
    m->len += more;
    q->read_bytes += more;
    return ST_OK;
}

Status row_queue_take(RowQueue *q, Str *out_row)
{
    ASSERT(q->n_rows > 0);
    if (q->written_bytes > 0 && q->read_bytes == 0) { /* the last rows go behind the others */
        TRY(spill(q));
    }
    TRY(need(q, LENGTH_BYTES));
    const size_t length = load_u32(q->memory.p + q->at);
    TRY(need(q, LENGTH_BYTES + length));
    *out_row = (Str){q->memory.p + q->at + LENGTH_BYTES, length};
    q->at += LENGTH_BYTES + length;
    q->n_rows--;
    return ST_OK;
}
