/*
 * parquet/reader.h: the rows of an Apache Parquet file as chunks.
 *
 * Statuses: ST_BAD_COPY_FILE_FORMAT for a file that is damaged, ST_PROGRAM_LIMIT_EXCEEDED beyond the limits below,
 * ST_FEATURE_NOT_SUPPORTED, and those of a value that its SQL type cannot hold. No message names the file.
 */
#ifndef RDB_PARQUET_READER_H
#define RDB_PARQUET_READER_H

#include "types/table_source.h"

enum {
    PARQUET_FOOTER_BYTES_MAX = 256 << 20,
    PARQUET_PAGE_BYTES_MAX = 512 << 20, /* after decompression and decoding */
    PARQUET_FIELDS_MAX = 100000,        /* with the nested ones */
    PARQUET_DEPTH_MAX = 100,
    PARQUET_DECIMAL_DIGITS_MAX = 300,
};

typedef struct ParquetInput {
    uint64_t bytes;
    size_t read_bytes_min; /* a shorter read costs about as much as one of this length */
    void *arg;
    Status (*read)(void *arg, uint64_t offset, char *out, size_t bytes, Error *err); /* all of them, or it fails */
} ParquetInput;

/* What the footer says. It does not change once it has a reader. */
typedef struct ParquetFile {
    RecordFields columns; /* names are distinct, and fit an identifier */
    uint64_t n_rows;
    uint32_t n_groups;
    bool has_index; /* the last column is not stored, but an index of pandas */
    /* Private: */
    int64_t index_start, index_step;
    ValueType *types;            /* those of `columns` */
    struct ParquetField *fields; /* by column */
    struct ParquetLeaf *leaves;  /* one more than n_leaves: the last converts the index, and has no chunks */
    uint32_t n_leaves;
    const struct ParquetGroup *groups;
} ParquetFile;

/* Returns whether the first bytes of a file say that it is Parquet, encrypted or not. */
bool parquet_has_magic(Str head);
/* Reads the file's footer, and gives its columns and row groups, allocated in `arena`. */
STATUS parquet_describe(Ctx *cx, Arena *arena, const ParquetInput *input, ParquetFile **out_file);

/* Returns whether the column, or its lists, hold nothing but nulls. Its type is then only a writer's guess. */
bool parquet_is_untyped(const ParquetFile *file, uint32_t column);
/*
 * Makes *io_type one that also holds the values of `other`. ST_NOT_FOUND, without an error, if there is none. `target`
 * is NULL, or the type that the caller converts the values to. Then numeric and text also serve to carry values of
 * unlike types.
 */
STATUS parquet_widen(Ctx *cx, const ValueType *other, const ValueType *target, ValueType *io_type);
/*
 * Gives a column a type from parquet_widen, or an untyped column any type. ST_NOT_FOUND, without an error, if a list
 * cannot have it.
 */
STATUS parquet_retype(Ctx *cx, Arena *arena, uint32_t column, const ValueType *type, ParquetFile *io_file);
/*
 * Returns whether the type `target`, which may be NULL, tells 9.5 from 9.50: text, varchar, unbounded numeric, or an
 * array of those.
 */
bool parquet_shows_scales(const ValueType *target);
/*
 * Makes a DECIMAL column an unbounded numeric that keeps the scale of each value, if the file stores those. Otherwise
 * does nothing.
 */
STATUS parquet_read_with_scales(Ctx *cx, Arena *arena, uint32_t column, ParquetFile *io_file);
/* Drops the unit of a duration, or the time zone of INT96, which Arrow's metadata gave. Not after parquet_retype. */
void parquet_read_as_stored(ParquetFile *io_file, uint32_t column);
/* Makes reading fail with 22008 for a time that it would otherwise cut to microseconds. Not after parquet_retype. */
void parquet_refuse_nanoseconds(ParquetFile *io_file);

/* Returns false if the statistics of a row group show that none of its rows passes the predicates. */
bool parquet_group_may_pass(Ctx *cx, const ParquetFile *file, uint32_t group, SourcePredicates predicates);
/* Widens the range of *io_estimate to the column's values, and adds the number of its nulls to *io_nulls. */
void parquet_add_statistics(Ctx *cx, const ParquetFile *file, uint32_t column, SourceEstimate *io_estimate,
                            double *io_nulls);
/*
 * Estimates a column's number of distinct values from the first row group, if they repeat often. Otherwise it gives 0.
 * It may read the header of one page.
 */
STATUS parquet_count_distinct(Ctx *cx, const ParquetFile *file, const ParquetInput *input, uint32_t column,
                              double *out_distinct);

/* Reads chosen columns of a file, one row group at a time. */
typedef struct ParquetReader ParquetReader;
/*
 * Creates a reader of the requested columns; `input` is copied. The caller frees it, also after a failure. A reader has
 * the contracts of a TableSource whose parts are the row groups.
 */
STATUS parquet_reader_new(Ctx *cx, const ParquetFile *file, const ParquetInput *input, const SourceRequest *request,
                          ParquetReader **out_reader);
/* Positions the reader at the start of a row group. */
void parquet_reader_seek(ParquetReader *r, uint32_t group);
/* Returns the next chunk of the row group with rows that pass the predicates, or NULL at the end of the group. */
STATUS parquet_reader_next(ParquetReader *r, SourcePredicates hints, Chunk **out_chunk);
/* Frees a reader, which may be NULL. */
void parquet_reader_free(ParquetReader *r);

#endif
