/*
 * session/audit/files.h: records of files that are read without COPY.
 *
 * `st` is the outcome of the reading. Both functions return it, or the failure to record a success.
 */
#ifndef RDB_SESSION_AUDIT_FILES_H
#define RDB_SESSION_AUDIT_FILES_H

#include "session/session.h"

/* In the class `admin`: the current statement has opened files of the server or of a bucket. */
STATUS audit_server_file(Session *s, Str path, Status st);
/* In the class `write` or `read`: a client's file has been examined for that table. */
STATUS audit_client_file(Session *s, Str table, Str statement, Status st);

#endif
