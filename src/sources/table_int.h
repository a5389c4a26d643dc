/*
 * sources/table_int.h: a set of files of one format as a SourceTable.
 *
 * The table has each column that any file has, then one for each key of a key=value folder, then perhaps `filename`.
 * Within one file a column is either *stored* or *constant*: NULL, the value of a folder, or the path.
 */
#ifndef RDB_SOURCES_TABLE_INT_H
#define RDB_SOURCES_TABLE_INT_H

#include "sources/store_int.h"

enum { NOT_STORED = UINT16_MAX };

typedef struct TableFile {
    StoredFile stored;
    /* Set by the format: */
    RecordFields columns; /* only how many; the table adds its names and types */
    uint16_t *numbers;    /* by column of the file: its number in the table */
    uint64_t n_rows;
    uint32_t n_parts;
    void *details;
    /* Set by the table: */
    uint32_t first_part;
    uint16_t *places;     /* by column of the table, up to n_stored: its number in the file, or NOT_STORED */
    HeapValue *constants; /* by column of the table, for those that it does not store */
} TableFile;

typedef struct FileTable {
    SourceTable table;
    const struct FileFormat *format;
    StorePlace place;
    TableFile *files;
    uint32_t n_files;
    uint32_t n_stored; /* columns */
} FileTable;

typedef struct TableColumns {
    uint32_t n;
    const char *names[SOURCE_COLUMNS_MAX];
    ValueType types[SOURCE_COLUMNS_MAX];
} TableColumns;

/* A table that is being described. */
typedef struct TableBuilder {
    FnCtx *fx;
    const struct TableCall *call;
    FileTable *t;
    StoreAccess access;
    StoredFiles found;
    TableColumns columns;
    bool is_key[SOURCE_COLUMNS_MAX]; /* of a folder */
} TableBuilder;

/*
 * As a TableSource. A reader has one file, which the access has chosen, and numbers columns and parts as in the file.
 */
typedef struct FileFormat {
    Status (*describe)(TableBuilder *b); /* sets the stored columns, and the format's part of each file */
    /* For a column of the table that some file stores. May be NULL. */
    Status (*estimate)(StoreAccess *a, const FileTable *t, uint32_t column, SourceEstimate *out_estimate);
    bool (*may_pass)(Ctx *cx, const TableFile *file, uint32_t part, SourcePredicates predicates); /* may be NULL */
    Status (*open)(StoreAccess *a, const TableFile *file, const SourceRequest *request, void **out_reader);
    Status (*seek)(void *reader, uint32_t part);
    Status (*next)(void *reader, SourcePredicates hints, Chunk **out_chunk);
    void (*close)(void *reader);
    FileEnd described_by;
} FileFormat;

/* Returns the number that a column of the table has in the file, or NOT_STORED. */
static inline uint16_t place_in_file(const FileTable *t, const TableFile *file, uint32_t column)
{
    return column < t->n_stored ? file->places[column] : NOT_STORED;
}

/* ---- table.c ---- */

typedef struct TableCall {
    const TableSource *source;
    const FileFormat *format;
    const void *options; /* of the format */
    RecordFields declared;
    Str path;
    TempFile *upload; /* in the place of a path */
    uint64_t upload_bytes;
    bool with_filename;
} TableCall;

/* Finds the files that the call names, and describes them as one table. */
STATUS file_table_describe(FnCtx *fx, const TableCall *call, const SourceTable **out_table);
/*
 * Gives the planner's statistics of a column. For a column that no file stores, it assumes one distinct value per file.
 */
STATUS file_table_estimate(Ctx *cx, const SourceTable *table, uint32_t column, SourceEstimate *out_estimate);
/* Makes the file with that index the current one of b->access, to describe it, and lets the store prefetch. */
STATUS file_table_choose(TableBuilder *b, uint32_t file);
/* Fails with 54011 if a table of `n_columns` columns has no room for one more. */
STATUS file_table_check_room(Ctx *cx, uint32_t n_columns);

/* ---- parquet_schema.c ---- */

/*
 * Merges the schemas of the files, whose details are ParquetFiles. Sets the table's stored columns, and gives the files
 * their types and numbers.
 */
STATUS parquet_unite_files(FnCtx *fx, const RecordFields *declared, FileTable *t, TableColumns *out_columns);

/* ---- part.c ---- */

/* Records that a function has opened the path with the outcome `st`. Returns that, or the failure to record it. */
STATUS sources_audit(FnCtx *fx, Str path, Status st);

/* ---- folder_keys.c ---- */

typedef struct FolderKey {
    Str name;
    bool ignores_case;
} FolderKey;

/* Takes the next key=value folder off a path. False: there is none. */
bool folder_next_key(const char **io_path, Str *out_key, Str *out_value);
/*
 * Gives each file that lacks the column the value of its folder with this key. If no file stores the column, *io_type
 * becomes the narrowest type that takes all.
 */
STATUS folder_read_values(FnCtx *fx, const FileTable *t, FolderKey key, uint32_t column, ValueType *io_type);

/* ---- reader.c: the rest of a TableSource ---- */

/* Creates a reader of the requested columns. It opens no file yet. */
STATUS file_table_open(Ctx *cx, const SourceTable *table, const SourceRequest *request, SourceReader **out_reader);
/*
 * Positions the reader at a part, opening its file if necessary. *out_has_rows is false if the predicates or hints rule
 * the part out.
 */
STATUS file_table_seek(SourceReader *r, uint32_t part, SourcePredicates hints, bool *out_has_rows);
/* Returns the part's next chunk, including the constant columns, or NULL at its end. */
STATUS file_table_next(SourceReader *r, SourcePredicates hints, Chunk **out_chunk);
/* Closes the current file and frees the reader. */
void file_table_close(SourceReader *r);

#define FILE_SOURCE(describe)                                                                                          \
    {                                                                                                                  \
        describe, file_table_estimate, file_table_open, file_table_seek, file_table_next, file_table_close             \
    }

#endif
