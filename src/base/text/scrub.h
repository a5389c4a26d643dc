/*
 * base/text/scrub.h: making text of unknown origin valid UTF-8, for places that show it and cannot refuse it.
 */
#ifndef RDB_BASE_SCRUB_H
#define RDB_BASE_SCRUB_H

#include "base/str.h"

/* Returns the length of the valid character at the start of p, or 0 if there is none. */
unsigned utf8_char_bytes(const char *p, size_t len);
/* Replaces each byte that is not part of a valid character with '?'. */
void utf8_scrub(char *p, size_t len);
/* Appends the text, with each byte that is not part of a valid character written as \xNN. */
void utf8_append_escaped(StrBuf *out, Str text);

#endif
