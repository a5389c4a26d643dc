/*
 * session/cluster/config_ops.h: the callbacks (EngineCluster.config) through which an engine of the home group changes
 * the configuration that its cluster shares. See distributed/config/README.md.
 */
#ifndef RDB_SESSION_CLUSTER_CONFIG_OPS_H
#define RDB_SESSION_CLUSTER_CONFIG_OPS_H

#include "session/session.h"
#include "settings/settings.h"

typedef struct ClusterConfigOps {
    /*
     * Commits a new value of a parameter in the cluster, from any node, and gives the running nodes a moment to apply
     * it. A `value` whose p is NULL resets the parameter, and SETTING_COUNT as `id` resets all shared ones. It needs
     * FEATURE_SHARED_CONFIG. After a failure the change may have been committed.
     */
    Status (*alter)(void *arg, Ctx *cx, SettingId id, Str value);
    /* Commits a request that all nodes reload their configuration, under the same conditions as `alter`. */
    Status (*reload)(void *arg, Ctx *cx);
    /* Reports that the engine has read its files. The engine still holds Engine.reload_mutex. It does not wait. */
    void (*reloaded)(void *arg);
    /* Reports that the engine has replayed all of its predecessors' WAL, and has not started its archiver yet. */
    void (*promoting)(void *arg);
} ClusterConfigOps;

/*
 * Implements pg_reload_conf(): reloads the configuration, in a cluster on all nodes if that is possible
 * (session/settings/alter_system.c).
 */
STATUS session_reload_configuration(Session *s);

#endif
