/*
 * cluster/manager/manager_int.h: a manager from inside. Private to this folder.
 */
#ifndef RDB_CLUSTER_MANAGER_MANAGER_INT_H
#define RDB_CLUSTER_MANAGER_MANAGER_INT_H

#include "cluster/groups/groups.h"
#include "cluster/join.h"
#include "cluster/manager/config.h"
#include "cluster/manager/manager.h"
#include "cluster/manager/plan.h"
#include "os/thread.h"
#include "raft/group.h"
#include "distributed/roster/manager_ops.h"

enum {
    MANAGER_TICK_US = 100 * 1000,
    COMMIT_MARKS = 1024, /* one for each tick with commits; an older commit counts as old as the oldest mark */
};

typedef struct CommitMark {
    Lsn committed;
    int64_t seen_us; /* monotonic */
} CommitMark;

/* When a member that Raft does not hear has answered at its port; monotonic. */
typedef struct Probe {
    uint32_t node;
    int64_t tried_us, answered_us;
} Probe;

struct Manager {
    ClusterNode *node;
    RaftGroup *group;
    Peers *peers;
    Groups *groups; /* may be NULL */
    Budget *budget;
    Log *log;
    Engine *_Atomic engine; /* NULL before manager_start */
    JoinService *joins;
    OsThread *thread;
    ManagerConfig config;

    _Atomic uint32_t interrupts; /* of the thread */
    _Atomic uint32_t wake_count; /* the thread parks on it */
    _Atomic uint32_t is_editing; /* a lock with an interruptible wait: one roster_transact at a time */
    Lsn gate;                    /* guarded by `is_editing`: the end of the last change of the roster */
    _Atomic bool is_draining;
    _Atomic int64_t ordered_us; /* monotonic: when the last order was committed */

    /* The thread's own. */
    Probe probes[SURVEY_MEMBERS_MAX];
    int64_t hand_over_retry_us; /* a drained leader does not try again before */
    Lsn looked_at;              /* a follower has read its own state as of this LSN */
    Status last_failure;        /* is logged once */

    Mutex marks_mutex;      /* guards the three below */
    ClusterRequest orderer; /* the client request that ordered the last job */
    uint64_t mark_count;    /* mark i lies at i % COMMIT_MARKS */
    CommitMark marks[COMMIT_MARKS];
};

/* ---- survey.c ---- */

void manager_survey(Manager *m, ClusterSurvey *out_survey);
/* Notes how far the log is committed now, which turns a member's lag into a time. Once a tick. */
void manager_mark_commits(Manager *m);
/*
 * A node that receives a base copy runs no Raft, so Raft never hears from it. The manager's thread therefore tries the
 * port of each member that could soon be given up as dead, and manager_apply_probes counts an answer as having heard
 * from that member.
 */
void manager_probe(Ctx *cx, Manager *m);
void manager_apply_probes(const Manager *m, ClusterSurvey *io_survey);

/* ---- requests.c ---- */

/* A lock whose wait heeds interrupts. */
STATUS manager_lock(Ctx *cx, _Atomic uint32_t *is_locked);
void manager_unlock(_Atomic uint32_t *is_locked);

/*
 * Calls `decide` with the leader's situation, and commits what it changes in the roster. On return the cluster has committed all
 * that it has seen and changed. Fails with 25006 on a follower. `decide` may change the survey's copy.
 */
typedef Status ManagerDecision(void *arg, const Situation *s, ClusterSurvey *survey, Error *err);
STATUS manager_decide(Ctx *cx, Manager *m, ManagerDecision *decide, void *arg);

extern const ClusterManagerOps manager_ops;
JoinRedeem manager_redeem;

/* ---- keys.c ---- */

void manager_keys_start(Manager *m);
void manager_keys_stop(Manager *m); /* before the engine closes, whose settings name the master keys */
void manager_keys_done(Manager *m); /* after it has closed */

/* ---- manager.c ---- */

void manager_wake(Manager *m);
/* Is the engine promoted, and does Raft lead? */
bool manager_leads(Manager *m);

#endif
