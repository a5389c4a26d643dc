/*
 * plan/shard/split.h: cutting a bound statement into fragments. See README.md.
 *
 * The statement is not changed: new nodes and expressions live in the plan's arena.
 */
#ifndef RDB_PLAN_SHARD_SPLIT_H
#define RDB_PLAN_SHARD_SPLIT_H

#include "plan/physical.h"
#include "plan/shard/fragment.h"

/* Which rows of distributed and home tables a statement means. */
typedef enum SplitRows {
    SPLIT_ALL,    /* those of all groups: it is cut */
    SPLIT_OWNED,  /* those that this group owns: fragments, and the queries of foreign keys */
    SPLIT_STORED, /* those that this group has, strays included: definitions and moves */
} SplitRows;

typedef struct SplitOptions {
    CatView *view;
    GroupId here;
    SplitRows rows;
    bool in_cluster; /* there may be other groups, now or later */
} SplitOptions;

/* LogicalStatement.split, of the statement of a plan that was made in a cluster for SPLIT_ALL. */
typedef struct SplitStatement {
    GroupId here;
    bool is_cut;
    bool reads_here;   /* the coordinator reads a table that is neither a reference table, temporary nor a catalog */
    bool writes_here;  /* it changes or locks rows */
    bool is_open;      /* see RemoteReach */
    bool rests_on_map; /* its form is right only while certain shards share a group, whatever its keys are */
    bool has_local_functions; /* whose results depend on more than their arguments and the settings */
    bool is_volatile;         /* it calls a volatile function */
    bool calls_routines;      /* that are not immutable */
    bool may_run_user_code;   /* also immutable routines, aggregates and the checks of domains, which can read tables */
    bool needs_client;        /* see session_functions.h; or it reads a catalog or a sequence */
    bool may_run_uncut;       /* if its keys name shards of this group alone */
    Ts valid_from;
    const Physical *const *remotes; /* the plan's PHYSICAL_REMOTE and PHYSICAL_ROUTE nodes */
    uint32_t n_remotes;
} SplitStatement;

/* plan_statement for a statement that may name distributed and reference tables. plan->statement may be a new one. */
STATUS plan_split_statement(Ctx *cx, const LogicalStatement *s, const SplitOptions *options,
                            const PlanSettings *settings, const PlanStatistics *statistics, const Registry *registry,
                            PhysicalPlan **out_plan);

/* The estimated number of the table's rows in the whole cluster, divided by the number in this Raft group. */
double split_table_scale(const CatRelation *rel, GroupId here);
/* The same, or more if ANALYZE has counted far more rows in all groups than `own_rows` suggest, as with skewed keys. */
double split_rows_scale(const CatRelation *rel, GroupId here, double own_rows);
/* Narrows the statistics of a column, which may be NULL, from the rows of all groups to those of `here`. */
STATUS split_own_statistics(const ExprBuilder *b, const CatRelation *rel, int16_t attribute, GroupId here,
                            const struct CatStatistics **io_statistics);

/* ---- what a fragment takes from the coordinator ---- */

/* The rows of a FragmentInput are those of a WITH query that the cutter has made. */
typedef struct CallInput {
    uint32_t cte; /* LogicalCte.number, and in a PhysicalCall the number in the plan; CALL_FED: the operator feeds it */
    uint32_t key; /* a row goes only to the group of the key in this column; CALL_NO_KEY: to all */
} CallInput;
#define CALL_FED UINT32_MAX
#define CALL_NO_KEY UINT32_MAX

typedef struct FragmentCall {
    const Fragment *fragment;
    const PhysicalPlan *plan; /* what the coordinator's own group would do: for estimates and EXPLAIN */
    LogicalExprs values;      /* the fragment's $1.., over nothing; others may follow */
    const CallInput *inputs;  /* [fragment->n_inputs] */
} FragmentCall;

/* ---- for those who cut a kind of statement ---- */

typedef struct Cutter Cutter;
typedef struct Part Part; /* a subtree, and where its rows are */

const ExprBuilder *split_builder(const Cutter *c);
STATUS split_new_column(Cutter *c, const ValueType *type, const char *name, LogicalColumn *out_column);

STATUS split_part(Cutter *c, const Logical *l, Part **out_part);
/* The subtree as the coordinator runs it, with the same columns. Columns that nothing names are dropped later. */
STATUS split_gathered(Cutter *c, Part *part, Logical **out_tree);
/*
 * The expression as an operator of the coordinator that the cutter does not know (LOGICAL_ROUTE) evaluates it, for the rows of `over`
 * (NULL: for a few). Its subqueries are cut, and the columns that it names are kept.
 */
STATUS split_expr(Cutter *c, const Part *over, const Expr *e, const Expr **out_expr);

/* Is each row of the part computed in the group where `rel` would store a row whose key is `key`? `key` is NULL for a home table. */
bool split_is_placed_by(const Cutter *c, const Part *part, const CatRelation *rel, const Expr *key);
/* Can the groups that compute the part evaluate this for its rows, with the coordinator's result? Never what is volatile. */
STATUS split_fits(Cutter *c, const Part *part, const Expr *e, bool *out_fits);
/* A part of `columns` whose rows an operator feeds to the groups of `rel`, as input 0. `key` is the index of the key, or CALL_NO_KEY. */
STATUS split_fed_part(Cutter *c, const CatRelation *rel, const LogicalColumns *columns, uint32_t key, Part **out_part);
/*
 * Puts a copy of a LOGICAL_MODIFY above a part that groups compute. All its expressions run there, and what their subqueries read elsewhere is
 * sent. split_gathered then gives a LOGICAL_REMOTE that changes rows; a part with fed rows goes to split_call.
 */
STATUS split_change(Cutter *c, const Logical *modify, Part *io_part);
/* The fragment that gives all columns of the part. */
STATUS split_call(Cutter *c, Part *part, FragmentCall *out_call);

/* route.c: in place of an INSERT into a table that has rows in other groups. The result has the same columns. */
STATUS split_insert(Cutter *c, const Logical *insert, Logical **out_tree);

#endif
