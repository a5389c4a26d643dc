/*
 * import/bytes.c: the bytes of a source in blocks, decompressed if they begin as gzip does (RFC 1952).
 */
#define XXH_INLINE_ALL
#include <xxhash.h>
#include <zlib.h>

#include "base/try.h"
#include "import/input_int.h"

enum { BLOCK_BYTES = 64 * 1024, GZIP_WINDOW_BITS = 16 + MAX_WBITS };

struct ByteReader {
    Ctx *cx;
    const ImportSource *source;
    uint64_t offset, hash;
    size_t pending; /* bytes of `raw` that were not passed on yet */
    bool gzipped;
    bool in_member; /* a gzip file is a series of members, each with a checksum at its end */
    z_stream zlib;
    char raw[BLOCK_BYTES];
    char inflated[BLOCK_BYTES];
};

static Status read_block(ByteReader *r)
{
    uint64_t left = r->source->bytes - r->offset;
    r->pending = left < BLOCK_BYTES ? (size_t)left : BLOCK_BYTES;
    if (r->pending > 0) {
        TRY(r->source->read(r->source->arg, r->offset, r->raw, r->pending, r->cx->err));
        r->offset += r->pending;
        r->hash = XXH3_64bits_withSeed(r->raw, r->pending, r->hash);
    }
    return ST_OK;
}

Status bytes_open(Ctx *cx, const ImportSource *source, ByteReader **out_reader)
{
    ByteReader *r = mem_alloc0(cx->budget, sizeof *r);
    if (r == NULL) {
        return ctx_nomem(cx, sizeof *r);
    }
    r->cx = cx;
    r->source = source;
    Status st = read_block(r);
    if (st == ST_OK && r->pending >= 2 && memcmp(r->raw, "\x1f\x8b", 2) == 0) {
        r->gzipped = inflateInit2(&r->zlib, GZIP_WINDOW_BITS) == Z_OK;
        st = r->gzipped ? ST_OK : ctx_nomem(cx, sizeof r->zlib);
    }
    if (st != ST_OK) {
        bytes_free(r);
        return st;
    }
    *out_reader = r;
    return ST_OK;
}

void bytes_free(ByteReader *r)
{
    if (r == NULL) {
        return;
    }
    if (r->gzipped) {
        (void)inflateEnd(&r->zlib);
    }
    mem_free(r->cx->budget, r, sizeof *r);
}

static Status next_raw(ByteReader *r, Str *out_block)
{
    if (r->pending == 0) {
        TRY(read_block(r));
    }
    *out_block = (Str){r->raw, r->pending};
    r->pending = 0;
    return ST_OK;
}

/* Returns ST_END when the input has ended behind a complete member. */
static Status inflate_some(ByteReader *r)
{
    z_stream *z = &r->zlib;
    if (z->avail_in == 0) {
        Str raw;
        TRY(next_raw(r, &raw));
        z->next_in = (Bytef *)r->raw;
        z->avail_in = (uInt)raw.len;
    }
    if (z->avail_in == 0 && !r->in_member) {
        return ST_END;
    }
    int result = inflate(z, Z_NO_FLUSH);
    r->in_member = result != Z_STREAM_END;
    switch (result) {
    case Z_OK: return ST_OK;
    case Z_STREAM_END: (void)inflateReset(z); return ST_OK;
    case Z_MEM_ERROR: return ctx_nomem(r->cx, BLOCK_BYTES);
    case Z_BUF_ERROR:
        (void)err_set(r->cx->err, ST_DATA_EXCEPTION, "the gzip file is truncated");
        err_hint(r->cx->err, "Copy or download it again.");
        return ST_DATA_EXCEPTION;
    default:
        return err_set(r->cx->err, ST_DATA_EXCEPTION, "the gzip file is damaged: %s",
                       z->msg != NULL ? z->msg : "invalid data");
    }
}

Status bytes_next(ByteReader *r, Str *out_block)
{
    TRY(ctx_poll(r->cx));
    if (!r->gzipped) {
        return next_raw(r, out_block);
    }
    Status st = ST_OK;
    r->zlib.next_out = (Bytef *)r->inflated;
    r->zlib.avail_out = BLOCK_BYTES;
    while (st == ST_OK && r->zlib.avail_out > 0) {
        st = inflate_some(r);
    }
    if (st != ST_OK && st != ST_END) {
        return st;
    }
    *out_block = (Str){r->inflated, BLOCK_BYTES - r->zlib.avail_out};
    return ST_OK;
}

bool bytes_gzipped(const ByteReader *r)
{
    return r->gzipped;
}

uint64_t bytes_hash(const ByteReader *r)
{
    return r->hash;
}
