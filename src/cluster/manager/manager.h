/*
 * cluster/manager/manager.h: the cluster manager of a node: membership, jobs, and what SQL and the metrics show of the
 * cluster.
 *
 * Key idea: what the operator wants stands in replicated tables, the roster (distributed/roster/roster.h). At the
 * leader, one thread compares the roster with Raft's members and takes the next step. It keeps nothing else, so the
 * next leader resumes every job.
 *
 * A manager belongs to one engine, and the node makes a new one for the next:
 *
 *     manager_new --> engine_open --> manager_start --> ready hook ... closing hook --> manager_stop --> engine_close --> manager_free
 *
 * It needs no notice of a promotion. It keeps the JoinService (cluster/join.h), and so admits new nodes and gives a
 * damaged node its new id. When it has admitted a node, that node is a learner already. It runs under the deterministic
 * scheduler.
 */
#ifndef RDB_CLUSTER_MANAGER_MANAGER_H
#define RDB_CLUSTER_MANAGER_MANAGER_H

#include "cluster/node.h"
#include "session/replica/engine_cluster.h"

typedef struct Manager Manager;

/*
 * Makes the manager for the node's next engine, and sets `manager` and `manager_arg` in that engine's table. The node's
 * id, group and peers must stay as they are until manager_free. Fails with 53200 (out_of_memory).
 */
STATUS manager_new(ClusterNode *node, EngineCluster *io_table, Error *err, Manager **out_manager);

/*
 * Writes the cluster's settings and host rules into the node's files, and has the engine read them. Call it before
 * manager_start. *out_needs_restart tells whether some of them apply only to the next engine.
 */
STATUS manager_configure(Manager *m, Engine *engine, Error *err, bool *out_needs_restart);

/*
 * Starts the manager's thread and opens the JoinService. The engine must be open and have no client yet. After a
 * failure, call manager_stop.
 */
STATUS manager_start(Manager *m, Engine *engine, Error *err);
/*
 * Interrupts the thread and the service, and waits for them, but for no commit. Allowed without manager_start, twice,
 * and for NULL.
 */
void manager_stop(Manager *m);

/* Frees a stopped manager, which may be NULL. */
void manager_free(Manager *m);

/*
 * Returns whether the operator has drained this node, or it is being removed. The node then sets NODE_IS_STOPPING in
 * its report, so that it gets neither clients nor the leadership. A drain waits for that flag. Any thread may call it;
 * it takes no lock.
 */
bool manager_is_draining(const Manager *m);

#endif
