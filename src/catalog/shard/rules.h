/*
 * catalog/shard/rules.h: what a distributed or reference table may be like.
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

/* Can the column be a distribution key? */
STATUS placement_check_key(Ctx *cx, CatView *v, const CatColumn *column);
/* The table's kind, key, unique and exclusion constraints, triggers and publications. Any table may be asked about. */
STATUS placement_check_table(Ctx *cx, CatView *v, const CatRelation *rel);
/* A partition has the key and the shards of its parent, or neither is distributed. */
STATUS placement_check_partition(Ctx *cx, const CatRelation *parent, const CatRelation *partition);
/* The foreign keys of any table, and those that reference it. */
STATUS placement_check_foreign_keys(Ctx *cx, CatView *v, const CatRelation *rel);
STATUS placement_check_referrers(Ctx *cx, CatView *v, const CatRelation *rel);

/* ---- for definitions ---- */

/* In home, before and after it locks a relation: waits for a move of the relation's shards. 55006 if one was cut short. */
STATUS placement_await_move(Ctx *cx, CatView *v, Oid relation);
/* A conversion moves the table's rows in this transaction. Its commit becomes CatPlacement.converted_at. */
STATUS catalog_note_rows_moved(Ctx *cx, CatView *v, Oid table);

#endif
