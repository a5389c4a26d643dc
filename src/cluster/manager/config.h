/*
 * cluster/manager/config.h: the manager's part in the configuration that the nodes share. Private to this folder;
 * distributed/config/README.md has the design and the invariants.
 */
#ifndef RDB_CLUSTER_MANAGER_CONFIG_H
#define RDB_CLUSTER_MANAGER_CONFIG_H

#include "cluster/manager/manager.h"
#include "distributed/config/files.h"
#include "session/cluster/config_ops.h"

typedef struct ManagerConfig {
    _Atomic uint32_t
        is_locked; /* manager_lock; guards the two below, and is never held during a call to another node */
    ConfigFiles files;
    Lsn gate; /* the end of this engine's last change */

    _Atomic uint64_t loaded_version; /* that the files had when the engine last read them */
    _Atomic bool has_news;           /* the engine has read its files, and the cluster has not been told yet */

    /* The thread's own. */
    bool has_noted_use;
    Lsn looked_at; /* it has taken the changes up to here */
    Lsn told_at;   /* the end of the last news that it has committed */
    int64_t retry_us;
    Status last_failure;
} ManagerConfig;

/* ---- config.c ---- */

extern const ClusterConfigOps manager_config_ops;

/*
 * Applies the cluster's configuration changes, and reports this node's to the cluster. The manager's thread calls it in
 * each pass. Failures are logged, and retried later.
 */
void manager_config_tend(Manager *m);

/* Applies the configuration changes that the engine has replayed, and reloads if they ask for it. */
STATUS manager_config_catch_up(Ctx *cx, Manager *m);

/*
 * Commits a configuration change. On return the cluster has committed it, at *out_gate. Fails with 57P03 unless this
 * node leads.
 */
STATUS manager_config_commit(Ctx *cx, Manager *m, const ConfigRow *change, Lsn *out_gate);

/* Commits the configuration templates for a new node. The leader calls it before that node copies the data. */
STATUS manager_config_admit(Ctx *cx, Manager *m, uint32_t node);

/* ---- config_service.c ---- */

/* Starts to serve other nodes' requests to commit or apply configuration changes. */
void config_service_start(Manager *m);

/* Stops serving those requests. */
void config_service_stop(Manager *m);

/* Runs manager_config_commit on whichever node leads. It waits up to `patience_us` for there to be a leader. */
STATUS config_service_commit(Ctx *cx, Manager *m, const ConfigRow *change, int64_t patience_us, Lsn *out_gate);

/*
 * Makes all nodes that are up apply the configuration up to `gate`. Fails only if this node cannot, or on a cancel: the
 * others catch up later by themselves.
 */
STATUS config_service_spread(Ctx *cx, Manager *m, Lsn gate);

#endif
