/*
 * session/replica/offload.h: lets a follower compute a costly query for a client of the leader.
 *
 * Key idea: only the computation moves. The leader binds the statement, checks privileges, holds its locks, audits it
 * and keeps the rows in its portal, so every protocol sees an ordinary result. It hands out no row before it has them
 * all. If anything fails, it drops them and runs the statement itself, which also produces the error that the client
 * should see.
 *
 * A request has the text, the parameters, the session's settings and clock, and the LSN that the follower must have
 * replayed. Values travel in their binary form.
 */
#ifndef RDB_SESSION_REPLICA_OFFLOAD_H
#define RDB_SESSION_REPLICA_OFFLOAD_H

#include "session/session.h"

/* ---- at the leader ---- */

/* Receives a batch of encoded rows from the follower. */
typedef Status OffloadSink(void *arg, Str rows);

/* The callbacks of EngineCluster.route. */
typedef struct ClusterRouteOps {
    /*
     * Runs the request on the least loaded follower, and passes each result of offload_next there to `sink`. Returns
     * ST_WOULD_BLOCK if no follower is suitable.
     */
    Status (*route_query)(void *arg, Ctx *cx, Str request, OffloadSink *sink, void *sink_arg);
    /*
     * Runs database_users_serve on all followers at once, which may take `wait_us`. *out_have_ended is false if one of
     * them answers so. It fails only for an interrupt.
     */
    Status (*ask_for_users)(void *arg, Ctx *cx, Str request, int64_t wait_us, bool *out_have_ended);
} ClusterRouteOps;

/*
 * Tries to have a follower compute the rows of a portal whose execution has begun and has returned no row. If
 * *out_is_done is true, the portal holds all rows; otherwise the caller executes it locally. It fails only for an
 * interrupt.
 */
STATUS offload_try(Session *s, Portal *p, bool *out_is_done);

/* ---- at a follower ---- */

enum { OFFLOAD_BYTES_MAX = 4 << 20 }; /* of a request, and of a piece of rows */

typedef struct Offload Offload;

/*
 * Starts an offloaded query on a follower: waits for WAL replay, and opens a session for it. `request` is copied. Fails
 * with 08P01 if it is malformed.
 */
STATUS offload_open(Ctx *cx, Engine *e, Str request, Offload **out_offload);

/* Computes the next batch of whole, encoded rows, which is valid until the next call. It is empty at the end. */
STATUS offload_next(Offload *o, Error *err, Str *out_rows);

/* Terminates the query's session. Any thread may call it. */
void offload_interrupt(Offload *o);

/* Closes the query's session, and frees `o`, which may be NULL. */
void offload_close(Offload *o);

#endif
