/*
 * net/cluster/fence.h: linearizable reads. A fence stands between a client's request and its answer until the node knows that
 * its engine holds every commit that was acknowledged before the request arrived.
 *
 * Key idea: the fence is raised once for all that one read of the socket has brought, and waiting at it holds no thread. A follower
 * passes it before it runs a statement. The leader runs the statement first and passes it before the answer leaves, because by then
 * it knows whether there is anything to prove:
 *
 *     DOWN --fence_raise--> UP --ReadIndex requested--> ASKED --confirmed, and replayed--> DOWN
 *                            |                            `--no majority in time--> FAILED
 *                            `--a log record that was written after the arrival is durable--> DOWN
 *
 * The second way is as good as a ReadIndex: a majority has accepted that record in this engine's term.
 */
#ifndef RDB_NET_CLUSTER_FENCE_H
#define RDB_NET_CLUSTER_FENCE_H

#include "net/cluster/cluster.h"
#include "session/session.h"

typedef struct Connection Connection;

typedef enum FenceState { FENCE_DOWN, FENCE_UP, FENCE_ASKED, FENCE_FAILED } FenceState;

/* A part of a connection or task. On a single server it stays zero. */
typedef struct Fence {
    FenceState state;
    bool guards_output;     /* connection_flush passes it */
    const Session *session; /* whose answers the output holds; NULL once it is closed */
    uint64_t n_ended;       /* its transactions, before the oldest request whose answer is held */
    Lsn log_end;            /* at the arrival */
    int64_t staleness_us;
    int64_t until_us;
    ClusterRead read;
    uint64_t awaited; /* the ticket for which it stands in the server's list */
} Fence;

/* A request has arrived. */
void fence_raise(Connection *c, int64_t staleness_us);
/* The same for requests to this session. At the leader the connection's output then waits by itself. */
void fence_raise_for(Connection *c, const Session *session);
/*
 * ST_OK: the fence is down. ST_WOULD_BLOCK: SIGNAL_WAKE follows; call again then. Fails with 57P03 (cannot_connect_now) after
 * CLUSTER_PATIENCE_US.
 */
STATUS fence_pass(Connection *c, Error *err);
/* The same for an answer that leaves when the log is durable up to `gate`. It waits for that too, with SIGNAL_DURABLE. */
STATUS fence_pass_with(Connection *c, Lsn gate, Error *err);

/* The errors of a client whose server has lost the lead or its connection to the leader. They return their status. */
Status fence_unknown_outcome(Error *err); /* 08007, for an open request */
Status fence_lost_server(Error *err);     /* 57P01, for an idle session */
Status fence_not_begun(Error *err);       /* 57P03, for a login or request of which nothing has run */

#endif
