/*
 * catalog/objects/sequence_range.h: ranges of a sequence's numbers, for another Raft group of the cluster.
 */
#ifndef RDB_CATALOG_SEQUENCE_RANGE_H
#define RDB_CATALOG_SEQUENCE_RANGE_H

#include "catalog/catalog.h"

/*
 * As catalog_sequence_next, for up to *io_count numbers that follow each other. It gives at least one, never goes beyond the
 * sequence's bound, and near that gives only a small part of what is left.
 */
STATUS catalog_sequence_range(Ctx *cx, CatView *v, const CatRelation *rel, uint32_t *io_count, int64_t *out_first);

/* Has the view's transaction created or changed the relation? */
bool catalog_has_changed_relation(const CatView *v, Oid relation);

#endif
