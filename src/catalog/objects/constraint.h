/*
 * catalog/objects/constraint.h: how pg_constraint, which has the columns of PostgreSQL 15, stores NOT ENFORCED and
 * periods. The catalogs of version 18 compute conenforced and conperiod from this.
 *
 *   NOT ENFORCED       conppeqop is an empty array. The constraint is not validated, and a foreign key has no triggers.
 *   WITHOUT OVERLAPS   conexclop has `=` for each column but the last, and `&&` for that. The index is a unique one in
 *                      pg_index, and is enforced as that of an exclusion constraint.
 *   PERIOD             conexclop is that of the referenced key.
 */
#ifndef RDB_CATALOG_OBJECTS_CONSTRAINT_H
#define RDB_CATALOG_OBJECTS_CONSTRAINT_H

#include "catalog/catalog.h"

/* Returns whether a row of pg_constraint is NOT ENFORCED. */
static inline bool cat_row_is_not_enforced(const HeapValue *row)
{
    return row[pg_constraint_conppeqop].state != HEAP_NULL;
}

/* Returns whether writers must evaluate the constraint as a CHECK. */
static inline bool cat_is_enforced_check(const CatConstraint *k)
{
    return k->type == 'c' && !k->not_enforced;
}

/* Writes the OIDs of the operators of an index that has `exclusion`, one for each key. */
void cat_exclusion_operators(const CatIndex *index, Oid *out_operators);
/*
 * Marks a check or foreign key as enforced and validated, or as neither, and creates or deletes its triggers. The
 * caller checks the rows, and has locked both tables against writers.
 */
STATUS catalog_set_enforced(Ctx *cx, CatView *v, Oid table, Oid constraint, bool is_enforced);
/* Tells whether the foreign key with this OID exists and is enforced. */
STATUS catalog_is_enforced(Ctx *cx, CatView *v, Oid constraint, bool *out_is_enforced);

#endif
