/*
 * session/temp_file.h: temporary files for the callers of a session.
 */
#ifndef RDB_SESSION_TEMP_FILE_H
#define RDB_SESSION_TEMP_FILE_H

#include "os/temp.h"
#include "session/session.h"

/* It counts against the session's temp_file_limit. Free it with temp_free before the session is reset or closed. */
STATUS session_temp_create(Session *s, Error *err, TempFile **out_file);

#endif
