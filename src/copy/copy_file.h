/*
 * copy/copy_file.h: reads a file of the server as COPY FROM does, and gives its rows to the caller.
 *
 * Nothing here checks a privilege. All functions run on the session's thread, and report to the session's error.
 */
#ifndef RDB_COPY_COPY_FILE_H
#define RDB_COPY_COPY_FILE_H

#include "catalog/objects/foreign.h"
#include "session/services.h"

/* A field of the file. */
typedef struct CopyFileColumn {
    const char *name;
    ValueType type;
    bool is_wanted; /* otherwise a field of text or CSV is converted only if an error would skip its line */
    bool force_not_null, force_null;
} CopyFileColumn;

typedef struct CopyFileSpec {
    const char *path;
    const char *table;      /* for the context of errors */
    ForeignOptions options; /* those of COPY that take one value */
    const CopyFileColumn *columns;
    uint32_t n_columns;
    uint32_t chunk_rows;
} CopyFileSpec;

typedef struct CopyFile CopyFile;

/* Fails as COPY FROM would with these options. The format parquet and the option DEFAULT fail with 0A000. */
STATUS copy_file_check_options(Session *s, ForeignOptions options);
/* Opens the file. What `spec` points to must outlive the result. */
STATUS copy_file_open(Session *s, const CopyFileSpec *spec, CopyFile **out_file);
/* Reads up to chunk_rows rows, which are valid until the next call. *out_rows is NULL at the end. */
STATUS copy_file_next(CopyFile *f, Chunk **out_rows);
/* Closes the file and frees the reader. NULL is allowed. */
void copy_file_close(CopyFile *f);

#endif
