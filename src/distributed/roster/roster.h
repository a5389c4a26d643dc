/*
 * distributed/roster/roster.h: the cluster's metadata: its nodes, their join tokens, and its jobs.
 *
 * They lie in the private tables rdb_cluster, rdb_node, rdb_join_token, rdb_zone, rdb_vacancy and rdb_cluster_job, which all
 * databases share and no dump contains. They are small, so they are read and changed as a whole, as a Roster.
 *
 * R1  The roster is changed at the leader, in one transaction at a time (roster_transact): by the cluster manager, and
 *     for the jobs of shards by the partition manager. Asserted in `load_edit_save`.
 * R2  The roster names the cluster that it belongs to. In a restored backup or a forced cluster it is another
 *     cluster's, and counts as empty (roster_adopt). Tested by `the_roster_is_bounded_and_belongs_to_one_cluster`.
 * R3  The ids of nodes and jobs are never given twice. Asserted in `roster_insert_node`.
 */
#ifndef RDB_DISTRIBUTED_ROSTER_ROSTER_H
#define RDB_DISTRIBUTED_ROSTER_ROSTER_H

#include "session/cluster/survey.h"
#include "session/engine/engine.h"

enum {
    ROSTER_NODES_MAX = 2 * SURVEY_MEMBERS_MAX,
    ROSTER_ENDED_JOBS_MAX = 100, /* older ones are deleted */
    ROSTER_MOVES_MAX = 128,      /* that wait or run */
    /* Beside those, one runs for each node, one switchover and one rebalancing. */
    ROSTER_JOBS_MAX = ROSTER_ENDED_JOBS_MAX + ROSTER_MOVES_MAX + ROSTER_NODES_MAX + 2,
    ROSTER_DIGEST_BYTES = 32,
    JOB_DETAIL_BYTES = 160,
};

/*
 * The numbers of the three enums are stored.
 *
 *     INVITED --> JOINING --> SERVING <--> DRAINING
 *        |           |           |            |
 *        v           +-----------+------------+--> LEAVING --> (row deleted)
 *     (row deleted)
 */
typedef enum RosterState {
    ROSTER_INVITED = 1, /* its token has not been used */
    ROSTER_JOINING = 2,
    ROSTER_SERVING = 3,
    ROSTER_DRAINING = 4,
    ROSTER_LEAVING = 5,
} RosterState;

typedef enum JobKind {
    JOB_ADD = 1,
    JOB_REJOIN = 2, /* a damaged node returns under a new id */
    JOB_DRAIN = 3,
    JOB_RESUME = 4, /* ends a drain */
    JOB_REMOVE = 5,
    JOB_REPLACE = 6, /* removes a voter that has been down for cluster_replace_after */
    JOB_SWITCHOVER = 7,
    JOB_REBALANCE = 8, /* this and the next have no node */
    JOB_MOVE = 9,
} JobKind;

typedef enum JobState { JOB_RUNNING = 1, JOB_DONE = 2, JOB_FAILED = 3, JOB_CANCELLED = 4 } JobState;

const char *job_kind_name(JobKind kind); /* "add", ... */
const char *job_state_name(JobState state);

typedef struct RosterDigest {
    uint8_t bytes[ROSTER_DIGEST_BYTES];
} RosterDigest;

/* Times are microseconds since 1970. */
typedef struct RosterNode {
    uint32_t id;
    RosterState state;
    uint32_t replaces; /* the id that it had before it was damaged; 0 = none */
    char address[SURVEY_ADDRESS_BYTES];
    char zone[SURVEY_ZONE_BYTES]; /* as it last reported; "" = none */
    bool has_token, is_admitted;  /* the first node has neither */
    RosterDigest token;           /* the hash of its join token; zero for a node that rejoins */
    int64_t token_expires_us;
    RosterDigest key; /* with is_admitted: the hash of the public key that has used the token */
} RosterNode;

/* All zero for a job that has moved no shard and expects to move none. */
typedef struct JobProgress {
    uint32_t shards_done, shards_total;
    uint64_t rows;
} JobProgress;

typedef struct RosterJob {
    int64_t id;
    JobKind kind;
    uint32_t node;
    JobState state;
    int64_t started_us, ended_us;    /* ended_us is 0 while it runs */
    char detail[JOB_DETAIL_BYTES];   /* what it waits for, or how it has ended */
    uint32_t database, shard, group; /* of JOB_MOVE */
    JobProgress progress;
} RosterJob;

typedef struct Roster {
    uint8_t cluster[SURVEY_CLUSTER_BYTES]; /* zero before the first write */
    uint32_t last_node;
    int64_t last_job;
    /* Nodes that were removed while they were down, and whose groups wait for a successor; when the last one was. */
    uint32_t vacancies;
    int64_t vacant_since_us;
    uint32_t node_count, job_count;
    RosterNode nodes[ROSTER_NODES_MAX]; /* both in the order of their ids */
    RosterJob jobs[ROSTER_JOBS_MAX];
} Roster;

/* ---- in memory (roster.c) ---- */

RosterNode *roster_node(Roster *r, uint32_t id); /* NULL = none */
/* NULL if the roster is full. Pointers to nodes are invalid after this and after roster_delete_node. */
RosterNode *roster_insert_node(Roster *r, uint32_t id, const char *address, RosterState state);
void roster_delete_node(Roster *r, uint32_t id);

/* The node's running job other than a switchover; NULL = none. */
RosterJob *roster_job_of(Roster *r, uint32_t node);
RosterJob *roster_switchover(Roster *r);  /* the one that runs, or NULL */
RosterJob *roster_rebalancing(Roster *r); /* likewise */
/* Starts a job, and cancels the one that it takes the place of. Pointers to jobs are invalid afterwards. */
RosterJob *roster_start_job(Roster *r, JobKind kind, uint32_t node, int64_t now_us);
/* The same for JOB_REBALANCE and JOB_MOVE. It cancels no job; the caller enforces the limits on how many may run. */
RosterJob *roster_start_shard_job(Roster *r, JobKind kind, int64_t now_us);
/* These two take NULL. */
void roster_note(RosterJob *job, const char *fmt, ...) PRINTF_LIKE(2, 3);
void roster_end_job(RosterJob *job, JobState state, int64_t now_us, const char *fmt, ...) PRINTF_LIKE(4, 5);

/* Makes the node LEAVING. One that served and is down leaves a vacancy. */
void roster_give_up(Roster *r, RosterNode *node, const ClusterSurvey *survey, int64_t now_us);
/*
 * How many groups there should be, if `present` are active or forming. `places` counts the serving nodes and the vacancies, and
 * `up` those of the nodes that are up. So a dead node keeps its group, and a new node gets that one and founds none.
 */
uint32_t roster_groups_wanted(uint32_t present, uint32_t up, uint32_t places);

/*
 * Empties another cluster's roster (R2), adds the members that the roster lacks, such as the first node, and takes over the
 * zones that they report.
 */
void roster_adopt(Roster *r, const ClusterSurvey *survey);

/* ---- in the tables (roster_tables.c) ---- */

struct CatView;
/* Reads the newest committed rows into cx->arena. Nodes and jobs may be of different moments while the roster changes. */
STATUS roster_load(Ctx *cx, struct CatView *v, Roster **out_roster);

/*
 * Loads the roster in a transaction of its own, calls `edit`, and commits what that has changed, unless it fails. On a follower it
 * must change nothing. What `edit` has seen and written is durable when the log is up to *out_gate.
 */
typedef Status RosterEdit(void *arg, Ctx *cx, Roster *roster);
STATUS roster_transact(Ctx *cx, Engine *e, RosterEdit *edit, void *arg, Lsn *out_gate);
/* The state of one node in the roster of `cluster`, in a transaction of its own; 0 = it has no row. */
STATUS roster_state_of(Ctx *cx, Engine *e, const uint8_t cluster[SURVEY_CLUSTER_BYTES], uint32_t node,
                       RosterState *out_state);

#endif
