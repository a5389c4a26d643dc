/*
 * parquet/encoding_int.h: compression, and the encodings of levels and values. Nothing here knows an SQL type.
 */
#ifndef RDB_PARQUET_ENCODING_INT_H
#define RDB_PARQUET_ENCODING_INT_H

#include "access/encoded/packed.h"
#include "base/try.h"
#include "parquet/format_int.h"
#include "parquet/reader.h"
#include "parquet/thrift_int.h"
#include "parquet/writer.h"

/* Fails with "invalid Parquet file", followed by `cause`. */
MUST_CHECK static inline Status parquet_damaged(Ctx *cx, const char *cause)
{
    (void)err_set(cx->err, ST_BAD_COPY_FILE_FORMAT, "invalid Parquet file: %s", cause);
    return ST_BAD_COPY_FILE_FORMAT;
}

/* Fails with 0A000, saying that files with `what` are not supported. */
MUST_CHECK static inline Status parquet_unsupported(Ctx *cx, const char *what)
{
    (void)err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "Parquet files with %s are not supported", what);
    return ST_FEATURE_NOT_SUPPORTED;
}

/* Fails with 54000 if `n` exceeds `max`. `things` names what is counted. */
MUST_CHECK static inline Status parquet_limit(Ctx *cx, uint64_t n, int max, const char *things)
{
    return n <= (uint64_t)max
               ? ST_OK
               : err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "a Parquet file can have at most %d %s", max, things);
}

/* ---- codec.c ---- */

/* Memory that is used again for page after page. PACKED_SLACK bytes behind `len` can be read. Starts as zeros. */
typedef struct PageBuffer {
    char *p;
    size_t len, capacity;
} PageBuffer;

/* Makes the buffer `len` bytes long; its contents are lost. Fails with 54000 above PARQUET_PAGE_BYTES_MAX. */
STATUS parquet_buffer_resize(Ctx *cx, PageBuffer *b, uint64_t len);
/* Frees the buffer's memory and zeroes it. */
void parquet_buffer_done(Ctx *cx, PageBuffer *b);

/*
 * Decompresses a page into `out`, and fails unless that gives exactly `bytes`. `codec` must not be
 * PARQUET_UNCOMPRESSED.
 */
STATUS parquet_decompress(Ctx *cx, uint32_t codec, Str stored, size_t bytes, PageBuffer *out);
/* Compresses `plain` into `out`, replacing its contents. */
STATUS parquet_compress(Ctx *cx, ParquetCodec codec, Str plain, PageBuffer *out);
/* Returns the CRC-32 of a page's stored bytes. */
uint32_t parquet_crc(Str stored);

/* ---- encoding.c: what is decoded must lie in a PageBuffer ---- */

/* Reads the hybrid of repeated and bit-packed runs, in which levels and dictionary codes are written. */
typedef struct Runs {
    Bytes in;
    unsigned bits;      /* 0..32 */
    uint64_t left;      /* of the current run */
    const char *packed; /* NULL: the run repeats `value` */
    uint32_t value, at;
} Runs;

/*
 * Decodes the next `n` numbers into `out`, which has room for n + PACKED_SPARE, or skips them if `out` is NULL. Returns
 * false if the runs end early.
 */
MUST_CHECK bool parquet_runs_read(Runs *r, uint32_t n, uint32_t *out);
/* Skips the next n numbers if they are one repetition of `value`. */
bool parquet_runs_repeat(Runs *r, uint32_t n, uint32_t value);
/* Appends `n` numbers of `bits` bits each in the hybrid of repeated and bit-packed runs. */
void parquet_runs_write(const uint32_t *numbers, size_t n, unsigned bits, StrBuf *out);

/*
 * Converts at most `n_max` values from a delta or byte-stream-split encoding into the plain one. Each value has `width`
 * bytes, or any length if that is 0.
 */
STATUS parquet_make_plain(Ctx *cx, uint32_t encoding, Bytes in, uint32_t width, uint32_t n_max, PageBuffer *out);

#endif
