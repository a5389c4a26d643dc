/*
 * session/log/statement_log.h: what a session writes to the server log about its statements.
 *
 * While nothing is asked for, a statement only tests the fields of StatementLog. The other settings are read when a
 * line is written. Logging never fails a statement.
 */
#ifndef RDB_SESSION_LOG_STATEMENT_LOG_H
#define RDB_SESSION_LOG_STATEMENT_LOG_H

#include "base/observe/log_record.h"
#include "parse/ast.h"
#include "session/session.h"

/* The words of log_statement. */
typedef enum LogStatement { LOG_STATEMENT_NONE, LOG_STATEMENT_DDL, LOG_STATEMENT_MOD, LOG_STATEMENT_ALL } LogStatement;

typedef struct StatementLog {
    Log server;         /* the engine's, with the session's own log_min_messages */
    LogRecordSink sink; /* of `server`: it adds what PostgreSQL's formats tell of the session */
    LogSource source;
    _Atomic uint64_t n_lines;
    const Portal *announced;    /* log_statement has logged its start; it is only compared */
    int64_t announced_text_us;  /* the start of the last text of several statements that it has logged */
    const char *failed_command; /* of the call that has failed last; NULL = it ran no statement */
    uint64_t failed_txn;        /* its transaction, which has been rolled back since */
    StrBuf long_text;           /* the running text while Activity.is_cut, unless this is empty */
    int64_t step_end_us;        /* when a Bind with a duration of its own has ended; or 0 */
    bool has_logged_end;        /* as FATAL */
    LogStatement statements;
    bool logs_durations; /* any of the settings that log a statement at its end is on */
    bool explains;       /* auto_explain is on */
    /* By log_min_error_statement, for the line of a temporary file. Guarded by SessionPrivate.activity_lock. */
    bool names_statement;
} StatementLog;

/* Sets up the session's view of the server log. The session must have its pid and options. */
void statement_log_init(Session *s);

/* Keeps a text that begins to run and is longer than QUERY_TEXT_BYTES, if the log may have to show it. */
void statement_log_keep_text(Session *s, Str text);

/* Frees the memory of that text. */
void statement_log_forget_text(Session *s);

/* Caches the logging settings in the session's StatementLog. */
void statement_log_read_settings(Session *s);

/* Returns the server log, with this session's identity and log_min_messages, or NULL if the engine has no log. */
Log *session_log(Session *s);

/* Logs a statement that begins, if log_statement covers it. `p` is NULL for one that runs without a portal. */
void session_log_statement(Session *s, const AstNode *tree, const Portal *p);

/*
 * Logs the duration of a portal that has ended, as log_duration, log_min_duration_statement and the sampling settings
 * ask.
 */
void session_log_duration(Session *s, const Portal *p);

/* In PostgreSQL's formats, these log the duration of a Parse or Bind message by the same settings. */
void session_log_parse(Session *s, const char *statement);
void session_log_bind(Session *s, const Portal *p);

/* Logs a notice whose text a user has chosen, with passwords hidden. */
void session_log_notice(Session *s, LogLevel level, const Error *notice);

/* Remembers the command and the transaction of a call that has failed, for session_log_error. */
void statement_log_note_failure(Session *s);

/* Adds the failed portal's parameter values to the CONTEXT of the error, as log_parameter_max_length_on_error asks. */
void portal_add_error_parameters(Session *s, const Portal *p);

/*
 * Returns whether the client's running statement falls into a random sample of the fraction `rate`. All its nested
 * statements get the same answer.
 */
bool statement_is_sampled(const Session *s, double rate);

#endif
