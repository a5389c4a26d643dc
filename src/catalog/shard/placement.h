/*
 * catalog/shard/placement.h: where the rows of a table are.
 *
 * Terms
 *   distributed table   each row belongs to the shard that the hash of its key names, and each shard to one group
 *   reference table     every member group has all rows
 *   home table          any other permanent table: its rows are in home
 *   colocation          the distributed tables of a database with one key type and shard count; they share their shards
 *   stray               a row in a group that does not own its shard, on its way in or left behind by a move
 *
 * A group keeps the rows of all its shards in the table itself. A change of a colocation changes the versions of its tables. A
 * table lock keeps a CatPlacement true but for the map, which the locks of shards protect (distributed/link/shard_locks.h).
 */
#ifndef RDB_CATALOG_SHARD_PLACEMENT_H
#define RDB_CATALOG_SHARD_PLACEMENT_H

#include "catalog/shard/groups.h"

enum { SHARDS_DEFAULT = 32, SHARDS_MAX = 1024 };

typedef struct CatColocation {
    uint32_t id;          /* from 1 */
    Oid key_type;         /* shard_key_family; a key column has its own ValueType */
    uint32_t first_shard; /* SQL numbers shard i of it first_shard + i, which is unique in the database */
    uint32_t n_shards;
    const GroupId *owners; /* [n_shards] */
    GroupList groups;      /* that own a shard; derived from `owners` */
    GroupList with_strays; /* scans there must test who owns each row */
    Ts valid_from;         /* under an older snapshot this map would miss rows, or show strays: 40001 */
} CatColocation;

typedef struct CatPlacement {
    bool is_reference;
    int16_t key;              /* of a distributed table: the number of the column, */
    CatColocation colocation; /* and its shards */
    Ts converted_at; /* under an older snapshot its rows were elsewhere: 40001. 0 once this group has no such snapshot. */
} CatPlacement;

/* Returns whether the relation is a distributed table. */
static inline bool cat_is_distributed(const CatRelation *rel)
{
    return rel->placement != NULL && !rel->placement->is_reference;
}

/* Returns whether the relation is a reference table. */
static inline bool cat_is_reference(const CatRelation *rel)
{
    return rel->placement != NULL && rel->placement->is_reference;
}

/*
 * Returns whether the relation is a home table. Materialized views are. Catalogs, sequences, views and temporary tables
 * are not.
 */
static inline bool cat_is_home_table(const CatRelation *rel)
{
    return rel->placement == NULL && cat_is_table(rel) && rel->oid >= OID_FIRST_NORMAL && rel->persistence != 't';
}

/*
 * Returns the shard, counted from 0, of a key value in the representation that vectors use. A null `value` is the key
 * NULL, which is in shard 0. Values that "=" calls equal have the same shard, in any representation, and across the
 * integer types and the text types. Stored data depend on this function, so it must never change.
 */
uint32_t shard_of_key(const ValueType *type, const void *value, uint32_t n_shards);
/*
 * Returns the type that stands for `type` in CatColocation.key_type: int8 for integers, and text for text types.
 * Returns 0 if the type cannot be a distribution key.
 */
Oid shard_key_family(Oid type);
/* Returns whether equal values of these two types get the same shard from shard_of_key. */
bool shard_types_agree(Oid a, Oid b);

/* Lists the colocations of the database, ordered by id, in cx->arena. */
STATUS catalog_colocations(Ctx *cx, CatView *v, CatColocation **out_colocations, uint32_t *out_n);
/* Lists the tables of a colocation, ordered by OID, in cx->arena. Colocation 0 has the reference tables. */
STATUS catalog_colocated_tables(Ctx *cx, CatView *v, uint32_t colocation, Oid **out_tables, uint32_t *out_n);
/* Inserts or replaces the colocation in this group's catalog. The caller has locked its tables. */
STATUS catalog_put_colocation(Ctx *cx, CatView *v, const CatColocation *colocation);
/* Makes a table distributed, or with colocation 0 a reference table, in this group's catalog. Moves no row. */
STATUS catalog_place_table(Ctx *cx, CatView *v, Oid table, uint32_t colocation, int16_t key);
/*
 * Locks a colocation until the transaction ends, in the home group. DDL on its tables takes the lock shared, and a move
 * of shards takes it exclusively.
 */
STATUS catalog_lock_colocation(Ctx *cx, CatView *v, uint32_t colocation, bool is_exclusive);
/* Returns the tag of the lock that catalog_lock_colocation takes, in mode LOCK_SHARE or LOCK_EXCLUSIVE. */
LockTag catalog_colocation_tag(const CatView *v, uint32_t colocation);
/*
 * Finds the colocation with this key type and shard count for a new table, and locks it shared. If there is none, it is
 * created and spread over the active groups.
 */
STATUS catalog_join_colocation(Ctx *cx, CatView *v, Oid key_type, uint32_t n_shards, uint32_t *out_colocation);
/* Makes the table a home table in this group's catalog. Moves no row. A colocation is deleted with its last table. */
STATUS catalog_unplace_table(Ctx *cx, CatView *v, const CatRelation *rel);

/* In pg_class.reloptions, which the functions above keep true. */
#define OPTION_DISTRIBUTED_BY "distributed_by"
#define OPTION_SHARDS "shards"
#define OPTION_REFERENCE "reference"
/* Returns whether `name` is one of these three storage parameters. */
bool placement_is_option(Str name);

/* Records error 0A000 with the formatted message and the hint, and returns its status. */
Status placement_refuse(Ctx *cx, const char *hint, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Returns what messages call the relation: "table", "reference table" or "distributed table". */
static inline const char *placement_kind_name(const CatRelation *rel)
{
    return rel->placement == NULL ? "table" : rel->placement->is_reference ? "reference table" : "distributed table";
}

/* Sets *out_has to whether the view's database has a distributed table, a reference table or a shard map. */
STATUS catalog_has_placed_tables(Ctx *cx, CatView *v, bool *out_has);

#endif
