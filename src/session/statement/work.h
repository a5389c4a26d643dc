/*
 * session/statement/work.h: runs a client's work that is not SQL as if it were a statement.
 */
#ifndef RDB_SESSION_STATEMENT_WORK_H
#define RDB_SESSION_STATEMENT_WORK_H

#include "session/session.h"

typedef struct SessionWork {
    Str text;                          /* for pg_stat_activity and the logs */
    Str object;                        /* for its record in the audit log, as `write` or `read`; empty = it gets none */
    Status (*run)(void *arg, Ctx *cx); /* does not call the session */
    void *arg;
} SessionWork;

/*
 * Calls work->run as a batch of its own in an idle session, under the role's limits, timeouts and interrupts. It takes
 * no snapshot. After a failure, read session_error and call session_end_of_batch.
 */
STATUS session_run_work(Session *s, const SessionWork *work);

#endif
