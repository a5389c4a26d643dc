/*
 * import/bytes.c: the content of a file in blocks, unpacked. All blocks of a packed text but the last are full.
 */
#define XXH_INLINE_ALL
#define ZSTD_STATIC_LINKING_ONLY /* for its allocator */
#include <xxhash.h>
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "base/library_memory.h"
#include "base/try.h"
#include "import/container/workbook.h"

enum { BLOCK_BYTES = 64 * 1024, GZIP_WINDOW_BITS = 16 + MAX_WBITS };

struct ByteReader {
    Ctx *cx;
    const Content *content;
    uint64_t offset, unpacked_bytes, hash;
    Str input;     /* what the decompressor has left of `raw` */
    size_t filled; /* bytes of `unpacked` */
    bool in_frame; /* a compressed file is a series of frames, which gzip calls members */
    LibraryMemory memory;
    z_stream zlib;
    ZSTD_DCtx *zstd;
    ZipMember member;
    SheetReader sheet;
    char raw[BLOCK_BYTES];
    char unpacked[BLOCK_BYTES];
};

static Status next_raw(ByteReader *r, Str *out_block)
{
    const ImportSource *source = r->content->source;
    const size_t bytes = source->bytes - r->offset < BLOCK_BYTES ? (size_t)(source->bytes - r->offset) : BLOCK_BYTES;
    TRY(ctx_poll(r->cx));
    TRY(bytes > 0 ? source->read(source->arg, r->offset, r->raw, bytes, r->cx->err) : ST_OK);
    r->offset += bytes;
    *out_block = (Str){r->raw, bytes};
    return ST_OK;
}

static Status start_zstd(ByteReader *r)
{
    r->zstd = ZSTD_createDCtx_advanced((ZSTD_customMem){library_alloc, library_free, &r->memory});
    TRY(r->zstd != NULL ? next_raw(r, &r->input) : ctx_nomem(r->cx, BLOCK_BYTES));
    const uint64_t stated_bytes = ZSTD_getFrameContentSize(r->input.p, r->input.len);
    return stated_bytes < ZSTD_CONTENTSIZE_ERROR ? content_check_size(r->content, stated_bytes, r->cx->err) : ST_OK;
}

static Status start(ByteReader *r)
{
    switch (r->content->packing) {
    case PACKED_GZIP:
        return inflateInit2(&r->zlib, GZIP_WINDOW_BITS) == Z_OK ? ST_OK : ctx_nomem(r->cx, sizeof r->zlib);
    case PACKED_ZSTD: return start_zstd(r);
    case PACKED_ZIP: return zipfile_member_open(&r->member, r->content->archive, r->content->member);
    case PACKED_SHEET: return sheet_open(&r->sheet, r->content->workbook);
    default: return ST_OK;
    }
}

Status bytes_open(Ctx *cx, const Content *content, ByteReader **out_reader)
{
    ByteReader *r = mem_alloc0(cx->budget, sizeof *r);
    if (r == NULL) {
        return ctx_nomem(cx, sizeof *r);
    }
    r->cx = cx;
    r->content = content;
    r->memory.budget = cx->budget;
    r->zlib = (z_stream){.zalloc = library_alloc_array, .zfree = library_free, .opaque = &r->memory};
    const Status st = start(r);
    if (st != ST_OK) {
        bytes_free(r);
        return st;
    }
    *out_reader = r;
    return ST_OK;
}

void bytes_free(ByteReader *r)
{
    if (r != NULL) {
        (void)inflateEnd(&r->zlib);
        (void)ZSTD_freeDCtx(r->zstd);
        zipfile_member_done(&r->member);
        sheet_done(&r->sheet);
        mem_free(r->cx->budget, r, sizeof *r);
    }
}

static Status step_gzip(ByteReader *r)
{
    z_stream *z = &r->zlib;
    z->next_in = (Bytef *)r->input.p;
    z->avail_in = (uInt)r->input.len;
    z->next_out = (Bytef *)r->unpacked + r->filled;
    z->avail_out = (uInt)(BLOCK_BYTES - r->filled);
    const int result = inflate(z, Z_NO_FLUSH);
    r->input = (Str){(const char *)z->next_in, z->avail_in};
    r->filled = BLOCK_BYTES - z->avail_out;
    r->in_frame = result != Z_STREAM_END;
    switch (result) {
    case Z_OK: return ST_OK;
    case Z_STREAM_END: (void)inflateReset(z); return ST_OK;
    case Z_MEM_ERROR: return ctx_nomem(r->cx, BLOCK_BYTES);
    case Z_BUF_ERROR: return content_fail_truncated(r->cx->err, "gzip");
    default:
        return err_set(r->cx->err, ST_DATA_EXCEPTION, "the gzip file is damaged: %s",
                       z->msg != NULL ? z->msg : "invalid data");
    }
}

static Status step_zstd(ByteReader *r)
{
    ZSTD_inBuffer in = {r->input.p, r->input.len, 0};
    ZSTD_outBuffer out = {r->unpacked, BLOCK_BYTES, r->filled};
    const size_t result = ZSTD_decompressStream(r->zstd, &out, &in);
    const bool is_stuck = result != 0 && in.size == 0 && out.pos == r->filled;
    r->input = (Str){r->input.p + in.pos, in.size - in.pos};
    r->filled = out.pos;
    r->in_frame = result != 0;
    switch (ZSTD_getErrorCode(result)) {
    case ZSTD_error_no_error: return is_stuck ? content_fail_truncated(r->cx->err, "zstd") : ST_OK;
    case ZSTD_error_memory_allocation: return ctx_nomem(r->cx, r->memory.refused_bytes);
    case ZSTD_error_frameParameter_windowTooLarge:
        (void)err_set(r->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "the zstd file needs a window of more than 128 MB");
        err_hint(r->cx->err, "Pipe it in: zstdcat --long=31 FILE | rustdb import - --table NAME");
        return ST_PROGRAM_LIMIT_EXCEEDED;
    default: return err_set(r->cx->err, ST_DATA_EXCEPTION, "the zstd file is damaged: %s", ZSTD_getErrorName(result));
    }
}

static Status decompress(ByteReader *r, Status (*step)(ByteReader *r))
{
    for (r->filled = 0; r->filled < BLOCK_BYTES;) {
        TRY(r->input.len == 0 ? next_raw(r, &r->input) : ctx_poll(r->cx));
        if (r->input.len == 0 && !r->in_frame) {
            break;
        }
        TRY(step(r));
    }
    return ST_OK;
}

static Status unpack(ByteReader *r, Str *out_block)
{
    switch (r->content->packing) {
    case PACKED_NOT: return next_raw(r, out_block);
    case PACKED_SHEET: return sheet_next(&r->sheet, out_block);
    case PACKED_GZIP: TRY(decompress(r, step_gzip)); break;
    case PACKED_ZSTD: TRY(decompress(r, step_zstd)); break;
    case PACKED_ZIP: TRY(zipfile_member_read(&r->member, r->unpacked, BLOCK_BYTES, &r->filled)); break;
    }
    *out_block = (Str){r->unpacked, r->filled};
    return ST_OK;
}

Status bytes_next(ByteReader *r, Str *out_block)
{
    TRY(unpack(r, out_block));
    r->hash = out_block->len > 0 ? XXH3_64bits_withSeed(out_block->p, out_block->len, r->hash) : r->hash;
    r->unpacked_bytes += out_block->len;
    return content_check_size(r->content, r->unpacked_bytes, r->cx->err);
}

uint64_t bytes_hash(const ByteReader *r)
{
    return r->hash;
}
