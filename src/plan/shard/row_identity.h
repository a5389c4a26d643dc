/*
 * plan/shard/row_identity.h: how a query that locks rows one by one finds each row again (cut_lock.c).
 */
#ifndef RDB_PLAN_SHARD_ROW_IDENTITY_H
#define RDB_PLAN_SHARD_ROW_IDENTITY_H

#include "catalog/catalog.h"

/* Do all groups know ATTRIBUTE_SNAPSHOT_CTID and ATTRIBUTE_CLUSTER_CTID? Then the first one finds the row. */
bool lock_has_snapshot_ctid(const CatView *view);
/* Otherwise the key of this unique index does; NULL: the ctid does. */
const CatIndex *lock_identifying_index(const CatRelation *rel);

#endif
