/*
 * logical/message_spool.c: see message_spool.h. A message is a Head and its data, and lies wholly in the file or in memory.
 */
#include "logical/message_spool.h"

#include "base/minmax.h"
#include "base/try.h"
#include "os/temp.h"
#include "session/services.h"

enum { PIECE_BYTES = 64 * 1024, TAIL_BYTES_MAX = 4 * 1024 * 1024 - PIECE_BYTES };

typedef struct Head {
    Lsn lsn;
    uint32_t xid, data_bytes;
} Head;

struct MessageSpool {
    Session *session;
    TempFile *file; /* NULL until the tail has overflowed */
    uint64_t file_bytes;
    StrBuf tail;   /* the messages after those of the file */
    StrBuf window; /* what was last read from the file */
    Str unread;    /* of the window */
    uint64_t at;   /* where the next message begins; the tail follows the file */
};

Status message_spool_new(Session *s, MessageSpool **out_spool)
{
    MessageSpool *spool = mem_alloc0(&s->budget, sizeof *spool);
    if (spool == NULL) {
        return ctx_nomem(&s->cx, sizeof *spool);
    }
    spool->session = s;
    strbuf_init(&spool->tail, &s->budget);
    strbuf_init(&spool->window, &s->budget);
    *out_spool = spool;
    return ST_OK;
}

void message_spool_free(MessageSpool *spool)
{
    if (spool != NULL) {
        temp_free(spool->file);
        strbuf_done(&spool->tail);
        strbuf_done(&spool->window);
        mem_free(&spool->session->budget, spool, sizeof *spool);
    }
}

/* ---- adding ---- */

static Status write_out(Ctx *cx, MessageSpool *spool, Str bytes)
{
    if (spool->file == NULL) {
        TRY(session_temp_create(spool->session, cx->err, &spool->file));
        ctx_count(cx, COUNT_TEMP_FILES, 1);
    }
    ctx_wait_begin(cx, WAIT_SPILL_WRITE);
    const Status st = temp_write(spool->file, bytes.p, bytes.len, spool->file_bytes, cx->err);
    ctx_wait_end(cx);
    TRY(st);
    ctx_count(cx, COUNT_TEMP_BYTES, bytes.len);
    spool->file_bytes += bytes.len;
    return ST_OK;
}

Status message_spool_add(Ctx *cx, MessageSpool *spool, const SpooledMessage *message)
{
    const Head head = {message->lsn, message->xid, (uint32_t)message->data.len};
    const bool is_short_of_memory = budget_spare(spool->tail.budget) == 0;
    const size_t tail_bytes_max = spool->file != NULL || is_short_of_memory ? PIECE_BYTES : TAIL_BYTES_MAX;
    const bool fits = spool->tail.len + sizeof head + message->data.len <= tail_bytes_max;
    ASSERT(spool->at == 0 && message->data.len <= UINT32_MAX);
    strbuf_append(&spool->tail, &head, sizeof head);
    if (fits) {
        strbuf_append(&spool->tail, message->data.p, message->data.len);
    }
    if (spool->tail.failed) {
        return ctx_nomem(cx, message->data.len);
    }
    if (!fits) { /* The data may be long, so they are not copied. */
        TRY(write_out(cx, spool, strbuf_str(&spool->tail)));
        TRY(write_out(cx, spool, message->data));
        strbuf_reset(&spool->tail);
    }
    return ST_OK;
}

/* ---- reading ---- */

/* Makes `unread` hold at least so many bytes of the file from `at` on. */
static Status fill_window(Ctx *cx, MessageSpool *spool, size_t bytes_min)
{
    const uint64_t left = spool->file_bytes - spool->at;
    if (spool->unread.len >= bytes_min) {
        return ST_OK;
    }
    if (bytes_min > left) {
        return err_set(cx->err, ST_CORRUPTED, "the temporary file of decoded changes is damaged");
    }
    const size_t bytes = MAX(bytes_min, MIN(left, (uint64_t)PIECE_BYTES));
    TRY(ctx_poll(cx));
    strbuf_reset(&spool->window);
    if (!strbuf_reserve(&spool->window, bytes)) {
        return ctx_nomem(cx, bytes);
    }
    ctx_wait_begin(cx, WAIT_SPILL_READ);
    const Status st = temp_read(spool->file, spool->window.p, bytes, spool->at, cx->err);
    ctx_wait_end(cx);
    spool->unread = (Str){spool->window.p, st == ST_OK ? bytes : 0};
    return st;
}

Status message_spool_next(Ctx *cx, MessageSpool *spool, SpooledMessage *out_message)
{
    const char *p = NULL;
    Head head;
    if (spool->at == spool->file_bytes + spool->tail.len) {
        return ST_END;
    }
    if (spool->at < spool->file_bytes) {
        TRY(fill_window(cx, spool, sizeof head));
        memcpy(&head, spool->unread.p, sizeof head);
        const size_t bytes = sizeof head + head.data_bytes;
        TRY(fill_window(cx, spool, bytes));
        p = spool->unread.p;
        spool->unread = (Str){p + bytes, spool->unread.len - bytes};
    } else {
        p = spool->tail.p + (spool->at - spool->file_bytes);
        memcpy(&head, p, sizeof head);
    }
    spool->at += sizeof head + head.data_bytes;
    *out_message = (SpooledMessage){head.lsn, head.xid, {p + sizeof head, head.data_bytes}};
    return ST_OK;
}
