/*
 * session/log/statement_log.c: see statement_log.h.
 */
#include <stdio.h>

#include "base/observe/log_long.h"
#include "base/rng.h"
#include "parse/connection_secrets.h"
#include "session/core.h"
#include "session/log/shown_text.h"

enum { VERBOSITY_TERSE = 0 }; /* among the words of log_error_verbosity */

void statement_log_init(Session *s)
{
    const Engine *e = s->engine;
    SessionPrivate *own = s->own;
    if (e->log != NULL) {
        own->log.server = (Log){.format = e->log->format,
                                .write_line = e->log->write_line,
                                .sink = e->log->sink,
                                .now_us = e->log->now_us,
                                .clock = e->log->clock};
    }
    own->log.source = (LogSource){s->pid, own->options.user, own->options.database};
    own->log.server.source = &own->log.source;
}

Log *session_log(Session *s)
{
    return s->engine->log != NULL ? &s->own->log.server : NULL;
}

static bool is_terse(const Session *s)
{
    return setting_i64(s->settings, SETTING_log_error_verbosity) == VERBOSITY_TERSE;
}

bool statement_log_shows_parameters(const Session *s)
{
    return !is_terse(s) && setting_i64(s->settings, SETTING_log_parameter_max_length) != 0;
}

/* ---- temporary files ---- */

/*
 * Logs a temporary file, for log_temp_files. A parallel worker calls it too, so the statement is read under its lock.
 */
static void log_temp_file(void *arg, const char *path, uint64_t size_bytes)
{
    Session *s = arg;
    SessionPrivate *own = s->own;
    char text[QUERY_TEXT_BYTES];
    spin_lock(&own->activity_lock);
    const uint32_t len = own->log.names_statement ? own->activity.query_len : 0;
    memcpy(text, own->activity.query, len);
    spin_unlock(&own->activity_lock);
    log_line(session_log(s), LOG_ASKED, "temporary file: path \"%s\", size %llu%s%.*s", path,
             (unsigned long long)size_bytes, len > 0 ? " STATEMENT: " : "", (int)len, text);
}

/* ---- settings ---- */

void statement_log_read_settings(Session *s)
{
    SessionPrivate *own = s->own;
    StatementLog *l = &own->log;
    const SessionSettings *v = s->settings;
    const int64_t temp_kb = setting_i64(v, SETTING_log_temp_files);
    l->statements = (LogStatement)setting_i64(v, SETTING_log_statement);
    l->logs_durations = setting_on(v, SETTING_log_duration) ||
                        setting_i64(v, SETTING_log_min_duration_statement) >= 0 ||
                        setting_i64(v, SETTING_log_min_duration_sample) >= 0 ||
                        setting_real(v, SETTING_log_transaction_sample_rate) > 0;
    l->explains = setting_i64(v, SETTING_auto_explain_log_min_duration) >= 0 && !session_is_automatic(s);
    own->temp_quota.report = temp_kb < 0 ? (TempReport){0} : (TempReport){log_temp_file, s, (uint64_t)temp_kb * 1024};
    const bool names_statement = setting_log_level(setting_i64(v, SETTING_log_min_error_statement)) <= LOG_ASKED;
    if (names_statement != l->names_statement) {
        spin_lock(&own->activity_lock);
        l->names_statement = names_statement;
        spin_unlock(&own->activity_lock);
    }
    /* Relaxed: a new level may take effect a line late. */
    atomic_store_explicit(&own->log.server.min_level, setting_log_level(setting_i64(v, SETTING_log_min_messages)),
                          memory_order_relaxed);
}

/* ---- statements ---- */

/* What began at this time is in the sample or not, however often the question is asked. */
static bool is_sampled(const Session *s, int64_t began_us, double rate)
{
    const uint64_t drawn = mix64(mix64((uint64_t)s->pid) ^ (uint64_t)began_us) >> 11;
    return (double)drawn < rate * 0x1p53;
}

bool statement_is_sampled(const Session *s, double rate)
{
    return is_sampled(s, s->facts.statement_us, rate);
}

static void log_with_statement(Session *s, const Portal *p, const char *prefix)
{
    StrBuf line;
    strbuf_init(&line, &s->budget);
    strbuf_printf(&line, "%sstatement: ", prefix);
    put_running_text(s, p, &line);
    if (statement_log_shows_parameters(s)) {
        put_parameters(s, p, " DETAIL: parameters: ", setting_i64(s->settings, SETTING_log_parameter_max_length),
                       &line);
    }
    if (line.failed) {
        const struct Activity *a = &s->own->activity;
        log_line(session_log(s), LOG_ASKED, "%sstatement: %.*s", prefix, (int)a->query_len, a->query);
    } else {
        log_long_line(session_log(s), LOG_ASKED, line.p, &s->budget);
    }
    strbuf_done(&line);
}

static LogStatement class_of(const Session *s, const AstNode *tree)
{
    if (tree_is_planned(tree)) {
        return tree->tag == AST_SELECT_STMT ? LOG_STATEMENT_ALL : LOG_STATEMENT_MOD;
    }
    if (tree->tag == AST_TRUNCATE_STMT || (tree->tag == AST_COPY_STMT && ((const AstCopyStmt *)tree)->is_from)) {
        return LOG_STATEMENT_MOD;
    }
    return tree_is_harmless(s, tree) ? LOG_STATEMENT_ALL : LOG_STATEMENT_DDL;
}

void session_log_statement(Session *s, const AstNode *tree, const Portal *p)
{
    if (tree != NULL && class_of(s, tree) <= s->own->log.statements) {
        log_with_statement(s, p, "");
    }
}

static bool has_taken(const Session *s, int64_t us, SettingId least_ms)
{
    const int64_t ms = setting_i64(s->settings, least_ms);
    return ms >= 0 && us >= ms * 1000;
}

void session_log_duration(Session *s, const Portal *p)
{
    const SessionSettings *v = s->settings;
    const int64_t us = os_wall_us() - EPOCH_2000_US - s->facts.statement_us;
    const long long ms = us / 1000;
    if (has_taken(s, us, SETTING_log_min_duration_statement) ||
        (has_taken(s, us, SETTING_log_min_duration_sample) &&
         statement_is_sampled(s, setting_real(v, SETTING_log_statement_sample_rate))) ||
        is_sampled(s, s->facts.transaction_us, setting_real(v, SETTING_log_transaction_sample_rate))) {
        char prefix[64];
        (void)snprintf(prefix, sizeof prefix, "duration: %lld.%03d ms  ", ms, (int)(us % 1000));
        log_with_statement(s, p, prefix);
    } else if (setting_on(v, SETTING_log_duration)) {
        log_line(session_log(s), LOG_ASKED, "duration: %lld.%03d ms", ms, (int)(us % 1000));
    }
}

/* ---- messages and errors ---- */

static void hide_in_place(char *text)
{
    text[hide_tokens(text, hide_connection_secrets(text, strlen(text), TEXT_IS_PLAIN))] = '\0';
}

void session_log_message(Session *s, LogLevel level, const char *message)
{
    char shown[ERROR_TEXT_BYTES];
    (void)snprintf(shown, sizeof shown, "%s", message);
    hide_in_place(shown);
    log_line(session_log(s), level, "%s", shown);
}

void portal_add_error_parameters(Session *s, const Portal *p)
{
    const int64_t value_bytes_max = setting_i64(s->settings, SETTING_log_parameter_max_length_on_error);
    if (value_bytes_max == 0 || s->error.status == ST_OK || session_ends_with(s->error.status) ||
        s->own->guard.failed) {
        return;
    }
    StrBuf list;
    strbuf_init(&list, &s->budget);
    put_parameters(s, p, "", value_bytes_max, &list);
    if (list.len > 0 && p->named.name != NULL) {
        frame_error_context(&s->error, "portal \"%s\" with parameters: %s", p->named.name, list.p);
    } else if (list.len > 0) {
        frame_error_context(&s->error, "unnamed portal with parameters: %s", list.p);
    }
    strbuf_done(&list);
}

void session_log_error(Session *s)
{
    const struct Activity *a = &s->own->activity; /* only this thread writes it */
    if (s->error.status == ST_ASSERTION_FAILED) {
        return; /* the guard has logged it */
    }
    Error shown;
    err_copy(&shown, &s->error);
    if (is_terse(s)) {
        shown.detail = shown.hint = shown.context = NULL;
    }
    for (size_t at = 0, len = 0; at < shown.used; at += len + 1) { /* an error may quote any value */
        len = strlen(shown.text + at);
        hide_in_place(shown.text + at);
    }
    log_error(session_log(s), LOG_ERROR, &shown, NULL);
    if (setting_log_level(setting_i64(s->settings, SETTING_log_min_error_statement)) <= LOG_ERROR && a->query_len > 0) {
        log_line(session_log(s), LOG_ERROR, "STATEMENT: %.*s", (int)a->query_len, a->query);
    }
}
