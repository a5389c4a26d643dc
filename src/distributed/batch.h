/*
 * distributed/batch.h: a client protocol announces the last statement of a batch, which can save a round trip to
 * another Raft group.
 */
#ifndef RDB_DISTRIBUTED_BATCH_H
#define RDB_DISTRIBUTED_BATCH_H

#include "session/session.h"

/*
 * To be called after each session_execute. `last` is the executed portal if it runs to its end and session_end_of_batch
 * follows; otherwise NULL. A statement that changes only one other Raft group may then commit in the same request that
 * runs it.
 */
void session_foresee_batch(Session *s, const Portal *last);
/* Before each session_bind: are that portal's execution and session_end_of_batch known to be all that follows? */
void session_foresee_bind(Session *s, bool ends_batch);

#endif
