/*
 * distributed/roster/roster.h: the cluster's metadata: its nodes, their join tokens, and its jobs.
 *
 * They lie in the private tables rdb_cluster, rdb_node, rdb_join_token, rdb_zone, rdb_vacancy and rdb_cluster_job,
 * which all databases share and no dump contains. They are small, so they are read and changed as a whole, as a Roster.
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
    JOB_REBALANCE = 8, /* this and the following have no node */
    JOB_MOVE = 9,
    JOB_MOVE_DATABASE = 10,
} JobKind;

typedef enum JobState { JOB_RUNNING = 1, JOB_DONE = 2, JOB_FAILED = 3, JOB_CANCELLED = 4 } JobState;

/* Returns the name of a kind of job, such as "add", or "unknown". */
const char *job_kind_name(JobKind kind);

/* Returns the name of a job's state, such as "running", or "unknown". */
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
    uint32_t database, shard, group; /* of JOB_MOVE; a JOB_MOVE_DATABASE has no shard */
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

/* Returns the node with this id, or NULL. */
RosterNode *roster_node(Roster *r, uint32_t id);

/*
 * Adds a node with an id that the roster lacks, and returns it, or NULL if the roster is full. Earlier pointers to
 * nodes become invalid.
 */
RosterNode *roster_insert_node(Roster *r, uint32_t id, const char *address, RosterState state);

/* Removes a node, which must exist and have no running job. Pointers to nodes become invalid. */
void roster_delete_node(Roster *r, uint32_t id);

/* Returns the node's running job other than a switchover, or NULL. */
RosterJob *roster_job_of(Roster *r, uint32_t node);

/* Returns the running switchover job, or NULL. */
RosterJob *roster_switchover(Roster *r);

/* Returns the running rebalancing job, or NULL. */
RosterJob *roster_rebalancing(Roster *r);
/* Starts a job, and cancels the one that it takes the place of. Pointers to jobs are invalid afterwards. */
RosterJob *roster_start_job(Roster *r, JobKind kind, uint32_t node, int64_t now_us);

/*
 * Starts a job that has no node, and returns it. It cancels no job; the caller enforces the limits on how many
 * may run. Earlier pointers to jobs become invalid.
 */
RosterJob *roster_start_shard_job(Roster *r, JobKind kind, int64_t now_us);

/* Returns how many moves of shards and databases wait or run. */
uint32_t roster_moves_waiting(const Roster *r);

/* Sets the job's detail text. `job` may be NULL. */
void roster_note(RosterJob *job, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Ends a running job with this state and detail text. `job` may be NULL. */
void roster_end_job(RosterJob *job, JobState state, int64_t now_us, const char *fmt, ...) PRINTF_LIKE(4, 5);

/* Makes the node LEAVING. One that served and is down leaves a vacancy. */
void roster_give_up(Roster *r, RosterNode *node, const ClusterSurvey *survey, int64_t now_us);

/*
 * Returns how many groups there should be, if `present` are active or forming. `places` counts the serving nodes and
 * the vacancies, and `up` those of the nodes that are up. So a dead node keeps its group, and a new node gets that one
 * and founds none.
 */
uint32_t roster_groups_wanted(uint32_t present, uint32_t up, uint32_t places);

/*
 * Empties another cluster's roster (R2), adds the members that the roster lacks, such as the first node, and takes over
 * the zones that they report.
 */
void roster_adopt(Roster *r, const ClusterSurvey *survey);

/* ---- in the tables (roster_tables.c) ---- */

struct CatView;
/*
 * Reads the newest committed rows into cx->arena. Nodes and jobs may be of different moments while the roster changes.
 */
STATUS roster_load(Ctx *cx, struct CatView *v, Roster **out_roster);

/* The callback of roster_transact. On a follower it must change nothing. */
typedef Status RosterEdit(void *arg, Ctx *cx, Roster *roster);

/*
 * Loads the roster in a transaction of its own, calls `edit`, and commits its changes unless it fails. What `edit` has
 * seen and written is durable when the log is durable up to *out_gate.
 */
STATUS roster_transact(Ctx *cx, Engine *e, RosterEdit *edit, void *arg, Lsn *out_gate);

/*
 * Reads the state of one node in the roster of `cluster`, in a transaction of its own. It is 0 if the node has no row.
 */
STATUS roster_state_of(Ctx *cx, Engine *e, const uint8_t cluster[SURVEY_CLUSTER_BYTES], uint32_t node,
                       RosterState *out_state);

#endif
