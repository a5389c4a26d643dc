/*
 * import/data_set.h: several text files or workbooks as one import.
 *
 * The files are surveyed as if they were joined. Each has its own encoding and separator, and its own order of columns.
 */
#ifndef RDB_IMPORT_DATA_SET_H
#define RDB_IMPORT_DATA_SET_H

#include "import/import.h"

/* The topic of a finding about a column that is text, although some file has only numbers, dates or the like in it. */
#define IMPORT_TOPIC_TEXT "as text"
/* That of a first line which is loaded, although it could be a header. */
#define IMPORT_TOPIC_NUMBERED "as data"

typedef struct ImportFiles {
    uint32_t n;
    void *arg;
    const ImportSource *source;
    /* Makes *source that file. Its name must outlive the import. */
    Status (*choose)(void *arg, uint32_t file);
    /* Set by the import: the file that a failure is about, which the caller should name; n if the message needs none. */
    uint32_t current;
} ImportFiles;

/* What the survey has settled for one file. Immutable; the options must outlive it. */
typedef struct ImportPart {
    uint64_t rows;
    uint32_t n_columns; /* those that are loaded */
    uint16_t *numbers;  /* of each of them in the report */
    struct ImportSurvey *survey;
} ImportPart;

/*
 * Surveys one or more files as one import, as import_open does for a single file. The parts are allocated in `arena`,
 * so they may outlive the import.
 */
STATUS import_open_files(Ctx *cx, ImportFiles *files, const ImportOptions *options, const ImportTable *table,
                         Arena *arena, Import **out_import);
/* Returns what the survey has settled for the file with that index. */
ImportPart *import_part(const Import *im, uint32_t file);
/*
 * Opens one surveyed file again without a new survey. The import serves only import_next. `is_wanted` must select at
 * least one of the part's columns.
 */
STATUS import_reopen(Ctx *cx, const ImportSource *source, const ImportPart *part, const bool *is_wanted,
                     Import **out_import);

#endif
