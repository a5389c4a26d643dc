/*
 * base/observe/log_buffer.c: see log_buffer.h.
 */
#include "base/observe/log_buffer.h"

#include <stdio.h>
#include <string.h>

#include "base/text/scrub.h"

enum { ESCAPED_BYTES_MAX = 6 }; /* of one byte of a text */

static size_t text_bytes(const LogRecord *record)
{
    const char *const texts[] = {record->doing, record->message, record->detail, record->hint, record->context};
    size_t bytes = record->statement.len;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        bytes += texts[i] != NULL ? strlen(texts[i]) : 0;
    }
    return bytes;
}

LogBuffer log_buffer_for(const LogRecord *record, char *small, size_t small_bytes, size_t tail_bytes)
{
    ASSERT(tail_bytes < small_bytes / 2);
    const size_t escaped_bytes = record->budget != NULL ? ESCAPED_BYTES_MAX * text_bytes(record) : 0;
    const size_t room = small_bytes + escaped_bytes;
    char *large = escaped_bytes > small_bytes / 2 ? mem_alloc(record->budget, room) : NULL;
    if (large == NULL) {
        return (LogBuffer){.p = small, .room = small_bytes, .text_end = small_bytes - tail_bytes};
    }
    return (LogBuffer){.p = large, .room = room, .text_end = room - tail_bytes, .budget = record->budget};
}

void log_buffer_done(LogBuffer *b)
{
    if (b->budget != NULL) {
        mem_free(b->budget, b->p, b->room);
    }
}

void log_put(LogBuffer *b, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    const size_t room = b->room - b->len;
    const int n = vsnprintf(b->p + b->len, room, fmt, ap);
    va_end(ap);
    if (n > 0) {
        b->len += (size_t)n < room ? (size_t)n : room - 1;
    }
}

/* Appends the control character with which `rest` begins. */
static void put_control(LogBuffer *b, Str rest, LogEscape escape)
{
    const unsigned char c = (unsigned char)rest.p[0];
    const bool keeps_layout = escape == LOG_ESCAPE_CONTINUED || escape == LOG_ESCAPE_CSV;
    const bool is_layout = c == '\n' || c == '\t' || (c == '\r' && rest.len > 1 && rest.p[1] == '\n');
    if (keeps_layout && is_layout) {
        log_put(b, "%c%s", c, c == '\n' && escape == LOG_ESCAPE_CONTINUED ? "\t" : "");
    } else if (c == '\n') {
        log_put(b, "\\n");
    } else {
        log_put(b, escape == LOG_ESCAPE_JSON ? "\\u%04x" : "\\x%02x", c);
    }
}

/* Appends the character with which `rest` begins, and returns how many bytes it has. */
static size_t put_character(LogBuffer *b, Str rest, LogEscape escape)
{
    const unsigned char c = (unsigned char)rest.p[0];
    const unsigned bytes = c < 0x80 ? 1 : utf8_char_bytes(rest.p, rest.len < 4 ? rest.len : 4);
    if (c < 0x20 || c == 0x7f) {
        put_control(b, rest, escape);
    } else if (bytes == 0) {
        log_put(b, escape == LOG_ESCAPE_JSON ? "\\\\x%02x" : "\\x%02x", c);
    } else {
        if (escape == LOG_ESCAPE_JSON && (c == '"' || c == '\\')) {
            b->p[b->len++] = '\\';
        } else if (escape == LOG_ESCAPE_CSV && c == '"') {
            b->p[b->len++] = '"';
        }
        memcpy(b->p + b->len, rest.p, bytes);
        b->len += bytes;
    }
    return bytes > 0 ? bytes : 1;
}

void log_put_text(LogBuffer *b, Str text, LogEscape escape)
{
    for (size_t at = 0; at < text.len && b->len + ESCAPED_BYTES_MAX < b->text_end;) {
        at += put_character(b, (Str){text.p + at, text.len - at}, escape);
    }
}

void log_put_message(LogBuffer *b, const LogRecord *record, LogEscape escape)
{
    if (record->doing != NULL) {
        log_put_text(b, str_from(record->doing), escape);
        log_put_text(b, STR_LIT(": "), escape);
    }
    log_put_text(b, str_from(record->message), escape);
}
