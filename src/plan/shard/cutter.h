/*
 * plan/shard/cutter.h: the internals of the distributed planner, which divides ("cuts") a statement into the
 * coordinator's part and fragments that run in Raft groups. Private.
 *
 * There are two passes. *Cutting* pushes conditions down the tree and returns a Part for each subtree. It has no side
 * effects, so its results may be discarded. *Finishing* walks the chosen tree, drops unused columns and makes the
 * fragments.
 *
 * Between the two, a tree may hold three placeholders. A LOGICAL_REMOTE without children is a Gathered, a LOGICAL_INPUT
 * may be a Sent, and an EXPR_PARAM_EXEC is a *hoisted* expression, which the coordinator computes and passes as a
 * parameter.
 *
 * Terms
 *   to gather   to bring rows to the coordinator
 *   to send     to broadcast rows from the coordinator to groups, or to redistribute them by a key
 *   to travel   of a function or a type: to be usable in another group
 *   closed      of a subtree: uncorrelated, so that it can be computed once at the top of the statement
 *   anchored    of a subtree: its rows will be changed or locked, so they must stay in their groups
 */
#ifndef RDB_PLAN_SHARD_CUTTER_H
#define RDB_PLAN_SHARD_CUTTER_H

#include "plan/plan_int.h"
#include "plan/planner.h"
#include "plan/shard/remote_plan.h"

#define ADD(c, vec, item) PUSH(&(c)->p, vec, item)

typedef PLAN_VEC(LogicalColumn) Columns;

/* Where a subtree is computed. */
typedef enum Site {
    SITE_ANY, /* every group would give the same rows: reference tables, VALUES */
    SITE_COORDINATOR,
    SITE_GROUP,  /* one other group, known now */
    SITE_SHARDS, /* the groups of a colocation */
} Site;

/*
 * A column whose value, unless it is NULL, is a distribution key that belongs to the Raft group which computes the row.
 */
typedef struct Key {
    const struct Key *next;
    ColumnId id;
    bool is_exact; /* NULL is such a key too: no outer join has made it */
    bool not_null;
} Key;

/*
 * A value of the distribution key such that the Raft group which owns it has all the rows. The expression names no
 * column of the rows.
 */
typedef struct Pin {
    const struct Pin *next;
    const Expr *value;
} Pin;

/* Rows that the coordinator computes and sends to a fragment as an input. */
typedef struct Sent {
    Logical *scan;              /* the LOGICAL_INPUT; the source gives its columns by position */
    const LogicalQuery *source; /* NULL: an operator feeds it */
    uint32_t key;               /* the column by which rows are redistributed; CALL_NO_KEY: they are broadcast */
    Logical *finished;          /* `scan` without the columns that nobody names; NULL: not yet */
    CallInput call;
    bool has_cte;
} Sent;

/*
 * The distribution of a subtree's rows over the groups. The lists are immutable. With SITE_SHARDS, the rows are divided
 * or there is exactly one pin (S1).
 */
typedef struct Spread {
    Site site;
    GroupId group;               /* SITE_GROUP */
    const CatRelation *relation; /* one of its tables; of SITE_SHARDS it has the colocation */
    bool is_divided;             /* the subtree's rows are the union of what all groups give */
    const Key *keys;
    const Pin *pins;
    const Expr *list;   /* if divided: an array; only the groups that own its elements give rows */
    const Sent *driver; /* if divided: only the groups that get a row of this input give rows */
} Spread;

/* The result of cutting a subtree: the rewritten tree, and where it runs. */
struct Part {
    Logical *tree;
    Spread spread;
    Exprs pending;     /* conditions that its rows must still pass; never changed in place */
    uint32_t anchors;  /* rows of it are to be changed or locked, so it cannot leave its site */
    bool is_unsettled; /* SITE_ANY: the order of the rows decides its result, so two groups may differ */
};

/* A subtree that runs in other groups, and whose rows go to the coordinator. */
typedef struct Gathered {
    LogicalRemote remote; /* first; only its order is filled in */
    Logical *tree;
    Spread spread;
} Gathered;

/* A table whose rows an operator above changes or locks. */
typedef struct Anchor {
    const Logical *scan;
} Anchor;

/* What is known about one WITH query. */
typedef struct CteFacts {
    bool is_at_top; /* finished, and free of outer columns: a WITH query that the cutter adds may read it */
    double rows;    /* 0: not known */
    uint32_t stamp;
    uint32_t fragment; /* Making.serial of the last fragment that has it */
} CteFacts;

/* A fragment call that goes to the one group which owns `value` in `relation`. */
typedef struct PinnedCall {
    const CatRelation *relation;
    const Expr *value;
} PinnedCall;

typedef struct FinishedQuery {
    const void *identity; /* of its sublink */
    const LogicalQuery *from;
    LogicalQuery *to;
    uint32_t fragment;
} FinishedQuery;

/* Facts about the statement as it was bound. */
typedef struct Survey {
    bool needs_groups; /* it names a table that has rows in other groups */
    bool has_strays;   /* it scans a table that has strays in this group */
    bool may_go_whole; /* all its tables are sharded or everywhere, and all its functions travel */
    bool draws;        /* it takes values from a sequence */
    bool may_set;      /* a call may change a setting from one row to the next */
    uint32_t cte_end;  /* numbers from here on are free */
} Survey;

/* The state of both passes for one statement. */
struct Cutter {
    /*
     * For memory, column ids and estimates. Of a Column, `uses` says that something names it, and `at` and `place` are
     * stamps.
     */
    Planner p;
    const SplitOptions *options;
    const LogicalStatement *statement;
    SplitStatement *split;
    Survey survey;
    uint32_t stamp;
    /* Cutting: */
    bool pulls_once;   /* what names outer columns stays in the coordinator */
    bool sends_always; /* whatever the estimates say */
    bool may_stop;     /* a cursor or a LIMIT above may not ask for all rows */
    bool changes_unpinned;
    uint32_t n_ctids;     /* scans of sharded tables that read ctid */
    bool widens_ctids;    /* they read ATTRIBUTE_CLUSTER_CTID in its place */
    bool is_lock_refused; /* by lock_refuse_spread */
    PLAN_VEC(Anchor) anchors;
    Exprs hoisted;
    PLAN_VEC(Sent *) sents;
    PLAN_VEC(struct Subquery *) subqueries;
    CteFacts *cte_facts; /* [survey.cte_end] */
    /* Finishing: */
    PLAN_VEC(LogicalCte) ctes; /* at the top, in the order in which they can be planned */
    uint32_t n_own_ctes;
    PLAN_VEC(FinishedQuery) finished;
    uint32_t n_calls;
    PLAN_VEC(PinnedCall) pinned; /* those of the calls that go to the group of a constant or parameter */
};

/* Appends `e` to `to`. Unlike the macro ADD, it evaluates `to` only once. */
MUST_CHECK static inline Status exprs_add(Cutter *c, Exprs *to, const Expr *e)
{
    return ADD(c, to, e);
}

/* Returns whether the site is one other group or the groups of a colocation. */
static inline bool site_is_remote(Site site)
{
    return site == SITE_GROUP || site == SITE_SHARDS;
}

/* Returns whether the part runs in one other group or in the groups of a colocation. */
static inline bool part_is_remote(const Part *part)
{
    return site_is_remote(part->spread.site);
}

/* Returns whether a single remote group gives all rows. Any operator may then run there. */
static inline bool spread_is_single(const Spread *s)
{
    return s->site == SITE_GROUP || (s->site == SITE_SHARDS && s->pins != NULL);
}

/* Returns the colocation of a distributed table, which maps its shards to groups. */
static inline const CatColocation *colocation_of(const CatRelation *rel)
{
    return &rel->placement->colocation;
}

/* Returns whether `e` is the placeholder of a hoisted expression (fit_hoist). */
static inline bool expr_is_hoisted(const Expr *e)
{
    return e->kind == EXPR_PARAM && e->op == EXPR_PARAM_EXEC;
}

/* ---- tree.c ---- */

typedef Status TreeExprFn(void *arg, const Expr **io);

/*
 * Creates a node of `kind` over the given children. Like tree_over and tree_map, it fills in the columns that the
 * operator only passes on.
 */
STATUS tree_node(Cutter *c, LogicalKind kind, Logical *left, Logical *right, Logical **out);
/* Copies the node `l`, and gives the copy the children `left` and `right`. */
STATUS tree_over(Cutter *c, const Logical *l, Logical *left, Logical *right, Logical **out);
/* Copies the node `l` as tree_over does, and lets `fn` replace each expression of the copy. */
STATUS tree_map(Cutter *c, const Logical *l, Logical *left, Logical *right, TreeExprFn *fn, void *arg, Logical **out);
/* Puts a filter with the AND of `conds` above *io. Does nothing if there are no conditions. */
STATUS tree_filter(Cutter *c, const Exprs *conds, Logical **io);
/* Puts a LIMIT of `count` rows above *io. */
STATUS tree_limit(Cutter *c, const Expr *count, Logical **io);
/* Puts a projection above *io that computes `exprs` as new columns. */
STATUS tree_project(Cutter *c, const Exprs *exprs, Logical **io);
/*
 * Creates a query with the tree `root`. Its other fields are copied from `like`. If that is NULL, the query outputs all
 * columns of `root`.
 */
STATUS tree_as_query(Cutter *c, const LogicalQuery *like, Logical *root, LogicalQuery **out);
/* Creates an expression that refers to `column`. */
STATUS tree_column(Cutter *c, const LogicalColumn *column, const Expr **out);
/* Folds the constants in `condition`, which may be NULL, and appends its conjuncts to `to`. */
STATUS tree_conjuncts(Cutter *c, const Expr *condition, Exprs *to);
/* Sets *out to the AND of `conds`, or to NULL if there are none. */
STATUS tree_conjunction(Cutter *c, const Exprs *conds, const Expr **out);

/* Returns the position of the column `id` in `columns`, or NO_COLUMN. */
uint32_t columns_find(const LogicalColumns *columns, ColumnId id);

typedef struct Named {
    bool own, other;
} Named;
/*
 * Finds which columns `e` and its subqueries refer to. Sets out->own if any is among `columns`, and out->other if any
 * is not.
 */
STATUS tree_names(Cutter *c, const Expr *e, const LogicalColumns *columns, Named *out);

/* The callbacks of tree_walk. Any of them may be NULL. */
typedef struct TreeWalk TreeWalk;
struct TreeWalk {
    Cutter *c;
    void (*query)(TreeWalk *w, const LogicalQuery *q);
    Status (*node)(TreeWalk *w, const Logical *l);
    void (*expr)(TreeWalk *w, const Expr *e);
    void *arg;
    Status status;
};
/*
 * Calls the callbacks of `w` for each query, node and expression of `q`, including its WITH queries, its subqueries and
 * its gathered trees.
 */
STATUS tree_walk(TreeWalk *w, const LogicalQuery *q);
/* Calls `fn` for each column id that the node `l` itself defines. */
void tree_produced(const Logical *l, void (*fn)(Cutter *c, ColumnId id), Cutter *c);
/*
 * Sets *out to whether `q` can be computed once at the top of the statement: it uses no outer column, and no WITH query
 * that is unavailable there.
 */
STATUS query_is_closed(Cutter *c, const LogicalQuery *q, bool *out);
/* Sets *out to whether the subtree `l` is closed in the sense of query_is_closed. */
STATUS tree_is_closed(Cutter *c, Logical *l, bool *out);
/* Sets *out to whether the rows of `q` may depend on a setting that the statement changes from row to row. */
STATUS query_follows_settings(Cutter *c, const LogicalQuery *q, bool *out);

/*
 * Returns the child of `l` from which the column *io_id comes, and sets *io_id to its id there. Returns NULL if `l`
 * computes the column.
 */
const Logical *tree_source_of(const Logical *l, ColumnId *io_id);
/*
 * Traces the column `id` down from `l` to the table scan that reads it. Returns that scan and sets *out_attribute, or
 * returns NULL if the column is computed.
 */
const Logical *tree_scan_of(const Logical *l, ColumnId id, int16_t *out_attribute);

/* ---- spread.c ---- */

/* Returns where the rows of `rel` are read. A reference table can be read in any group. */
Spread spread_of_table(const Cutter *c, const CatRelation *rel);
/*
 * Returns where the rows of `rel` are changed. That differs from spread_of_table only for a reference table, which is
 * changed in the home group.
 */
Spread spread_of_target(const Cutter *c, const CatRelation *rel);
/* Returns `e` without the outer casts that do not change which shard a value belongs to. */
const Expr *key_operand(const Expr *e);
/*
 * Returns the Key of `s` for the column that `e` is, ignoring casts as key_operand does. Returns NULL if `e` is no key
 * column.
 */
const Key *spread_key(const Spread *s, const Expr *e);
/* Adds a copy of `key` to the distribution key columns of `s`. */
STATUS spread_add_key(Cutter *c, Spread *s, Key key);
/* Records in `s` that all rows are in the group which owns the distribution key `value`. */
STATUS spread_add_pin(Cutter *c, Spread *s, const Expr *value);
/*
 * Updates the keys of `s` for a projection that computes `exprs` as `columns`. A key that is among the expressions
 * becomes the matching column, and the other keys are dropped.
 */
STATUS spread_rename(Cutter *c, Spread *s, const LogicalExprs *exprs, const LogicalColumns *columns);
/*
 * Returns whether one of `exprs` is a key column of `s` with `is_exact`. Rows that agree on `exprs` are then in one
 * group.
 */
bool spread_has_exact_key(const Spread *s, const LogicalExprs *exprs);
/*
 * Marks `s` as computed by exactly one group, and keeps one of its pins. This is needed for an operator that may give
 * rows in a group without input rows. spread_is_single must hold.
 */
STATUS spread_undivide(Cutter *c, Spread *s);
/* Returns whether `a` and `b` are both in the shards of the same colocation. */
bool spread_same_shards(const Spread *a, const Spread *b);
/*
 * Returns whether `oper` is an equality between the types `a` and `b` under which equal values belong to the same
 * shard.
 */
bool is_key_operator(Oid oper, const ValueType *a, const ValueType *b);
/* Returns whether `e` is a call of an operator that is_key_operator accepts. */
bool is_key_equality(const Expr *e);
/*
 * Narrows part->spread by `cond`, a condition that the part's rows have passed. That may add a key or a pin, or limit
 * the groups that give rows.
 */
STATUS spread_learn(Cutter *c, Part *part, const Expr *cond);
/* Sets *out to a key value whose group has all rows of both `a` and `b`, or to NULL if none is known. */
STATUS spread_common_pin(Cutter *c, const Spread *a, const Spread *b, const Expr **out);
/* Sets *out to whether, for each row of `host`, the group that has the row can compute all of `inner` by itself. */
STATUS spread_is_beside(Cutter *c, const Spread *host, const Spread *inner, bool *out);
/*
 * Builds `a = b` with the types' default B-tree operator, or `a IS NOT DISTINCT FROM b` if `null_is_equal`. *out is
 * NULL if there is no such operator.
 */
STATUS key_equality(Cutter *c, const Expr *a, const Expr *b, bool null_is_equal, const Expr **out);

/* ---- estimate.c ---- */

/* Records `scan` as the producer of its columns, so that estimates can find their statistics. */
void estimate_note_scan(Cutter *c, const Logical *scan);
/* Estimates the number of rows that the subtree `l` gives. */
STATUS estimate_rows(Cutter *c, const Logical *l, double *out_rows);
/*
 * Sets *out to whether sending `rows` to the groups of `to` is cheaper than gathering `to`. `is_dealt` means that the
 * rows are redistributed, not broadcast. The answer is true if `to` is anchored or c->sends_always is set.
 */
STATUS estimate_sending_pays(Cutter *c, const Logical *rows, const Part *to, bool is_dealt, bool *out);
/*
 * Chooses between sending the correlated subquery `q` to the groups for each row of `outer` (*out is true) and
 * gathering its tables once. `outer` may be NULL, which counts as one run. `is_pinned` means that each run goes to one
 * group. `is_joined` means that the gathered rows would be joined, and so need not fit into work_mem.
 */
STATUS estimate_repeating_pays(Cutter *c, const Part *outer, const LogicalQuery *q, bool is_pinned, bool is_joined,
                               bool *out);

/* ---- fit.c: expressions for a site ---- */

enum {
    FIT_CONDITION = 1u << 0, /* NULL is as good as false */
    FIT_FORCED = 1u << 1,    /* it must run there */
    FIT_LAZY = 1u << 2,      /* it may never be evaluated */
};
/*
 * Rewrites `e` so that it can be evaluated on the part's rows at the part's site. `how` has FIT_ flags, and an anchored
 * part implies FIT_FORCED. *out is NULL if `e` cannot run there.
 */
STATUS fit_expr(Cutter *c, const Part *part, const Expr *e, unsigned how, const Expr **out);
/*
 * Copies the operator `l` onto the part's tree, with all its expressions rewritten as by fit_expr. *out is NULL if one
 * of them cannot run at the part's site.
 */
STATUS fit_node(Cutter *c, const Part *part, const Logical *l, unsigned how, Logical **out);
/*
 * Returns whether the functions that the node `e` itself calls can run in another group. Its arguments are not
 * examined.
 */
bool expr_node_travels(const Cutter *c, const Expr *e);
/* Returns whether the node `e` itself may run a user's function, directly or through a user-defined or record type. */
bool expr_node_may_run_user_code(const Expr *e);
/*
 * Registers `e` as an expression that the coordinator computes, and sets *out to the parameter that stands for it.
 * Equal expressions share one parameter.
 */
STATUS fit_hoist(Cutter *c, const Expr *e, const Expr **out);
/* Sets *out_travel to whether the types of all columns can be sent to another group. Temporary types cannot. */
STATUS fit_columns(Cutter *c, const LogicalColumns *columns, bool *out_travel);

/* ---- subquery.c ---- */

/* A subquery that has been cut, with its cached forms for each place where it may run. */
typedef struct Subquery {
    const LogicalQuery *original;
    Part part;                      /* with outer columns anywhere in it */
    LogicalQuery *inside;           /* whose root is part.tree */
    const LogicalQuery *outside[2]; /* for the coordinator, by pulls_once */
    const LogicalQuery *sent[2];    /* broadcast, and redistributed */
    const LogicalQuery *forced;
    bool is_closed;
} Subquery;

/* Cuts the query `q`, and gathers its result in the coordinator. */
STATUS cut_query(Cutter *c, const LogicalQuery *q, LogicalQuery **out);
/*
 * Returns in *out the Subquery of the sublink `link`. The first call cuts its query, and later calls find that result.
 */
STATUS subquery_of(Cutter *c, const Expr *link, Subquery **out);
/*
 * Sets *out to the form of the sublink's query that the coordinator evaluates for the rows of `over`, which may be
 * NULL. For a correlated query, it chooses by cost between a request for each row and gathering the tables once.
 */
STATUS subquery_outside(Cutter *c, const Part *over, const Expr *link, const LogicalQuery **out);
/*
 * Sets *out to a query for use in a fragment, which reads the sublink's result as an input that the coordinator
 * computes. The rows are redistributed by output column `key`, or broadcast if that is CALL_NO_KEY or the query is
 * shared.
 */
STATUS subquery_sent(Cutter *c, const Expr *link, uint32_t key, const LogicalQuery **out);
/*
 * Sets *out to a form of the sublink's query that runs in the groups of `host`, whatever that costs (see force_tree).
 */
STATUS subquery_forced(Cutter *c, const Part *host, const Expr *link, const LogicalQuery **out);
/*
 * Rewrites the subtree so that any group of `host` can compute it for one of its own rows. Rows that lie in other
 * groups are sent to it.
 */
STATUS force_tree(Cutter *c, const Part *host, const Logical *l, const Exprs *conds, Logical **out);
/* Copies the sublink expression `link`, with `q` in place of its query. */
STATUS sublink_with(Cutter *c, const Expr *link, const LogicalQuery *q, const Expr **out);

/* ---- part.c ---- */

/*
 * Adds filters for those of `conds` and of the pending conditions that can run at the part's site. The others become or
 * stay pending.
 */
STATUS part_apply(Cutter *c, Part *io, const Exprs *conds);
/*
 * Adds filters for all pending conditions, moving the part to the coordinator if one cannot run at its site. The part
 * is then *settled*.
 */
STATUS part_settle(Cutter *c, Part *io);
/* Moves the part to the coordinator, by putting its tree below a LOGICAL_REMOTE if it runs in other groups. */
STATUS part_gather(Cutter *c, Part *io);
/*
 * Gathers the part as part_gather does, and merges the groups' rows, which each come in the order of `sort`.
 * part_can_merge must hold.
 */
STATUS part_gather_sorted(Cutter *c, Part *io, const Logical *sort);
/* Returns whether every key of `sort` is an output column of the part, as part_gather_sorted requires. */
bool part_can_merge(const Part *part, const Logical *sort);
/*
 * Puts a copy of the operator `l` above a part without pending conditions. Gathers the part first if the operator
 * cannot run at its site. The caller must update the keys of the spread.
 */
STATUS part_put(Cutter *c, const Logical *l, Part *io);
/*
 * Creates and registers a fragment input with these columns. Its rows come from `source`, or from an operator if that
 * is NULL. `key` is as in Sent.
 */
STATUS sent_new(Cutter *c, const LogicalColumns *columns, const LogicalQuery *source, uint32_t key, Sent **out);
/* Returns the Sent that the node `l` reads, or NULL if `l` is not such a LOGICAL_INPUT. */
Sent *sent_of(const Cutter *c, const Logical *l);
/*
 * Turns a closed part without anchors into an input of fragments that run at `to`. Its rows are redistributed by `key`,
 * or broadcast if that is NULL. Fails with 0A000 if a column has a temporary type.
 */
STATUS part_send(Cutter *c, Part *io, const Spread *to, const Expr *key);
/*
 * Moves a part as part_send does, or as part_gather does if `to` is NULL. Use it for rows that a later join or
 * condition may still drop: select lists that may raise an error are computed at the new site.
 */
STATUS part_move(Cutter *c, Part *io, const Spread *to, const Expr *key);

/* ---- the operators ---- */

/*
 * Cuts the subtree `l`: decides where each operator runs, and sets *out to a part that gives the rows which pass
 * `conds`. Some conditions may remain pending. `conds` must not be volatile.
 */
STATUS cut(Cutter *c, const Logical *l, const Exprs *conds, Part *out);
/* Cuts `l` as `cut` does, and then applies all pending conditions (part_settle). */
STATUS cut_settled(Cutter *c, const Logical *l, const Exprs *conds, Part *out);
/*
 * Divides `conds` into those that can be pushed below `l` and the rest. `by` are the expressions that define the first
 * columns of `l`. Each condition that can be rewritten over the input of `l` is appended to `below` in that form, and
 * the others to `above`.
 */
STATUS cut_push(Cutter *c, const Logical *l, const LogicalExprs *by, const Exprs *conds, Exprs *below, Exprs *above);
/*
 * Divides `conds` for an operator that passes its input columns on, such as a window. Movable conditions that name only
 * columns among `keys` are appended to `below`, and the others to `above`.
 */
STATUS cut_push_by_keys(Cutter *c, const LogicalExprs *keys, const Exprs *conds, Exprs *below, Exprs *above);
/*
 * Rewrites `e` over the input of `l`, by replacing the first columns of `l` with their definitions `by`. *out is NULL
 * if that is not possible.
 */
STATUS cut_definitions(Cutter *c, const Logical *l, const LogicalExprs *by, const Expr *e, const Expr **out);
/* Puts `project` above the part as part_put does, and renames the keys of its spread to match. */
STATUS cut_put_project(Cutter *c, const Logical *project, Part *io);
/*
 * Puts `distinct` above the part as part_put does. *out_is_whole is false if different groups may still give
 * duplicates, which the caller must then remove.
 */
STATUS cut_put_distinct(Cutter *c, const Logical *distinct, Part *io, bool *out_is_whole);

/* Cuts a LOGICAL_AGGREGATE as `cut` does. Conditions on its keys are pushed below it. */
STATUS cut_aggregate(Cutter *c, const Logical *l, const Exprs *conds, Part *out);
/*
 * Cuts the LIMIT, FOR UPDATE, DISTINCT ON and ORDER BY operators at the top of `l` together, and their input, as `cut`
 * does.
 */
STATUS cut_output(Cutter *c, const Logical *l, const Exprs *conds, Part *out);
/* Cuts a LOGICAL_MODIFY and its input, so that the change runs in the groups that own the target's rows. */
STATUS cut_change(Cutter *c, const Logical *l, Part *out);

/*
 * Anchors the table scans whose rows the LOGICAL_LOCK `lock` locks. *out_lock is a copy of `lock` without the tables
 * that a lock below it already covers, or NULL if none is left. Defined in cut_lock.c, like the next six.
 */
STATUS lock_anchor(Cutter *c, const Logical *lock, const Logical **out_lock);
/* Puts `lock` above the part at the part's site, and releases the anchors of its tables. */
STATUS lock_put(Cutter *c, const Logical *lock, Part *io);
/* Sets *out to whether lock_in_order can be used for `lock` on this part. */
STATUS lock_can_keep_order(Cutter *c, const Logical *lock, const Part *part, bool *out);
/*
 * Rewrites a remote part so that its rows are locked one by one, as they are fetched, in the order of `sort`. Fails
 * with 0A000 if that is not possible.
 */
STATUS lock_in_order(Cutter *c, const Logical *lock, const Logical *sort, Part *io);
/*
 * Reports 0A000 because the rows to change or lock cannot be brought together in their groups. Sets c->is_lock_refused.
 */
STATUS lock_refuse_spread(Cutter *c);
/*
 * Sets *out to a reference to `attribute` of the scan *io_scan. If the scan does not read it, *io_scan becomes a copy
 * that does.
 */
STATUS scan_column(Cutter *c, Logical **io_scan, int16_t attribute, const Expr **out);
/*
 * Appends the expression *io to `project`, which must be the caller's own copy, and replaces *io by a reference to the
 * new column.
 */
STATUS project_column(Cutter *c, Logical *project, const Expr **io);

/*
 * Cuts a FOR UPDATE whose tables cannot be brought together: it finds candidate rows without locks, and then locks each
 * table's row by a look-up. `sort` may be NULL, and `rows` is the tree below both `lock` and `sort`. The result has the
 * columns of `rows`. Defined in cut_lock_apart.c.
 */
STATUS lock_apart(Cutter *c, const Logical *lock, const Logical *sort, const Logical *rows, Part *out);

/* ---- ctids.c, ctid_flow.c ---- */
/*
 * Decides whether the statement's scans of sharded tables read ctids that are unique across groups, and sets
 * c->widens_ctids.
 */
STATUS ctids_survey(Cutter *c);
/* Makes the scan read ATTRIBUTE_CLUSTER_CTID, which is unique across groups, in place of the plain ctid. */
STATUS ctids_widen(Cutter *c, Logical *io_scan);
/*
 * Replaces *io, an aggregate, window or DISTINCT, by a copy that also groups by the distribution key wherever it groups
 * by a plain ctid. Does nothing if ctids are widened.
 */
STATUS ctids_add_keys(Cutter *c, const Logical **io);
/*
 * Returns whether the node `e` gives different results for different values of an argument, as a cast to text, a
 * concatenation or a row does.
 */
bool ctids_keeps_apart(const Expr *e);
/* Fails with 0A000 if the finished query could mistake equal plain ctids of different groups for the same row. */
STATUS ctids_check(Cutter *c, const LogicalQuery *finished);

/*
 * Sets *out to whether an operator of the finished query `q` could mistake plain ctids of different groups for the same
 * row.
 */
STATUS ctid_flow_may_merge(Cutter *c, const LogicalQuery *q, bool *out);

/* The kind and the conditions of a join of two parts. The functions for it are in cut_pair.c. */
typedef struct Pair {
    LogicalJoinKind kind;
    bool lateral;
    Exprs conds;
} Pair;
/*
 * Returns the kind of `join` after outer join reduction: a side is no longer extended with NULLs if `conds` reject such
 * rows.
 */
LogicalJoinKind pair_reduced(const Logical *join, const Exprs *conds);
/*
 * Sets *out_can to whether the two parts can be joined without moving rows, and if so *out to the spread of the result.
 */
STATUS pair_spread(Cutter *c, const Pair *pair, const Part *left, const Part *right, Spread *out, bool *out_can);
/* Joins the two parts where they are, if that needs no rows to move. *out_done says whether it did. */
STATUS pair_join(Cutter *c, const Pair *pair, const Part *left, const Part *right, Part *out, bool *out_done);
/*
 * Joins the two parts by sending one to the groups of the other, if that is cheaper than gathering or is required.
 * `sends_left` says which part moves. *out_done says whether they were joined.
 */
STATUS pair_send(Cutter *c, const Pair *pair, const Part *left, const Part *right, bool sends_left, Part *out,
                 bool *out_done);
/* Gathers both parts and joins them in the coordinator. */
STATUS pair_join_here(Cutter *c, const Pair *pair, const Part *left, const Part *right, Part *out);
/* Cuts one join with its two sides as they are written, as `cut` does. */
STATUS cut_pair(Cutter *c, const Logical *l, const Exprs *conds, Part *out);

/* ---- cut_join.c ---- */
/*
 * Cuts a tree of joins as `cut` does. It may reorder inner joins, so that colocated tables are joined in their groups
 * first. A join that cannot be reordered goes to cut_pair.
 */
STATUS cut_join(Cutter *c, const Logical *l, const Exprs *conds, Part *out);

/* ---- finish.c, fragment.c, whole.c, strays.c ---- */

/* A fragment that is being made. */
typedef struct Making {
    uint32_t serial; /* Column.place of the columns that it defines */
    const LogicalQuery *query;
    Exprs values; /* not finished */
    uint32_t n_params;
    uint32_t *of_param; /* by the statement's $n: its number here; 0 = none yet */
    PLAN_VEC(Sent *) inputs;
    PLAN_VEC(const CatRelation *) relations;
    bool has_hierarchy, locks, changes, is_volatile;
} Making;

/* The context of the second pass for one subtree. */
typedef struct Finishing {
    Cutter *c;
    Making *fragment; /* NULL: for the coordinator */
    bool repeats;     /* the tree may run many times in an execution */
} Finishing;

/*
 * Runs the second pass on `q` and its WITH queries. *out is a copy without unused columns, in which gathered subtrees
 * have become fragment calls.
 */
STATUS finish_query(Finishing *f, const LogicalQuery *q, const LogicalQuery **out);
/*
 * Runs the second pass on `e`: marks its columns as used and finishes its subqueries. Inside a fragment, values from
 * outside become the fragment's parameters.
 */
STATUS finish_expr(Finishing *f, const Expr *e, const Expr **out);
/* Marks the columns as used, so that the second pass keeps them. */
void finish_use(Cutter *c, const LogicalColumns *columns);
/* Sets *out to those of `columns` that are marked as used. */
STATUS finish_used_columns(Cutter *c, const LogicalColumns *columns, LogicalColumns *out);
/* Adds `q` as a WITH query at the top of the coordinator's statement, and returns its number. */
STATUS finish_add_cte(Cutter *c, const char *name, const LogicalQuery *q, uint32_t *out_number);

/*
 * Begins a fragment for `q`: initializes *out and finishes the query in it, which collects its parameters, inputs and
 * tables.
 */
STATUS fragment_begin(Cutter *c, const LogicalQuery *q, Making *out);
/*
 * Sets *out_index to the position of `e` among the values that the coordinator computes for the fragment, adding it if
 * it is new.
 */
STATUS fragment_value(Cutter *c, Making *m, const Expr *e, uint32_t *out_index);
/*
 * Adds `sent` to the fragment's inputs if it is new. Sets *out_scan to the LOGICAL_INPUT that reads it, without unused
 * columns.
 */
STATUS fragment_input(Cutter *c, Making *m, Sent *sent, Logical **out_scan);
/*
 * Records in `m` which tables the node `l` uses, and whether it locks or changes rows. Fails with 0A000 if it reads a
 * WITH query that the fragment does not have.
 */
STATUS fragment_note_node(Cutter *c, Making *m, const Logical *l);
/* Completes the fragment: makes its statement, serializes and plans it, and describes the call of it in *out_call. */
STATUS fragment_end(Cutter *c, Making *m, FragmentCall *out_call);
/*
 * Creates the final LOGICAL_REMOTE node for `remote`, with these output columns. Its left child is a row of VALUES with
 * the call's values.
 */
STATUS fragment_node(Cutter *c, const LogicalRemote *remote, const LogicalColumns *columns, Logical **out);
/*
 * Turns the gathered subtree `g` into a fragment and the LOGICAL_REMOTE that calls it. If it may run repeatedly with
 * the same result, its rows are materialized.
 */
STATUS finish_remote(Finishing *f, const Gathered *g, Logical **out);

/*
 * Rewrites `io_query` so that the whole statement, as it was bound, runs in one group whenever that group owns all its
 * keys. The cut query remains as the fallback. Does nothing if the statement does not qualify.
 */
STATUS whole_try(Cutter *c, LogicalQuery *io_query);

/*
 * Returns whether the group `here` may hold strays of `rel`: rows of shards that it does not own, during a shard move.
 */
bool table_has_strays(const CatRelation *rel, GroupId here);
/* Puts a filter above the scan *io_scan that passes only the rows whose shard this group owns. */
STATUS strays_skip(Cutter *c, Logical **io_scan);

#endif
