/*
 * catalog/shard/rules.h: the restrictions on distributed and reference tables.
 *
 * Key idea: each constraint can be checked by one group alone. Rows that could conflict have equal keys, and a referenced row is
 * in the group of the referencing one. The rules hold on a single server too, so that its tables can spread later.
 *
 * These functions fail with 0A000 and a hint. They judge rel->placement, which in a copy of a relation may be one that it does
 * not have yet.
 */
#ifndef RDB_CATALOG_SHARD_RULES_H
#define RDB_CATALOG_SHARD_RULES_H

#include "catalog/shard/placement.h"

/* Checks that the column can be a distribution key, by its type and collation and by not being generated. */
STATUS placement_check_key(Ctx *cx, CatView *v, const CatColumn *column);
/*
 * Checks that the table's kind, key, unique and exclusion constraints, triggers and publications suit its placement. A
 * table without a placement always passes.
 */
STATUS placement_check_table(Ctx *cx, CatView *v, const CatRelation *rel);
/* Checks that a partition has the distribution key and the shards of its parent, or that neither is distributed. */
STATUS placement_check_partition(Ctx *cx, const CatRelation *parent, const CatRelation *partition);
/* Checks that one group alone can enforce each foreign key of the table. The table may have any placement, or none. */
STATUS placement_check_foreign_keys(Ctx *cx, CatView *v, const CatRelation *rel);
/* Checks the same for the one foreign key `c` of the table, and so loads only the table that `c` references. */
STATUS placement_check_foreign_key(Ctx *cx, CatView *v, const CatRelation *rel, const CatConstraint *c);
/* Checks that one group alone can enforce each foreign key by which another table references this one. */
STATUS placement_check_referrers(Ctx *cx, CatView *v, const CatRelation *rel);

/* ---- for definitions ---- */

/*
 * Waits for a running move of the relation's shards. Fails with 55006 if a move was interrupted. DDL calls it in the
 * home group, before and after it locks the relation.
 */
STATUS placement_await_move(Ctx *cx, CatView *v, Oid relation);
/*
 * Records that this transaction moves the table's rows to convert it to another placement. The commit timestamp becomes
 * CatPlacement.converted_at.
 */
STATUS catalog_note_rows_moved(Ctx *cx, CatView *v, Oid table);

#endif
