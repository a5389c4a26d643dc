/*
 * session/statement/other_database.h: changes a table of any database in the session's transaction.
 */
#ifndef RDB_SESSION_STATEMENT_OTHER_DATABASE_H
#define RDB_SESSION_STATEMENT_OTHER_DATABASE_H

#include "session/session.h"

/*
 * Runs an internal SQL statement in `database`, as a part of DDL. *out_rows is the number of rows that it has changed,
 * or that a query has found. Its two parameters are texts. No trigger fires. The caller keeps the database from being
 * dropped.
 *
 * A session's counters and events belong to its own database. So in another one the statement is neither counted nor
 * recorded for change feeds, and the routines of its checks and indexes can only read. If it changes a row, a move of
 * that database begins anew.
 */
STATUS session_change_in_database(Session *s, Oid database, const char *sql, const char *const params[2],
                                  uint64_t *out_rows);

#endif
