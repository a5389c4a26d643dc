/*
 * base/text/byte_encoding.h: the single-byte encodings that a database can have: SQL_ASCII, LATIN1, LATIN9 and WIN1252.
 *
 * Key idea: the engine holds the text of such a database as UTF-8 too, with one character for each byte. Only code that
 * shows or takes the bytes themselves converts. Everywhere, a NULL pointer to a ByteEncoding stands for UTF8.
 *
 * Invariants
 *  B1  Every byte has a character of its own, so any bytes make the round trip. A byte without a meaning, such as those
 *      of SQL_ASCII from 128 on, has the character with its number.
 *  B2  Encoding a text never fails. A character that the encoding lacks keeps its bytes of UTF-8. Input is checked for
 *      such characters, but the shared catalogs hold names that other databases have written.
 */
#ifndef RDB_BASE_BYTE_ENCODING_H
#define RDB_BASE_BYTE_ENCODING_H

#include "base/status.h"
#include "base/text/encoding_name.h"

typedef struct ByteEncoding ByteEncoding;

/* Returns NULL for UTF8, and for every encoding that a database cannot have. */
const ByteEncoding *byte_encoding(Encoding encoding);
/* Returns the number of the encoding, which is ENC_UTF8 for NULL. */
Encoding byte_encoding_id(const ByteEncoding *e);
/* Returns whether bytes sort as their characters do in UTF-8. `e` may be NULL. */
bool byte_encoding_sorts_as_utf8(const ByteEncoding *e);

/* Returns the code point of a byte. */
uint32_t byte_encoding_point(const ByteEncoding *e, uint8_t byte);
/* Returns the byte of a code point, or -1 if the encoding lacks it. */
int byte_encoding_byte(const ByteEncoding *e, uint32_t point);
/* Returns whether the byte has a meaning in Unicode. Otherwise it has its character by B1 alone. */
bool byte_encoding_assigns(const ByteEncoding *e, uint8_t byte);

/* Writes the bytes of a text to `out`, which has room for text.len, and returns their number. `out` may be text.p. */
size_t byte_encoding_encode(const ByteEncoding *e, Str text, char *out);

enum { BYTE_ENCODING_GROWTH = 3 }; /* the most bytes of UTF-8 that one byte becomes */
/* Writes the text of the bytes to `out`, unless that is NULL, and returns its length. */
size_t byte_encoding_decode(const ByteEncoding *e, Str bytes, char *out);

/* Fails with 22P05 (untranslatable_character) if the encoding lacks a character of the text. `e` may be NULL. */
STATUS byte_encoding_check(const ByteEncoding *e, Str text, Error *err);
/*
 * Checks the code point of a Unicode escape. Beyond ASCII it fails with 0A000 under SQL_ASCII, and otherwise with 22P05
 * unless the encoding assigns a byte to it. `e` may be NULL.
 */
STATUS byte_encoding_check_escape(const ByteEncoding *e, uint32_t point, Error *err);

#endif
