/*
 * distributed/roster/manager_ops.h: what SQL and the metrics ask of the cluster manager, through EngineCluster.manager.
 *
 * The caller has checked the privileges. An order is a transaction of its own, and is committed by the cluster on
 * return. On a follower it fails with 25006 (read_only_sql_transaction). All waits heed `cx`.
 */
#ifndef RDB_DISTRIBUTED_ROSTER_MANAGER_OPS_H
#define RDB_DISTRIBUTED_ROSTER_MANAGER_OPS_H

#include "distributed/roster/roster.h"

typedef struct ClusterManagerOps {
    void (*survey)(void *arg, ClusterSurvey *out_survey); /* does not wait */
    /* Invites the node at `address`, and appends its join token. */
    Status (*invite)(void *arg, Ctx *cx, Str address, int64_t lifetime_us, StrBuf *token);
    /* Starts a job of the kind JOB_DRAIN, JOB_RESUME, JOB_REMOVE or JOB_SWITCHOVER, or finds that it runs already. */
    Status (*order)(void *arg, Ctx *cx, JobKind kind, uint32_t node, int64_t *out_job);
} ClusterManagerOps;

/*
 * Identifies a client's request. A hand-over of the leadership closes all sessions, so the manager first waits until
 * the request that ordered the hand-over has been answered.
 */
typedef struct ClusterRequest {
    int32_t pid; /* 0 = none */
    int64_t begun_us;
} ClusterRequest;

/* Returns the identity of the request that the session of `cx` is working on, or zeros if there is no session. */
ClusterRequest cluster_request_of(const Ctx *cx);

/* Returns whether that session is still working on the request. */
bool cluster_request_is_running(Engine *e, ClusterRequest request);

#endif
