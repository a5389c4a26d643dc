/*
 * cli/log/postgres_format.c: see postgres_format.h.
 */
#include "cli/log/postgres_format.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { US_PER_SECOND = 1000000, FIELD_BYTES = 128 };

static const char ABBREVIATION_CHARACTERS[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+-";

struct tm log_local_time(const TimeZone *zone, int64_t unix_s)
{
    bool is_dst = false;
    const char *abbreviation = "UTC";
    const int32_t east_s = zone != NULL ? tz_offset_at(zone, unix_s, &is_dst, &abbreviation) : 0;
    const time_t local_s = (time_t)(unix_s + east_s);
    struct tm tm = {0};
    (void)gmtime_r(&local_s, &tm);
    tm.tm_isdst = is_dst;
    tm.tm_gmtoff = east_s;
    /* A rule in log_timezone may bring any text, which must spoil neither a message nor a file's name. */
    tm.tm_zone = abbreviation[strspn(abbreviation, ABBREVIATION_CHARACTERS)] == '\0' ? abbreviation : "ZZZ";
    return tm;
}

/* ---- fields ---- */

/* Room for the text of one computed field. */
typedef struct Field {
    char text[FIELD_BYTES];
} Field;

PRINTF_LIKE(2, 3)
static const char *printed(Field *f, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(f->text, sizeof f->text, fmt, ap);
    va_end(ap);
    return f->text;
}

static const char *time_text(const LogEntry *e, int64_t us, bool has_milliseconds, Field *f)
{
    const struct tm tm = log_local_time(e->zone, us / US_PER_SECOND);
    Field fraction;
    return printed(f, "%04d-%02d-%02d %02d:%02d:%02d%s %s", tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday, tm.tm_hour,
                   tm.tm_min, tm.tm_sec,
                   has_milliseconds ? printed(&fraction, ".%03d", (int)(us % US_PER_SECOND / 1000)) : "", tm.tm_zone);
}

static const char *host_text(const char *host)
{
    return host != NULL && host[0] == '\0' ? "[local]" : host;
}

static bool has_port(const LogEntry *e)
{
    return e->client.host != NULL && e->client.host[0] != '\0' && e->client.port > 0;
}

/* The server's own notes have the level LOG in PostgreSQL, where INFO and NOTICE are meant for clients. */
static const char *severity(const LogRecord *r)
{
    const bool is_note = r->source == NULL && (r->level == LOG_INFO || r->level == LOG_NOTICE);
    return log_level_name(is_note ? LOG_ASKED : r->level);
}

static const char *sqlstate(const LogRecord *r)
{
    if (r->sqlstate != NULL && r->sqlstate[0] != '\0') {
        return r->sqlstate;
    }
    if (r->level == LOG_WARNING) {
        return "01000";
    }
    return r->level >= LOG_ERROR && r->level != LOG_ASKED ? "XX000" : "00000";
}

/* Returns what an escape of log_line_prefix stands for, or NULL if it has no value or is unknown. */
static const char *field(const LogEntry *e, char escape, Field *f)
{
    const LogClient *c = &e->client;
    switch (escape) {
    case 'a': return c->application;
    case 'u': return e->source.user;
    case 'd': return e->source.database;
    case 'r': return has_port(e) ? printed(f, "%s(%" PRId32 ")", c->host, c->port) : host_text(c->host);
    case 'h': return host_text(c->host);
    case 'L': return c->local_host != NULL ? host_text(c->local_host) : "[none]";
    case 'b': return c->backend_type;
    case 'p': return printed(f, "%" PRId32, e->source.pid);
    case 't': return time_text(e, e->now_us, false, f);
    case 'm': return time_text(e, e->now_us, true, f);
    case 'n': return printed(f, "%" PRId64 ".%03d", e->now_us / US_PER_SECOND, (int)(e->now_us % US_PER_SECOND / 1000));
    case 'i': return c->command;
    case 'e': return sqlstate(e->record);
    case 'c': return printed(f, "%" PRIx64 ".%" PRIx32, (uint64_t)c->start_us / US_PER_SECOND, (uint32_t)e->source.pid);
    case 'l': return printed(f, "%" PRIu64, c->line_number);
    case 's': return time_text(e, c->start_us, false, f);
    case 'v': return c->lock_owner != 0 ? printed(f, "%" PRIu64 "/%" PRIu64, c->lock_owner, c->virtual_txn) : NULL;
    case 'x': return printed(f, "%" PRIu32, (uint32_t)c->txn);
    case 'Q': return printed(f, "%" PRId64, (int64_t)c->query_id);
    case '%': return "%";
    default: return NULL; /* also %P: parallel workers log as their session */
    }
}

static void put_message(LogBuffer *b, const LogRecord *r, LogEscape escape)
{
    if (r->group != 0) {
        log_put(b, "group %" PRIu32 ": ", r->group);
    }
    log_put_message(b, r, escape);
}

static Str text_or_none(const char *text)
{
    return text != NULL ? str_from(text) : (Str){0};
}

/* ---- stderr ---- */

static void put_spaces(LogBuffer *b, long n)
{
    for (; n > 0 && b->len + 1 < b->text_end; n--) {
        b->p[b->len++] = ' ';
    }
}

/* Appends a field of the prefix. A positive width pads it on the left, and a negative one on the right. */
static void put_padded(LogBuffer *b, const LogEntry *e, char escape, long width)
{
    Field f;
    Str text = text_or_none(field(e, escape, &f));
    if (text.len == 0 && e->client.host != NULL && (escape == 'a' || escape == 'u' || escape == 'd')) {
        text = STR_LIT("[unknown]");
    }
    put_spaces(b, width - (long)text.len);
    log_put_text(b, text, LOG_ESCAPE_LINE);
    put_spaces(b, -width - (long)text.len);
}

/* Reads the width of an escape at *io_at, and moves past it. */
static long read_width(Str prefix, size_t *io_at)
{
    const bool is_negative = *io_at < prefix.len && prefix.p[*io_at] == '-';
    long width = 0;
    for (*io_at += is_negative; *io_at < prefix.len && prefix.p[*io_at] >= '0' && prefix.p[*io_at] <= '9'; ++*io_at) {
        if (width < LOG_PREFIX_BYTES) {
            width = width * 10 + (prefix.p[*io_at] - '0');
        }
    }
    return is_negative ? -width : width;
}

static void put_prefix(LogBuffer *b, const LogEntry *e)
{
    const Str prefix = e->prefix;
    for (size_t at = 0; at < prefix.len;) {
        const char *percent = memchr(prefix.p + at, '%', prefix.len - at);
        const size_t end = percent != NULL ? (size_t)(percent - prefix.p) : prefix.len;
        log_put_text(b, (Str){prefix.p + at, end - at}, LOG_ESCAPE_CONTINUED);
        at = end + 1;
        const long width = read_width(prefix, &at);
        if (at >= prefix.len || (prefix.p[at] == 'q' && e->record->source == NULL)) {
            return;
        }
        put_padded(b, e, prefix.p[at++], width);
    }
}

static void put_stderr(LogBuffer *b, const LogEntry *e)
{
    const LogRecord *r = e->record;
    const struct {
        const char *label;
        Str text;
    } parts[] = {{"DETAIL", text_or_none(r->detail)},
                 {"HINT", text_or_none(r->hint)},
                 {"CONTEXT", text_or_none(r->context)},
                 {"STATEMENT", r->statement}};
    char bytes[LOG_PREFIX_BYTES];
    LogBuffer prefix = {.p = bytes, .room = sizeof bytes, .text_end = sizeof bytes};
    put_prefix(&prefix, e);
    log_put(b, "%.*s%s:  ", (int)prefix.len, prefix.p, severity(r));
    if (e->client.is_verbose) {
        log_put(b, "%s: ", sqlstate(r));
    }
    put_message(b, r, LOG_ESCAPE_CONTINUED);
    if (r->position > 0) {
        log_put(b, " at character %" PRId32, r->position);
    }
    log_put(b, "\n");
    for (size_t i = 0; i < ARRAY_LEN(parts) && b->len < b->text_end; i++) {
        if (parts[i].text.len > 0) {
            log_put(b, "%.*s%s:  ", (int)prefix.len, prefix.p, parts[i].label);
            log_put_text(b, parts[i].text, LOG_ESCAPE_CONTINUED);
            log_put(b, "\n");
        }
    }
}

/* ---- csvlog ---- */

/* Appends a comma and a quoted text. A text that is NULL leaves the field empty. */
static void put_quoted(LogBuffer *b, Str text)
{
    log_put(b, ",");
    if (text.p != NULL) {
        log_put(b, "\"");
        log_put_text(b, text, LOG_ESCAPE_CSV);
        log_put(b, "\"");
    }
}

/* Appends a comma and a field that needs no quotes, for each of the escapes. */
static void put_bare(LogBuffer *b, const LogEntry *e, const char *escapes)
{
    for (; *escapes != '\0'; escapes++) {
        Field f;
        const char *text = field(e, *escapes, &f);
        log_put(b, ",%s", text != NULL ? text : "");
    }
}

static void put_csv(LogBuffer *b, const LogEntry *e)
{
    const LogRecord *r = e->record;
    const LogClient *c = &e->client;
    Field f;
    log_put(b, "%s", field(e, 'm', &f));
    put_quoted(b, text_or_none(e->source.user));
    put_quoted(b, text_or_none(e->source.database));
    put_bare(b, e, "p");
    put_quoted(b, text_or_none(has_port(e) ? printed(&f, "%s:%" PRId32, c->host, c->port) : host_text(c->host)));
    put_bare(b, e, "cl");
    put_quoted(b, text_or_none(c->command));
    put_bare(b, e, "svx");
    log_put(b, ",%s,%s,\"", severity(r), sqlstate(r));
    put_message(b, r, LOG_ESCAPE_CSV);
    log_put(b, "\"");
    put_quoted(b, text_or_none(r->detail));
    put_quoted(b, text_or_none(r->hint));
    log_put(b, ",,"); /* internal_query, internal_query_pos */
    put_quoted(b, text_or_none(r->context));
    put_quoted(b, r->statement.len > 0 ? r->statement : (Str){0});
    log_put(b, ",%s,", r->statement.len > 0 && r->position > 0 ? printed(&f, "%" PRId32, r->position) : "");
    put_quoted(b, str_from(c->application != NULL ? c->application : ""));
    put_quoted(b, text_or_none(c->backend_type));
    put_bare(b, e, "PQ");
    log_put(b, "\n");
}

/* ---- jsonlog ---- */

/* Appends a member, unless its text is empty. */
static void put_member(LogBuffer *b, const char *key, Str text)
{
    if (text.len > 0) {
        log_put(b, ",\"%s\":\"", key);
        log_put_text(b, text, LOG_ESCAPE_JSON);
        log_put(b, "\"");
    }
}

static void put_json_client(LogBuffer *b, const LogEntry *e)
{
    Field f;
    put_member(b, "user", text_or_none(e->source.user));
    put_member(b, "dbname", text_or_none(e->source.database));
    log_put(b, ",\"pid\":%" PRId32, e->source.pid);
    put_member(b, "remote_host", text_or_none(field(e, 'h', &f)));
    if (has_port(e)) {
        log_put(b, ",\"remote_port\":%" PRId32, e->client.port);
    }
    put_member(b, "session_id", text_or_none(field(e, 'c', &f)));
    log_put(b, ",\"line_num\":%" PRIu64, e->client.line_number);
    put_member(b, "ps", text_or_none(e->client.command));
    put_member(b, "session_start", text_or_none(field(e, 's', &f)));
    put_member(b, "vxid", text_or_none(field(e, 'v', &f)));
    log_put(b, ",\"txid\":%s", field(e, 'x', &f));
}

static void put_json(LogBuffer *b, const LogEntry *e)
{
    const LogRecord *r = e->record;
    Field f;
    log_put(b, "{\"timestamp\":\"%s\"", field(e, 'm', &f));
    put_json_client(b, e);
    log_put(b, ",\"error_severity\":\"%s\"", severity(r));
    if (strcmp(sqlstate(r), "00000") != 0) {
        put_member(b, "state_code", str_from(sqlstate(r)));
    }
    log_put(b, ",\"message\":\"");
    put_message(b, r, LOG_ESCAPE_JSON);
    log_put(b, "\"");
    put_member(b, "detail", text_or_none(r->detail));
    put_member(b, "hint", text_or_none(r->hint));
    put_member(b, "context", text_or_none(r->context));
    put_member(b, "statement", r->statement);
    if (r->statement.len > 0 && r->position > 0) {
        log_put(b, ",\"cursor_position\":%" PRId32, r->position);
    }
    put_member(b, "application_name", text_or_none(e->client.application));
    put_member(b, "backend_type", text_or_none(e->client.backend_type));
    log_put(b, ",\"query_id\":%s}\n", field(e, 'Q', &f));
}

void postgres_format(LogBuffer *b, const LogEntry *entry, LogDestination format)
{
    static void (*const formats[LOG_DESTINATIONS])(LogBuffer *, const LogEntry *) = {
        [LOG_TO_STDERR] = put_stderr, [LOG_TO_CSV] = put_csv, [LOG_TO_JSON] = put_json};
    ASSERT(b->room - b->text_end >= POSTGRES_TAIL_BYTES);
    formats[format](b, entry);
}
