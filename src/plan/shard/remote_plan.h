/*
 * plan/shard/remote_plan.h: LOGICAL_REMOTE and PHYSICAL_REMOTE: the rows that a fragment gives in one or more groups.
 *
 * Key idea: the plan says how to find the groups, and each execution finds them. So one cached plan serves all keys.
 */
#ifndef RDB_PLAN_SHARD_REMOTE_PLAN_H
#define RDB_PLAN_SHARD_REMOTE_PLAN_H

#include "plan/shard/split.h"

/* How an execution finds the groups in which the fragment runs. */
typedef enum RemoteGroups {
    REMOTE_FIXED,    /* `group` */
    REMOTE_ALL,      /* all that own a shard of `relation` */
    REMOTE_OF_KEYS,  /* the one that owns all `keys`; if there is none, the node's child gives the rows */
    REMOTE_OF_ARRAY, /* those that own an element of keys[0] */
    REMOTE_OF_INPUT, /* those that get a row of input `input` */
} RemoteGroups;

/* A value of a table's distribution key. */
typedef struct RemoteKey {
    const CatRelation *relation;
    uint32_t value; /* number in FragmentCall.values */
} RemoteKey;

/* One sort key by which the groups' rows are merged. */
typedef struct RemoteOrder {
    uint32_t column;
    ValueType type; /* with the collation of the sort */
    PhysicalSortKey direction;
} RemoteOrder;

/*
 * Column i of the operator is output i of the fragment. `left` is a row of VALUES with call.values, so that whoever
 * walks the tree sees them. `right` is NULL, or gives the same rows in the columns `otherwise` where keys are in
 * different groups; it is the physical node's `left`.
 */
typedef struct LogicalRemote {
    FragmentCall call;
    RemoteGroups groups;
    GroupId group;
    const CatRelation *relation;
    const RemoteKey *keys;
    uint32_t n_keys;
    uint32_t input;
    const RemoteOrder *order; /* each group gives its rows in this order, and they are merged */
    uint32_t n_order;
    LogicalColumns otherwise;
    double times; /* estimate: the rows of all groups, divided by those of the own group */
} LogicalRemote;

/* A FragmentCall after planning. */
typedef struct PhysicalCall {
    const Fragment *fragment;
    const PhysicalPlan *plan;
    PhysicalExprs values;
    const CallInput *inputs;
} PhysicalCall;

typedef struct PhysicalRemote {
    const LogicalRemote *logical;
    PhysicalCall call;
    PhysicalExprs
        early_keys; /* the values of logical->keys, if they are known before the plan runs; otherwise n is 0 */
} PhysicalRemote;

/* The number of rows that each group has returned or, without RETURNING, changed. The groups ascend. */
typedef struct GroupRows {
    uint32_t n;
    struct {
        GroupId group;
        uint64_t rows;
    } v[GROUPS_MAX];
} GroupRows;

/* ---- for the planner's passes ---- */

struct Planner;
struct Rel;

/*
 * Registers the output columns of the LOGICAL_REMOTE `l` with the planner, at position `place` in the tree. Estimates
 * for them use the statistics of the fragment's tables where possible.
 */
STATUS remote_produce(struct Planner *p, const Logical *l, uint32_t place);
/* Builds the PHYSICAL_REMOTE node for `r`, with its cost and, if `r` has one, its fallback child. */
STATUS build_remote(struct Planner *p, const struct Rel *r, Physical **out);
/*
 * Converts `call` into its physical form: places its values and links its inputs to their WITH queries. The layout pass
 * compiles out_call->values, which use no input columns.
 */
STATUS build_call(struct Planner *p, const FragmentCall *call, PhysicalCall *out_call);
/*
 * Returns whether the operator `l` changes rows, here or in other groups. It must then run to its end even if nobody
 * reads it.
 */
bool logical_changes_rows(const Logical *l);

#endif
