/*
 * plan/shard/split.h: the entry to distributed planning, which divides ("cuts") a bound statement into fragments. See
 * README.md, and cutter.h for the terms.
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

/*
 * Plans a statement that may name distributed and reference tables. It cuts the statement into fragments if necessary,
 * and otherwise acts as plan_statement. The plan's `statement` may be a rewritten copy of `s`.
 */
STATUS plan_split_statement(Ctx *cx, const LogicalStatement *s, const SplitOptions *options,
                            const PlanSettings *settings, const PlanStatistics *statistics, const Registry *registry,
                            PhysicalPlan **out_plan);

/*
 * Estimates, from the number of shards, how many times more rows the table has in the whole cluster than in the group
 * `here`. Returns 1 for a table that is not distributed.
 */
double split_table_scale(const CatRelation *rel, GroupId here);
/*
 * Returns split_table_scale, or a greater factor if ANALYZE has counted far more rows in all groups than `own_rows`
 * suggests, as happens with skewed keys.
 */
double split_rows_scale(const CatRelation *rel, GroupId here, double own_rows);
/*
 * Replaces *io_statistics, which describe a column in all groups and may be NULL, by statistics for the rows of the
 * group `here`. Only those of the distribution key change.
 */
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

/* ---- for the files that cut one kind of statement ---- */

typedef struct Cutter Cutter;
typedef struct Part Part; /* a subtree, and where its rows are */

/* Returns the cutter's expression builder, which allocates from the plan's arena. */
const ExprBuilder *split_builder(const Cutter *c);
/* Creates a column of this type and name with an unused id. */
STATUS split_new_column(Cutter *c, const ValueType *type, const char *name, LogicalColumn *out_column);

/* Cuts the subtree `l`, and returns it as a Part without pending conditions. */
STATUS split_part(Cutter *c, const Logical *l, Part **out_part);
/*
 * Moves the part's rows to the coordinator, and sets *out_tree to the tree that gives them there, with the same
 * columns. Unused columns are dropped later.
 */
STATUS split_gathered(Cutter *c, Part *part, Logical **out_tree);
/*
 * Prepares `e` for an operator of the coordinator that the cutter does not know (LOGICAL_ROUTE). Its subqueries are
 * cut, and the columns that it names are kept. It will be evaluated for the rows of `over`, or for a few rows if that
 * is NULL.
 */
STATUS split_expr(Cutter *c, const Part *over, const Expr *e, const Expr **out_expr);

/*
 * Returns whether each row of the part is computed in the group where `rel` would store a row whose distribution key is
 * `key`. `key` is NULL for a home table.
 */
bool split_is_placed_by(const Cutter *c, const Part *part, const CatRelation *rel, const Expr *key);
/*
 * Sets *out_fits to whether the part's groups can evaluate `e` for its rows, with the result that the coordinator would
 * get. A volatile expression never fits.
 */
STATUS split_fits(Cutter *c, const Part *part, const Expr *e, bool *out_fits);
/*
 * Creates a part with `columns` whose rows an operator feeds to the groups of `rel`, as input 0. `key` is the position
 * of the distribution key among the columns, or CALL_NO_KEY.
 */
STATUS split_fed_part(Cutter *c, const CatRelation *rel, const LogicalColumns *columns, uint32_t key, Part **out_part);
/*
 * Puts a copy of the LOGICAL_MODIFY `modify` above a part that runs in other groups. All its expressions run there, and
 * what their subqueries read elsewhere is sent there. split_gathered then gives a LOGICAL_REMOTE that changes rows; a
 * part with fed rows goes to split_call instead.
 */
STATUS split_change(Cutter *c, const Logical *modify, Part *io_part);
/* Makes a fragment that computes all columns of the part, and describes the call of it in *out_call. */
STATUS split_call(Cutter *c, Part *part, FragmentCall *out_call);

/*
 * Rewrites an INSERT into a table that has rows in other groups. If the source rows are already in the right groups,
 * the INSERT runs there; otherwise a LOGICAL_ROUTE redistributes them. *out_tree has the columns of `insert`.
 */
STATUS split_insert(Cutter *c, const Logical *insert, Logical **out_tree);

#endif
