/*
 * plan/shard/row_identity.h: how a query that locks rows one by one finds each row again (cut_lock.c).
 */
#ifndef RDB_PLAN_SHARD_ROW_IDENTITY_H
#define RDB_PLAN_SHARD_ROW_IDENTITY_H

#include "catalog/catalog.h"

/*
 * Returns whether all groups support ATTRIBUTE_SNAPSHOT_CTID and ATTRIBUTE_CLUSTER_CTID. If so, a row is found again by
 * the first of these.
 */
bool lock_has_snapshot_ctid(const CatView *view);
/*
 * Returns the unique index, on NOT NULL columns, by whose key a row of `rel` is found again when lock_has_snapshot_ctid
 * is false. Returns NULL if there is none; the plain ctid is then used.
 */
const CatIndex *lock_identifying_index(const CatRelation *rel);

#endif
