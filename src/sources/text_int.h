/*
 * sources/text_int.h: what the files of read_csv and read_json share.
 */
#ifndef RDB_SOURCES_TEXT_INT_H
#define RDB_SOURCES_TEXT_INT_H

#include "import/data_set.h"
#include "sources/table_int.h"

typedef struct TextOptions {
    RecordFields declared;
    ImportOptions import;
} TextOptions;

/* Sets io->import, in fx->arena, from a jsonb object and the declared columns. 22023. */
STATUS text_read_options(FnCtx *fx, const char *format, Str object, TextOptions *io);

#endif
