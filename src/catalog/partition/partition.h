/*
 * catalog/partition/partition.h: partitioned tables and table inheritance, as the catalog knows them.
 *
 * Key idea: a partitioned table is a table whose own storage stays empty. Its CatRelation has kind 'r' and a
 * `partitioning`; only pg_class calls it 'p', and its indexes 'I'. So reading it is reading an inheritance parent.
 *
 * Bounds are compared as index keys (type_key), by memcmp. In a key of a range each column has one byte before its
 * value, which also stands for MINVALUE and MAXVALUE.
 *
 * Invariants
 *  H1  The bounds of the partitions of one table do not overlap (partition_overlap, asked before every attach).
 *  H2  `partitions` and CatRelation.children have the same order: by bound, the default partition last.
 *  H3  Whoever changes what rows a table may hold has ACCESS EXCLUSIVE on it and marks it as changed. So the lock on a
 *      partition keeps its partition constraint, and its ancestors need no lock.
 */
#ifndef RDB_CATALOG_PARTITION_H
#define RDB_CATALOG_PARTITION_H

#include "catalog/catalog.h"

enum { PARTITION_KEYS_MAX = 32 };
#define PARTITION_NONE UINT32_MAX

/* PostgreSQL's letters; PARTITION_DEFAULT is for bounds only. */
enum { PARTITION_RANGE = 'r', PARTITION_LIST = 'l', PARTITION_HASH = 'h', PARTITION_DEFAULT = 'd' };

/* The first three are the bytes that precede a column in a key. */
typedef enum BoundKind { BOUND_MINVALUE, BOUND_VALUE, BOUND_MAXVALUE, BOUND_NULL } BoundKind;

typedef struct BoundValue {
    ExprValue value; /* of the key column's type */
    BoundKind kind;
} BoundValue;

typedef struct PartitionBound {
    char strategy;
    uint32_t modulus, remainder;
    BoundValue *values; /* the list; of a range the lower bound's columns, then the upper bound's */
    uint32_t n_values;
} PartitionBound;

typedef struct Partition {
    Oid oid;
    bool detaching; /* DETACH CONCURRENTLY has begun: statements on the parent no longer reach it */
    PartitionBound bound;
    Str lower, upper; /* keys of a range; `lower` of a list is its least value, p NULL if it has NULL only */
} Partition;

typedef struct PartitionListed {
    Str key;
    uint32_t partition;
} PartitionListed;

typedef struct CatPartitioning {
    char strategy;
    CatIndex key; /* columns, expressions and computed; it has no tree */
    CatIndex
        hashed; /* the key, with a call in place of each column that a user's class hashes; all zero if there is none */
    bool has_own_rules; /* by a class, or by earlier keys (upgrade/earlier_keys.h): conditions prune nothing */
    Partition *partitions;
    uint32_t n_partitions;
    uint32_t n_bounded;      /* all but the default partition */
    uint32_t fallback;       /* the default partition, or PARTITION_NONE */
    uint32_t takes_null;     /* the partition whose list has NULL, or PARTITION_NONE */
    PartitionListed *listed; /* ascending */
    uint32_t n_listed;
} CatPartitioning;

/* Returns the key whose values partition_find expects: `hashed` if there is one, and otherwise the partition key. */
static inline const CatIndex *partition_routing_key(const CatPartitioning *p)
{
    return p->hashed.n_keys > 0 ? &p->hashed : &p->key;
}

/* ---- bound.c ---- */

/* Appends the bound in the form that pg_class.relpartbound holds. Only partition_bound_decode reads that form. */
STATUS partition_bound_encode(Ctx *cx, const CatPartitioning *p, const PartitionBound *bound, StrBuf *out);
/* Returns whether the text begins and ends as the output of partition_bound_encode does. */
bool partition_bound_is_encoded(Str text);
/* Parses a value of relpartbound, allocating from `a`. Fails with ST_CORRUPTED if it is no bound for this key. */
STATUS partition_bound_decode(Ctx *cx, Arena *a, const CatPartitioning *p, Str text, PartitionBound *out);
/* Appends FOR VALUES ... or DEFAULT, as pg_get_expr shows it. */
STATUS partition_bound_text(FnCtx *fx, const CatPartitioning *p, const PartitionBound *bound, StrBuf *out);
/*
 * Appends the comparable key of one value of key column `column`: its BoundKind byte, and then the value if it has one.
 * The kind must not be BOUND_NULL.
 */
void partition_key_append(const CatPartitioning *p, unsigned column, const BoundValue *value, StrBuf *out);
/* Builds, in `a`, the comparable key of `n` values, one for each of the first key columns. */
STATUS partition_key_of(Ctx *cx, Arena *a, const CatPartitioning *p, const BoundValue *values, unsigned n, Str *out);

/* ---- search.c: all by binary search ---- */

/* Returns the number of the first range partition whose upper bound is above the key, or n_bounded if none is. */
uint32_t partition_range_above(const CatPartitioning *p, Str key);
/* Returns the first position in p->listed whose key is not below `key`, or n_listed. */
uint32_t partition_listed_from(const CatPartitioning *p, Str key);
/* Returns the number of the hash partition that accepts this hash value, or PARTITION_NONE. */
uint32_t partition_of_hash(const CatPartitioning *p, uint64_t hash);
/*
 * Finds the number of the partition for a row with these key values (BOUND_VALUE or BOUND_NULL), or PARTITION_NONE.
 * `scratch` is overwritten.
 */
STATUS partition_find(Ctx *cx, const CatPartitioning *p, const BoundValue *values, StrBuf *scratch, uint32_t *out);
/* Finds a partition whose bound overlaps `bound`, or PARTITION_NONE. The default partition does not count. */
STATUS partition_overlap(Ctx *cx, const CatPartitioning *p, const PartitionBound *bound, uint32_t *out);
/* Returns the position of a table among the partitions, or PARTITION_NONE. The search is linear, and meant for DDL. */
uint32_t partition_number(const CatPartitioning *p, Oid table);

/* ---- constraint.c ---- */

/*
 * Appends SQL over the columns of `parent` that is true for the rows of a partition with this bound, and false for all
 * others. *io_any is set if something was appended; if it was set before, " AND " comes first.
 */
STATUS partition_bound_condition(Ctx *cx, CatView *v, const CatRelation *parent, const PartitionBound *bound,
                                 StrBuf *out, bool *io_any);
/*
 * Appends the whole partition constraint of a table as SQL, including those of its ancestors. Appends nothing for a
 * table that is no partition. *io_any works as in partition_bound_condition.
 */
STATUS partition_condition(Ctx *cx, CatView *v, const CatRelation *table, StrBuf *out, bool *io_any);

/* ---- change.c: primitives of DDL; locks and checks are the caller's ---- */

/* Makes a new, empty table a partitioned one. Only the columns, operator classes and expressions of `key` are used. */
STATUS catalog_set_partitioning(Ctx *cx, CatView *v, Oid table, char strategy, const CatIndexNew *key);
/* Replaces the text of the key's expressions, after a column was renamed. */
STATUS catalog_reword_partitioning(Ctx *cx, CatView *v, Oid table, Str expressions);
/* Makes `child` inherit from `parent`. Fails with 0A000 if either is a distributed or a reference table. */
STATUS catalog_add_parent(Ctx *cx, CatView *v, Oid child, Oid parent);
/* Makes table `child` a partition of `parent` with this bound. */
STATUS catalog_attach_partition(Ctx *cx, CatView *v, const CatRelation *parent, Oid child, const PartitionBound *bound);
/* Marks the partition as being detached (pg_inherits.inhdetachpending), for DETACH PARTITION CONCURRENTLY. */
STATUS catalog_begin_detach(Ctx *cx, CatView *v, Oid child, Oid parent);
/* Ends inheritance, or detaches a partition. The caller adjusts the columns and constraints. */
STATUS catalog_remove_parent(Ctx *cx, CatView *v, Oid child, Oid parent);
/*
 * Attaches an index of a partition to index `parent` of the partitioned table. With `parent` 0 it detaches the index.
 */
STATUS catalog_set_index_parent(Ctx *cx, CatView *v, Oid table, const CatIndex *index, Oid parent);
/* Attaches a key or foreign key to constraint `parent` (conparentid). With `parent` 0 it detaches the constraint. */
STATUS catalog_set_constraint_parent(Ctx *cx, CatView *v, Oid table, const CatConstraint *constraint, Oid parent);
/*
 * Adds a foreign key as catalog_add_constraint does, but without loading the table again. A table gets one such key for
 * each referenced partition.
 */
STATUS catalog_add_foreign_key(Ctx *cx, CatView *v, const CatRelation *table, const CatConstraintNew *key,
                               Oid *out_oid);
/* Lists the tables or indexes that pg_inherits names as direct children of `parent`, in cx->arena. */
STATUS catalog_children(Ctx *cx, CatView *v, Oid parent, Oid **out, uint32_t *out_n);

/*
 * Sets *out to whether a row of pg_constraint is a partition's copy of its parent's foreign key. Only the parent's key
 * then acts on referencing rows.
 */
STATUS catalog_is_partitions_copy(Ctx *cx, CatView *v, const HeapValue *row, bool *out);

#endif
