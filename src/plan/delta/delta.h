/*
 * plan/delta/delta.h: delta queries: from a bound query, the queries that give the change of its result.
 *
 * Key idea: a change is a set of rows with weights, +1 for an insert and -1 for a delete. Filters, projections and
 * UNION ALL are linear in it, and an inner join is linear in each side. With the tables in their new state,
 *
 *     change(A join B) = change(A) join B  +  A join change(B)  -  change(A) join change(B)
 *
 * So each term is the query itself with some of its tables replaced by their changes. The other tables stay plain
 * scans, for which the planner uses indexes as always. Grouping is not linear: it ends a region and keeps state.
 *
 * An outer join is the inner join plus the rows of a preserved side that have no partner. Those rows are a leaf, whose
 * state counts the partners. Only their change comes from that state: a term in which nothing below the join is
 * replaced runs the join as it is.
 *
 * Terms
 *   region    a tree of filters, projections, joins and UNION ALL, with the expressions wanted from its rows
 *   leaf      where a region ends below: a table scan, a grouping (GROUP BY, DISTINCT) over a region of its own, or
 *             the unmatched rows of one side of an outer join
 *   term      a set of leaves of one region that are replaced by their changes; the empty set is the region itself
 *
 * Everything lives in b->arena, and shares unchanged subtrees with the statement.
 */
#ifndef RDB_PLAN_DELTA_H
#define RDB_PLAN_DELTA_H

#include "bind/logical.h"

enum { DELTA_LEAVES_MAX = 64, DELTA_TERMS_MAX = 255, DELTA_KEYS_MAX = 64 };

/* Bit i stands for DeltaShape.leaves[i]. */
typedef uint64_t DeltaLeaves;
/* Returns the set that holds only leaf number `leaf`. */
static inline DeltaLeaves delta_leaf_bit(uint32_t leaf)
{
    return UINT64_C(1) << leaf;
}

typedef enum DeltaAggregate { DELTA_COUNT, DELTA_SUM, DELTA_AVG, DELTA_MIN, DELTA_MAX } DeltaAggregate;

/* A region: its operator tree, and the expressions that are wanted from its rows. */
typedef struct DeltaRegion {
    const Logical *root;
    LogicalExprs outputs;
} DeltaRegion;

/* A leaf: a table scan, a grouping, or the unmatched rows of an outer join. */
typedef struct DeltaLeaf {
    const Logical *node; /* its columns are those of the leaf's rows; of a grouping: the keys, then the aggregates */
    /* Of a grouping. The outputs are the keys, then an argument for each aggregate, NULL where a row does not count. */
    DeltaRegion input;
    uint32_t n_keys, n_aggregates;
    const DeltaAggregate *aggregates;
    /*
     * Of unmatched rows. `input` is then the side, `matches` has a row of the side for each pair, and `node` has the
     * side's columns.
     */
    const Logical *outer_join;
    DeltaRegion matches;
} DeltaLeaf;

/* Returns whether the leaf keeps state, that is, whether it is a grouping or the unmatched rows of an outer join. */
static inline bool delta_is_grouping(const DeltaLeaf *leaf)
{
    return leaf->node->kind != LOGICAL_SCAN;
}

/* A query, divided into regions and leaves. */
typedef struct DeltaShape {
    const LogicalStatement *statement;
    const char *obstacle; /* a construct that has no delta query, in words; NULL = none. Otherwise the rest is unset */
    DeltaRegion result;
    DeltaLeaf leaves[DELTA_LEAVES_MAX]; /* a grouping stands behind the leaves of its input */
    uint32_t n_leaves;
    bool needs_format_4;  /* earlier programs refuse the query */
    ColumnId next_column; /* the first id that neither the statement nor the regions use */
    uint64_t stamp;       /* a hash of what the query computes, the same after a restart; names do not count */
} DeltaShape;

typedef enum DeltaUse {
    DELTA_STORED,     /* the result outlives the session */
    DELTA_IN_SESSION, /* ORDER BY is allowed but no outer join, and current_user and settings count as constants */
} DeltaUse;

/*
 * Analyzes the query `s` for incremental maintenance, and sets *out_shape to its regions and leaves. An unsupported
 * construct is not an error: the call succeeds, and DeltaShape.obstacle names the construct.
 */
STATUS delta_shape(const ExprBuilder *b, const LogicalStatement *s, DeltaUse use, DeltaShape **out_shape);

/*
 * Sets *out_is to whether the query gives the same rows for the same table contents at any time, in whatever order it
 * reads them. In doubt, the answer is false.
 */
STATUS delta_is_repeatable(Ctx *cx, const LogicalQuery *q, bool *out_is);

/* Returns whether the changes of `rel` can be captured, which requires a permanent, logged user table. */
bool delta_can_follow(const CatRelation *rel);
/* Returns a table that the scan reads, perhaps as a partition or a child, whose changes cannot be followed; or NULL. */
const CatRelation *delta_unfollowed_table(const Logical *scan);

typedef struct DeltaTerms {
    DeltaLeaves v[DELTA_TERMS_MAX];
    uint32_t n;
} DeltaTerms;
/*
 * Lists the terms whose sum is the change of `region` when the leaves in `changed` have changed. Returns ST_RETRY, with
 * no error set, if there are more than DELTA_TERMS_MAX.
 */
STATUS delta_terms(const ExprBuilder *b, const DeltaShape *shape, const DeltaRegion *region, DeltaLeaves changed,
                   DeltaTerms *out_terms);
/* Returns the sign of a term in that sum: -1 if it replaces a positive, even number of leaves, and otherwise +1. */
static inline int delta_sign(DeltaLeaves term)
{
    return term == 0 || __builtin_popcountll(term) % 2 == 1 ? 1 : -1;
}

/* Rows that a term reads as a LOGICAL_INPUT. They have one more column, an int8: the weight. */
typedef struct DeltaInput {
    const char *name;
    uint64_t n_rows;
} DeltaInput;

/* The term that delta_statement is to build. */
typedef struct DeltaTerm {
    const DeltaRegion *region;
    DeltaLeaves replaced;
    /* Names the input that holds a leaf's change or, if `is_change` is false, the present rows of a grouping. */
    Status (*input)(void *arg, uint32_t leaf, bool is_change, DeltaInput *out_input);
    void *arg;
    /*
     * Not NULL: the region is this grouping's input, and only rows with the keys in `keys` are wanted. Those are
     * distinct, have the types of the region's outputs, and are NULL exactly in the columns of `null_keys`.
     */
    const DeltaLeaf *grouping;
    DeltaInput keys;
    uint64_t null_keys;
    /* Not NULL: only the first row in this order is wanted, of those whose key is not NULL. */
    const LogicalSort *first;
} DeltaTerm;

/*
 * Returns whether a term can be restricted to some groups of `grouping`. That needs an equality operator for each key.
 */
bool delta_can_restrict(const DeltaLeaf *grouping);

/*
 * Builds the statement that computes one term. Its output is that of the region, followed by one weight for each
 * replaced leaf. A row's weight is the product of these, times delta_sign.
 */
STATUS delta_statement(const ExprBuilder *b, const DeltaShape *shape, const DeltaTerm *term,
                       const LogicalStatement **out_statement);

#endif
