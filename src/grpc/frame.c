/*
 * grpc/frame.c: messages out of the pieces of a request's body, and into that of an answer.
 */
#include "grpc/frame.h"

#include "base/minmax.h"
#include "base/try.h"
#include "grpc/call.h"

enum { TIMEOUT_DIGITS_MAX = 8 };

void frame_reader_init(FrameReader *r, Budget *budget)
{
    *r = (FrameReader){.input = STR_LIT("")};
    strbuf_init(&r->partial, budget);
}

void frame_reader_done(FrameReader *r)
{
    strbuf_done(&r->partial);
}

static Status read_prefix(Error *err, const char *prefix, size_t max_bytes, size_t *out_frame_bytes)
{
    const size_t len = load_be32(prefix + 1);
    if (prefix[0] == 1) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED, "compressed messages are not supported");
    }
    if (prefix[0] != 0) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "invalid flags %u of a message", (unsigned char)prefix[0]);
    }
    if (len > max_bytes) {
        return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "a message of %zu bytes is larger than the limit of %zu kB", len,
                       max_bytes / 1024);
    }
    *out_frame_bytes = FRAME_PREFIX_BYTES + len;
    return ST_OK;
}

static Str take(FrameReader *r, size_t max)
{
    const Str taken = {r->input.p, MIN(max, r->input.len)};
    r->input = (Str){r->input.p + taken.len, r->input.len - taken.len};
    return taken;
}

/* The buffer grows with what has arrived, not with what the prefix announces. */
static Status fill(Ctx *cx, FrameReader *r, size_t bytes)
{
    const Str more = take(r, bytes > r->partial.len ? bytes - r->partial.len : 0);
    strbuf_append(&r->partial, more.p, more.len);
    if (r->partial.failed) {
        return ctx_nomem(cx, bytes);
    }
    return r->partial.len >= bytes ? ST_OK : ST_WOULD_BLOCK;
}

static Status next_frame(Ctx *cx, FrameReader *r, size_t max_bytes, Str *out_frame)
{
    size_t bytes = 0;
    if (r->partial.len == 0 && r->input.len >= FRAME_PREFIX_BYTES) {
        TRY(read_prefix(cx->err, r->input.p, max_bytes, &bytes));
        if (r->input.len >= bytes) {
            *out_frame = take(r, bytes);
            return ST_OK;
        }
    }
    TRY(fill(cx, r, FRAME_PREFIX_BYTES));
    TRY(read_prefix(cx->err, r->partial.p, max_bytes, &bytes));
    TRY(fill(cx, r, bytes));
    r->is_given = true;
    *out_frame = strbuf_str(&r->partial);
    return ST_OK;
}

Status frame_read(Ctx *cx, FrameReader *r, size_t max_bytes, Str *out_message)
{
    Str frame = {0};
    if (r->is_given) {
        r->is_given = false;
        strbuf_reset(&r->partial);
    }
    TRY(r->input.len > 0 ? next_frame(cx, r, max_bytes, &frame) : ST_WOULD_BLOCK);
    *out_message = (Str){frame.p + FRAME_PREFIX_BYTES, frame.len - FRAME_PREFIX_BYTES};
    return ST_OK;
}

void frame_store_prefix(char out_prefix[FRAME_PREFIX_BYTES], size_t message_bytes)
{
    ASSERT(message_bytes <= UINT32_MAX);
    out_prefix[0] = 0;
    store_be32(out_prefix + 1, (uint32_t)message_bytes);
}

size_t grpc_message_begin(StrBuf *out)
{
    static const char prefix[FRAME_PREFIX_BYTES] = {0};
    strbuf_append(out, prefix, sizeof prefix);
    return out->len;
}

void grpc_message_end(StrBuf *out, size_t at)
{
    if (!out->failed) {
        ASSERT(at >= FRAME_PREFIX_BYTES && at <= out->len);
        frame_store_prefix(out->p + at - FRAME_PREFIX_BYTES, out->len - at);
    }
}

bool frame_parse_timeout(Str text, int64_t *out_us)
{
    int64_t n = 0;
    if (text.len < 2 || text.len > TIMEOUT_DIGITS_MAX + 1) {
        return false;
    }
    for (size_t i = 0; i < text.len - 1; i++) {
        if (!ascii_digit(text.p[i])) {
            return false;
        }
        n = 10 * n + (text.p[i] - '0');
    }
    switch (text.p[text.len - 1]) {
    case 'H': *out_us = n * 3600 * 1000000; return true;
    case 'M': *out_us = n * 60 * 1000000; return true;
    case 'S': *out_us = n * 1000000; return true;
    case 'm': *out_us = n * 1000; return true;
    case 'u': *out_us = n; return true;
    case 'n': *out_us = (n + 999) / 1000; return true;
    default: return false;
    }
}
