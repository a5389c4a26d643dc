/*
 * sources/sources.h: files as tables (types/table_source.h): read_parquet, read_csv and read_json.
 */
#ifndef RDB_SOURCES_SOURCES_H
#define RDB_SOURCES_SOURCES_H

#include "os/temp.h"
#include "session/engine/part.h"
#include "types/table_source.h"

enum { SOURCE_FILES_MAX = 100000 };

extern const EnginePart SOURCES_PART;
extern const TableSource PARQUET_SOURCE, CSV_SOURCE, JSON_SOURCE;

/*
 * Describes the Parquet files at `path`, which is as read_parquet takes it, as a table for COPY (see
 * TableSource.describe). `targets` are the columns that will be loaded. They have no names if they match by position.
 */
STATUS sources_describe_parquet(FnCtx *fx, const char *path, const RecordFields *targets,
                                const SourceTable **out_table);
/* Describes a Parquet file that a client has sent, as sources_describe_parquet does for a path. */
STATUS sources_describe_upload(FnCtx *fx, TempFile *file, uint64_t bytes, const RecordFields *targets,
                               const SourceTable **out_table);
/*
 * Lists the paths of the data files below a local folder, in cx->arena, for `rustdb import`. Fails with 0A000 if a
 * folder below it is named key=value.
 */
STATUS sources_list_folder(Ctx *cx, const char *folder, const char ***out_paths, uint32_t *out_n);
/* Returns how many of the table's first columns are stored in the files. The others come from the names of folders. */
uint32_t sources_stored_columns(const SourceTable *table);

#endif
