/*
 * session/replica/offload.h: a costly query of the leader's client, computed by a follower.
 *
 * Key idea: only the computation moves. The leader binds the statement, checks privileges, holds its locks, audits it and keeps the
 * rows in its portal, so every protocol sees an ordinary result. It hands out no row before it has them all. If anything fails, it
 * drops them and runs the statement itself, which also produces the error that the client should see.
 *
 * A request has the text, the parameters, the session's settings and clock, and the LSN that the follower must have replayed. Values
 * travel in their binary form.
 */
#ifndef RDB_SESSION_REPLICA_OFFLOAD_H
#define RDB_SESSION_REPLICA_OFFLOAD_H

#include "session/session.h"

/* ---- at the leader ---- */

typedef Status OffloadSink(void *arg, Str rows);

/* EngineCluster.route */
typedef struct ClusterRouteOps {
    /*
     * Has the least loaded follower run the request, and gives `sink` what offload_next gives there. ST_WOULD_BLOCK: no follower is fit
     * for it.
     */
    Status (*route_query)(void *arg, Ctx *cx, Str request, OffloadSink *sink, void *sink_arg);
} ClusterRouteOps;

/*
 * For a portal whose execution has begun and has given no row. *out_is_done: a follower has computed its rows, and the portal keeps
 * them. It fails only with an interrupt.
 */
STATUS offload_try(Session *s, Portal *p, bool *out_is_done);

/* ---- at a follower ---- */

enum { OFFLOAD_BYTES_MAX = 4 << 20 }; /* of a request, and of a piece of rows */

typedef struct Offload Offload;

/* Waits for replay, and opens a session for the request, which need not outlive the call. 08P01 if it is malformed. */
STATUS offload_open(Ctx *cx, Engine *e, Str request, Offload **out_offload);
/* Whole rows, valid until the next call. Empty: the end. */
STATUS offload_next(Offload *o, Error *err, Str *out_rows);
void offload_interrupt(Offload *o); /* any thread */
void offload_close(Offload *o);     /* NULL is allowed */

#endif
