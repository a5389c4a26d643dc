/*
 * session/replica/series.h: a series of transactions that a switchover treats as one.
 *
 * A series belongs to a thread, and may use several sessions. A switchover holds none of its transactions back, and
 * waits for its end, up to cluster_drain_timeout.
 */
#ifndef RDB_SESSION_REPLICA_SERIES_H
#define RDB_SESSION_REPLICA_SERIES_H

#include "session/engine/engine.h"

/* Not for a follower. False: transactions are held now, and no series has begun. */
MUST_CHECK bool engine_begin_series(Engine *e);
void engine_end_series(Engine *e); /* It does nothing if the thread has no series. */

#endif
