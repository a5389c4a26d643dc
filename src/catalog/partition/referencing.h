/*
 * catalog/partition/referencing.h: as much of a referencing table as a new partition of the referenced table needs.
 *
 * The table's foreign key has a part and four triggers for each referenced partition (key_parts.h), and each new part changes the table.
 * Loading it whole would read those of all earlier partitions every time.
 */
#ifndef RDB_CATALOG_PARTITION_REFERENCING_H
#define RDB_CATALOG_PARTITION_REFERENCING_H

#include "catalog/catalog.h"

/*
 * As catalog_open_oid for reference->table. The result is only for catalog_add_foreign_key: it has the table's name, columns and placement
 * and the constraint of the reference, if that exists, and may lack everything else.
 */
STATUS catalog_open_referencing(Ctx *cx, CatView *v, const CatReference *reference, LockMode mode,
                                CatRelation **out_rel);

/* ---- for it, within the catalog ---- */

/* The same without the lock. */
STATUS referencing_load(Ctx *cx, CatView *v, const CatReference *reference, CatRelation **out_rel);
/* At least as many as cat_find would give rows. It reads the index alone. */
STATUS cat_count_entries(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys,
                         uint64_t *out_n);

#endif
