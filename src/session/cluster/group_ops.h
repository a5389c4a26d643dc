/*
 * session/cluster/group_ops.h: the callbacks (EngineCluster.groups) through which views and metrics read the state of
 * the Raft groups other than the home group. None of them waits.
 */
#ifndef RDB_SESSION_CLUSTER_GROUP_OPS_H
#define RDB_SESSION_CLUSTER_GROUP_OPS_H

#include "catalog/shard/groups.h"
#include "session/cluster/survey.h"
#include "session/engine/engine.h"

/* One replica of a group, as its node has last reported it. */
typedef struct GroupReplica {
    uint32_t node; /* 0 = one that has left the cluster */
    bool is_voter, leads, is_up;
    uint64_t term;
    Lsn flushed, replayed;
    uint32_t awaited_clients; /* of a leader: those who must leave before its lead moves or its group retires */
    SurveyHealth health;
} GroupReplica;

typedef struct GroupSurvey {
    uint32_t count;
    GroupReplica at[SURVEY_MEMBERS_MAX]; /* in the order of their nodes */
} GroupSurvey;

typedef struct ClusterGroupOps {
    /* Fills *out_survey with the replicas of the group. */
    void (*survey)(void *arg, GroupId group, GroupSurvey *out_survey);
    /*
     * Returns whether a replica of another group on this node has yet to reach this data key of the home group, or to
     * rewrite its pages.
     */
    bool (*is_converting)(void *arg, uint32_t key_id);
    /* Returns whether the leader of some group still has an earlier active format than its program. */
    bool (*is_upgrading)(void *arg);
    /*
     * Appends the HOST:PORT for clients of the node that leads the group, which may be the home group. Returns false if
     * none is known.
     */
    bool (*leader_address)(void *arg, GroupId group, StrBuf *out);
    /*
     * Returns a hash of the leaders' addresses, which is equal on all nodes that agree on them. It is 0 if no other
     * group has a leader.
     */
    uint32_t (*leaders_hash)(void *arg);
    /* Calls `fn` for each engine of another group that serves clients on this node. The engine stays open meanwhile. */
    Status (*each_engine)(void *arg, Status (*fn)(void *fn_arg, GroupId group, Engine *e), void *fn_arg);
} ClusterGroupOps;

/* Receives the rows of rdb_group. */
typedef Status GroupRows(void *arg, Ctx *cx, const CatGroup *rows, uint32_t count);

/*
 * Reads all rows of rdb_group in a transaction of its own, and passes them to `take`. They are durable once the WAL is
 * durable up to *out_gate.
 */
STATUS cluster_read_groups(Ctx *cx, Engine *e, GroupRows *take, void *arg, Lsn *out_gate);

/*
 * Fails with 0A000 unless the engine is a single server or belongs to the home group. It guards features that concern
 * the node or the whole cluster.
 */
STATUS cluster_require_home(Ctx *cx, const Engine *e, const char *feature);

struct Registry;

/* Registers the set-returning functions that report the replicas (rustdb_replicas) and their health. */
void cluster_replicas_register(struct Registry *registry);

/* Appends the Prometheus metrics of each Raft group, such as its leader, voters and replay lag. */
STATUS cluster_write_group_metrics(Ctx *cx, Engine *e, StrBuf *out);

#endif
