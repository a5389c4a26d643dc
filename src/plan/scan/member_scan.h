/*
 * plan/scan/member_scan.h: PHYSICAL_MEMBER_SCAN, which reads a partitioned table or an inheritance parent, like
 * PostgreSQL's Append and MergeAppend. A *member* is any table of the hierarchy.
 *
 * Key idea: the node is a leaf of the plan, with one scan for each table that may have wanted rows. All scans use the
 * ColumnIds of the named table. The executor creates a scan's operator only when it reaches that scan.
 *
 * Partition pruning is one procedure that runs twice: in the planner with the constants, and when the node starts with
 * the values of parameters, stable functions and subqueries too. It is conservative, and the scans test every condition
 * themselves.
 */
#ifndef RDB_PLAN_MEMBER_SCAN_H
#define RDB_PLAN_MEMBER_SCAN_H

#include "bind/range/hierarchy.h"
#include "expr/pred.h"
#include "plan/physical.h"

/* A comparison of one column of the partition key with a value. */
typedef struct PruneTerm {
    uint32_t key;
    ExprBoundKind kind;
    uint32_t value; /* number in PhysicalMembers.values; unused by the NULL tests */
} PruneTerm;

typedef struct PruneStep PruneStep;

/* An OR. */
typedef struct PruneChoice {
    const PruneStep *arms;
    uint32_t n_arms;
} PruneChoice;

/* An AND of terms, choices and exclusions; with none it keeps every partition. */
struct PruneStep {
    const PruneTerm *terms;
    uint32_t n_terms;
    const PruneChoice *choices;
    uint32_t n_choices;
    const PruneTerm *exclusions; /* equalities and lists that are false; only for a key of lists */
    uint32_t n_exclusions;
};

/* A value that terms compare with. One that is not `known` prunes nothing. */
typedef struct PruneValue {
    ExprValue value;
    bool known, is_null;
} PruneValue;

/* The scan of one member. */
typedef struct MemberScan {
    Physical *node;
    uint32_t n_nodes;   /* from node->id on */
    uint32_t *columns;  /* where each column of the MEMBER_SCAN is in the chunks of `node` */
    PhysicalExprs keys; /* those of a merge, over the chunks of `node` */
} MemberScan;

typedef struct PhysicalMembers {
    const Hierarchy *hierarchy;
    uint32_t range;          /* number of the FROM item */
    const PruneStep *steps;  /* by member, for those that are partitioned; NULL for inheritance */
    PhysicalExprs values;    /* the values of the terms; they use no columns */
    bool prunes_when_run;    /* some of the values are no constants */
    const uint32_t *scan_of; /* by member: its place in `scans`, or MEMBER_NONE */
    MemberScan *scans;       /* in the order of the bounds */
    uint32_t n_scans;
    bool backward;       /* the last scan is read first */
    uint32_t chunk_rows; /* at most so many rows are wanted in a chunk */
    /* If n_keys is not 0, each scan gives its rows in this order, and the node merges them. */
    const Expr *const *keys;
    const PhysicalSortKey *order;
    uint32_t n_keys;
} PhysicalMembers;

/*
 * Prunes partitions by `values`, and lists the remaining members that store rows, in the order of their bounds.
 * `out_members` must have room for all members. If `facts` is NULL, comparisons that depend on the time zone prune
 * nothing. Uses cx->arena and leaves it as it was.
 */
STATUS members_prune(Ctx *cx, const PhysicalMembers *m, const PruneValue *values, const SessionFacts *facts,
                     uint32_t *out_members, uint32_t *out_n);

/*
 * Records which members one scan of a table with descendants may read. A scan that is pruned to a single member has one
 * too.
 */
typedef struct MemberUse {
    const struct MemberUse *next;
    PhysicalMembers pruning; /* only what members_prune needs */
    const uint32_t *planned; /* the members that have scans */
    uint32_t n_planned;
    bool reads_all; /* of the members that hold rows */
} MemberUse;

/*
 * Lists the members that an execution with `params` may read, whatever its stable functions and subqueries return. If
 * `params` is NULL, it lists all planned members. *out_members points into the plan or into b->arena, which must be
 * cx->arena.
 */
STATUS members_needed(const ExprBuilder *b, const MemberUse *use, const ExprParam *params, const uint32_t **out_members,
                      uint32_t *out_n);

#endif
