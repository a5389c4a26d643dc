/*
 * distributed/move/partitioner.h: the partition manager, a thread at the leader of home. It makes and retires groups, and moves shards.
 *
 * All functions may be called for any engine, from any thread but for start and stop.
 */
#ifndef RDB_DISTRIBUTED_MOVE_PARTITIONER_H
#define RDB_DISTRIBUTED_MOVE_PARTITIONER_H

#include "distributed/move/rows.h"

/* Before the first session. Does nothing unless the engine is of home, and has links and threads. */
STATUS partitioner_new(Engine *e, Error *err);
/* When the engine takes writes. */
STATUS partitioner_start(Engine *e, Error *err);
/* Interrupts a move, and waits for the thread. A second call does nothing. */
void partitioner_stop(Engine *e);
void partitioner_free(Engine *e);

/* Something may be due. */
void partitioner_wake(Engine *e);
/* Ends the partition manager's session if it is in this database, to which a statement needs exclusive access. */
void partitioner_leave(Engine *e, Oid database);
/* Did any database have a distributed table when the partition manager last looked? */
bool partitioner_has_shards(Engine *e);

/* The move that is under way. */
typedef struct ShardMove {
    Oid database;         /* 0 = none */
    uint32_t first_shard; /* of the colocation */
    ShardSet shards;
    GroupId to;
} ShardMove;
ShardMove partitioner_move(Engine *e);

/*
 * The two orders. Each is a transaction of its own at the leader of home, and is durable on return. A rebalancing that runs already is
 * not started again. 53400 if too many moves wait.
 */
STATUS partitioner_order_rebalance(Ctx *cx, Engine *e, int64_t *out_job);
STATUS partitioner_order_move(Ctx *cx, Engine *e, Oid database, uint32_t shard, GroupId group, int64_t *out_job);
/* Is work due that may have no job yet? It asks the catalogs, so also on a follower. Uses cx->arena. */
struct Roster;
STATUS partitioner_is_due(Ctx *cx, Engine *e, const struct Roster *roster, bool *out_is_due);

void partitioner_write_metrics(Engine *e, StrBuf *out);

#endif
