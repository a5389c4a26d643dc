/*
 * types/range/io.c: the TypeOps of ranges and multiranges, their binary forms, and what those share with the text forms.
 *
 * In binary, a range is its flags and then each finite bound behind its length; a multirange is a count and then each
 * range behind its length.
 */
#include "base/try.h"
#include "base/work.h"
#include "types/range/range_int.h"

enum { SCRATCH_CHUNK_BYTES = 1024 };

/* ---- bounds ---- */

Status range_bound_read(FnCtx *fx, const RangeKind *kind, TypeInFn *read, Str input, Arena *scratch, RangeBound *bound)
{
    if (bound->infinite) {
        return ST_OK;
    }
    const ValueType subtype = value_type_of(kind->subtype);
    StrView fixed; /* room for an integer; other bounds may point to the value, which must then outlive this call */
    StrView *value = kind->bound_bytes != 0 ? &fixed : ARENA_NEW(scratch, StrView);
    if (value == NULL) {
        return ctx_nomem(fx->cx, sizeof *value);
    }
    TRY(read(fx, &subtype, input, scratch, value));
    const bool inclusive = bound->inclusive;
    *bound = range_bound_at(kind, value, bound->is_upper);
    bound->inclusive = inclusive;
    return ST_OK;
}

Status range_bound_write(FnCtx *fx, const RangeKind *kind, TypeOutFn *write, const RangeBound *bound, StrBuf *sb)
{
    const ValueType subtype = value_type_of(kind->subtype);
    const size_t start = sb->len;
    StrView value VALUE_ALIGNED;
    char *aligned = NULL;
    range_bound_value(kind, bound, &value);
    if (kind->subtype == OID_NUMERIC && bound->bytes.len > STRVIEW_INLINE) {
        aligned = mem_alloc(fx->cx->budget, bound->bytes.len);
        if (aligned == NULL) {
            return ctx_nomem(fx->cx, bound->bytes.len);
        }
        value.ptr = memcpy(aligned, bound->bytes.p, bound->bytes.len);
    }
    const Status st = write(fx, &subtype, &value, sb);
    if (aligned != NULL) {
        mem_free(fx->cx->budget, aligned, bound->bytes.len);
    }
    return st == ST_OK ? ctx_work(fx->cx, sb->len - start) : st;
}

/* ---- binary input ---- */

static Status take(Error *err, Str *message, size_t len, Str *out)
{
    TRY(message->len < len ? recv_size(err, *message, len) : ST_OK);
    *out = (Str){message->p, len};
    *message = (Str){message->p + len, message->len - len};
    return ST_OK;
}

static Status take_counted(Error *err, Str *message, Str *out)
{
    Str length;
    TRY(take(err, message, sizeof(uint32_t), &length));
    return take(err, message, load_be32(length.p), out);
}

static Status expect_end(Error *err, Str message)
{
    return message.len == 0 ? ST_OK : err_set(err, ST_PROTOCOL_VIOLATION, "invalid message format");
}

static Status receive_bound(FnCtx *fx, const RangeKind *kind, Str *message, Arena *scratch, RangeBound *bound)
{
    Str bytes = {0};
    TRY(bound->infinite ? ST_OK : take_counted(fx->cx->err, message, &bytes));
    return range_bound_read(fx, kind, type_recv, bytes, scratch, bound);
}

static Status receive_range(FnCtx *fx, const RangeKind *kind, Str message, Arena *scratch, Range *out)
{
    Error *err = fx->cx->err;
    Str flags;
    TRY(take(err, &message, 1, &flags));
    Range range = range_of_flags((uint8_t)flags.p[0]);
    if (range.empty) {
        *out = range;
        return expect_end(err, message);
    }
    TRY(receive_bound(fx, kind, &message, scratch, &range.lower));
    TRY(receive_bound(fx, kind, &message, scratch, &range.upper));
    TRY(expect_end(err, message));
    return range_make(err, kind, range.lower, range.upper, out);
}

static Status receive_multirange(FnCtx *fx, Str message, Arena *scratch, RangeList *list)
{
    Str count;
    TRY(take(fx->cx->err, &message, sizeof(uint32_t), &count));
    for (uint32_t left = load_be32(count.p); left > 0; left--) {
        Str bytes;
        Range range;
        TRY(take_counted(fx->cx->err, &message, &bytes));
        TRY(receive_range(fx, list->kind, bytes, scratch, &range));
        TRY(range_list_add(list, &range));
    }
    return expect_end(fx->cx->err, message);
}

/* ---- binary output ---- */

/* Leaves room for the length of what follows, and returns the place for end_counted. */
static size_t begin_counted(StrBuf *sb)
{
    put_be32(sb, 0);
    return sb->len;
}

static void end_counted(StrBuf *sb, size_t start)
{
    if (!sb->failed) {
        store_be32(sb->p + start - sizeof(uint32_t), (uint32_t)(sb->len - start));
    }
}

static Status send_bound(FnCtx *fx, const RangeKind *kind, const RangeBound *bound, StrBuf *sb)
{
    if (!bound->infinite) {
        const size_t start = begin_counted(sb);
        TRY(range_bound_write(fx, kind, type_send, bound, sb));
        end_counted(sb, start);
    }
    return ST_OK;
}

static Status send_range(FnCtx *fx, const RangeKind *kind, Range range, StrBuf *sb)
{
    strbuf_putc(sb, (char)range_flags(&range));
    if (range.empty) {
        return ST_OK;
    }
    TRY(send_bound(fx, kind, &range.lower, sb));
    return send_bound(fx, kind, &range.upper, sb);
}

static Status range_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    const RangeKind *kind = range_kind(t->oid);
    return send_range(fx, kind, range_load(kind, strview_str(value)), sb);
}

static Status multirange_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    const RangeSet set = range_set(t->oid, strview_str(value));
    put_be32(sb, set.count);
    for (uint32_t i = 0; i < set.count; i++) {
        const size_t start = begin_counted(sb);
        TRY(send_range(fx, set.kind, range_set_at(&set, i), sb));
        end_counted(sb, start);
    }
    return ST_OK;
}

/* ---- input of either form ---- */

static Status read_range(FnCtx *fx, Oid type, RangeReader *read, Str input, Arena *heap, StrView *out)
{
    const RangeKind *kind = range_kind(type);
    Arena scratch;
    Range range;
    arena_init(&scratch, fx->cx->budget, SCRATCH_CHUNK_BYTES);
    Status st = read(fx, kind, input, &scratch, &range);
    st = st == ST_OK ? range_store(fx->cx, kind, &range, heap, out) : st;
    arena_done(&scratch);
    return st;
}

static Status read_multirange(FnCtx *fx, Oid type, MultirangeReader *read, Str input, Arena *heap, StrView *out)
{
    Arena scratch;
    RangeList list;
    arena_init(&scratch, fx->cx->budget, SCRATCH_CHUNK_BYTES);
    range_list_init(&list, fx->cx, range_kind(type));
    const Status st = range_list_store(&list, read(fx, input, &scratch, &list), heap, out);
    arena_done(&scratch);
    return st;
}

static Status range_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out_value)
{
    return read_range(fx, t->oid, range_parse, text, heap, out_value);
}

static Status range_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out_value)
{
    return read_range(fx, t->oid, receive_range, bytes, heap, out_value);
}

static Status multirange_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out_value)
{
    return read_multirange(fx, t->oid, multirange_parse, text, heap, out_value);
}

static Status multirange_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out_value)
{
    return read_multirange(fx, t->oid, receive_multirange, bytes, heap, out_value);
}

const TypeOps RANGE_OPS = {.in = range_in,
                           .recv = range_recv,
                           .out = range_out,
                           .send = range_send,
                           .compare = range_value_compare,
                           .hash = range_value_hash,
                           .key = range_value_key};

const TypeOps MULTIRANGE_OPS = {.in = multirange_in,
                                .recv = multirange_recv,
                                .out = multirange_out,
                                .send = multirange_send,
                                .compare = range_value_compare,
                                .hash = range_value_hash,
                                .key = range_value_key};
