/*
 * cluster/health/health.h: the one judgement of a group's members, and what follows from it. README.md has the rules.
 *
 * All functions are pure. Their input can be out of date, so a judgement may cost time, and never correctness.
 */
#ifndef RDB_CLUSTER_HEALTH_HEALTH_H
#define RDB_CLUSTER_HEALTH_HEALTH_H

#include "cluster/node.h"
#include "raft/group.h"
#include "session/cluster/survey.h"

/* From the best to the worst. A member has the worst that applies. */
typedef enum Health {
    HEALTH_OK,
    HEALTH_SLOW_DISK,
    HEALTH_REPLAY_LAGS,
    HEALTH_RECOVERING,  /* it has no engine */
    HEALTH_CATCHING_UP, /* its log lacks old commits */
    HEALTH_LATE,        /* silent for one election timeout */
    HEALTH_CUT_OFF,     /* a follower from its leader, or a leader from its majority */
    HEALTH_CANNOT_WRITE,
    HEALTH_DAMAGED,
    HEALTH_DISK_HANGS,
    HEALTH_WAL_HANGS,
    HEALTH_DOWN, /* silent for two election timeouts */
    HEALTH_COUNT
} Health;

/* What a member of some health is good for. */
typedef struct HealthTraits {
    const char *name;  /* in rustdb_health */
    bool may_lead;     /* if no better member can */
    bool acknowledges; /* it counts for the failure tolerance */
    bool has_fault;    /* of its disk or its files */
} HealthTraits;

/* Returns the name of a state of health, and what a member in that state may do. */
const HealthTraits *health_traits(Health health);

/* Converts a state of health to the form that a ClusterSurvey holds. */
SurveyHealth health_for_survey(Health health);

/*
 * Returns how long replay may lag, and a disk may hang or be slow: the election timeout, but at least a fixed minimum.
 */
int64_t health_limit_us(int64_t election_timeout_us);

/* Returns a member's health as far as the phase and flags of its own report show it. */
Health health_of_report(NodePhase phase, uint32_t flags);

/*
 * Returns a replica's health as a node outside its group judges it: from its report, and from RaftPeerStatus.caught_up
 * as the group's leader tells it.
 */
Health health_of_replica(NodePhase phase, uint32_t flags, bool is_caught_up);

/* ---- a group, as one of its members sees it ---- */

/* What that member knows beyond Raft's status. */
typedef struct HealthBasis {
    uint64_t self;
    int64_t election_timeout_us;
    Lsn overdue;       /* the commit position of health_limit_us ago */
    uint32_t flags;    /* of its own disk and contact, also while the active format keeps them out of its report */
    DiskDelays delays; /* likewise */
    bool is_left_out;  /* in a further group: health_is_left_out holds for its node's replica of home */
} HealthBasis;

typedef struct MemberHealth {
    uint64_t id;
    bool is_voter;
    bool follows; /* in Raft: it neither leads nor campaigns */
    Health health;
    Health fitness;    /* the same without HEALTH_CUT_OFF, which holds for all during an election */
    NodeReport report; /* all zero if none has come */
} MemberHealth;

typedef struct GroupHealth {
    HealthBasis basis;
    RaftState state;
    bool has_contact; /* with its leader or, as the leader, with a majority */
    MemberHealth own; /* HEALTH_DOWN if it is no member */
    uint32_t count;
    MemberHealth at[RAFT_MEMBERS_MAX]; /* in the order of RaftStatus.at */
} GroupHealth;

/* Computes the health of every member of a group, as the member basis->self sees it. */
void health_judge(const RaftStatus *status, const HealthBasis *basis, GroupHealth *out_group);

/* Returns the member with this id, or NULL if there is none. */
const MemberHealth *health_member(const GroupHealth *g, uint64_t id);

/* ---- leadership ---- */

/* Returns whether this member is the leader and could commit now. */
bool health_leads(const GroupHealth *g);

/*
 * Returns whether `m` could become the next leader: it is another voter that follows, is not stopping and is healthy
 * enough.
 */
bool health_may_succeed(const GroupHealth *g, const MemberHealth *m);

/*
 * Returns the healthiest member for which health_may_succeed holds, or NULL. Of equals, the one that has replayed the
 * most wins.
 */
const MemberHealth *health_best_successor(const GroupHealth *g);

/*
 * Returns whether this member should stand for election, for raft_set_eligible. It should not if it is stopping, has a
 * fault or is left out, or if a healthier successor exists.
 */
bool health_should_campaign(const GroupHealth *g);

/* Returns whether this member leads, and the group would do better if it handed the leadership to a successor. */
bool health_should_yield(const GroupHealth *g);

/*
 * Computes the disk delays of the fastest majority without this member. Returns false if the other voters that answer
 * are no majority.
 */
bool health_majority_delays(const GroupHealth *g, DiskDelays *out_delays);

/* ---- clients ---- */

/* Returns whether `m` should get read-only clients: it is a healthy follower that is not stopping. */
bool health_takes_readers(const GroupHealth *g, const MemberHealth *m);

/*
 * Returns whether a statement that runs on `m` is worth waiting for: the member is up, and its disk is neither faulty
 * nor slow.
 */
bool health_computes(const MemberHealth *m);

/*
 * Returns whether other voters follow a leader while this member has heard none for several election timeouts.
 * `leaderless_us` is how long it has heard none, all in one term.
 */
bool health_is_left_out(const GroupHealth *g, int64_t leaderless_us);

/*
 * Returns whether this member has long been without a leader, while the voters that it cannot hear could have elected
 * one.
 */
bool health_is_isolated(const GroupHealth *g, int64_t leaderless_us);

/* Returns whether another member could take the clients of this one. An election does not change the answer. */
bool health_has_other_host(const GroupHealth *g);

#endif
