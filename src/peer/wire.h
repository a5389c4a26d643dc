/*
 * peer/wire.h: numbers and texts in what nodes send each other. Numbers are little-endian; a text has a 32-bit length
 * before it.
 *
 * A reader that runs out of bytes gives zeros and empty texts from then on, so a series of reads is checked once, at
 * its end. Bytes that are left over are no error: a later version may add fields there.
 */
#ifndef RDB_PEER_WIRE_H
#define RDB_PEER_WIRE_H

#include "base/str.h"

/* Appends a 32-bit number. */
void wire_put_u32(StrBuf *out, uint32_t value);
/* Appends a 64-bit number. */
void wire_put_u64(StrBuf *out, uint64_t value);
/* Appends a text, preceded by its length. */
void wire_put_text(StrBuf *out, Str text);

typedef struct WireReader {
    Str rest;
    bool failed;
} WireReader;

/* Reads a 32-bit number. */
uint32_t wire_u32(WireReader *r);
/* Reads a 64-bit number. */
uint64_t wire_u64(WireReader *r);
/* Copies the next `len` bytes to `out_bytes`, or zeros if too few are left. */
void wire_bytes(WireReader *r, void *out_bytes, size_t len);
/* Reads a text that is preceded by its length. The result points into the input. */
Str wire_text(WireReader *r);
/* Copies a text and ends it with a zero. The reader fails if it does not fit, or is not printable ASCII. */
void wire_name(WireReader *r, char *out_name, size_t room);

#endif
