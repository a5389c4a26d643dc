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

static inline bool cat_is_distributed(const CatRelation *rel)
{
    return rel->placement != NULL && !rel->placement->is_reference;
}

static inline bool cat_is_reference(const CatRelation *rel)
{
    return rel->placement != NULL && rel->placement->is_reference;
}

/* Is it a home table? Catalogs, sequences, views and temporary tables are not. Materialized views are. */
static inline bool cat_is_home_table(const CatRelation *rel)
{
    return rel->placement == NULL && cat_is_table(rel) && rel->oid >= OID_FIRST_NORMAL && rel->persistence != 't';
}

/*
 * The shard, from 0, of a key that lies as in a vector; `value` NULL is the key NULL, which is in shard 0. Values that "=" calls
 * equal have the same shard, in any representation, and across the integer types and the text types. The function is stored
 * with the data and never changes.
 */
uint32_t shard_of_key(const ValueType *type, const void *value, uint32_t n_shards);
/* What stands for the type as CatColocation.key_type: int8 for integers, text for texts. 0: it cannot be a key. */
Oid shard_key_family(Oid type);
/* Does shard_of_key agree for equal values of these two types? */
bool shard_types_agree(Oid a, Oid b);

/* The colocations of the database, by id, and the tables of one, by OID; in cx->arena. Colocation 0 has the reference tables. */
STATUS catalog_colocations(Ctx *cx, CatView *v, CatColocation **out_colocations, uint32_t *out_n);
STATUS catalog_colocated_tables(Ctx *cx, CatView *v, uint32_t colocation, Oid **out_tables, uint32_t *out_n);
/* Inserts or replaces it in this group's catalog. The caller has locked its tables. */
STATUS catalog_put_colocation(Ctx *cx, CatView *v, const CatColocation *colocation);
/* Makes a table distributed, or with colocation 0 a reference table, in this group's catalog. Moves no row. */
STATUS catalog_place_table(Ctx *cx, CatView *v, Oid table, uint32_t colocation, int16_t key);
/* Until the transaction ends: shared for a definition that concerns the colocation's tables, exclusive for a move. In home. */
STATUS catalog_lock_colocation(Ctx *cx, CatView *v, uint32_t colocation, bool is_exclusive);
LockTag catalog_colocation_tag(const CatView *v, uint32_t colocation); /* of that lock: LOCK_SHARE, LOCK_EXCLUSIVE */
/* The colocation for a new table, locked shared. If there is none, it is created and spread over the active groups. */
STATUS catalog_join_colocation(Ctx *cx, CatView *v, Oid key_type, uint32_t n_shards, uint32_t *out_colocation);
/* Makes it a home table in this group's catalog. Moves no row. A colocation goes with its last table. */
STATUS catalog_unplace_table(Ctx *cx, CatView *v, const CatRelation *rel);

/* In pg_class.reloptions, which the functions above keep true. */
#define OPTION_DISTRIBUTED_BY "distributed_by"
#define OPTION_SHARDS "shards"
#define OPTION_REFERENCE "reference"
bool placement_is_option(Str name);

/* Records 0A000 with a hint. */
Status placement_refuse(Ctx *cx, const char *hint, const char *fmt, ...) PRINTF_LIKE(3, 4);
static inline const char *placement_kind_name(const CatRelation *rel)
{
    return rel->placement == NULL ? "table" : rel->placement->is_reference ? "reference table" : "distributed table";
}

#endif
