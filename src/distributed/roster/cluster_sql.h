/*
 * distributed/roster/cluster_sql.h: the cluster in SQL and in the metrics. Private to distributed.
 *
 * On a single server the views are empty, there are no such metrics, and the functions say how to start a cluster.
 */
#ifndef RDB_DISTRIBUTED_ROSTER_CLUSTER_SQL_H
#define RDB_DISTRIBUTED_ROSTER_CLUSTER_SQL_H

#include "session/cluster/survey.h"
#include "session/engine/engine.h"
#include "sysinfo/sysinfo.h"

/* Gets the manager's current view of the cluster. Returns false on a single server. */
bool cluster_survey(Engine *e, ClusterSurvey *out_survey);

/* Registers the SQL functions that manage the cluster, and those behind its views. */
STATUS cluster_sql_register(Registry *registry, Error *err);

/* Registers the functions behind the views of nodes, zones, jobs and replicas. */
void cluster_views_register(Registry *registry);

/* Registers rustdb_shards, rustdb_shard_of and rustdb_node_of, and calls cluster_locality_register. */
STATUS cluster_shards_register(Registry *registry, Error *err);

/* Registers the function behind the view rustdb_locality. */
void cluster_locality_register(Registry *registry);

/* Registers the function behind the view rustdb_databases (balancer/view.c). */
void cluster_databases_register(Registry *registry);

/*
 * Gets the address of a group's leader (ClusterGroupOps.leader_address) as a value in `heap`. None is known on a single
 * server.
 */
STATUS cluster_leader_address(Ctx *cx, const Engine *e, uint32_t group, Arena *heap, StrView *out_address,
                              bool *out_is_known);

/*
 * At the leader, calls `fn` with a WAL sender's row of pg_stat_activity for each other member that is up. Its pid is
 * the negated id of the node.
 */
STATUS cluster_each_sender(Engine *e, Status (*fn)(void *arg, const SysActivity *a), void *arg);

/*
 * At the leader, adds a row of pg_stat_get_wal_senders for each other member that is up. pg_stat_replication joins
 * these to the rows of cluster_each_sender.
 */
STATUS cluster_sender_rows(FnCtx *fx, SrfState *state, Engine *e, bool with_details);

/* Appends the metrics of leadership, majority, lag, traffic, groups and jobs. Does nothing on a single server. */
STATUS cluster_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

#endif
