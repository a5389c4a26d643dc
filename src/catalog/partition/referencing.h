/*
 * catalog/partition/referencing.h: loads only as much of a referencing table as a new partition of the referenced table
 * needs.
 *
 * The table's foreign key has a part and four triggers for each referenced partition (key_parts.h), and each new part changes the table.
 * Loading it whole would read those of all earlier partitions every time.
 */
#ifndef RDB_CATALOG_PARTITION_REFERENCING_H
#define RDB_CATALOG_PARTITION_REFERENCING_H

#include "catalog/catalog.h"

/*
 * Locks and opens reference->table as catalog_open_oid does, but loads only part of it. The result serves only for
 * catalog_add_foreign_key: it has the table's name, columns and placement, and the constraint of the reference if that
 * exists. It may lack everything else.
 */
STATUS catalog_open_referencing(Ctx *cx, CatView *v, const CatReference *reference, LockMode mode,
                                CatRelation **out_rel);

/* ---- for it, within the catalog ---- */

/* Loads the partial relation that catalog_open_referencing returns, without taking the lock. */
STATUS referencing_load(Ctx *cx, CatView *v, const CatReference *reference, CatRelation **out_rel);
/*
 * Counts the index entries with these leading keys, without reading the table. The count is an upper bound for the
 * number of rows that cat_find would return.
 */
STATUS cat_count_entries(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys,
                         uint64_t *out_n);

#endif
