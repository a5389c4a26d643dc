/*
 * distributed/move/partitioner_int.h: the internals of the partition manager. Private.
 */
#ifndef RDB_DISTRIBUTED_MOVE_PARTITIONER_INT_H
#define RDB_DISTRIBUTED_MOVE_PARTITIONER_INT_H

#include "distributed/balancer/balancer.h"
#include "distributed/move/move_int.h"
#include "distributed/move/partitioner.h"
#include "distributed/move/policy.h"

typedef struct PartitionCounts {
    uint32_t groups, shards_left; /* now */
    uint64_t shards, rows, failures;
    int64_t held_us, longest_hold_us; /* for which transactions had to wait at the tables */
    uint64_t databases;               /* that have moved */
    int64_t database_held_us, longest_database_hold_us;
    int64_t stalled_since_us; /* monotonic; 0 = it makes progress, or has nothing to do */
} PartitionCounts;

/* How far the present round of conversions has come. */
typedef struct Conversions {
    Oid last_database; /* 0 = the round has not begun */
    bool has_failed;
    int64_t patience_us, rests_until_us;
} Conversions;

/* `mutex` (RANK_LEAF) guards the fields from `pid` to `counts`. Those behind them are the thread's. */
typedef struct Partitioner {
    Engine *engine;
    OsThread *thread;
    _Atomic uint32_t intr, wakes;
    _Atomic bool has_shards, has_placed_databases;
    _Atomic int64_t claimed_job; /* whose database is about to change its owner; 0 = none */

    Mutex mutex;
    int32_t pid; /* of its session; 0 = none */
    Oid database;
    ShardMove move;
    PartitionCounts counts;

    Ctx cx; /* for what needs no session; its arena ends with each pass */
    Error error;
    Arena arena;
    uint64_t definitions; /* Engine.definitions when a pass last found nothing to do; likewise `n_nodes` */
    uint32_t n_nodes;
    bool is_spreading;
    Conversions conversions;
    Balancer balancer;
    bool is_rebalancing;   /* the task is one of the rebalancing */
    uint32_t shards_max;   /* of one move */
    uint32_t shards_left;  /* of the rebalancing, with those of the task */
    uint32_t shards_moved; /* since the last report, */
    uint64_t rows_copied;  /* likewise */
    int64_t reported_us;
    int64_t database_job;         /* of the task, if that concerns a database; otherwise 0 */
    bool is_cancelled;            /* that job has ended, as of the last report */
    int64_t last_database_job;    /* for which a move was tried last, */
    uint32_t n_database_failures; /* and how often that has failed for a lasting reason */
} Partitioner;

/* ---- partitioner.c ---- */

/* The callback of partitioner_in_session. */
typedef Status PartitionWork(Partitioner *p, Session *s, const PartitionTask *task);

/* Runs `work` in a new superuser's session in the database (0 means any), and copies its error to p->error. */
STATUS partitioner_in_session(Partitioner *p, Oid database, PartitionWork *work, const PartitionTask *task);
/* Writes what has been done into the server's log and the audit log. */
void partitioner_record(Partitioner *p, const char *object, const char *fmt, ...) PRINTF_LIKE(3, 4);

/* Records whether the partition manager is stalled, for the metric of how long it has had to wait. */
void partitioner_set_stalled(Partitioner *p, bool is_stalled);

/* Sleeps for `pause_us`. Fails if `cx` is interrupted. */
STATUS partitioner_pause(Ctx *cx, int64_t pause_us);

/* ---- move.c, members.c ---- */

/* Carries out a TASK_MOVE, which moves shards to another group, or a TASK_TIDY, which deletes strays. */
PartitionWork partitioner_move_shards;

/* Carries out a TASK_PUT, TASK_SEED or TASK_RETIRE. *out_waits is true if the group cannot be seeded yet. */
STATUS partitioner_change_group(Partitioner *p, const PartitionTask *task, const Roster *roster, bool *out_waits);

/* ---- conversions.c ---- */

/* Returns the TASK_CONVERT whose turn it is, or TASK_NONE if there is none or the other tasks go first. */
PartitionTask conversions_next(Partitioner *p, const ShardLayout *layout);

/* Carries out a TASK_CONVERT. It fails only if the manager is being stopped. */
STATUS conversions_run(Partitioner *p, const PartitionTask *task);

/* ---- jobs.c ---- */

/*
 * Runs roster_transact with a roster that has been adopted. `edit` may be NULL. So may `out_roster`, which otherwise gets
 * a copy of the result in cx->arena.
 */
STATUS jobs_edit(Ctx *cx, Engine *e, RosterEdit *edit, void *arg, Roster **out_roster, Lsn *out_gate);

/* Reads the current roster into p->arena. */
STATUS jobs_read(Partitioner *p, Roster **out_roster);

/* Returns whether the roster has a running rebalancing or move, or a node's job that waits for shards. */
bool jobs_need_partitioner(const Roster *roster);

/*
 * Starts the rebalancing that is due, and ends the jobs that have reached their goal or cannot reach it. *io_roster
 * must have been read before the layout, and is brought up to date.
 */
STATUS jobs_settle(Partitioner *p, const ShardLayout *layout, const ShardNodes *nodes, Roster **io_roster);

/*
 * Writes into the running jobs what the manager does or waits for, and adds the progress since the last report.
 * Failures are ignored.
 */
void jobs_report(Partitioner *p, const char *fmt, ...) PRINTF_LIKE(2, 3);

#endif
