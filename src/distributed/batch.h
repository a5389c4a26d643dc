/*
 * distributed/batch.h: a client protocol announces the last statement of a batch, which can save a round trip to
 * another Raft group.
 */
#ifndef RDB_DISTRIBUTED_BATCH_H
#define RDB_DISTRIBUTED_BATCH_H

#include "session/session.h"

/*
 * Tells the session which portal is the last of its batch, so that a statement that changes only one other Raft group
 * may commit in the request that runs it. Call it after each session_execute. `last` is the executed portal if it runs
 * to its end and session_end_of_batch follows; otherwise NULL.
 */
void session_foresee_batch(Session *s, const Portal *last);

/*
 * Tells the session, before each session_bind, whether only that portal's execution and session_end_of_batch will
 * follow.
 */
void session_foresee_bind(Session *s, bool ends_batch);

#endif
