/*
 * import/records.h: chosen fields of a file that a program has written, as plain CSV or as one JSON object a line.
 *
 * The file is UTF-8 and may be compressed. It is read once, and no dialect or type is guessed.
 */
#ifndef RDB_IMPORT_RECORDS_H
#define RDB_IMPORT_RECORDS_H

#include "import/import.h"

typedef struct ImportRecords ImportRecords;

typedef struct ImportWanted {
    uint32_t column; /* in CSV, from 0 */
    const char *key; /* in JSON */
} ImportWanted;

/*
 * Opens a file to read the wanted fields. It is JSON if it begins with "{", and otherwise CSV. The arguments must
 * outlive the reader. The caller frees *out_records, also after a failure.
 */
STATUS import_records_open(Ctx *cx, const ImportSource *source, const ImportWanted *wanted, uint32_t n_wanted,
                           ImportRecords **out_records);
/* Frees a reader, which may be NULL. */
void import_records_free(ImportRecords *r);
/*
 * Reads the next record and stores one text for each wanted field, valid until the next call and empty if the field is
 * missing. Returns ST_END after the last whole record.
 */
STATUS import_records_next(ImportRecords *r, Str *out_fields);
/* Returns whether the file ended within a record. It is meaningful after ST_END. */
bool import_records_were_cut(const ImportRecords *r);

#endif
