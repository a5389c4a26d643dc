/*
 * plan/scan/member_scan.h: PHYSICAL_MEMBER_SCAN, which reads a partitioned table or an inheritance parent.
 *
 * Key idea: the node is a leaf of the plan with one scan for each table that may have wanted rows. All scans use the
 * ColumnIds of the named table. The executor makes the operator of a scan only when it comes to it.
 *
 * Pruning is one procedure, run twice: by the planner with the constants, and when the node starts with the values of
 * parameters, stable functions and subqueries too. It is conservative, and the scans test every condition themselves.
 */
#ifndef RDB_PLAN_MEMBER_SCAN_H
#define RDB_PLAN_MEMBER_SCAN_H

#include "bind/range/hierarchy.h"
#include "expr/pred.h"
#include "plan/physical.h"

/* key column <kind> value */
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

typedef struct PruneValue {
    ExprValue value;
    bool known, is_null;
} PruneValue;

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
    PhysicalExprs values;    /* over nothing */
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
 * The members that hold rows and are not pruned, in the order of their bounds. out_members has room for all members.
 * `facts` NULL: what depends on the time zone prunes nothing. Uses cx->arena and leaves it as it was.
 */
STATUS members_prune(Ctx *cx, const PhysicalMembers *m, const PruneValue *values, const SessionFacts *facts,
                     uint32_t *out_members, uint32_t *out_n);

/* Which members one scan of a table with descendants may read. A scan of a single member has one too. */
typedef struct MemberUse {
    const struct MemberUse *next;
    PhysicalMembers pruning; /* only what members_prune needs */
    const uint32_t *planned; /* the members that have scans */
    uint32_t n_planned;
    bool reads_all; /* of the members that hold rows */
} MemberUse;

/*
 * The members that a run with these parameters may read, whatever its stable functions and subqueries give. `params`
 * NULL: with any parameters. *out_members is in b->arena, which is cx->arena, or in the plan.
 */
STATUS members_needed(const ExprBuilder *b, const MemberUse *use, const ExprParam *params, const uint32_t **out_members,
                      uint32_t *out_n);

#endif
