/*
 * types/text/encoding.h: conversion between UTF-8, in which the engine holds all text, and the encodings of
 * clients and files.
 *
 * The results and errors are PostgreSQL 15's. A malformed sequence or a zero byte fails with 22021
 * (character_not_in_repertoire), and a character that the other encoding lacks with 22P05 (untranslatable_character).
 * ASCII characters are the same bytes in every encoding.
 */
#ifndef RDB_TYPES_TEXT_ENCODING_H
#define RDB_TYPES_TEXT_ENCODING_H

#include "base/ctx.h"
#include "base/text/byte_encoding.h"

/*
 * Converts between one encoding and UTF-8, in both directions. One thread at a time may use it. A zeroed Converter may
 * be passed to converter_done.
 */
typedef struct Converter {
    Encoding encoding;
    const ByteEncoding *database; /* the encoding of the database that the text belongs to; NULL = UTF8 */
    Budget *budget;
    struct ConverterMaps *maps; /* opened at the first character beyond ASCII */
} Converter;

/* Initialises a converter without allocating. The encoding must be supported and need conversion. */
void converter_init(Converter *c, Encoding encoding, Budget *budget);
/*
 * Initialises a converter between a supported encoding and the text of a database, unless none is needed, and returns
 * whether it has. Bytes pass unchanged if the encodings are the same or one of them is SQL_ASCII, as in PostgreSQL.
 * Otherwise only the characters that both encodings have can pass. `database` may be NULL.
 */
bool converter_init_for(Converter *c, Encoding encoding, const ByteEncoding *database, Budget *budget);
/* Frees the converter's tables. */
void converter_done(Converter *c);

/* Fails with 0A000 unless the encoding is supported. */
STATUS encoding_check_supported(Encoding encoding, Error *err);

/* Appends `text` converted to UTF-8, polling for interrupts. After an error, `out` ends with the last character
 * converted. */
STATUS converter_to_utf8(Converter *c, Ctx *cx, Str text, StrBuf *out);
/* Appends `text` converted from UTF-8, polling for interrupts. After an error, `out` ends with the last character
 * converted. */
STATUS converter_from_utf8(Converter *c, Ctx *cx, Str text, StrBuf *out);

/* Appends `text` converted to UTF-8, with '?' for what cannot be converted, as messages need. Check out->failed. */
void converter_to_utf8_lossy(Converter *c, Str text, StrBuf *out);
/* Appends `text` converted from UTF-8, with '?' for what cannot be converted. Check out->failed. */
void converter_from_utf8_lossy(Converter *c, Str text, StrBuf *out);

/* The first bytes of a character that the end of a portion cut off. Starts zeroed. */
typedef struct PartialChar {
    char bytes[4];
    unsigned len;
} PartialChar;

/*
 * Converts a stream that arrives in portions cut at any byte. *io_partial carries a cut character to the next call.
 * `last` says that no portion follows, so that a cut character is an error.
 */
STATUS converter_stream_to_utf8(Converter *c, Ctx *cx, Str portion, bool last, PartialChar *io_partial, StrBuf *out);

/* Checks that a text is well-formed in a supported encoding and counts its characters. Fails with 22021. */
STATUS encoding_verify(Ctx *cx, Encoding encoding, Str text, size_t *out_chars);

/* Returns the number of ASCII bytes, other than zero, with which a text begins. */
size_t ascii_prefix(Str text);

#endif
