/*
 * cli/log/postgres_format.h: PostgreSQL's three formats of the server log: stderr, csvlog and jsonlog.
 *
 * They follow the section "Error Reporting and Logging" of PostgreSQL's manual. No text of a user can begin a message:
 * in stderr a tab follows each newline of a text and the prefix has no newline, and the other two formats quote.
 */
#ifndef RDB_CLI_LOG_POSTGRES_FORMAT_H
#define RDB_CLI_LOG_POSTGRES_FORMAT_H

#include <time.h>

#include "base/observe/log_buffer.h"
#include "types/datetime/timezone.h"

enum {
    LOG_PREFIX_BYTES = 1024, /* a longer prefix is cut */
    POSTGRES_TAIL_BYTES = LOG_PREFIX_BYTES + 128,
    POSTGRES_SMALL_BYTES = 16 * 1024,
};

/* A record, with all else that the formats show. */
typedef struct LogEntry {
    const LogRecord *record;
    LogSource source; /* the record's, or the server's without a user and a database */
    LogClient client; /* likewise */
    int64_t now_us;
    const TimeZone *zone; /* NULL = UTC */
    Str prefix;           /* log_line_prefix */
} LogEntry;

/* Appends the entry in the format, with its last newline. The buffer keeps POSTGRES_TAIL_BYTES for punctuation. */
void postgres_format(LogBuffer *b, const LogEntry *entry, LogDestination format);

/* Returns the calendar time in the zone, with its offset and abbreviation, of a moment in seconds since 1970. */
struct tm log_local_time(const TimeZone *zone, int64_t unix_s);

#endif
