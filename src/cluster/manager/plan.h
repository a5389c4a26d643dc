/*
 * cluster/manager/plan.h: the manager's decisions, as functions of a roster and a survey. They read no clock and wait for nothing.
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

/* Invites a node. If that address has an unused token, the new one takes its place. 42710, 54000. */
STATUS order_invite(const Situation *s, const char *address, RosterDigest token, int64_t lifetime_us, Error *err);
/* Redeems a token, as JoinRedeem describes it (cluster/join.h). 28000. */
STATUS order_admit(const Situation *s, const char *address, RosterDigest token, RosterDigest key, Error *err,
                   uint32_t *out_node);
/* Gives the damaged node `old_id` a new id, and has the old one removed. 28000, 54000. */
STATUS order_readmit(const Situation *s, const char *address, uint32_t old_id, RosterDigest key, Error *err,
                     uint32_t *out_node);
/* JOB_DRAIN, JOB_RESUME, JOB_REMOVE or JOB_SWITCHOVER. 42704 for an unknown node; 55000 and 55006 with the reason. */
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
 * Ends the jobs that have reached their goal or cannot, starts those that are due, notes what the others wait for, and returns the
 * next step. The step may be taken once the changed roster is committed.
 */
Step plan_next(const Situation *s);

/* ---- what both ask (plan.c) ---- */

/* Is the member in the roster, and neither drained nor on its way out? */
bool plan_is_staying(const Situation *s, const SurveyMember *member);
/* Does it stay, answer, have an open engine and room on its disk? */
bool plan_is_fit(const Situation *s, const SurveyMember *member);

#endif
