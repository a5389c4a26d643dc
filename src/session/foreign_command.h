/*
 * session/foreign_command.h: a session runs a command that is not SQL, such as those of a replication connection.
 *
 * Others see the command in pg_stat_activity and can cancel it. It ends with session_end_of_batch.
 */
#ifndef RDB_SESSION_FOREIGN_COMMAND_H
#define RDB_SESSION_FOREIGN_COMMAND_H

#include "session/session.h"

/* Begins the command, and shows `text` in pg_stat_activity. statement_timeout does not apply to it. */
void session_foreign_begin(Session *s, Str text);

/* Runs a part of the command as a call of the session: a failure has the consequences that session.h describes. */
STATUS session_foreign_call(Session *s, Status (*work)(void *arg), void *arg);

/*
 * Checks that the command may run, and logs it if log_replication_commands is on. Call it in the first part. Fails with
 * 25P02 in a failed transaction block, and with 42501 if the statement firewall refuses commands of this name.
 */
STATUS session_foreign_admit(Session *s, Str name);

/* Wakes the session's owner by calling SessionOptions.notified. Any thread may call it while the session is open. */
void session_wake(Session *s);

/* Returns the name of the database that the session was opened with. */
const char *session_database_name(const Session *s);

/* Returns the options that the session was opened with, except for their settings. */
const SessionOptions *session_options(const Session *s);

/* Returns the file system of the data directory. */
Vfs *session_directory(const Session *s);

#endif
