/*
 * lock/lock_set.h: locking many tables in one weak mode at the cost of one, as a statement does with the partitions of a table.
 */
#ifndef RDB_LOCK_SET_H
#define RDB_LOCK_SET_H

#include "lock/lock.h"

typedef struct LockSet LockSet;

/* The tables of one database, and ACCESS SHARE, ROW SHARE or ROW EXCLUSIVE. Immutable. NULL: out of memory. */
LockSet *lock_set_new(LockManager *mgr, uint64_t database, const uint32_t *tables, uint32_t n, LockMode mode);
/* A transaction that holds the set keeps it until it releases its locks. NULL is allowed. */
void lock_set_free(LockSet *set);

/*
 * Locks all tables of the set for the transaction, or none. It never waits. ST_WOULD_BLOCK, with no error recorded: the caller has to
 * lock them one by one. ST_OUT_OF_MEMORY.
 */
STATUS lock_set_try(Ctx *cx, LockOwner *owner, LockSet *set);

#endif
