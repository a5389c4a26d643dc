/*
 * session/cluster/config_ops.h: what an engine of the home group asks of the configuration that its cluster shares
 * (distributed/config/README.md), through EngineCluster.config.
 */
#ifndef RDB_SESSION_CLUSTER_CONFIG_OPS_H
#define RDB_SESSION_CLUSTER_CONFIG_OPS_H

#include "session/session.h"
#include "settings/settings.h"

typedef struct ClusterConfigOps {
    /*
     * These two commit a change in the cluster, on any node, and give the nodes that are up a moment to take it. They need
     * FEATURE_SHARED_CONFIG. After a failure the change may have been committed. `value` p NULL resets the parameter, and
     * `id` SETTING_COUNT all shared ones.
     */
    Status (*alter)(void *arg, Ctx *cx, SettingId id, Str value);
    Status (*reload)(void *arg, Ctx *cx);
    /* The engine has read its files, and still holds Engine.reload_mutex. Does not wait. */
    void (*reloaded)(void *arg);
    /* The engine has replayed all of its predecessors' log, and has not started its archiver yet. */
    void (*promoting)(void *arg);
} ClusterConfigOps;

/* pg_reload_conf(), in session/settings/alter_system.c. */
STATUS session_reload_configuration(Session *s);

#endif
