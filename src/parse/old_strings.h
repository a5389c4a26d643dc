/*
 * parse/old_strings.h: texts under standard_conforming_strings = off, where a backslash is an escape in every string.
 *
 * Such a text is made a standard one where it enters, so that the scanner, the parser and stored text know one syntax.
 */
#ifndef RDB_PARSE_OLD_STRINGS_H
#define RDB_PARSE_OLD_STRINGS_H

#include "base/str.h"

/* Appends the text with an E before each plain string that has a backslash. */
void old_strings_read(Str text, StrBuf *out);
/* Appends a standard text with the backslashes in its plain strings doubled. */
void old_strings_write(Str text, StrBuf *out);

#endif
