/*
 * cluster/manager/plan.h: the manager's decisions, as functions of a roster and a survey. They read no clock and wait
 * for nothing.
 *
 * All of them take the leader's survey, and a roster that has been through roster_adopt.
 */
#ifndef RDB_CLUSTER_MANAGER_PLAN_H
#define RDB_CLUSTER_MANAGER_PLAN_H

#include "cluster/groups/layout.h"
#include "distributed/roster/roster.h"

typedef struct Situation {
    Roster *roster;
    const ClusterSurvey *survey;
    int64_t now_us;         /* since 1970 */
    const NodeHolds *holds; /* what further groups still need of nodes that go; may be NULL */
    bool has_shards;        /* the partition manager ends the job of a node that has joined */
} Situation;

/* ---- orders (orders.c): after a failure the roster is to be thrown away ---- */

/*
 * Adds an invited node with a join token to the roster. If that address has an unused token, the new one replaces it.
 * Fails with 42710 if a member has the address, and with 54000 if there are too many nodes.
 */
STATUS order_invite(const Situation *s, const char *address, RosterDigest token, int64_t lifetime_us, Error *err);

/*
 * Redeems a join token and returns the new node's id, as JoinRedeem describes (cluster/join.h). Fails with 28000 if the
 * token is unknown, used, expired or for another address.
 */
STATUS order_admit(const Situation *s, const char *address, RosterDigest token, RosterDigest key, Error *err,
                   uint32_t *out_node);

/*
 * Gives the damaged node `old_id` a new id, and has the old one removed. Fails with 28000 if that node has been removed
 * or has another address, and with 54000 if there are too many nodes.
 */
STATUS order_readmit(const Situation *s, const char *address, uint32_t old_id, RosterDigest key, Error *err,
                     uint32_t *out_node);

/*
 * Starts a JOB_DRAIN, JOB_RESUME, JOB_REMOVE or JOB_SWITCHOVER for node `id`. If that job runs already, *out_job is the
 * running one. Fails with 42704 for an unknown node, and with 55000 or 55006 and the reason if the job is not possible
 * now.
 */
STATUS order_job(const Situation *s, JobKind kind, uint32_t id, Error *err, int64_t *out_job);

/* ---- the next step (plan.c) ---- */

typedef enum StepKind { STEP_NONE, STEP_ADD, STEP_PROMOTE, STEP_DEMOTE, STEP_REMOVE, STEP_HAND_OVER } StepKind;

typedef struct Step {
    StepKind kind;
    uint32_t node;
    char address[SURVEY_ADDRESS_BYTES];
    int64_t switchover; /* the job that a STEP_HAND_OVER serves; 0 = the leader is drained or removed */
} Step;

/*
 * Ends the jobs that have reached their goal or cannot, starts those that are due, notes what the others wait for, and
 * returns the next step. The step may be taken once the changed roster is committed.
 */
Step plan_next(const Situation *s);

/* ---- what both ask (plan.c) ---- */

/* Returns whether the member is in the roster, and neither drained nor leaving. */
bool plan_is_staying(const Situation *s, const SurveyMember *member);

/* Returns whether the member stays, is up, and has an open engine and room on its disk. */
bool plan_is_fit(const Situation *s, const SurveyMember *member);

#endif
