/*
 * storage/archive/text.h: positions and times as labels, messages and commands show them.
 */
#ifndef RDB_STORAGE_ARCHIVE_TEXT_H
#define RDB_STORAGE_ARCHIVE_TEXT_H

#include "base/ids.h"
#include "base/str.h"

/* Returned by value, so that it can stand among the arguments of a message. */
typedef struct ShortText {
    char text[48];
} ShortText;

/* Formats an LSN as type pg_lsn does, such as "1/4A0". */
ShortText position_text(Lsn lsn);
/* Parses an LSN in the form of type pg_lsn. Returns false if the text is malformed. */
MUST_CHECK bool position_parse(Str text, Lsn *out_lsn);

/* Formats microseconds since 1970 as a UTC time, such as "2027-01-05 10:00:00.000000+00". */
ShortText moment_text(int64_t us);
/* Parses exactly the form that moment_text writes. Returns false for any other text. */
MUST_CHECK bool moment_parse(Str text, int64_t *out_us);

/* Parses one to sixteen hexadecimal digits. Returns false for any other text. */
MUST_CHECK bool hex_parse(Str text, uint64_t *out_value);

#endif
