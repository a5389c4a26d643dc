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

/* False on a single server. */
bool cluster_survey(Engine *e, ClusterSurvey *out_survey);

/* The functions and, through cluster_views_register, the rows of the views. */
STATUS cluster_sql_register(Registry *registry, Error *err);
void cluster_views_register(Registry *registry);
STATUS cluster_shards_register(Registry *registry, Error *err); /* rustdb_shards, rustdb_shard_of, rustdb_node_of */
void cluster_locality_register(Registry *registry);             /* rustdb_locality */
/* ClusterGroupOps.leader_address as a value in `heap`. None is known on a single server. */
STATUS cluster_leader_address(Ctx *cx, const Engine *e, uint32_t group, Arena *heap, StrView *out_address,
                              bool *out_is_known);

/*
 * At the leader, each other member that is up has a row in pg_stat_activity and one in pg_stat_get_wal_senders, which
 * pg_stat_replication joins. Their pid is the negated id of the node.
 */
STATUS cluster_each_sender(Engine *e, Status (*fn)(void *arg, const SysActivity *a), void *arg);
STATUS cluster_sender_rows(FnCtx *fx, SrfState *state, Engine *e, bool with_details);

STATUS cluster_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

#endif
