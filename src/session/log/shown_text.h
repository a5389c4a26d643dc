/*
 * session/log/shown_text.h: formats a statement and its parameters for the server log, without secrets.
 */
#ifndef RDB_SESSION_LOG_SHOWN_TEXT_H
#define RDB_SESSION_LOG_SHOWN_TEXT_H

#include "session/session.h"

enum { SHOWN_TEXT_BYTES_MAX = 64 * 1024 }; /* of a statement or a value */

/* Returns whether `p`, which may be NULL, runs one of several statements that the client has sent as one text. */
bool is_one_of_several(const Session *s, const Portal *p);

/*
 * Appends the client's running statement, of which pg_stat_activity has only the start. `p` is its portal, or NULL.
 * For one of several statements it appends their whole text.
 */
void put_running_text(const Session *s, const Portal *p, StrBuf *out);

/* Appends the whole text of which the client's running statement is a part, however long it is. */
void put_submitted_text(const Session *s, StrBuf *out);

/* Appends the portal's own statement, which may be nested in the client's. */
void put_portal_text(const Session *s, const Portal *p, StrBuf *out);

/*
 * Ends a call that has parsed `text`, as session_leave does. That function sees only the start of a long text, so this
 * one keeps a syntax error from quoting a password that stands further on.
 */
STATUS session_leave_parsed(Session *s, Str text, Status st);

/*
 * Returns whether the text of the portal's statement mentions a password, a token, a secret or a cryptographic
 * function.
 */
bool portal_names_secret(const Portal *p);

/*
 * Returns whether the log may show parameter values. It may not with log_parameter_max_length = 0 or
 * log_error_verbosity = terse.
 */
bool statement_log_shows_parameters(const Session *s);

/*
 * Appends `label` and "$1 = '5', $2 = NULL", or nothing if the client has bound no parameter. `value_bytes_max` is as
 * log_parameter_max_length has it. With portal_names_secret no value is shown.
 */
void put_parameters(Session *s, const Portal *p, const char *label, int64_t value_bytes_max, StrBuf *out);

/*
 * Runs `work`, which may read catalogs, so that neither its failure nor an interrupt touches the session's statement.
 */
STATUS session_run_aside(Session *s, Status (*work)(Session *s, void *arg), void *arg);

#endif
