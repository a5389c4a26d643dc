/*
 * parquet/codec.c: the compression of pages, by the libraries of the codecs.
 */
#define ZLIB_CONST
#define ZSTD_STATIC_LINKING_ONLY /* for its allocator */
#include <brotli/decode.h>
#include <brotli/encode.h>
#include <lz4.h>
#include <snappy-c.h>
#include <zlib.h>
#include <zstd.h>

#include "base/library_memory.h"
#include "parquet/encoding_int.h"

enum { GZIP_WINDOW = MAX_WBITS + 16, GZIP_OR_ZLIB_WINDOW = MAX_WBITS + 32, GZIP_MEMORY = 8, BROTLI_QUALITY = 5 };

void parquet_buffer_done(Ctx *cx, PageBuffer *b)
{
    mem_free(cx->budget, b->p, b->capacity);
    *b = (PageBuffer){0};
}

Status parquet_buffer_resize(Ctx *cx, PageBuffer *b, uint64_t len)
{
    TRY(parquet_limit(cx, len, PARQUET_PAGE_BYTES_MAX, "bytes in a page"));
    if (b->p == NULL || len + PACKED_SLACK > b->capacity) {
        const size_t capacity = len + len / 16 + PACKED_SLACK;
        parquet_buffer_done(cx, b);
        b->p = mem_alloc(cx->budget, capacity);
        if (b->p == NULL) {
            return ctx_nomem(cx, capacity);
        }
        b->capacity = capacity;
    }
    b->len = len;
    memset(b->p + len, 0, PACKED_SLACK);
    return ST_OK;
}

uint32_t parquet_crc(Str stored)
{
    return (uint32_t)crc32_z(0, (const Bytef *)stored.p, stored.len);
}

/* Both write at most `room` bytes, and return their number, or SIZE_MAX for a failure. */
typedef size_t Decompress(LibraryMemory *memory, Str in, char *out, size_t room);
typedef size_t Compress(Str in, char *out, size_t room);

static size_t from_snappy(LibraryMemory *memory, Str in, char *out, size_t room)
{
    (void)memory;
    return snappy_uncompress(in.p, in.len, out, &room) == SNAPPY_OK ? room : SIZE_MAX;
}

static size_t to_snappy(Str in, char *out, size_t room)
{
    return snappy_compress(in.p, in.len, out, &room) == SNAPPY_OK ? room : SIZE_MAX;
}

static z_stream stream_of(Str in, void *out, size_t room)
{
    return (z_stream){
        .next_in = (const Bytef *)in.p, .avail_in = (uInt)in.len, .next_out = out, .avail_out = (uInt)room};
}

/* A page may consist of several gzip members. */
static size_t from_gzip(LibraryMemory *memory, Str in, char *out, size_t room)
{
    z_stream z = stream_of(in, out, room);
    z.zalloc = library_alloc_array;
    z.zfree = library_free;
    z.opaque = memory;
    int result = inflateInit2(&z, GZIP_OR_ZLIB_WINDOW);
    while (result == Z_OK) {
        result = inflate(&z, Z_FINISH);
        result = result == Z_STREAM_END && z.avail_out > 0 ? inflateReset(&z) : result;
    }
    inflateEnd(&z);
    return result == Z_STREAM_END ? room : SIZE_MAX;
}

static size_t to_gzip(Str in, char *out, size_t room)
{
    z_stream z = stream_of(in, out, room);
    const bool ok =
        deflateInit2(&z, Z_DEFAULT_COMPRESSION, Z_DEFLATED, GZIP_WINDOW, GZIP_MEMORY, Z_DEFAULT_STRATEGY) == Z_OK &&
        deflate(&z, Z_FINISH) == Z_STREAM_END;
    deflateEnd(&z);
    return ok ? room - z.avail_out : SIZE_MAX;
}

static size_t from_brotli(LibraryMemory *memory, Str in, char *out, size_t room)
{
    BrotliDecoderState *state = BrotliDecoderCreateInstance(library_alloc, library_free, memory);
    const uint8_t *next_in = (const uint8_t *)in.p;
    uint8_t *next_out = (uint8_t *)out;
    size_t left = room;
    const bool ok = state != NULL && BrotliDecoderDecompressStream(state, &in.len, &next_in, &left, &next_out, NULL) ==
                                         BROTLI_DECODER_RESULT_SUCCESS;
    BrotliDecoderDestroyInstance(state);
    return ok ? room - left : SIZE_MAX;
}

static size_t to_brotli(Str in, char *out, size_t room)
{
    const bool ok = BrotliEncoderCompress(BROTLI_QUALITY, BROTLI_DEFAULT_WINDOW, BROTLI_MODE_GENERIC, in.len,
                                          (const uint8_t *)in.p, &room, (uint8_t *)out);
    return ok ? room : SIZE_MAX;
}

static size_t from_zstd(LibraryMemory *memory, Str in, char *out, size_t room)
{
    ZSTD_DCtx *context = ZSTD_createDCtx_advanced((ZSTD_customMem){library_alloc, library_free, memory});
    if (context == NULL) {
        return SIZE_MAX;
    }
    const size_t n = ZSTD_decompressDCtx(context, out, room, in.p, in.len);
    (void)ZSTD_freeDCtx(context);
    return ZSTD_isError(n) ? SIZE_MAX : n;
}

static size_t to_zstd(Str in, char *out, size_t room)
{
    const size_t n = ZSTD_compress(out, room, in.p, in.len, ZSTD_CLEVEL_DEFAULT);
    return ZSTD_isError(n) ? SIZE_MAX : n;
}

static size_t from_lz4(LibraryMemory *memory, Str in, char *out, size_t room)
{
    (void)memory;
    const int n = LZ4_decompress_safe(in.p, out, (int)in.len, (int)room);
    return n < 0 ? SIZE_MAX : (size_t)n;
}

static size_t to_lz4(Str in, char *out, size_t room)
{
    const int n = LZ4_compress_default(in.p, out, (int)in.len, (int)room);
    return n <= 0 ? SIZE_MAX : (size_t)n;
}

/* Hadoop puts both sizes before each block. Other writers have used the same codec number for one bare block. */
static size_t from_hadoop_lz4(LibraryMemory *memory, Str in, char *out, size_t room)
{
    Bytes b = bytes_of(in);
    size_t done = 0;
    while (b.left > 0) {
        const size_t bytes = __builtin_bswap32((uint32_t)bytes_number(&b, LENGTH_BYTES));
        const Str block = bytes_take(&b, __builtin_bswap32((uint32_t)bytes_number(&b, LENGTH_BYTES)));
        done += bytes_expect(&b, from_lz4(memory, block, out + done, room - done) == bytes) ? bytes : 0;
    }
    return b.failed ? from_lz4(memory, in, out, room) : done;
}

static const struct {
    const char *name; /* NULL: it is not written */
    Decompress *decompress;
    Compress *compress;
} codecs[] = {
    [PARQUET_UNCOMPRESSED] = {"none", NULL, NULL},
    [PARQUET_SNAPPY] = {"snappy", from_snappy, to_snappy},
    [PARQUET_GZIP] = {"gzip", from_gzip, to_gzip},
    [PARQUET_BROTLI] = {"brotli", from_brotli, to_brotli},
    [PARQUET_LZ4_HADOOP] = {NULL, from_hadoop_lz4, NULL},
    [PARQUET_ZSTD] = {"zstd", from_zstd, to_zstd},
    [PARQUET_LZ4] = {"lz4", from_lz4, to_lz4},
};

bool parquet_codec_named(Str name, ParquetCodec *out_codec)
{
    name = str_eq_ascii_nocase(name, STR_LIT("uncompressed")) ? STR_LIT("none") : name;
    for (size_t i = 0; i < ARRAY_LEN(codecs); i++) {
        if (codecs[i].name != NULL && str_eq_ascii_nocase(name, str_from(codecs[i].name))) {
            *out_codec = (ParquetCodec)i;
            return true;
        }
    }
    return false;
}

Status parquet_decompress(Ctx *cx, uint32_t codec, Str stored, size_t bytes, PageBuffer *out)
{
    if (codec >= ARRAY_LEN(codecs) || codecs[codec].decompress == NULL) {
        return parquet_unsupported(cx, codec == PARQUET_LZO ? "LZO compression" : "an unknown compression");
    }
    TRY(parquet_buffer_resize(cx, out, bytes));
    LibraryMemory memory = {.budget = cx->budget};
    if (bytes == 0 || codecs[codec].decompress(&memory, stored, out->p, bytes) == bytes) {
        return ST_OK;
    }
    return memory.refused_bytes > 0 ? ctx_nomem(cx, memory.refused_bytes)
                                    : parquet_damaged(cx, "a page cannot be decompressed");
}

Status parquet_compress(Ctx *cx, ParquetCodec codec, Str plain, PageBuffer *out)
{
    enum { HEADER_BYTES_MAX = 128 };
    TRY(parquet_buffer_resize(cx, out,
                              snappy_max_compressed_length(plain.len) + HEADER_BYTES_MAX)); /* none needs more */
    out->len = codecs[codec].compress(plain, out->p, out->len);
    return out->len != SIZE_MAX ? ST_OK : ctx_nomem(cx, plain.len);
}
