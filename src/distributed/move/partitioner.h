/*
 * distributed/move/partitioner.h: the partition manager, a thread at the leader of home. It makes and retires groups,
 * and moves shards.
 *
 * All functions may be called for any engine, from any thread but for start and stop.
 */
#ifndef RDB_DISTRIBUTED_MOVE_PARTITIONER_H
#define RDB_DISTRIBUTED_MOVE_PARTITIONER_H

#include "distributed/move/rows.h"

/*
 * Creates the partition manager, without its thread, before the first session. Does nothing unless the engine is
 * home's, and has links and threads.
 */
STATUS partitioner_new(Engine *e, Error *err);

/* Starts the partition manager's thread. Call it when the engine begins to take writes. */
STATUS partitioner_start(Engine *e, Error *err);
/* Interrupts a move, and waits for the thread. A second call does nothing. */
void partitioner_stop(Engine *e);

/* Frees the partition manager, if the engine has one. Its thread must have stopped. */
void partitioner_free(Engine *e);

/* Wakes the partition manager, because work may be due. */
void partitioner_wake(Engine *e);
/* Ends the partition manager's session if it is in this database, to which a statement needs exclusive access. */
void partitioner_leave(Engine *e, Oid database);

/* Returns whether the manager's last pass found work to give to a new node: distributed tables, or databases to spread. */
bool partitioner_has_shards(Engine *e);

/* Returns whether, as of the manager's last pass, a group other than the home group owns a database or may get one. */
bool partitioner_has_placed_databases(Engine *e);

/* What the partition manager has done since it started. */
typedef struct PartitionerTotals {
    uint64_t n_moved; /* shards and databases */
    uint64_t n_failures;
} PartitionerTotals;

/* Returns those totals. The engine has a partition manager. */
PartitionerTotals partitioner_totals(Engine *e);

/* The move that is under way. */
typedef struct ShardMove {
    Oid database;         /* 0 = none */
    uint32_t first_shard; /* of the colocation */
    ShardSet shards;
    GroupId to;
} ShardMove;

/* Returns the move that is under way. Its `database` is 0 if there is none. */
ShardMove partitioner_move(Engine *e);

/*
 * Starts a rebalancing job, unless one runs already, and returns the job's id. This is a transaction of its own at the
 * leader of home, and is durable on return.
 */
STATUS partitioner_order_rebalance(Ctx *cx, Engine *e, int64_t *out_job);

/*
 * Starts a job that moves a shard to `group`, and returns its id. This is a transaction of its own at the leader of
 * home, and is durable on return. Fails with 53400 if too many moves wait.
 */
STATUS partitioner_order_move(Ctx *cx, Engine *e, Oid database, uint32_t shard, GroupId group, int64_t *out_job);

/* Defined in distributed/roster/roster.h. */
struct Roster;

typedef enum WorkDue { DUE_NOTHING, DUE_ELSEWHERE, DUE_IN_DATABASE } WorkDue;

/*
 * Finds whether work is due that may have no job: a change of the groups, strays or a hidden copy to delete, or a database
 * to convert. DUE_IN_DATABASE says that `database` is such a one. It reads the catalogs, so it works on a follower too.
 * Uses cx->arena.
 */
STATUS partitioner_find_due(Ctx *cx, Engine *e, const struct Roster *roster, Oid database, WorkDue *out_due);

/* Appends the partition manager's metrics, if the engine has one. */
void partitioner_write_metrics(Engine *e, StrBuf *out);

#endif
