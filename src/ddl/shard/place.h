/*
 * ddl/shard/place.h: distributed and reference tables in CREATE TABLE and ALTER TABLE.
 */
#ifndef RDB_DDL_SHARD_PLACE_H
#define RDB_DDL_SHARD_PLACE_H

#include "catalog/shard/placement.h"
#include "ddl/ddl_int.h"

/*
 * Makes a new table distributed or a reference table if its options or debug_distribute say so, and checks the
 * placement rules. It is the last step of CREATE TABLE. A partition is placed like `partitioned`, which is NULL for
 * other tables.
 */
STATUS ddl_place_new_table(Ddl *d, Oid table, const CatRelation *partitioned, const AstList *options);

/* Fails with 0A000 if the options of ALTER TABLE or of a materialized view include a placement option. */
STATUS ddl_refuse_placement_options(Ddl *d, char kind, const AstList *options);

/*
 * Fails with 0A000 if the table breaks a rule of catalog/shard/rules.h. Call it after adding an index, constraint or
 * trigger.
 */
STATUS ddl_check_placement(Ddl *d, Oid table);

/*
 * Runs ddl_check_placement for a distributed table after SET SCHEMA, under the lock that keeps publications from
 * changing.
 */
STATUS ddl_check_placed_schema(Ddl *d, const CatRelation *rel);

/* Runs ddl_check_placement for all distributed tables, after a publication has changed. */
STATUS ddl_check_all_placements(Ddl *d);

/*
 * Looks up the column to distribute by. Fails with 42703 if there is none, and with 0A000 if it cannot be a
 * distribution key.
 */
STATUS ddl_distribution_key(Ddl *d, const CatRelation *rel, Str name, const CatColumn **out_key);
/*
 * Writes the placement into this group's catalog. `key` NULL makes a reference table. Moves no row and checks no rule.
 */
STATUS ddl_place(Ddl *d, Oid table, const CatColumn *key, uint32_t n_shards);

#endif
