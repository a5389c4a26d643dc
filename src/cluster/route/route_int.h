/*
 * cluster/route/route_int.h: the internals of the router. Private.
 *
 * Files: route.c (its life, reads, and connections between servers), balance.c (which node), query.c (offloaded
 * statements), users.c (the users of a database on followers).
 */
#ifndef RDB_CLUSTER_ROUTE_ROUTE_INT_H
#define RDB_CLUSTER_ROUTE_ROUTE_INT_H

#include "cluster/route/route.h"
#include "net/cluster/cluster.h"
#include "os/thread.h"
#include "raft/group.h"

/* How often a node has been chosen lately, which its report cannot show yet. */
typedef struct Pick {
    uint64_t node;
    uint32_t count;
} Pick;

struct Router {
    ClusterNode *node;
    uint64_t self;
    RaftGroup *group;
    struct Peers *peers;
    struct Groups *groups; /* router_know_groups */
    ServerCluster for_server;
    Engine *engine; /* NULL before router_start */
    _Atomic uint64_t offloaded, offloads_failed;

    Mutex server_mutex; /* held around server_adopt, so it has no rank */
    Server *server;

    Mutex picks_mutex; /* RANK_LEAF; guards the rest */
    int64_t picks_since_us;
    Pick picks[RAFT_MEMBERS_MAX];
};

/* ---- balance.c ---- */

/* Returns whether this node leads, with an engine that takes writes. */
bool balance_leads(Router *r);

/*
 * Returns the least loaded follower that is fit for reads, which may be this node, or 0 if there is none. With
 * `is_sticky` it ignores the load, and prefers this node and then the lowest id.
 */
uint64_t balance_follower(Router *r, bool is_sticky);

/* Chooses the node and the group that are to serve a new client. It implements ServerCluster.choose. */
bool balance_choose(void *router, ClusterRoute route, uint32_t group, bool is_sticky, ClusterTarget *out_target);

/* Returns the other member whose range of process ids contains `pid`, or 0. It implements ServerCluster.node_of_pid. */
uint64_t balance_node_of_pid(void *router, int32_t pid);

/* Describes this node's role and health, the leader and the live members. It implements ServerCluster.view. */
void balance_view(void *router, ClusterView *out_view);

/* ---- query.c ---- */

extern const struct ClusterRouteOps ROUTE_OPS;

/* Starts to run the statements that other nodes offload to this one. */
void queries_serve(Router *r);

/* Stops accepting offloaded statements, and waits for those that run. */
void queries_withdraw(Router *r);

/* ---- users.c ---- */

/* Asks all followers whether the users of a database have ended. It implements ClusterRouteOps.ask_for_users. */
STATUS users_ask_followers(void *router, Ctx *cx, Str request, int64_t wait_us, bool *out_have_ended);

/* Starts to answer that question. */
void users_serve(Router *r);

/* Stops answering it, and waits for the answers that are under way. */
void users_withdraw(Router *r);

#endif
