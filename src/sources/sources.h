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
 * For COPY: as TableSource.describe, for a path as read_parquet takes it, or for a file that a client has sent.
 * `targets` are the columns that will be loaded. They have no names if they match by position.
 */
STATUS sources_describe_parquet(FnCtx *fx, const char *path, const RecordFields *targets,
                                const SourceTable **out_table);
STATUS sources_describe_upload(FnCtx *fx, TempFile *file, uint64_t bytes, const RecordFields *targets,
                               const SourceTable **out_table);
/* For `rustdb import`: the paths of the data below a local folder, in cx->arena. 0A000 if a folder below it is named key=value. */
STATUS sources_list_folder(Ctx *cx, const char *folder, const char ***out_paths, uint32_t *out_n);
/* So many of such a table's first columns are in the files. The others come from the names of folders. */
uint32_t sources_stored_columns(const SourceTable *table);

#endif
