/*
 * session/deferral.h: helpers for a protocol whose client submits a statement in one request and fetches its rows in
 * another.
 *
 * Such a protocol may put off a statement that only reads until the rows are asked for. Any other statement has to run
 * at once, and its result has to be kept.
 */
#ifndef RDB_SESSION_DEFERRAL_H
#define RDB_SESSION_DEFERRAL_H

#include "session/session.h"

/*
 * Returns whether the statement is a query that neither changes nor locks rows. The functions that it calls are not
 * considered.
 */
bool session_statement_only_reads(const Statement *st);

/*
 * Returns the file system for temporary files, and sets *out_limit_bytes to the session's temp_file_limit, which is
 * negative for no limit.
 */
Vfs *session_temp_space(const Session *s, int64_t *out_limit_bytes);

#endif
