/*
 * audit/reader.h: reading and verifying the audit log, also while a server writes it.
 *
 * A reader keeps no file open between calls, and all its memory is in an arena, so it can be abandoned at any point.
 * `err` must not be NULL.
 */
#ifndef RDB_AUDIT_READER_H
#define RDB_AUDIT_READER_H

#include "audit/record.h"
#include "os/file.h"

enum { AUDIT_PATH_BYTES = 40 };

typedef struct AuditReader AuditReader;

/* Valid until the reader's next call. */
typedef struct AuditLine {
    Str text;          /* without the newline */
    bool complete;     /* false: the file ends without a newline, or the line is longer than any record */
    const char *path;  /* of its file, relative to the data directory */
    uint64_t file_seq; /* the first record of that file, according to its name */
    uint64_t number;   /* in the file, from 1 */
    uint64_t offset;
} AuditLine;

/* Creates a reader of the files that exist now, oldest first. A data directory without an audit log has none. */
STATUS audit_reader_new(Vfs *vfs, Arena *arena, Error *err, AuditReader **out_reader);
/* Continues at the beginning of the file that holds this record, or of the oldest file. */
void audit_reader_seek(AuditReader *r, uint64_t seq);
/* Gives the number of the newest record, or 0. It reads the newest file, and leaves the reader at the end. */
STATUS audit_reader_newest(AuditReader *r, Error *err, uint64_t *out_seq);
/* Reads the next line, or returns ST_END after the last. A file that has been removed meanwhile is skipped. */
STATUS audit_reader_next(AuditReader *r, Error *err, AuditLine *out_line);
/*
 * Parses a line, and returns false if it is not a record. The record's texts are valid until the next call of this
 * function.
 */
MUST_CHECK bool audit_reader_parse(AuditReader *r, const AuditLine *line, AuditRecord *out_record);

/* Of a chain that is intact. */
typedef struct AuditSummary {
    uint64_t first_seq; /* 0 = there are no records */
    AuditHead head;
    bool torn; /* an incomplete line follows the head, as after a crash or during a write */
} AuditSummary;

/*
 * Checks the whole chain and, unless `expected` is NULL, that it contains that record. ST_CORRUPTED: the message names
 * the first bad record. Other failures mean that the check could not be finished.
 */
STATUS audit_verify(Vfs *vfs, Budget *budget, const AuditHead *expected, Error *err, AuditSummary *out_summary);

#endif
