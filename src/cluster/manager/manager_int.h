/*
 * cluster/manager/manager_int.h: the internals of the cluster manager. Private to this folder.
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

/*
 * Takes a snapshot of the cluster as this node sees it: the leader, the term, counters, and each member's state and
 * health.
 */
void manager_survey(Manager *m, ClusterSurvey *out_survey);

/* Records how far the log is committed now, so that a member's lag can be given as a time. It is called once a tick. */
void manager_mark_commits(Manager *m);

/*
 * Tries the port of each silent member that could soon be given up as dead, and records whether it answers. A node that
 * receives a base copy runs no Raft, so Raft never hears from it.
 */
void manager_probe(Ctx *cx, Manager *m);

/*
 * Corrects each member's silent_us by the probes. An answer counts as having heard from the member, and only the time
 * up to the last probe counts as silence.
 */
void manager_apply_probes(const Manager *m, ClusterSurvey *io_survey);

/* ---- requests.c ---- */

/* Acquires a simple lock. The wait can be interrupted through `cx`. */
STATUS manager_lock(Ctx *cx, _Atomic uint32_t *is_locked);

/* Releases a lock that manager_lock has acquired. */
void manager_unlock(_Atomic uint32_t *is_locked);

/* The callback of manager_decide. It may change the roster, and its copy of the survey. */
typedef Status ManagerDecision(void *arg, const Situation *s, ClusterSurvey *survey, Error *err);

/*
 * Calls `decide` with the leader's situation, and commits what it changes in the roster. On return the cluster has
 * committed all that `decide` has seen and changed. Fails with 25006 on a follower.
 */
STATUS manager_decide(Ctx *cx, Manager *m, ManagerDecision *decide, void *arg);

extern const ClusterManagerOps manager_ops;

/* Decides on a join request, as JoinRedeem describes (cluster/join.h). Its argument is the Manager. */
JoinRedeem manager_redeem;

/* ---- keys.c ---- */

/* Makes the keyring consult all other nodes as its witness, and starts to answer their requests about keys. */
void manager_keys_start(Manager *m);

/* Stops answering requests about keys. Call it before the engine closes, whose settings name the master keys. */
void manager_keys_stop(Manager *m);

/* Removes the keyring's witness. Call it after the engine has closed. */
void manager_keys_done(Manager *m);

/* ---- manager.c ---- */

/* Wakes the manager's thread. */
void manager_wake(Manager *m);

/* Returns whether the engine is promoted and this node is the Raft leader. */
bool manager_leads(Manager *m);

#endif
