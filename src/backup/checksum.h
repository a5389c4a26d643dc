/*
 * backup/checksum.h: the checksums that a manifest can have for a file.
 */
#ifndef RDB_BACKUP_CHECKSUM_H
#define RDB_BACKUP_CHECKSUM_H

#include "base/status.h"
#include "base/str.h"

typedef enum ChecksumKind {
    CHECKSUM_NONE,
    CHECKSUM_CRC32C,
    CHECKSUM_SHA224,
    CHECKSUM_SHA256,
    CHECKSUM_SHA384,
    CHECKSUM_SHA512,
    CHECKSUM_KINDS
} ChecksumKind;

enum { CHECKSUM_TEXT_BYTES = 2 * 64 + 1 };

const char *checksum_name(ChecksumKind kind);                    /* "CRC32C" */
MUST_CHECK bool checksum_find(Str name, ChecksumKind *out_kind); /* in any case */

/* All zero is a checksum that has not begun. */
typedef struct Checksum {
    ChecksumKind kind;
    uint32_t crc;
    struct evp_md_ctx_st *digest;
    bool failed;
} Checksum;

/* It may be called again on the same object, without checksum_done in between. */
STATUS checksum_begin(Checksum *c, ChecksumKind kind, Error *err);
void checksum_add(Checksum *c, Str bytes);
void checksum_add_zeros(Checksum *c, uint64_t n); /* a CRC takes them in logarithmic time */
/* In lower-case hexadecimal digits, as PostgreSQL writes it; "" for CHECKSUM_NONE. */
STATUS checksum_end(Checksum *c, Error *err, char out_text[CHECKSUM_TEXT_BYTES]);
void checksum_done(Checksum *c);
/* All four in one call. */
STATUS checksum_of(ChecksumKind kind, Str bytes, Error *err, char out_text[CHECKSUM_TEXT_BYTES]);

#endif
