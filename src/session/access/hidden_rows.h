/*
 * session/access/hidden_rows.h: fails a statement in which a policy has hidden a row from an author's code, although
 * PostgreSQL would have shown the row to the caller (C1 of caller.h).
 *
 * Key idea: an error at the row itself would let the author probe the hidden rows, one condition after another. So the
 * row is left out, as in the author's own sessions, and the code runs on. Only the client's statement fails, at its
 * end.
 *
 * Invariants
 *  H1  Nothing that the code can observe depends on a hidden row, except whether the client's statement succeeds.
 *  H2  That client's session user is exempt from the table's policies (choose_hiding in bind/range/row_security.c).
 *  H3  No transaction commits, and no statement of the client completes or pauses, after a row has been hidden.
 * Where these cannot hold, the binder refuses the query whatever the rows are.
 */
#ifndef RDB_SESSION_ACCESS_HIDDEN_ROWS_H
#define RDB_SESSION_ACCESS_HIDDEN_ROWS_H

#include "session/services.h"

/*
 * Returns the function call with which a plan reports a hidden row (CodeContext.row_watch). Returns NULL if the running
 * code cannot be watched, as in internal sessions and across groups.
 */
const FnCall *hidden_rows_watch(const Session *s);

/* Fails with 42501 if a policy has hidden a row during the client's statement (H3). */
STATUS hidden_rows_check(Session *s);

/*
 * Ends a client's request that has failed with `st`, and forgets the hidden row. The row's absence may have caused the
 * error, so 42501 replaces it. Returns the status to report.
 */
STATUS hidden_rows_explain(Session *s, Status st);

#endif
