/*
 * access/long/long_compress.h: the compressed form of a long value.
 *
 * The value is cut into blocks of LONG_BLOCK_BYTES, each compressed by itself, so a reader needs memory for one block and can
 * be cancelled between two. A block is stored as [length 4][bytes]; a block whose stored length equals its own length is
 * not compressed. The method is LZ4, or zstd if the length has its top bit set: prose has few long repeats, and shrinks
 * by coding its letters, which LZ4 does not do.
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
 * Compresses a value if that saves an eighth of it, and if there is memory for the result. Fails
 * only for an interrupt. The caller calls long_compressed_done in any case.
 */
STATUS long_compress(Ctx *cx, Str value, LongCompressed *out);
void long_compressed_done(LongCompressed *c);

/* Gives `len` stored bytes from `offset` on, which are valid until the next call. len <= LONG_BLOCK_BYTES. */
typedef Status LongSource(Ctx *cx, void *arg, uint32_t offset, uint32_t len, const char **out_bytes);

/*
 * Restores a value of `value_len` bytes from `stored_len` stored ones. ST_NOT_FOUND, without an error message, if they are
 * not such a value; otherwise ST_OUT_OF_MEMORY and the statuses of `source`.
 * It stops behind the block that has the first `wanted` bytes, and `out` needs room up to there.
 */
STATUS long_decompress(Ctx *cx, LongSource *source, void *arg, uint32_t stored_len, uint32_t value_len, uint32_t wanted,
                       char *out);

#endif
