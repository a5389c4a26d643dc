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

/* Raises the fence because a request has arrived, and notes the end of the WAL and the staleness that the request
 * allows. A failed fence stays failed. */
void fence_raise(Connection *c, int64_t staleness_us);
/* Raises the fence for requests to `session`, with that session's allowed staleness. At the leader, the connection's
 * output is then held back until the fence is passed. */
void fence_raise_for(Connection *c, const Session *session);
/* Tries to confirm that this node has all commits acknowledged before the request arrived. Returns ST_OK once the fence
 * is down. After ST_WOULD_BLOCK, call again on SIGNAL_WAKE. Fails with 57P03 (cannot_connect_now) after
 * CLUSTER_PATIENCE_US. */
STATUS fence_pass(Connection *c, Error *err);
/* Passes the fence for an answer that also needs the WAL durable up to `gate`, and waits for that with SIGNAL_DURABLE.
 * A `gate` written after the request's arrival makes a ReadIndex unnecessary. Statuses are those of fence_pass. */
STATUS fence_pass_with(Connection *c, Lsn gate, Error *err);

/* Reports 08007 for a request in progress when the server lost the lead or its connection to the leader. Like the next
 * two, it returns the status. */
Status fence_unknown_outcome(Error *err);
/* Reports 57P01 for an idle session that a failover ends. */
Status fence_lost_server(Error *err);
/* Reports 57P03 for a login or request that a failover stopped before any of it ran. */
Status fence_not_begun(Error *err);

#endif
