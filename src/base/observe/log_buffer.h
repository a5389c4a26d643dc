/*
 * base/observe/log_buffer.h: the buffer in which one log message is formatted, and how each format escapes text.
 *
 * Text stops short of the buffer's end, so the punctuation that completes a message always fits, and a message that was
 * cut is still valid in its format. Bytes that are not UTF-8 are written as \xNN.
 */
#ifndef RDB_BASE_LOG_BUFFER_H
#define RDB_BASE_LOG_BUFFER_H

#include "base/observe/log_record.h"

typedef struct LogBuffer {
    char *p;
    size_t len, room;
    size_t text_end; /* text is cut here */
    Budget *budget;  /* that has paid for `p`; NULL = it is the caller's memory */
} LogBuffer;

typedef enum LogEscape {
    LOG_ESCAPE_LINE,      /* a newline is \n, and any other control character \xNN */
    LOG_ESCAPE_JSON,      /* for the inside of a JSON string */
    LOG_ESCAPE_CONTINUED, /* a tab follows each newline, so that no line of the text looks like a new message */
    LOG_ESCAPE_CSV,       /* for the inside of a quoted field: quotes are doubled, and newlines stay */
} LogEscape;

/*
 * Begins a buffer for the record in `small`, or in the record's budget if its texts may need more. `tail_bytes` are
 * kept for punctuation. End it with log_buffer_done.
 */
LogBuffer log_buffer_for(const LogRecord *record, char *small, size_t small_bytes, size_t tail_bytes);
void log_buffer_done(LogBuffer *b);

/* Appends punctuation and numbers. */
void log_put(LogBuffer *b, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Appends as much of the text as fits. */
void log_put_text(LogBuffer *b, Str text, LogEscape escape);

/* Appends the record's message, after what the server was doing. */
void log_put_message(LogBuffer *b, const LogRecord *record, LogEscape escape);

#endif
