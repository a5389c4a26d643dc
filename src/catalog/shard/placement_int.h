/*
 * catalog/shard/placement_int.h: what the rest of the catalog calls for distributed and reference tables. Private.
 */
#ifndef RDB_CATALOG_SHARD_PLACEMENT_INT_H
#define RDB_CATALOG_SHARD_PLACEMENT_INT_H

#include "catalog/shard/placement.h"

/* Sets rel->placement, in `arena`, if the relation that is being loaded is a distributed or a reference table. */
STATUS placement_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel, const HeapValue *class_row);
/* Deletes the table's row of rdb_placement, if it has one, and its colocation if no other table is in it. */
STATUS placement_forget(Ctx *cx, CatView *v, const CatRelation *rel);
/* Updates the table's option distributed_by if the column that is about to be renamed is the distribution key. */
STATUS placement_rename_column(Ctx *cx, CatView *v, const CatRelation *rel, int16_t attnum, Str name);

/* Fails with 0A000 if the column is the distribution key. `action` is a verb for the message, such as "drop". */
STATUS placement_keep_key(Ctx *cx, CatView *v, Oid table, int16_t attnum, const char *action);
/* Fails with 0A000 if the relation, which is to get a parent or a child, is a distributed or a reference table. */
STATUS placement_refuse_inheritance(Ctx *cx, CatView *v, Oid relation);

#endif
