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

/* Returns the name of a kind of checksum, such as "CRC32C". */
const char *checksum_name(ChecksumKind kind);
/* Looks up a kind of checksum by its name, ignoring case. Returns false if there is none. */
MUST_CHECK bool checksum_find(Str name, ChecksumKind *out_kind);

/* All zero is a checksum that has not begun. */
typedef struct Checksum {
    ChecksumKind kind;
    uint32_t crc;
    struct evp_md_ctx_st *digest;
    bool failed;
} Checksum;

/* Starts a new checksum of that kind. It may be called again on the same object without checksum_done in between. */
STATUS checksum_begin(Checksum *c, ChecksumKind kind, Error *err);
/* Adds bytes to the checksum. A failure is reported by checksum_end. */
void checksum_add(Checksum *c, Str bytes);
/* Adds `n` zero bytes to the checksum. For a CRC that takes logarithmic time. */
void checksum_add_zeros(Checksum *c, uint64_t n);
/* Finishes the checksum and writes it in lower-case hexadecimal digits, as PostgreSQL does, or "" for CHECKSUM_NONE. */
STATUS checksum_end(Checksum *c, Error *err, char out_text[CHECKSUM_TEXT_BYTES]);
/* Frees the checksum's resources. */
void checksum_done(Checksum *c);
/* Computes the checksum of `bytes` in one call, as the text that checksum_end writes. */
STATUS checksum_of(ChecksumKind kind, Str bytes, Error *err, char out_text[CHECKSUM_TEXT_BYTES]);

#endif
