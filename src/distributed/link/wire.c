/*
 * distributed/link/wire.c: see wire.h.
 */
#include "distributed/link/wire.h"

#include "base/error_context.h"
#include "base/minmax.h"
#include "distributed/link/participant_int.h"

enum { PIECE_BYTES = 1 << 20, KEPT_BUFFER_BYTES = 32 * 1024, ERROR_TEXTS = 10 };
STATIC_ASSERT(PIECE_BYTES + 1 <= CHANNEL_PIECE_BYTES_MAX, "a piece fits a channel");

/* ---- writing ---- */

void wire_shrink(StrBuf *buffer)
{
    if (buffer->cap > KEPT_BUFFER_BYTES) {
        Budget *budget = buffer->budget;
        strbuf_done(buffer);
        strbuf_init(buffer, budget);
    }
}

size_t wire_field_begin(StrBuf *out)
{
    wire_put_u32(out, 0);
    return out->len;
}

void wire_field_end(StrBuf *out, size_t begin)
{
    out->failed |= out->len - begin >= UINT32_MAX;
    if (!out->failed) {
        store_u32(out->p + begin - sizeof(uint32_t), (uint32_t)(out->len - begin));
    }
}

void wire_put_field(StrBuf *out, Str field)
{
    out->failed |= field.len >= UINT32_MAX;
    wire_put_u32(out, field.p != NULL ? (uint32_t)field.len : UINT32_MAX);
    if (field.len > 0) {
        strbuf_append(out, field.p, field.len);
    }
}

/* The status goes by its name, which stays the same when a later version numbers it otherwise. */
void wire_put_error(StrBuf *out, const Error *err)
{
    ErrorContext room;
    const char *context = err_context_with_query(err, &room);
    const char *const texts[ERROR_TEXTS] = {err->message,    err->detail,      err->hint,          err->schema_name,
                                            err->table_name, err->column_name, err->datatype_name, err->constraint_name,
                                            err->routine,    context};
    wire_put_field(out, str_from(status_name(err->status)));
    wire_put_field(out, (Str){err->sqlstate, sizeof err->sqlstate - 1});
    for (size_t i = 0; i < ERROR_TEXTS; i++) {
        wire_put_field(out, texts[i] != NULL ? str_from(texts[i]) : (Str){0});
    }
}

/* ---- reading ---- */

static const char *take(WireReader *r, size_t bytes)
{
    const char *p = r->left.p;
    r->is_broken |= r->left.len < bytes;
    r->left = r->is_broken ? STR_LIT("") : (Str){p + bytes, r->left.len - bytes};
    return r->is_broken ? NULL : p;
}

uint8_t wire_take_u8(WireReader *r)
{
    const char *p = take(r, 1);
    return p != NULL ? (uint8_t)*p : 0;
}

uint32_t wire_take_u32(WireReader *r)
{
    const char *p = take(r, sizeof(uint32_t));
    return p != NULL ? load_u32(p) : 0;
}

uint64_t wire_take_u64(WireReader *r)
{
    const char *p = take(r, sizeof(uint64_t));
    return p != NULL ? load_u64(p) : 0;
}

Str wire_take_field(WireReader *r)
{
    const uint32_t len = wire_take_u32(r);
    if (len == UINT32_MAX) {
        return (Str){0};
    }
    const char *p = take(r, len);
    return p != NULL ? (Str){p, len} : STR_LIT("");
}

Str wire_take_text(WireReader *r)
{
    const Str field = wire_take_field(r);
    r->is_broken |= field.p == NULL || memchr(field.p, 0, field.len) != NULL || !utf8_valid(field.p, field.len, NULL);
    return r->is_broken ? STR_LIT("") : field;
}

Str wire_take_rest(WireReader *r)
{
    const Str rest = r->left;
    r->left = STR_LIT("");
    return rest;
}

static Status status_of_name(Str name)
{
    for (unsigned i = 0; i < STATUS_COUNT; i++) {
        const Status st = (Status)i;
        if (str_eq(name, str_from(status_name(st)))) {
            return st == ST_OK || st == ST_END                        ? ST_INTERNAL
                   : session_ends_with(st) || st == ST_CRASH_SHUTDOWN ? ST_CONNECTION_FAILURE
                                                                      : st;
        }
    }
    return ST_INTERNAL;
}

/* Copies the text into err->text, cut to fit. Returns NULL if the text is NULL or there is no room left. */
static const char *keep_text(Error *err, Str text)
{
    if (text.p == NULL || err->used >= sizeof err->text) {
        return NULL;
    }
    char *copy = err->text + err->used;
    const size_t room = sizeof err->text - err->used - 1, len = MIN(text.len, room);
    memcpy(copy, text.p, len);
    copy[len] = '\0';
    err->used += (uint32_t)len + 1;
    return copy;
}

Status wire_take_error(WireReader *r, Error *out_err)
{
    const Status st = status_of_name(wire_take_text(r));
    const Str sqlstate = wire_take_text(r);
    const char **const texts[ERROR_TEXTS] = {&out_err->message,       &out_err->detail,          &out_err->hint,
                                             &out_err->schema_name,   &out_err->table_name,      &out_err->column_name,
                                             &out_err->datatype_name, &out_err->constraint_name, &out_err->routine,
                                             &out_err->context};
    err_clear(out_err);
    for (size_t i = 0; i < ERROR_TEXTS; i++) {
        *texts[i] = keep_text(out_err, wire_take_field(r));
    }
    if (r->is_broken || sqlstate.len != sizeof out_err->sqlstate - 1 || out_err->message == NULL) {
        err_clear(out_err);
        return err_set(out_err, ST_PROTOCOL_VIOLATION, "invalid message from another group");
    }
    memcpy(out_err->sqlstate, sqlstate.p, sqlstate.len);
    out_err->sqlstate[sqlstate.len] = '\0';
    out_err->status = st;
    return st;
}

Status wire_check(Ctx *cx, const WireReader *r, bool is_valid)
{
    return is_valid && !r->is_broken ? ST_OK
                                     : err_set(cx->err, ST_PROTOCOL_VIOLATION, "invalid message from another group");
}

/* ---- messages ---- */

Status wire_send(Ctx *cx, Engine *e, Channel *c, const Str *parts, unsigned n_parts)
{
    ASSERT(n_parts <= WIRE_PARTS_MAX);
    size_t left = 0, at = 0;
    for (unsigned i = 0; i < n_parts; i++) {
        left += parts[i].len;
    }
    counter_add(e->participants->messages, 1);
    counter_add(e->participants->bytes, left);
    do {
        size_t room = MIN(left, PIECE_BYTES);
        left -= room;
        const char more = left > 0 ? 1 : 0;
        Str piece[WIRE_PARTS_MAX + 1] = {{&more, 1}};
        unsigned n = 1;
        while (room > 0) {
            const size_t len = MIN(parts->len - at, room);
            if (len > 0) {
                piece[n++] = (Str){parts->p + at, len};
            }
            room -= len;
            at += len;
            if (at == parts->len) {
                parts++;
                at = 0;
            }
        }
        TRY(c->ops->send(cx, c, piece, n));
    } while (left > 0);
    return ST_OK;
}

Status wire_receive(Ctx *cx, Channel *c, StrBuf *io_message)
{
    for (bool more = true; more;) {
        WireReader piece = {0};
        TRY(c->ops->receive(cx, c, &piece.left));
        const uint8_t flag = wire_take_u8(&piece);
        TRY(wire_check(cx, &piece, flag <= 1));
        strbuf_append(io_message, piece.left.p, piece.left.len);
        if (io_message->failed) {
            return ctx_nomem(cx, io_message->len + piece.left.len);
        }
        more = flag != 0;
    }
    return ST_OK;
}

bool wire_was_interrupted(Ctx *cx, Status st)
{
    /* Relaxed, both: the thread has just acted on them. */
    const bool is_pending = cx->intr != NULL && (atomic_load_explicit(cx->intr, memory_order_relaxed) &
                                                 ~atomic_load_explicit(&cx->intr_masked, memory_order_relaxed)) != 0;
    return is_pending && (st == ST_QUERY_CANCELED || st == ST_LOCK_NOT_AVAILABLE || st == ST_SNAPSHOT_TOO_OLD ||
                          st == ST_CRASH_SHUTDOWN || session_ends_with(st));
}
