/*
 * types/extensions/letters.h: letters and their case, for citext, ltree and pg_trgm. Private.
 *
 * They follow Unicode's simple mappings whatever the locale is, so stored index keys depend on no database or session.
 */
#ifndef RDB_TYPES_EXTENSIONS_LETTERS_H
#define RDB_TYPES_EXTENSIONS_LETTERS_H

#include <unicode/uchar.h>

#include "base/str.h"

/* Returns the first code point of *io, which must be valid, non-empty UTF-8, and advances past it. */
static inline uint32_t take_char(Str *io)
{
    unsigned bytes = 1;
    const uint32_t c = (uint8_t)io->p[0] < 0x80 ? (uint8_t)io->p[0] : utf8_decode(io->p, io->len, &bytes);
    *io = (Str){io->p + bytes, io->len - bytes};
    return c;
}

/* Returns the lower case of a code point. */
static inline uint32_t char_lower(uint32_t c)
{
    return c >= 0x80 ? (uint32_t)u_tolower((UChar32)c) : c >= 'A' && c <= 'Z' ? c | 0x20 : c;
}

/* Returns whether a code point is a letter or a digit. */
static inline bool char_is_alnum(uint32_t c)
{
    return c >= 0x80 ? u_hasBinaryProperty((UChar32)c, UCHAR_POSIX_ALNUM) != 0
                     : (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
}

#endif
