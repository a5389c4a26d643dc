/*
 * session/cluster/group_ops.h: what the views and metrics ask about further Raft groups, through EngineCluster.groups.
 * Nothing waits.
 */
#ifndef RDB_SESSION_CLUSTER_GROUP_OPS_H
#define RDB_SESSION_CLUSTER_GROUP_OPS_H

#include "catalog/shard/groups.h"
#include "session/cluster/survey.h"
#include "session/engine/engine.h"

/* As its node has told last. */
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
    void (*survey)(void *arg, GroupId group, GroupSurvey *out_survey);
    /* Has a replica of a further group on this node yet to reach this data key of home, or to rewrite its pages? */
    bool (*is_converting)(void *arg, uint32_t key_id);
    /* Does the leader of some group still have an earlier active format than its program? */
    bool (*is_upgrading)(void *arg);
    /* Appends the HOST:PORT for clients of the node that leads the group, which may be home. False: none is known. */
    bool (*leader_address)(void *arg, GroupId group, StrBuf *out);
    /* A hash of those addresses, which is the same on all nodes that agree on them; 0 = no further group has a leader. */
    uint32_t (*leaders_hash)(void *arg);
} ClusterGroupOps;

/* Hands all rows of rdb_group to `take`, in a transaction of its own. They are durable when the log is up to *out_gate. */
typedef Status GroupRows(void *arg, Ctx *cx, const CatGroup *rows, uint32_t count);
STATUS cluster_read_groups(Ctx *cx, Engine *e, GroupRows *take, void *arg, Lsn *out_gate);

/* 0A000 in an engine of a node's further group, for what concerns the node or the whole cluster. */
STATUS cluster_require_home(Ctx *cx, const Engine *e, const char *feature);

struct Registry;
void cluster_replicas_register(struct Registry *registry); /* the rows of rustdb_replicas */
STATUS cluster_write_group_metrics(Ctx *cx, Engine *e, StrBuf *out);

#endif
