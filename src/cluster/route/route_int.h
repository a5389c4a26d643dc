/*
 * cluster/route/route_int.h: a router from inside. Private.
 *
 * Files: route.c (its life, reads, and connections between servers), balance.c (which node), query.c (offloaded statements).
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

/* Does this node lead, with an engine that takes writes? */
bool balance_leads(Router *r);
/* The least loaded follower that is fit for reads, which may be this node; 0 = there is none. */
uint64_t balance_follower(Router *r, bool is_sticky);
/* The members of ServerCluster of the same names. */
bool balance_choose(void *router, ClusterRoute route, uint32_t group, bool is_sticky, ClusterTarget *out_target);
uint64_t balance_node_of_pid(void *router, int32_t pid);
void balance_view(void *router, ClusterView *out_view);

/* ---- query.c ---- */

extern const struct ClusterRouteOps ROUTE_OPS;
void queries_serve(Router *r);
void queries_withdraw(Router *r); /* waits for those that run */

#endif
