/*
 * distributed/move/place.h: changes of the shard map and of the groups, in the session's transaction.
 */
#ifndef RDB_DISTRIBUTED_MOVE_PLACE_H
#define RDB_DISTRIBUTED_MOVE_PLACE_H

#include "catalog/shard/placement.h"
#include "distributed/remote.h"

/*
 * Replaces a colocation in the own group and in `groups`. Each takes ACCESS EXCLUSIVE on its tables, and waits for
 * that. The caller holds catalog_lock_colocation.
 */
STATUS place_colocation(Session *s, const GroupList *groups, const CatColocation *colocation);
/*
 * Inserts or replaces a row of rdb_group in the own group and in `groups`. The caller holds catalog_lock_members
 * exclusively.
 */
STATUS place_group(Session *s, const GroupList *groups, const CatGroup *group);

/* Applies a change of a colocation or a group that another group has sent. It handles CALL_PLACE. */
CallHandler place_serve;

#endif
