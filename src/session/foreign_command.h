/*
 * session/foreign_command.h: a session runs a command that is not SQL, such as those of a replication connection.
 *
 * Others see the command in pg_stat_activity and can cancel it. It ends with session_end_of_batch.
 */
#ifndef RDB_SESSION_FOREIGN_COMMAND_H
#define RDB_SESSION_FOREIGN_COMMAND_H

#include "session/session.h"

/* statement_timeout does not apply to the command. */
void session_foreign_begin(Session *s, Str text);
/* Runs a part of the command as a call of the session: a failure has the consequences that session.h describes. */
STATUS session_foreign_call(Session *s, Status (*work)(void *arg), void *arg);
/*
 * For the first part: 25P02 in a failed transaction block, 42501 if the statement firewall refuses commands of this name.
 * Logs the command if log_replication_commands is on.
 */
STATUS session_foreign_admit(Session *s, Str name);
/* Calls SessionOptions.notified. Any thread, while the session is open. */
void session_wake(Session *s);
const char *session_database_name(const Session *s);
const SessionOptions *session_options(const Session *s); /* without the settings */
Vfs *session_directory(const Session *s);                /* the data directory */

#endif
