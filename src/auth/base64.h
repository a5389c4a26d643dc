/*
 * auth/base64.h: base64 (RFC 4648, section 4), as credentials and handshakes use it.
 */
#ifndef RDB_AUTH_BASE64_H
#define RDB_AUTH_BASE64_H

#include "base/str.h"

/* Returns the number of characters that `bytes` bytes take in base64 with padding. */
static inline size_t base64_text_bytes(size_t bytes)
{
    return (bytes + 2) / 3 * 4;
}
/* Writes `bytes` bytes as base64 with padding, without a zero byte at the end. */
void base64_encode(const uint8_t *p, size_t bytes, char *out);
/*
 * Decodes base64 strictly: it must be canonical, and padded or not as `padded` says. Returns false otherwise, and also
 * if it gives more than `max` bytes.
 */
bool base64_decode(Str text, bool padded, uint8_t *out, size_t max, size_t *out_bytes);

#endif
