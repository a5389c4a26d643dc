/*
 * session/log/auto_explain.h: the plans of slow statements in the log, as PostgreSQL's module auto_explain writes them.
 *
 * The time of an execution leaves out what its portal has waited for the client or for the next FETCH.
 */
#ifndef RDB_SESSION_LOG_AUTO_EXPLAIN_H
#define RDB_SESSION_LOG_AUTO_EXPLAIN_H

#include "session/session.h"

/* Of one execution. */
typedef struct AutoExplain {
    bool is_on;
    bool analyzes, times, counts_pages; /* what the execution measures */
    int64_t run_us;                     /* up to the last pause */
    int64_t resumed_us;                 /* 0 = it does not run now */
} AutoExplain;

/* plan_start for a portal of a session with StatementLog.explains. */
STATUS auto_explain_start(Session *s, Portal *p);
void auto_explain_resume(AutoExplain *a);
void auto_explain_pause(AutoExplain *a);
/* The portal's execution is about to end. Logs its plan unless it has failed or was fast. */
void auto_explain_end(Session *s, Portal *p);

#endif
