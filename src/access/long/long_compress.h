/*
 * access/long/long_compress.h: the compressed form of a long value.
 *
 * The value is cut into blocks of LONG_BLOCK_BYTES, each compressed by itself, so a reader needs memory for one block
 * and can be cancelled between two. A block is stored as [length 4][bytes]; a block whose stored length equals its own
 * length is not compressed. The method is LZ4, or zstd if the length has its top bit set: prose has few long repeats,
 * and shrinks by coding its letters, which LZ4 does not do.
 */
#ifndef RDB_ACCESS_LONG_COMPRESS_H
#define RDB_ACCESS_LONG_COMPRESS_H

#include "base/ctx.h"
#include "base/str.h"

enum { LONG_BLOCK_BYTES = 64 * 1024 };

typedef struct LongCompressed {
    char *bytes; /* NULL: the value is to be stored as it is */
    uint32_t len;
    size_t capacity;
    Budget *budget;
} LongCompressed;

/*
 * Compresses `value` into *out. out->bytes stays NULL if that would save less than an eighth, or if there is no memory
 * for the result. Fails only for an interrupt. The caller calls long_compressed_done in any case.
 */
STATUS long_compress(Ctx *cx, Str value, LongCompressed *out);

/* Frees the compressed bytes, if there are any, and leaves *c empty. */
void long_compressed_done(LongCompressed *c);

/* Points *out_bytes to `len` <= LONG_BLOCK_BYTES stored bytes from `offset` on. They are valid until the next call. */
typedef Status LongSource(Ctx *cx, void *arg, uint32_t offset, uint32_t len, const char **out_bytes);

/*
 * Decompresses a value of `value_len` bytes into `out`, from the `stored_len` bytes that `source` supplies. It stops
 * after the block that completes the first `wanted` bytes, and `out` needs room up to there. Returns ST_NOT_FOUND,
 * without an error message, if the stored bytes are malformed. It can also fail with ST_OUT_OF_MEMORY or as `source`
 * does.
 */
STATUS long_decompress(Ctx *cx, LongSource *source, void *arg, uint32_t stored_len, uint32_t value_len, uint32_t wanted,
                       char *out);

#endif
