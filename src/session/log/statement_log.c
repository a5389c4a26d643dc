/*
 * session/log/statement_log.c: see statement_log.h.
 */
#include <stdio.h>

#include "base/error_context.h"
#include "base/minmax.h"
#include "base/rng.h"
#include "parse/connection_secrets.h"
#include "session/core.h"
#include "session/log/shown_text.h"

enum { VERBOSITY_TERSE = 0, VERBOSITY_VERBOSE = 2 }; /* among the words of log_error_verbosity */

static const char *running_command(const Session *s)
{
    const Portal *p = s->own->portals.running;
    return p != NULL && p->statement->tree != NULL ? tree_command(s, p->statement->tree) : NULL;
}

static bool names_statement_at(const Session *s, LogLevel level)
{
    return setting_log_level(setting_i64(s->settings, SETTING_log_min_error_statement)) <= level;
}

/* Adds what only the session's own thread may read. An error has ended its statement and transaction already. */
static void describe_work(Session *s, const LogRecord *record, LogClient *c)
{
    const StatementLog *l = &s->own->log;
    const bool is_error = record->level == LOG_ERROR || record->level == LOG_FATAL;
    const bool has_failed = is_error && s->error.status != ST_OK;
    const char *command = has_failed ? l->failed_command : running_command(s);
    c->command = command != NULL ? command : s->own->block.begun && !has_failed ? "idle in transaction" : "idle";
    c->txn = has_failed ? l->failed_txn : s->txn != NULL ? txn_id(s->txn).v : 0;
    if (s->txn != NULL) {
        const LockOwner *owner = txn_lock_owner(s->txn);
        c->lock_owner = owner->serial;
        c->virtual_txn = atomic_load(&owner->virtual_txn);
    }
}

/* The session's sink. Its settings and its application name do not change while its parallel workers run. */
static void log_with_client(void *arg, const LogRecord *record)
{
    Session *s = arg;
    SessionPrivate *own = s->own;
    if (!log_is_postgres(s->engine->log)) {
        log_forward(s->engine->log, record);
        return;
    }
    const bool is_internal = own->options.internal;
    LogClient client = {.host = is_internal ? NULL : own->options.client_address,
                        .port = own->options.client_port,
                        .local_host =
                            is_internal || own->options.server_address != NULL ? own->options.server_address : "",
                        .application = own->activity.application,
                        .backend_type = is_internal ? "background worker" : "client backend",
                        .start_us = own->activity.backend_start_us + EPOCH_2000_US,
                        .line_number = atomic_fetch_add(&own->log.n_lines, 1) + 1,
                        .query_id = atomic_load(&own->stats.query_id),
                        .is_verbose = setting_i64(s->settings, SETTING_log_error_verbosity) == VERBOSITY_VERBOSE};
    LogRecord described = *record;
    described.client = &client;
    if (!record->is_from_any_thread) {
        describe_work(s, record, &client);
    }
    if (record->wants_statement && names_statement_at(s, record->level)) {
        described.statement = (Str){own->activity.query, utf8_complete(own->activity.query, own->activity.query_len)};
    }
    log_forward(s->engine->log, &described);
}

void statement_log_init(Session *s)
{
    SessionPrivate *own = s->own;
    log_relay(&own->log.server, &own->log.sink, s->engine->log, log_with_client, s);
    own->log.source = (LogSource){s->pid, own->options.user, own->options.database};
    own->log.server.source = &own->log.source;
    strbuf_init(&own->log.long_text, &s->budget);
}

void statement_log_keep_text(Session *s, Str text)
{
    StrBuf *kept = &s->own->log.long_text;
    strbuf_reset(kept);
    if (log_is_postgres(s->engine->log)) {
        strbuf_append(kept, text.p, MIN(text.len, (size_t)SHOWN_TEXT_BYTES_MAX + 1)); /* one more byte tells of a cut */
    }
}

void statement_log_forget_text(Session *s)
{
    SessionPrivate *own = s->own;
    if (own->log.long_text.len > 0) { /* a prepared statement that runs again must bring its text anew */
        spin_lock(&own->activity_lock);
        own->activity.shown++;
        spin_unlock(&own->activity_lock);
    }
    strbuf_done(&own->log.long_text);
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
    char text[QUERY_TEXT_BYTES], message[128];
    spin_lock(&own->activity_lock);
    const uint32_t len = own->log.names_statement ? own->activity.query_len : 0;
    memcpy(text, own->activity.query, len);
    spin_unlock(&own->activity_lock);
    (void)snprintf(message, sizeof message, "temporary file: path \"%s\", size %llu", path,
                   (unsigned long long)size_bytes);
    const LogRecord record = {
        .level = LOG_ASKED, .message = message, .statement = {text, len}, .is_from_any_thread = true};
    log_write(session_log(s), &record);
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
    const bool names_statement = names_statement_at(s, LOG_ASKED);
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

/* What stands before a logged statement, such as "execute name/portal". The names may be NULL. */
typedef struct Label {
    const char *step, *statement, *portal;
} Label;

/* PostgreSQL's formats tell a portal of the extended protocol from a simple query, and name it. */
static Label label_of(const Session *s, const Portal *p, const char *step)
{
    if (p == NULL || p == s->own->simple.portal || !log_is_postgres(s->engine->log)) {
        return (Label){.step = "statement"};
    }
    const Prepared *prepared = p->statement->prepared;
    return (Label){step, prepared != NULL ? prepared->name : "", p->named.name};
}

static void put_label(Label label, StrBuf *out)
{
    strbuf_puts(out, label.step);
    if (label.statement != NULL) {
        strbuf_printf(out, " %s", label.statement[0] != '\0' ? label.statement : "<unnamed>");
    }
    if (label.portal != NULL && label.portal[0] != '\0') {
        strbuf_printf(out, "/%s", label.portal);
    }
    strbuf_puts(out, ": ");
}

static void log_with_statement(Session *s, const Portal *p, const char *prefix, Label label)
{
    StrBuf line, parameters;
    strbuf_init(&line, &s->budget);
    strbuf_init(&parameters, &s->budget);
    strbuf_puts(&line, prefix);
    put_label(label, &line);
    put_running_text(s, p, &line);
    if (statement_log_shows_parameters(s)) {
        put_parameters(s, p, "parameters: ", setting_i64(s->settings, SETTING_log_parameter_max_length), &parameters);
    }
    if (line.failed || parameters.failed) {
        const struct Activity *a = &s->own->activity;
        log_line(session_log(s), LOG_ASKED, "%sstatement: %.*s", prefix, (int)a->query_len, a->query);
    } else {
        const char *detail = parameters.len > 0 ? parameters.p : NULL;
        log_write(session_log(s),
                  &(LogRecord){.level = LOG_ASKED, .message = line.p, .detail = detail, .budget = &s->budget});
    }
    strbuf_done(&parameters);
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

/* As in PostgreSQL, a text of several statements is logged once and whole, with one duration at its end. */
void session_log_statement(Session *s, const AstNode *tree, const Portal *p)
{
    StatementLog *l = &s->own->log;
    const bool is_part = is_one_of_several(s, p), is_logged = is_part && l->announced_text_us == s->facts.statement_us;
    l->announced = is_logged ? p : NULL;
    if (!is_logged && tree != NULL && class_of(s, tree) <= l->statements) {
        l->announced = p;
        l->announced_text_us = is_part ? s->facts.statement_us : 0;
        log_with_statement(s, p, "", label_of(s, p, "execute"));
    }
}

static bool has_taken(const Session *s, int64_t us, SettingId least_ms)
{
    const int64_t ms = setting_i64(s->settings, least_ms);
    return ms >= 0 && us >= ms * 1000;
}

static int64_t now_us(void)
{
    return os_wall_us() - EPOCH_2000_US;
}

/* The time of a Bind that has had its own duration does not count for the Execute. */
static void log_duration(Session *s, const Portal *p, Label label, bool was_announced)
{
    const SessionSettings *v = s->settings;
    const int64_t us = now_us() - MAX(s->facts.statement_us, s->own->log.step_end_us);
    const long long ms = us / 1000;
    const bool is_selected =
        has_taken(s, us, SETTING_log_min_duration_statement) ||
        (has_taken(s, us, SETTING_log_min_duration_sample) &&
         statement_is_sampled(s, setting_real(v, SETTING_log_statement_sample_rate))) ||
        is_sampled(s, s->facts.transaction_us, setting_real(v, SETTING_log_transaction_sample_rate));
    /* PostgreSQL's formats have a statement once, so that analyzers do not count it twice. */
    if (is_selected && !(log_is_postgres(s->engine->log) && was_announced)) {
        char prefix[64];
        (void)snprintf(prefix, sizeof prefix, "duration: %lld.%03d ms  ", ms, (int)(us % 1000));
        log_with_statement(s, p, prefix, label);
    } else if (is_selected || setting_on(v, SETTING_log_duration)) {
        log_line(session_log(s), LOG_ASKED, "duration: %lld.%03d ms", ms, (int)(us % 1000));
    }
}

void session_log_duration(Session *s, const Portal *p)
{
    StatementLog *l = &s->own->log;
    if (!is_one_of_several(s, p) || p->statement == &p->statement->source->statements[p->statement->source->n - 1]) {
        log_duration(s, p, label_of(s, p, "execute"), l->statements != LOG_STATEMENT_NONE && l->announced == p);
    }
    l->step_end_us = 0;
}

void session_log_parse(Session *s, const char *statement)
{
    if (log_is_postgres(s->engine->log)) {
        s->own->log.step_end_us = 0;
        log_duration(s, NULL, (Label){"parse", statement, NULL}, false);
    }
}

void session_log_bind(Session *s, const Portal *p)
{
    if (log_is_postgres(s->engine->log)) {
        s->own->log.step_end_us = 0;
        log_duration(s, p, label_of(s, p, "bind"), false);
        s->own->log.step_end_us = now_us();
    }
}

/* ---- messages and errors ---- */

static void hide_in_place(char *text)
{
    text[hide_tokens(text, hide_connection_secrets(text, strlen(text), TEXT_IS_PLAIN))] = '\0';
}

/* Copies what the log may show of an error or a notice, which can quote any value. */
static void copy_shown(const Session *s, const Error *err, Error *out_shown)
{
    err_copy(out_shown, err);
    if (is_terse(s)) {
        out_shown->detail = out_shown->hint = out_shown->context = out_shown->internal_query = NULL;
    }
    for (size_t at = 0, len = 0; at < out_shown->used; at += len + 1) {
        len = strlen(out_shown->text + at);
        hide_in_place(out_shown->text + at);
    }
}

/* The formats text and json have only the message. */
void session_log_notice(Session *s, LogLevel level, const Error *notice)
{
    Error shown;
    copy_shown(s, notice, &shown);
    LogRecord record = log_record_of_error(level, &shown);
    record.wants_statement = true;
    if (log_is_postgres(s->engine->log)) {
        log_write(session_log(s), &record);
    } else {
        log_line(session_log(s), level, "%s", record.message);
    }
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

void statement_log_note_failure(Session *s)
{
    s->own->log.failed_command = NULL; /* a portal that has failed sets it afterwards */
    s->own->log.failed_txn = s->txn != NULL ? txn_id(s->txn).v : 0;
}

static void log_with_long_text(Session *s, LogRecord record)
{
    StrBuf text;
    strbuf_init(&text, &s->budget);
    put_running_text(s, NULL, &text);
    record.wants_statement = text.failed;
    record.statement = text.failed ? (Str){0} : strbuf_str(&text);
    record.budget = &s->budget;
    log_write(session_log(s), &record);
    strbuf_done(&text);
}

void session_log_error(Session *s)
{
    const struct Activity *a = &s->own->activity; /* only this thread writes it */
    if (s->error.status == ST_ASSERTION_FAILED) {
        return; /* the guard has logged it */
    }
    Error shown;
    copy_shown(s, &s->error, &shown);
    /* In the formats text and json, FATAL marks a fault of the server. */
    s->own->log.has_logged_end = session_ends_with(shown.status) && log_is_postgres(s->engine->log);
    LogRecord record = log_record_of_error(s->own->log.has_logged_end ? LOG_FATAL : LOG_ERROR, &shown);
    ErrorContext context;
    record.context = err_context_with_query(&shown, &context);
    record.wants_statement = true;
    const bool names_statement = a->query_len > 0 && names_statement_at(s, record.level);
    if (names_statement && a->is_cut && log_is_postgres(s->engine->log)) {
        log_with_long_text(s, record);
    } else {
        log_write(session_log(s), &record);
    }
    if (names_statement && !log_is_postgres(s->engine->log)) {
        log_line(session_log(s), record.level, "STATEMENT: %.*s", (int)a->query_len, a->query);
    }
}
