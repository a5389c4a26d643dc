/*
 * session/log/server_log.h: what an engine and its protocols tell the server log in PostgreSQL's words.
 */
#ifndef RDB_SESSION_LOG_SERVER_LOG_H
#define RDB_SESSION_LOG_SERVER_LOG_H

#include "session/session.h"

/*
 * Applies the settings of the log's format and files, if the engine's log is a server's. The catalog must be open,
 * because it tells whether the directory was upgraded.
 */
void engine_configure_log(Engine *e);

/* The rest is only for a log of which log_is_postgres holds. */

/* Logs "connection authorized". `encryption` is "" or begins with a space. */
void session_log_authorized(Session *s, const char *encryption);

/* Logs the error with which the connection ends, unless session_log_error has done so. */
void session_log_end(Session *s, const Error *problem);

/* Logs "disconnection", with the time that the connection has lasted. */
void session_log_disconnection(Session *s, int64_t lasted_us);

#endif
