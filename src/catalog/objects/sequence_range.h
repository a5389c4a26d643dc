/*
 * catalog/objects/sequence_range.h: ranges of a sequence's numbers, for another Raft group of the cluster.
 */
#ifndef RDB_CATALOG_SEQUENCE_RANGE_H
#define RDB_CATALOG_SEQUENCE_RANGE_H

#include "catalog/catalog.h"

/*
 * Reserves up to *io_count consecutive numbers of a sequence, as catalog_sequence_next reserves one. Returns the first,
 * and the count in *io_count. It gives at least one, never goes beyond the sequence's bound, and near the bound gives
 * only a small part of what is left.
 */
STATUS catalog_sequence_range(Ctx *cx, CatView *v, const CatRelation *rel, uint32_t *io_count, int64_t *out_first);

/* Returns whether the view's transaction has created or altered the relation. */
bool catalog_has_changed_relation(const CatView *v, Oid relation);

#endif
