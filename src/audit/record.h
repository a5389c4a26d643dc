/*
 * audit/record.h: a record of the audit log, and the line of JSON that holds it.
 */
#ifndef RDB_AUDIT_RECORD_H
#define RDB_AUDIT_RECORD_H

#include "base/status.h"
#include "base/str.h"

/* An event that belongs to several classes is recorded once, under the first of them that is enabled. */
typedef enum AuditClass {
    AUDIT_LOGIN,
    AUDIT_DENIED,
    AUDIT_ROLE,
    AUDIT_DDL,
    AUDIT_ADMIN,
    AUDIT_WRITE,
    AUDIT_READ,
    AUDIT_CLASS_COUNT
} AuditClass;

/* A set of classes. */
typedef uint8_t AuditClasses;
#define AUDIT_BIT(cls) ((AuditClasses)(1u << (cls)))

/* Returns the first class of a set, which must not be empty. */
static inline AuditClass audit_first_class(AuditClasses classes)
{
    return (AuditClass)__builtin_ctz(classes);
}
/* Returns the name of a class. */
const char *audit_class_name(AuditClass cls);
/* Reads names separated by commas, in any case; "", "none" and "all" too. False: *out_unknown is not a class. */
MUST_CHECK bool audit_classes_parse(Str list, AuditClasses *out_classes, Str *out_unknown);

enum {
    AUDIT_HASH_BYTES = 32,
    AUDIT_HASH_TEXT_BYTES = 2 * AUDIT_HASH_BYTES + 1,
    AUDIT_HEAD_TEXT_BYTES = 21 + AUDIT_HASH_TEXT_BYTES,
    /* Longer texts are cut, and end with "...". */
    AUDIT_NAME_BYTES = 128,
    AUDIT_OBJECT_BYTES = 1024,
    AUDIT_STATEMENT_BYTES = 8192,
    AUDIT_LINE_BYTES = 64 * 1024, /* holds any record, even if each byte of its texts is escaped */
};

typedef struct AuditHash {
    uint8_t bytes[AUDIT_HASH_BYTES];
} AuditHash;

/* The end of a chain: its last record and the SHA-256 of that record's line. All zero for an empty log. */
typedef struct AuditHead {
    uint64_t seq;
    AuditHash hash;
} AuditHead;

/* Writes a hash in hexadecimal digits. */
void audit_hash_text(const AuditHash *hash, char out_text[AUDIT_HASH_TEXT_BYTES]);
/* Writes a head as "SEQ:HASH". */
void audit_head_text(const AuditHead *head, char out_text[AUDIT_HEAD_TEXT_BYTES]);
/* Parses the text "SEQ:HASH". Returns false if it is malformed. */
MUST_CHECK bool audit_head_parse(Str text, AuditHead *out_head);

/* An empty text and an xid of 0 are written as null. */
typedef struct AuditRecord {
    uint64_t seq;
    int64_t time_us; /* since 1970 */
    AuditClass cls;
    Str role, address, protocol, database, object, statement, sqlstate;
    uint64_t xid;
    AuditHash prev;
} AuditRecord;

/* Returns the length of the line, which has no newline. Bytes that are not UTF-8, and zero bytes, become U+FFFD. */
size_t audit_record_format(const AuditRecord *record, char out_line[AUDIT_LINE_BYTES]);
/*
 * Reads a line in the layout that audit_record_format writes. The record's texts are valid UTF-8 and point into
 * `texts`, which must have room for line.len bytes. False: the line is not a record.
 */
MUST_CHECK bool audit_record_parse(Str line, char *texts, AuditRecord *out_record);

#endif
