/*
 * catalog/many_tables.h: using many tables again, such as the partitions of one, without a look at each.
 */
#ifndef RDB_CATALOG_MANY_TABLES_H
#define RDB_CATALOG_MANY_TABLES_H

#include "catalog/catalog.h"
#include "lock/lock_set.h"

/* lock_set_try for the view's transaction. */
STATUS catalog_try_lock_set(Ctx *cx, CatView *v, LockSet *tables);

/* The lock that catalog_open_oid takes. */
STATUS catalog_lock_oid(Ctx *cx, CatView *v, Oid oid, LockMode mode);
/* The same if it is free. Otherwise ST_WOULD_BLOCK, with no error recorded. */
STATUS catalog_try_lock_oid(Ctx *cx, CatView *v, Oid oid, LockMode mode);

/*
 * Would catalog_relation find `held` itself in the cache? If so, this has its effects on the view and the transaction. It takes no
 * reference, and so writes nothing that sessions share.
 */
bool catalog_is_cached(CatView *v, const CatRelation *held);
/* Would catalog_relation give the same version? It may not, although nothing has changed, if the cache has lost it. */
STATUS catalog_is_current(Ctx *cx, CatView *v, const CatRelation *held, bool *out_is);

/*
 * While this number stays the same, no definition that the view sees has changed. A change that was made under a lock shows in it
 * before that lock is free. 0: that cannot be said now, since a change is being committed, or the transaction has made one.
 */
uint64_t catalog_generation(const CatView *v);

#endif
