/*
 * ddl/shard/place.h: distributed and reference tables in CREATE TABLE and ALTER TABLE.
 */
#ifndef RDB_DDL_SHARD_PLACE_H
#define RDB_DDL_SHARD_PLACE_H

#include "catalog/shard/placement.h"
#include "ddl/ddl_int.h"

/*
 * The last step of CREATE TABLE: places the table as its options or debug_distribute say, and checks the rules. A
 * partition follows `partitioned`, which is NULL for other tables.
 */
STATUS ddl_place_new_table(Ddl *d, Oid table, const CatRelation *partitioned, const AstList *options);
/* 0A000 if the options of ALTER TABLE or of a materialized view speak of a placement. */
STATUS ddl_refuse_placement_options(Ddl *d, char kind, const AstList *options);
/* After a table has got an index, constraint or trigger: 0A000 if that breaks a rule of catalog/shard/rules.h. */
STATUS ddl_check_placement(Ddl *d, Oid table);
STATUS ddl_check_placed_foreign_keys(Ddl *d, Oid table);
/* The same after SET SCHEMA. */
STATUS ddl_check_placed_schema(Ddl *d, const CatRelation *rel);
/* ddl_check_placement for all distributed tables, after a publication has changed. */
STATUS ddl_check_all_placements(Ddl *d);

/* The column to distribute by; 42703, or 0A000 if it cannot be a key. */
STATUS ddl_distribution_key(Ddl *d, const CatRelation *rel, Str name, const CatColumn **out_key);
/* Writes the placement into this group's catalog. `key` NULL makes a reference table. Moves no row and checks no rule. */
STATUS ddl_place(Ddl *d, Oid table, const CatColumn *key, uint32_t n_shards);

#endif
