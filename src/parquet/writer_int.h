/*
 * parquet/writer_int.h: what the files of the writer share.
 *
 * Key idea: a column collects the values of a row group in the plain encoding. Only when all are there does it choose
 * between that and a dictionary, so no chunk mixes the two.
 */
#ifndef RDB_PARQUET_WRITER_INT_H
#define RDB_PARQUET_WRITER_INT_H

#include "base/map.h"
#include "parquet/encoding_int.h"

/* The definition levels of a list. Other columns have 0 for NULL and 1 for a value. */
enum { LEVEL_NULL, LEVEL_EMPTY, LEVEL_NULL_ELEMENT, LEVEL_ELEMENT };
enum { PAGE_BYTES_WANTED = 1 << 20 };

/* A place in what a column has collected, between two rows. */
typedef struct PageEnd {
    size_t entries, values, bytes;
} PageEnd;

typedef struct ColumnWriter {
    Str name;
    bool is_list;
    ValueType type; /* of a list: that of its elements */
    Storage storage;
    uint32_t width; /* of a plain value; 0 for STORAGE_BYTES. A boolean takes a byte until its page is made */
    Annotation annotation;
    bool is_printed; /* it collects the type's text */
    /* Of a numeric whose values choose its type: */
    bool is_open; /* a DECIMAL holds all of them so far */
    size_t whole_digits, scale;
    bool has_value, mixes_scales;
    StrBuf scales; /* of a settled row group that mixes them: a byte for each entry */
    const char *why_text;
    StrBuf plain;
    size_t n_values;
    StrBuf definitions, repetitions; /* a byte for each entry */
    VEC(PageEnd) pages;
} ColumnWriter;

typedef struct Spool {
    TempFile *file;
    StrBuf newest; /* follows the file */
    uint64_t file_bytes, read_bytes, n_groups;
} Spool;

struct ParquetWriter {
    Ctx *cx;
    SessionFacts facts;
    ParquetOptions options;
    Arena arena, scratch;
    ColumnWriter *columns;
    uint32_t n_columns;
    uint64_t n_rows, group_rows, n_groups;
    uint64_t offset;      /* bytes of the file so far */
    uint64_t plain_bytes; /* the same before compression */
    StrBuf groups;        /* their part of the footer */
    Spool spool;
    bool is_settled; /* the types are, so row groups can go out */
    /* For one chunk or page at a time: */
    StrBuf dictionary, page;
    PageBuffer slots, codes, numbers, compressed;
};

/* ---- column_values.c ---- */

/*
 * Chooses the physical and logical Parquet types for a column of `type`. A type without an equivalent is written as
 * text.
 */
void parquet_column_choose(ColumnWriter *c, const ValueType *type, bool numerics_as_text);
/*
 * Gives an open numeric column its DECIMAL type, and converts the texts that it has collected to that. It runs after
 * the last row has been seen.
 */
STATUS parquet_column_settle(ParquetWriter *w, ColumnWriter *c);
/* Collects the values of `v` at the `n` positions in `rows`. */
STATUS parquet_column_add(ParquetWriter *w, ColumnWriter *c, const Vector *v, const uint16_t *rows, uint32_t n);

/* ---- column_writer.c ---- */

/*
 * Marks the end of a page at what has been collected, unless the page is empty or, with `only_if_full`, not yet full.
 */
STATUS parquet_column_end_page(ParquetWriter *w, ColumnWriter *c, bool only_if_full);
/* Appends the chunk to `out` and its metadata to w->groups, and empties the column. */
STATUS parquet_column_flush(ParquetWriter *w, ColumnWriter *c, StrBuf *out);
/* Discards what the column has collected, and keeps its buffers. */
void parquet_column_reset(ColumnWriter *c);

/* ---- spool.c ---- */

/* Moves the current row group out of the columns into the spool's memory. */
STATUS parquet_spool_push(ParquetWriter *w);
/*
 * Writes the row group in the spool's memory to the temporary file, to make room for another. After a failure all can
 * still be popped.
 */
STATUS parquet_spool_store(ParquetWriter *w);
/* Moves the oldest spooled row group back into the columns, which must be empty. */
STATUS parquet_spool_pop(ParquetWriter *w);

#endif
