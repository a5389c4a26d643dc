/*
 * distributed/batch.h: what a protocol knows of the end of a batch, which can save a round trip to another group.
 */
#ifndef RDB_DISTRIBUTED_BATCH_H
#define RDB_DISTRIBUTED_BATCH_H

#include "session/session.h"

/*
 * After each session_execute. `last` is its portal if that runs to its end and session_end_of_batch follows; otherwise NULL. A
 * change in one other group may then commit with its run.
 */
void session_foresee_batch(Session *s, const Portal *last);

#endif
