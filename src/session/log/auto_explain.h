/*
 * session/log/auto_explain.h: the plans of slow statements in the log, as PostgreSQL's module auto_explain writes them.
 *
 * The time of an execution leaves out what its portal has waited for the client or for the next FETCH.
 */
#ifndef RDB_SESSION_LOG_AUTO_EXPLAIN_H
#define RDB_SESSION_LOG_AUTO_EXPLAIN_H

#include "session/session.h"

/* The state of auto_explain for one execution. */
typedef struct AutoExplain {
    bool is_on;
    bool analyzes, times, counts_pages; /* what the execution measures */
    int64_t run_us;                     /* up to the last pause */
    int64_t resumed_us;                 /* 0 = it does not run now */
} AutoExplain;

/*
 * Starts the portal's executor, with the instrumentation that the auto_explain settings ask for. It replaces plan_start
 * in a session with StatementLog.explains.
 */
STATUS auto_explain_start(Session *s, Portal *p);

/* Starts or continues timing the execution, if auto_explain is on for it. */
void auto_explain_resume(AutoExplain *a);

/* Stops timing the execution, and adds the elapsed time to a->run_us. */
void auto_explain_pause(AutoExplain *a);

/*
 * Logs the plan of an execution that is about to end, unless it has failed or was faster than
 * auto_explain.log_min_duration.
 */
void auto_explain_end(Session *s, Portal *p);

#endif
