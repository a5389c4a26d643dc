/*
 * plan/shard/row_identity.h: how a query that locks a distributed table's rows in sorted order finds each row again
 * (cut_lock.c).
 */
#ifndef RDB_PLAN_SHARD_ROW_IDENTITY_H
#define RDB_PLAN_SHARD_ROW_IDENTITY_H

#include "catalog/catalog.h"

/* The unique index whose key it uses; NULL: it uses the ctid. */
const CatIndex *lock_identifying_index(const CatRelation *rel);

#endif
