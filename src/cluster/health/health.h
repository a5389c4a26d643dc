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
    HEALTH_DOWN, /* silent for two */
    HEALTH_COUNT
} Health;

/* What a member of some health is good for. */
typedef struct HealthTraits {
    const char *name;  /* in rustdb_health */
    bool may_lead;     /* if no better member can */
    bool acknowledges; /* it counts for the failure tolerance */
    bool has_fault;    /* of its disk or its files */
} HealthTraits;

const HealthTraits *health_traits(Health health);
SurveyHealth health_for_survey(Health health);
/* How long replay may lag, and a disk may hang or be slow. */
int64_t health_limit_us(int64_t election_timeout_us);
/* As far as the member's own words tell. */
Health health_of_report(NodePhase phase, uint32_t flags);
/* For a node outside the member's group, which also knows RaftPeerStatus.caught_up from the group's leader. */
Health health_of_replica(NodePhase phase, uint32_t flags, bool is_caught_up);

/* ---- a group, as one of its members sees it ---- */

/* What that member knows beyond Raft's status. */
typedef struct HealthBasis {
    uint64_t self;
    int64_t election_timeout_us;
    Lsn overdue;       /* was committed health_limit_us ago */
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

void health_judge(const RaftStatus *status, const HealthBasis *basis, GroupHealth *out_group);
const MemberHealth *health_member(const GroupHealth *g, uint64_t id); /* NULL = no member */

/* ---- the lead ---- */

/* Does this member lead, and could it commit now? */
bool health_leads(const GroupHealth *g);
bool health_may_succeed(const GroupHealth *g, const MemberHealth *m);
/* The healthiest of those that may succeed, and then the one that has replayed the most; NULL = none. */
const MemberHealth *health_best_successor(const GroupHealth *g);
/* For raft_set_eligible. */
bool health_should_campaign(const GroupHealth *g);
/* Would the group do better if this member gave up the lead? */
bool health_should_yield(const GroupHealth *g);
/* The delays of the fastest majority without this member. False: the others that answer are no majority. */
bool health_majority_delays(const GroupHealth *g, DiskDelays *out_delays);

/* ---- clients ---- */

bool health_takes_readers(const GroupHealth *g, const MemberHealth *m);
/* Is a statement that runs there worth waiting for? */
bool health_computes(const MemberHealth *m);
/* Do other voters follow a leader that this member has not heard for `leaderless_us`, all in one term? */
bool health_is_left_out(const GroupHealth *g, int64_t leaderless_us);
/* Has it been without a leader for long, while the voters that it does not hear could have elected one? */
bool health_is_isolated(const GroupHealth *g, int64_t leaderless_us);
/* Could another member take the clients of this one? An election does not change the answer. */
bool health_has_other_host(const GroupHealth *g);

#endif
