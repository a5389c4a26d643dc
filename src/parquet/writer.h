/*
 * parquet/writer.h: chunks as the bytes of an Apache Parquet file, from its first to its last. Memory holds one row
 * group.
 *
 * A numeric whose type does not bound its digits becomes the DECIMAL that holds all its values. Row groups wait in a
 * temporary file until that is known. If no DECIMAL does, or that file has no room, the column has the text of the
 * values.
 */
#ifndef RDB_PARQUET_WRITER_H
#define RDB_PARQUET_WRITER_H

#include "os/temp.h"
#include "types/func.h"

/* The numbers are those of the format. */
typedef enum ParquetCodec {
    PARQUET_UNCOMPRESSED,
    PARQUET_SNAPPY,
    PARQUET_GZIP,
    PARQUET_LZO,
    PARQUET_BROTLI,
    PARQUET_LZ4_HADOOP,
    PARQUET_ZSTD,
    PARQUET_LZ4,
} ParquetCodec;

enum { PARQUET_GROUP_ROWS = 60 * VECTOR_SIZE, PARQUET_GROUP_BYTES = 64 << 20 };

typedef struct ParquetOptions {
    ParquetCodec codec;
    uint64_t group_rows;   /* a row group also ends at PARQUET_GROUP_BYTES before compression */
    bool numerics_as_text; /* those without bounds; no temporary file is needed then */
    Vfs *vfs;
    TempQuota *temp_quota;
} ParquetOptions;

/* Looks up a codec that can be written by its name, ignoring case. Returns false if there is none. */
bool parquet_codec_named(Str name, ParquetCodec *out_codec);

typedef struct ParquetWriter ParquetWriter;

/*
 * Creates a writer. `columns` are the first ones of the chunks, and their names must outlive the writer. The caller
 * frees *out_writer, also after a failure.
 */
STATUS parquet_writer_new(Ctx *cx, const SessionFacts *facts, const RecordFields *columns, ParquetOptions options,
                          ParquetWriter **out_writer);
/*
 * Takes some of the selected rows from number *io_row on, and advances that, or appends a row group to `out`, or does
 * both. Fails for a value that the file's type cannot hold.
 */
STATUS parquet_write(ParquetWriter *w, const Chunk *chunk, uint32_t *io_row, StrBuf *out);
/* Appends the next part of the rest of the file. Call it until *out_is_done. */
STATUS parquet_writer_finish(ParquetWriter *w, StrBuf *out, bool *out_is_done);
/*
 * Returns a sentence that says why a numeric column was written as text, or NULL if it was not. It is for a finished
 * file.
 */
const char *parquet_writer_why_text(const ParquetWriter *w, uint32_t column);
/* Frees a writer, which may be NULL, and removes its temporary file. */
void parquet_writer_free(ParquetWriter *w);

#endif
