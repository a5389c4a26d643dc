/*
 * net/cluster/cluster.h: what a server asks of its node's router, which lies above it, and what the router may call.
 */
#ifndef RDB_NET_CLUSTER_CLUSTER_H
#define RDB_NET_CLUSTER_CLUSTER_H

#include "net/cluster/departure.h"
#include "net/server.h"

enum {
    CLUSTER_PATIENCE_US =
        10 * 1000 * 1000, /* of a client for a leader or a majority, and of a node for a silent peer */
    CLUSTER_VIEW_NODES_MAX = 16,
};

/* The values of the setting cluster_route. */
typedef enum ClusterRoute {
    CLUSTER_ROUTE_LEADER,
    CLUSTER_ROUTE_REPLICA,
    CLUSTER_ROUTE_LOCAL,
    CLUSTER_ROUTE_ANY,
    CLUSTER_ROUTE_DIRECT
} ClusterRoute;

/* Returns whether a client with this route logs in on the node that has taken its connection. */
static inline bool cluster_route_is_local(ClusterRoute route)
{
    return route == CLUSTER_ROUTE_LOCAL || route == CLUSTER_ROUTE_DIRECT;
}

/* Returns whether only a group's leader can serve the route. */
static inline bool cluster_route_needs_leader(ClusterRoute route)
{
    return route == CLUSTER_ROUTE_LEADER || route == CLUSTER_ROUTE_ANY;
}

/* A server of the cluster. All zero: the one that asks. */
typedef struct ClusterTarget {
    uint64_t node;  /* 0 = this one */
    uint32_t group; /* the further group whose server it is; 0 = home */
} ClusterTarget;

/* The confirmation of one read. All zero at first. */
typedef struct ClusterRead {
    uint64_t ticket; /* the round of ReadIndex that it waits for */
    bool has_lsn;
    Lsn lsn; /* the engine must hold every commit up to here */
} ClusterRead;

/* The cluster as this node sees it. */
typedef struct ClusterView {
    uint64_t self;
    uint64_t leader;     /* 0 = unknown */
    bool hears_leader;   /* within the election timeout; a leader must hear a majority */
    bool is_leader;      /* and could commit now */
    bool is_fit_replica; /* it is a follower, and healthy enough to be given readers */
    bool hangs;          /* its disk does */
    bool is_drained;
    uint64_t offloaded, offloads_failed; /* statements of this engine that a follower has computed, and has failed to */
    uint32_t n_alive;
    uint64_t alive[CLUSTER_VIEW_NODES_MAX]; /* members that were heard within CLUSTER_PATIENCE_US */
} ClusterView;

/* An open connection to another node's server. Its receiver ends it with tls_free and net_close. */
typedef struct ClusterSocket {
    int fd;
    Tls *tls;
} ClusterSocket;

/* A client that one server of a node passes to another, with its own socket. */
typedef struct HandedClient {
    ClusterSocket socket;        /* `tls` is NULL in clear */
    Str hello;                   /* as for server_adopt */
    Str opening;                 /* all that has been read of it, after the handshake of TLS */
    const struct Uplink *uplink; /* of a parked relay, whose state the opening is; otherwise NULL */
} HandedClient;

/* Any thread may call these. Only `dial` waits. */
typedef struct ServerCluster {
    void *arg;
    Budget *budget; /* for TLS, which a handed client keeps after the server that accepted it has ended */
    Departure *departure;
    uint32_t group; /* the further group whose server this is; 0 = home */
    /* From now on the router calls this server. With NULL it calls none, and no call is running on return. */
    void (*attach)(void *arg, Server *s);
    /*
     * True: read->lsn is known. Otherwise the round read->ticket has been asked for, and server_round_ended will announce
     * it. A round that has ended, and began at most `staleness_us` ago, is used in place of a new one.
     */
    bool (*confirm)(void *arg, int64_t staleness_us, ClusterRead *read);
    /*
     * The server that should serve a client: the one for `route` in the further group `group`, or if that is 0 or has
     * none, in home. With `is_sticky` the choice does not follow the load. False: there is none at the moment.
     */
    bool (*choose)(void *arg, ClusterRoute route, uint32_t group, bool is_sticky, ClusterTarget *out_target);
    /* True: this node has long been without a leader, so clients are refused without the usual wait. */
    bool (*is_stranded)(void *arg);
    /* False: new clients must go to another server, and so should the sessions that can move. */
    bool (*takes_clients)(void *arg);
    /* Does that node lead a further group which would serve a client with CLUSTER_ROUTE_ANY? Only home's server asks. */
    bool (*leads_open_group)(void *arg, uint64_t node);
    /* Does the cluster have further groups, or did it? Only home's server asks this, and the next. */
    bool (*has_groups)(void *arg);
    /* The node that leads the further group; 0 = none is known. */
    uint64_t (*leader_of_group)(void *arg, uint32_t group);
    /* server_take_back by home's server on this node. Only the server of a further group asks. */
    bool (*hand_back)(void *arg, const HandedClient *client);
    /* The other member that gives out this pid; 0 = none. */
    uint64_t (*node_of_pid)(void *arg, int32_t pid);
    /* Calls `fn`, which must not wait, for the server of each replica of a further group on this node. */
    void (*each_group_server)(void *arg, void (*fn)(void *arg, uint32_t group, Server *s), void *fn_arg);
    /* Connects to a server, whose server_adopt gets `hello`. It fails if that server cannot serve `route` now. */
    Status (*dial)(void *arg, Ctx *cx, ClusterTarget target, ClusterRoute route, Str hello, int64_t timeout_us,
                   ClusterSocket *out_socket);
    void (*view)(void *arg, ClusterView *out_view);
} ServerCluster;

/* Returns the router's callbacks, or NULL on a single server. */
const ServerCluster *server_cluster(const Server *s);
/* Returns whether this server's engine has lost the leadership. */
bool server_is_deposed(const Server *s);
/* Returns whether sessions that can move should leave this server, because it is draining or takes no clients. */
bool server_evicts(const Server *s);
/* Returns whether sessions that cannot move should end once they are between transactions. */
bool server_ends_pinned(const Server *s);
/* Returns NULL if a load balancer should send this server the clients of the route, and otherwise the reason, a static
 * string. CLUSTER_ROUTE_LOCAL stands for any client. A single server counts as a leader. */
const char *server_why_unready(const Server *s, ClusterRoute route);
/* The same for this node's server of the further group `group`, or for `s` if that is 0. */
const char *server_why_group_unready(const Server *s, uint32_t group, ClusterRoute route);
/* Duplicates the descriptors of the listening sockets, skipping any that fails. Closing the duplicates leaves the
 * sockets open. */
void server_share_listeners(const Server *s, Listeners *out_listeners);
/* Calls server_drain for the servers of the node's other groups. */
void server_drain_groups(Server *s);
/* Returns the number of connections of the servers of the node's other groups. */
uint32_t server_group_connection_count(Server *s);
/* Appends the metrics of routing in Prometheus's text format; a single server has none. */
void server_write_route_metrics(Server *s, StrBuf *out);

/* ---- for the router, between the two calls of `attach` ---- */

/* Wakes the connections that wait for a ReadIndex round up to `ticket`, all of which have ended. It does not wait. */
void server_round_ended(Server *s, uint64_t ticket);
/* Serves a connection that node `from` has dialed. The server owns the socket, also if it cannot serve it. */
void server_adopt(Server *s, uint64_t from, Str hello, ClusterSocket socket);
/* Serves a client of another server of this node. False: it cannot, and the socket is still the caller's. */
MUST_CHECK bool server_take_over(Server *s, const HandedClient *client);
/* Makes home's server serve a handed client as one that it has accepted itself. Returns false if it cannot; the socket
 * is then still the caller's. */
MUST_CHECK bool server_take_back(Server *s, const HandedClient *client);
/* Gives each session a turn, in which it looks at server_evicts. `ends_pinned` holds until the next call. */
void server_wake_sessions(Server *s, bool ends_pinned);

#endif
