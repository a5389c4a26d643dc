/*
 * types/text/digest.h: cryptographic hashes, by OpenSSL (bytea.c).
 */
#ifndef RDB_TYPES_TEXT_DIGEST_H
#define RDB_TYPES_TEXT_DIGEST_H

#include "types/func.h"

enum { DIGEST_BYTES_MAX = 64 };

typedef struct Digest {
    char bytes[DIGEST_BYTES_MAX];
    unsigned len;
} Digest;

/* Hashes the concatenation of the n parts. Fails with 22023 if OpenSSL lacks the algorithm. */
STATUS digest_of(Ctx *cx, const char *algorithm, const Str *parts, size_t n, Digest *out);
/* Reports an unknown hash algorithm (22023) and returns its status. */
Status digest_unknown(Ctx *cx, const char *algorithm);

#endif
