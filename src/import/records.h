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

/* The arguments must outlive the reader. The caller frees *out_records, also after a failure. */
STATUS import_records_open(Ctx *cx, const ImportSource *source, const ImportWanted *wanted, uint32_t n_wanted,
                           ImportRecords **out_records);
void import_records_free(ImportRecords *r);
/* One text for each wanted field, valid until the next call; empty if it is missing. ST_END after the last whole record. */
STATUS import_records_next(ImportRecords *r, Str *out_fields);
/* After ST_END: did the file end within a record? */
bool import_records_were_cut(const ImportRecords *r);

#endif
