/*
 * base/observe/log.c: makes a record of each message, and passes it to a sink or formats it as one line.
 *
 * Text: `2026-01-02 03:04:05.678901 UTC WARNING  message`. JSON: one object a line with "time", "level", "message". A session's lines name it.
 * Control characters and bytes that are not UTF-8 are escaped in both, so that one call is one valid line whatever a client
 * sent.
 */
#include "base/observe/log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/observe/log_buffer.h"
#include "base/observe/log_long.h"
#include "base/text/scrub.h"

enum { LINE_BYTES = 8192, MESSAGE_BYTES = 4096 + 1024 };

/* Bytes kept for the punctuation of a line. */
enum { LINE_TAIL = 96 };

const char *log_level_name(LogLevel level)
{
    static const char *const NAMES[] = {"DEBUG", "INFO", "NOTICE", "WARNING", "ERROR", "LOG", "FATAL", "PANIC"};
    ASSERT((size_t)level < ARRAY_LEN(NAMES));
    return NAMES[level];
}

/* ---- lines of text and JSON ---- */

/* Time in UTC, whatever TZ says. */
static void put_time(LogBuffer *line, const Log *log, LogFormat format)
{
    int64_t now_us = log->now_us == NULL ? 0 : log->now_us(log->clock);
    int64_t seconds = now_us / 1000000 - (now_us % 1000000 < 0);
    int micros = (int)(now_us - seconds * 1000000);
    time_t t = (time_t)seconds;
    struct tm tm;
    if (gmtime_r(&t, &tm) == NULL) {
        memset(&tm, 0, sizeof tm);
    }
    log_put(line, format == LOG_JSON ? "%04d-%02d-%02dT%02d:%02d:%02d.%06dZ" : "%04d-%02d-%02d %02d:%02d:%02d.%06d UTC",
            tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday, tm.tm_hour, tm.tm_min, tm.tm_sec, micros);
}

static void put_source(LogBuffer *line, const LogSource *s, LogEscape escape)
{
    if (s == NULL) {
        return;
    }
    log_put(line, escape == LOG_ESCAPE_JSON ? ",\"pid\":%d,\"user\":\"" : "[%d ", s->pid);
    log_put_text(line, str_from(s->user), escape);
    log_put(line, "%s", escape == LOG_ESCAPE_JSON ? "\",\"database\":\"" : "@");
    log_put_text(line, str_from(s->database), escape);
    log_put(line, "%s", escape == LOG_ESCAPE_JSON ? "\"" : "] ");
}

/* Appends the message and the other parts of the record, each after its label. */
static void put_parts(LogBuffer *line, const LogRecord *r, LogEscape escape)
{
    const struct {
        const char *label, *text;
    } parts[] = {{" DETAIL: ", r->detail}, {" HINT: ", r->hint}, {" CONTEXT: ", r->context}};
    log_put_message(line, r, escape);
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        if (parts[i].text != NULL) {
            log_put_text(line, str_from(parts[i].label), escape);
            log_put_text(line, str_from(parts[i].text), escape);
        }
    }
    if (r->statement.len > 0) {
        log_put_text(line, STR_LIT(" STATEMENT: "), escape);
        log_put_text(line, r->statement, escape);
    }
}

static void put_json(LogBuffer *line, const Log *log, const LogRecord *r)
{
    log_put(line, "{");
    if (r->group != 0) {
        log_put(line, "\"group\":%" PRIu32 ",", r->group);
    }
    log_put(line, "\"time\":\"");
    put_time(line, log, LOG_JSON);
    log_put(line, "\",\"level\":\"%s\"", log_level_name(r->level));
    put_source(line, r->source, LOG_ESCAPE_JSON);
    if (r->sqlstate != NULL) {
        log_put(line, ",\"sqlstate\":\"%s\"", r->sqlstate);
    }
    log_put(line, ",\"message\":\"");
    put_parts(line, r, LOG_ESCAPE_JSON);
    log_put(line, "\"}\n");
}

static void put_text(LogBuffer *line, const Log *log, const LogRecord *r)
{
    put_time(line, log, LOG_TEXT);
    log_put(line, " %-7s  ", log_level_name(r->level));
    if (r->group != 0) {
        log_put(line, "group %" PRIu32 ": ", r->group);
    }
    put_source(line, r->source, LOG_ESCAPE_LINE);
    if (r->sqlstate != NULL) {
        log_put(line, "%s: ", r->sqlstate);
    }
    put_parts(line, r, LOG_ESCAPE_LINE);
    log_put(line, "\n");
}

void log_write_plain(const Log *plain, LogFormat format, const LogRecord *record)
{
    char small[LINE_BYTES];
    LogBuffer line = log_buffer_for(record, small, sizeof small, LINE_TAIL);
    if (format == LOG_JSON) {
        put_json(&line, plain, record);
    } else {
        put_text(&line, plain, record);
    }
    plain->write_line(plain->sink, line.p, line.len);
    log_buffer_done(&line);
}

/* ---- sinks of records ---- */

/* The `write_line` of a routed log, by which it is recognized. A line that is given to it becomes a message. */
static void write_line_as_record(void *arg, const char *line, size_t len)
{
    const LogRecordSink *sink = arg;
    char message[MESSAGE_BYTES];
    (void)snprintf(message, sizeof message, "%.*s", (int)(len - (len > 0 && line[len - 1] == '\n')), line);
    sink->write(sink->arg, &(LogRecord){.level = LOG_ASKED, .message = message});
}

static const LogRecordSink *sink_of(const Log *log)
{
    return log != NULL && log->write_line == write_line_as_record ? log->sink : NULL;
}

void log_route(Log *log, LogRecordSink *sink)
{
    log->write_line = write_line_as_record;
    log->sink = sink;
}

void log_relay(Log *log, LogRecordSink *sink, const Log *next, void (*write)(void *arg, const LogRecord *record),
               void *arg)
{
    const LogRecordSink *next_sink = sink_of(next);
    *sink =
        (LogRecordSink){.write = write, .arg = arg, .is_postgres = next_sink != NULL ? next_sink->is_postgres : NULL};
    log_route(log, sink);
}

bool log_is_postgres(const Log *log)
{
    const LogRecordSink *sink = sink_of(log);
    /* Relaxed: a new format may take effect a line late. */
    return sink != NULL && sink->is_postgres != NULL && atomic_load_explicit(sink->is_postgres, memory_order_relaxed);
}

const LogControl *log_control(const Log *log)
{
    const LogRecordSink *sink = sink_of(log);
    return sink != NULL ? sink->control : NULL;
}

void log_forward(const Log *log, const LogRecord *record)
{
    const LogRecordSink *sink = sink_of(log);
    if (sink != NULL) {
        sink->write(sink->arg, record);
    } else {
        log_write_plain(log, log->format, record);
    }
}

/* ---- messages ---- */

static bool wanted(Log *log, LogLevel level)
{
    /* Relaxed: a new level may take effect a line late. */
    return log != NULL && (int)level >= atomic_load_explicit(&log->min_level, memory_order_relaxed);
}

void log_write(Log *log, const LogRecord *record)
{
    if (wanted(log, record->level)) {
        LogRecord named = *record;
        named.source = record->source != NULL ? record->source : log->source;
        log_forward(log, &named);
    }
}

void log_line(Log *log, LogLevel level, const char *fmt, ...)
{
    if (!wanted(log, level)) {
        return;
    }
    char message[MESSAGE_BYTES];
    va_list ap;
    va_start(ap, fmt);
    int n = vsnprintf(message, sizeof message, fmt, ap);
    va_end(ap);
    if (n < 0) {
        snprintf(message, sizeof message, "%s", fmt);
    } else if ((size_t)n >= sizeof message) {
        message[utf8_complete(message, sizeof message - 1)] = 0;
    }
    log_write(log, &(LogRecord){.level = level, .message = message});
}

void log_long_line(Log *log, LogLevel level, const char *message, Budget *budget)
{
    log_write(log, &(LogRecord){.level = level, .message = message, .budget = budget});
}

LogRecord log_record_of_error(LogLevel level, const Error *err)
{
    return (LogRecord){.level = level,
                       .sqlstate = err->sqlstate,
                       .message = err->message != NULL ? err->message : status_text(err->status),
                       .detail = err->detail,
                       .hint = err->hint,
                       .context = err->context,
                       .position = err->position};
}

void log_error(Log *log, LogLevel level, const Error *err, const char *doing)
{
    LogRecord record = log_record_of_error(level, err);
    record.doing = doing;
    log_write(log, &record);
}
