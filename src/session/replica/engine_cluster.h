/*
 * session/replica/engine_cluster.h: what an engine may ask of the cluster that it belongs to.
 *
 * The module `cluster` lies above `session`, so sessions reach it through this table alone. The node fills it and
 * passes it in EngineOptions.cluster; it must outlive the engine, and does not change while the engine is open. Each
 * service has an argument of its own, because different parts of the node provide them. A member that is NULL is a
 * service that this node lacks.
 */
#ifndef RDB_SESSION_REPLICA_ENGINE_CLUSTER_H
#define RDB_SESSION_REPLICA_ENGINE_CLUSTER_H

#include "session/engine/engine.h"

typedef struct EngineCluster {
    /* ---- the node ---- */

    uint64_t node_id;

    /* ---- the cluster manager: SQL functions, views and metrics ---- */

    const struct ClusterManagerOps *manager;
    void *manager_arg;

    /* ---- the configuration that the nodes share (session/cluster/config_ops.h) ---- */

    const struct ClusterConfigOps *config;
    void *config_arg;

    /* ---- the router: linearizable reads and the load balancer ---- */

    const struct ClusterRouteOps *route;
    void *route_arg;

    /* ---- the node's replicas of all groups (session/cluster/group_ops.h) ---- */

    const struct ClusterGroupOps *groups;
    void *groups_arg;
    const _Atomic uint32_t *engine_count; /* so many share the memory that automatic sizes give */
    _Atomic uint32_t *busy_engine_count;  /* those of them that get more (session/resources/node_share.h) */
    struct Bans *bans;                    /* of clients that have failed to log in to any of them */
    /* Of an engine in another group than home, also while its directory is initialised; otherwise 0 and NULL. */
    uint32_t further_group;
    /* While it is older than the program's, home's active format: a new group must not be ahead of it. */
    int kept_format;
    Vfs *node_vfs; /* the node's own directory, which has the settings and at which their paths begin */
} EngineCluster;

/* Returns the table that was passed in EngineOptions.cluster, or NULL on a single server. */
const EngineCluster *engine_cluster(const Engine *e);

#endif
