/*
 * catalog/shard/placement_int.h: what the rest of the catalog calls for distributed and reference tables. Private.
 */
#ifndef RDB_CATALOG_SHARD_PLACEMENT_INT_H
#define RDB_CATALOG_SHARD_PLACEMENT_INT_H

#include "catalog/shard/placement.h"

/* Sets rel->placement, in `arena`. */
STATUS placement_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel, const HeapValue *class_row);
/* The table is dropped. */
STATUS placement_forget(Ctx *cx, CatView *v, const CatRelation *rel);
/* A column is about to get another name. */
STATUS placement_rename_column(Ctx *cx, CatView *v, const CatRelation *rel, int16_t attnum, Str name);

/* 0A000 if the column is the table's key. `action` is a verb, such as "drop". */
STATUS placement_keep_key(Ctx *cx, CatView *v, Oid table, int16_t attnum, const char *action);
/* 0A000 if the relation, which is to get a parent or a child, is distributed or a reference table. */
STATUS placement_refuse_inheritance(Ctx *cx, CatView *v, Oid relation);

#endif
