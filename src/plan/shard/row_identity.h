/*
 * plan/shard/row_identity.h: by what a query that locks a distributed table's rows in an order finds each of them again (cut_lock.c).
 */
#ifndef RDB_PLAN_SHARD_ROW_IDENTITY_H
#define RDB_PLAN_SHARD_ROW_IDENTITY_H

#include "catalog/catalog.h"

/* The unique index whose key it uses; NULL: it uses the ctid. */
const CatIndex *lock_identifying_index(const CatRelation *rel);

#endif
