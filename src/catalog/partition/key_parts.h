/*
 * catalog/partition/key_parts.h: the constraints of a table that references a partitioned one.
 *
 * Its foreign key has a part for each referenced partition (CatConstraint.for_referenced_partition). In CatRelation.constraints those
 * come last, in the order of their OIDs, so that writing a row need not look at each. The others are in the order of their names.
 */
#ifndef RDB_CATALOG_PARTITION_KEY_PARTS_H
#define RDB_CATALOG_PARTITION_KEY_PARTS_H

#include "catalog/catalog.h"

/* Returns whether rel->constraints[at] exists and is not the part of a foreign key for one referenced partition. */
static inline bool cat_is_own_constraint(const CatRelation *rel, unsigned at)
{
    return at < rel->n_constraints && !rel->constraints[at].for_referenced_partition;
}

/* Returns the table's constraint with this OID, or NULL. */
const CatConstraint *cat_constraint_by_oid(const CatRelation *rel, Oid oid);

#endif
