/*
 * catalog/many_tables.h: cheap locking and revalidation of many tables at once, such as the partitions of one table.
 */
#ifndef RDB_CATALOG_MANY_TABLES_H
#define RDB_CATALOG_MANY_TABLES_H

#include "catalog/catalog.h"
#include "lock/lock_set.h"

/*
 * Tries to lock all tables of the set for the view's transaction, by lock_set_try. Returns ST_WOULD_BLOCK without
 * trying while a barrier is installed (shard/barrier.h) or recovery has transactions left to roll back.
 */
STATUS catalog_try_lock_set(Ctx *cx, CatView *v, LockSet *tables);

/* Locks a relation as catalog_open_oid does, waiting if necessary, but does not open it. */
STATUS catalog_lock_oid(Ctx *cx, CatView *v, Oid oid, LockMode mode);
/* Locks a relation if that needs no wait. Otherwise returns ST_WOULD_BLOCK, with no error recorded. */
STATUS catalog_try_lock_oid(Ctx *cx, CatView *v, Oid oid, LockMode mode);

/*
 * Returns whether catalog_relation would find `held` itself in the cache. If so, the call has the effects of
 * catalog_relation on the view and the transaction. It takes no reference, and so writes nothing that sessions share.
 */
bool catalog_is_cached(CatView *v, const CatRelation *held);
/*
 * Sets *out_is to whether catalog_relation would return the same version as `held`. The answer can be false although
 * nothing has changed, if the cache has evicted the relation.
 */
STATUS catalog_is_current(Ctx *cx, CatView *v, const CatRelation *held, bool *out_is);

/*
 * Returns a number that stays the same only while no definition that the view sees changes. A change made under a lock
 * shows in the number before that lock is released. Returns 0, for unknown, while a change is being committed or if
 * this transaction has made one.
 */
uint64_t catalog_generation(const CatView *v);

#endif
