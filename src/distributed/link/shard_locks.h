/*
 * distributed/link/shard_locks.h: the locks that keep shards where they are while a transaction uses them.
 *
 * A statement whose keys name its shards locks those. Any other locks *all shards* of the colocation, which is one lock too. A
 * change of the map takes that lock and those of the moving shards exclusively, in all members. So a shard's owner
 * cannot change while its lock is held, and no part of the CatColocation can change while the lock of all shards is
 * held.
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

static inline LockTag shard_tag(const Session *s, uint32_t number)
{
    return lock_tag_object(s->view.database, LOCK_CLASS_SHARD, number);
}

static inline LockTag all_shards_tag(const Session *s, uint32_t colocation)
{
    return lock_tag_object(s->view.database, LOCK_CLASS_ALL_SHARDS, colocation);
}

/* A barrier is closed while somebody holds this tag in LOCK_EXCLUSIVE, between the two calls below. */
LockTag shard_barrier_tag(const LockTag *lock);
void shard_barriers_begin(Engine *e); /* counted; any thread */
void shard_barriers_end(Engine *e);

/* Locks all shards of a distributed table until the transaction ends. `rel` may be out of date afterwards. */
STATUS shards_lock_all(Session *s, const CatRelation *rel);
STATUS shards_lock_one(Session *s, const CatColocation *c, uint32_t number);
/*
 * Locks the shards that the statement uses until the transaction ends. *out_is_current false: the map has changed since the
 * statement was bound, so it must be bound again; the session's kept plans notice that by themselves.
 */
STATUS shards_lock(Session *s, const LogicalStatement *l, const ShardUse *use, bool *out_is_current);
/* The same for any shard of the statement's tables. */
STATUS shards_lock_statement(Session *s, const LogicalStatement *l, bool *out_is_current);

/* Those of the used shards that `group` owns, by the map of the statement's tables. */
ShardUse shards_in_group(const LogicalStatement *l, const ShardUse *use, GroupId group);
/*
 * True if the statement's keys name its shards, and each of those shards already had its present owner in the snapshot
 * by which the transaction reads now.
 */
STATUS shards_have_stayed(Session *s, const LogicalStatement *l, const ShardUse *use, bool *out_have_stayed);

#endif
