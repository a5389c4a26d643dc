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

/* What partition_find takes the values of. */
static inline const CatIndex *partition_routing_key(const CatPartitioning *p)
{
    return p->hashed.n_keys > 0 ? &p->hashed : &p->key;
}

/* ---- bound.c ---- */

/* Appends the form that pg_class.relpartbound holds. Only partition_bound_decode reads it. */
STATUS partition_bound_encode(Ctx *cx, const CatPartitioning *p, const PartitionBound *bound, StrBuf *out);
bool partition_bound_is_encoded(Str text);
/* The values live in `a`. ST_CORRUPTED if the text is no bound for this key. */
STATUS partition_bound_decode(Ctx *cx, Arena *a, const CatPartitioning *p, Str text, PartitionBound *out);
/* Appends FOR VALUES ... or DEFAULT, as pg_get_expr shows it. */
STATUS partition_bound_text(FnCtx *fx, const CatPartitioning *p, const PartitionBound *bound, StrBuf *out);
/* Appends the key of one value of key column `column`, with the byte before it. */
void partition_key_append(const CatPartitioning *p, unsigned column, const BoundValue *value, StrBuf *out);
/* The key of n values, one for each of the first key columns, in `a`. */
STATUS partition_key_of(Ctx *cx, Arena *a, const CatPartitioning *p, const BoundValue *values, unsigned n, Str *out);

/* ---- search.c: all by binary search ---- */

/* The first range whose upper bound is above the key; n_bounded if there is none. */
uint32_t partition_range_above(const CatPartitioning *p, Str key);
/* The first place in `listed` that is not below the key. */
uint32_t partition_listed_from(const CatPartitioning *p, Str key);
uint32_t partition_of_hash(const CatPartitioning *p, uint64_t hash);
/*
 * The partition for a row with these key values (BOUND_VALUE or BOUND_NULL), or PARTITION_NONE. `scratch` is
 * overwritten.
 */
STATUS partition_find(Ctx *cx, const CatPartitioning *p, const BoundValue *values, StrBuf *scratch, uint32_t *out);
/* A partition that takes a row which `bound` would take too, or PARTITION_NONE. The default partition is none. */
STATUS partition_overlap(Ctx *cx, const CatPartitioning *p, const PartitionBound *bound, uint32_t *out);
/* The place of a table among the partitions. For DDL: it looks at each. */
uint32_t partition_number(const CatPartitioning *p, Oid table);

/* ---- constraint.c ---- */

/*
 * Appends SQL over the columns of `parent` that is true for the rows of a partition with this bound, and false for all
 * others. *io_any is set if something was appended; if it was set before, " AND " comes first.
 */
STATUS partition_bound_condition(Ctx *cx, CatView *v, const CatRelation *parent, const PartitionBound *bound,
                                 StrBuf *out, bool *io_any);
/* The same for the whole partition constraint of a table, which includes those of its ancestors. */
STATUS partition_condition(Ctx *cx, CatView *v, const CatRelation *table, StrBuf *out, bool *io_any);

/* ---- change.c: primitives of DDL; locks and checks are the caller's ---- */

/* Makes a new, empty table a partitioned one. Of `key` the columns with their operator classes, and the expressions count. */
STATUS catalog_set_partitioning(Ctx *cx, CatView *v, Oid table, char strategy, const CatIndexNew *key);
/* Replaces the text of the key's expressions, after a column was renamed. */
STATUS catalog_reword_partitioning(Ctx *cx, CatView *v, Oid table, Str expressions);
STATUS catalog_add_parent(Ctx *cx, CatView *v, Oid child, Oid parent);
STATUS catalog_attach_partition(Ctx *cx, CatView *v, const CatRelation *parent, Oid child, const PartitionBound *bound);
STATUS catalog_begin_detach(Ctx *cx, CatView *v, Oid child, Oid parent);
/* Ends inheritance, or detaches a partition. Columns and constraints are the caller's. */
STATUS catalog_remove_parent(Ctx *cx, CatView *v, Oid child, Oid parent);
/* Makes an index of a partition a part of an index of the partitioned table; parent 0 takes that back. */
STATUS catalog_set_index_parent(Ctx *cx, CatView *v, Oid table, const CatIndex *index, Oid parent);
/* The same for a key or foreign key. */
STATUS catalog_set_constraint_parent(Ctx *cx, CatView *v, Oid table, const CatConstraint *constraint, Oid parent);
/* catalog_add_constraint without loading the table again, which gets such a key for each referenced partition. */
STATUS catalog_add_foreign_key(Ctx *cx, CatView *v, const CatRelation *table, const CatConstraintNew *key,
                               Oid *out_oid);
/* The tables or indexes that pg_inherits names as children, in cx->arena. */
STATUS catalog_children(Ctx *cx, CatView *v, Oid parent, Oid **out, uint32_t *out_n);

/* Is the foreign key a partition's copy of its parent's? Then only the parent's acts on referencing rows. */
STATUS catalog_is_partitions_copy(Ctx *cx, CatView *v, const HeapValue *row, bool *out);

#endif
