/*
 * distributed/link/shard_locks.h: the locks that keep shards where they are while a transaction uses them.
 *
 * A statement whose keys name its shards locks those. Any other locks *all shards* of the colocation, which is one lock
 * too. A change of the map takes that lock and those of the moving shards exclusively, in all members. So a shard's
 * owner cannot change while its lock is held, and no part of the CatColocation can change while the lock of all shards
 * is held.
 *
 * Transactions take these locks in any order, so a move that wants several of them exclusively would soon deadlock with
 * a transaction. Therefore each lock has a *barrier*. While the barrier is closed, a transaction waits before it takes
 * the lock, unless it holds another lock of the colocation whose barrier is closed. Barriers only make the locks easy
 * to get; correctness does not depend on them.
 */
#ifndef RDB_DISTRIBUTED_LINK_SHARD_LOCKS_H
#define RDB_DISTRIBUTED_LINK_SHARD_LOCKS_H

#include "catalog/shard/shard_use.h"
#include "session/core.h"

/* In pg_locks these are object locks. The object is the number of a shard, or the id of a colocation. */
enum { LOCK_CLASS_SHARD = 16030, LOCK_CLASS_ALL_SHARDS, LOCK_CLASS_SHARD_BARRIER, LOCK_CLASS_ALL_SHARDS_BARRIER };

/* Returns the lock tag of one shard in the session's database. */
static inline LockTag shard_tag(const Session *s, uint32_t number)
{
    return lock_tag_object(s->view.database, LOCK_CLASS_SHARD, number);
}

/* Returns the lock tag that stands for all shards of a colocation in the session's database. */
static inline LockTag all_shards_tag(const Session *s, uint32_t colocation)
{
    return lock_tag_object(s->view.database, LOCK_CLASS_ALL_SHARDS, colocation);
}

/*
 * Returns the tag of the barrier of a lock of one shard or of all shards. The barrier is closed while somebody holds
 * this tag in LOCK_EXCLUSIVE, which is allowed only between the two calls below.
 */
LockTag shard_barrier_tag(const LockTag *lock);

/*
 * Announces that a move may close barriers, so that transactions begin to check them. Calls are counted, and any thread
 * may make them.
 */
void shard_barriers_begin(Engine *e);

/* Withdraws one shard_barriers_begin. */
void shard_barriers_end(Engine *e);

/*
 * Locks all shards of a distributed table against moves until the transaction ends. `rel` may be out of date
 * afterwards.
 */
STATUS shards_lock_all(Session *s, const CatRelation *rel);

/* Locks shard `number` of colocation `c` against moves until the transaction ends. */
STATUS shards_lock_one(Session *s, const CatColocation *c, uint32_t number);

/*
 * Locks the shards in `use`, or all shards of the statement's tables if `use` is not keyed, until the transaction ends.
 * *out_is_current is false if the shard map has changed since the statement was bound. The statement must then be bound
 * again; the session's cached plans notice that by themselves.
 */
STATUS shards_lock(Session *s, const LogicalStatement *l, const ShardUse *use, bool *out_is_current);

/*
 * Locks all shards of the statement's distributed tables until the transaction ends. *out_is_current is as for
 * shards_lock.
 */
STATUS shards_lock_statement(Session *s, const LogicalStatement *l, bool *out_is_current);

/* Returns those shards of `use` that `group` owns, according to the shard map of the statement's tables. */
ShardUse shards_in_group(const LogicalStatement *l, const ShardUse *use, GroupId group);

/*
 * Sets *out_have_stayed if the statement's keys name its shards, and each of those shards already had its present owner
 * in the snapshot by which the transaction reads now.
 */
STATUS shards_have_stayed(Session *s, const LogicalStatement *l, const ShardUse *use, bool *out_have_stayed);

#endif
