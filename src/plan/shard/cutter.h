/*
 * plan/shard/cutter.h: what the files that cut statements share. Private.
 *
 * Two passes. *Cutting* goes down the tree with the conditions and comes up with Parts. It has no effects, so its results may be thrown away.
 * *Finishing* goes down the tree that is left: it drops the columns that nobody names, and makes the fragments.
 *
 * Between the two, a tree may hold three things that stand for more: a LOGICAL_REMOTE without children is a Gathered, a LOGICAL_INPUT may be a
 * Sent, and an EXPR_PARAM_EXEC is a *hoisted* expression, which the coordinator computes.
 */
#ifndef RDB_PLAN_SHARD_CUTTER_H
#define RDB_PLAN_SHARD_CUTTER_H

#include "plan/plan_int.h"
#include "plan/planner.h"
#include "plan/shard/remote_plan.h"

#define ADD(c, vec, item) PUSH(&(c)->p, vec, item)

typedef PLAN_VEC(LogicalColumn) Columns;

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
    bool is_exact; /* so is NULL: no outer join has made it */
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

/* Rows that the coordinator computes for a fragment. */
typedef struct Sent {
    Logical *scan;              /* the LOGICAL_INPUT; the source gives its columns by position */
    const LogicalQuery *source; /* NULL: an operator feeds it */
    uint32_t key;               /* column by which rows are dealt out, or CALL_NO_KEY */
    Logical *finished;          /* `scan` without the columns that nobody names; NULL: not yet */
    CallInput call;
    bool has_cte;
} Sent;

/* Where the rows of a subtree are. The lists are immutable. S1: SITE_SHARDS is divided, or has exactly one pin. */
typedef struct Spread {
    Site site;
    GroupId group;               /* SITE_GROUP */
    const CatRelation *relation; /* one of its tables; of SITE_SHARDS it has the colocation */
    bool is_divided;             /* the rows that all groups give are together its rows */
    const Key *keys;
    const Pin *pins;
    const Expr *list;   /* divided: only the groups of this array's elements give rows, */
    const Sent *driver; /* and only those that get a row of this */
} Spread;

struct Part {
    Logical *tree;
    Spread spread;
    Exprs pending;     /* conditions that its rows must still pass; never changed in place */
    uint32_t anchors;  /* rows of it are to be changed or locked, so it cannot leave its site */
    bool is_unsettled; /* SITE_ANY: the order of the rows decides its result, so two groups may differ */
};

typedef struct Gathered {
    LogicalRemote remote; /* first; only its order is filled in */
    Logical *tree;
    Spread spread;
} Gathered;

/* A table whose rows an operator above changes or locks. */
typedef struct Anchor {
    const Logical *scan;
} Anchor;

typedef struct CteFacts {
    bool is_at_top; /* finished, and free of outer columns: a WITH query that the cutter adds may read it */
    double rows;    /* 0: not known */
    uint32_t stamp;
    uint32_t fragment; /* Making.serial of the last fragment that has it */
} CteFacts;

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

/* What the statement has, as it was bound. */
typedef struct Survey {
    bool needs_groups; /* it names a table that has rows in other groups */
    bool has_strays;   /* it scans a table that has strays in this group */
    bool may_go_whole; /* all its tables are sharded or everywhere, and all its functions travel */
    bool draws;        /* from a sequence */
    bool may_set;      /* a call may change a setting from one row to the next */
    uint32_t cte_end;  /* numbers from here on are free */
} Survey;

struct Cutter {
    /* For memory, column ids and estimates. Of a Column, `uses` says that something names it, and `at` and `place` are stamps. */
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

/* ADD names its array several times. */
MUST_CHECK static inline Status exprs_add(Cutter *c, Exprs *to, const Expr *e)
{
    return ADD(c, to, e);
}

static inline bool site_is_remote(Site site)
{
    return site == SITE_GROUP || site == SITE_SHARDS;
}

static inline bool part_is_remote(const Part *part)
{
    return site_is_remote(part->spread.site);
}

/* Does one group give all rows? Then any operator may run there. */
static inline bool spread_is_single(const Spread *s)
{
    return s->site == SITE_GROUP || (s->site == SITE_SHARDS && s->pins != NULL);
}

static inline const CatColocation *colocation_of(const CatRelation *rel)
{
    return &rel->placement->colocation;
}

static inline bool expr_is_hoisted(const Expr *e)
{
    return e->kind == EXPR_PARAM && e->op == EXPR_PARAM_EXEC;
}

/* ---- tree.c ---- */

typedef Status TreeExprFn(void *arg, const Expr **io);

/* Columns that an operator only passes on are filled in by these three. */
STATUS tree_node(Cutter *c, LogicalKind kind, Logical *left, Logical *right, Logical **out);
STATUS tree_over(Cutter *c, const Logical *l, Logical *left, Logical *right, Logical **out); /* a copy */
STATUS tree_map(Cutter *c, const Logical *l, Logical *left, Logical *right, TreeExprFn *fn, void *arg, Logical **out);
STATUS tree_filter(Cutter *c, const Exprs *conds, Logical **io);
STATUS tree_limit(Cutter *c, const Expr *count, Logical **io);
/* Computes the expressions as new columns. */
STATUS tree_project(Cutter *c, const Exprs *exprs, Logical **io);
STATUS tree_as_query(Cutter *c, const LogicalQuery *like, Logical *root, LogicalQuery **out);
STATUS tree_column(Cutter *c, const LogicalColumn *column, const Expr **out);
STATUS tree_conjuncts(Cutter *c, const Expr *condition, Exprs *to);
STATUS tree_conjunction(Cutter *c, const Exprs *conds, const Expr **out); /* NULL for none */

uint32_t columns_find(const LogicalColumns *columns, ColumnId id); /* NO_COLUMN: it is not there */

typedef struct Named {
    bool own, other;
} Named;
/* Does the expression, or a subquery in it, name these columns, and others? */
STATUS tree_names(Cutter *c, const Expr *e, const LogicalColumns *columns, Named *out);

/* Visits a query with its WITH queries and subqueries, and the trees that are gathered. Any function may be NULL. */
typedef struct TreeWalk TreeWalk;
struct TreeWalk {
    Cutter *c;
    void (*query)(TreeWalk *w, const LogicalQuery *q);
    Status (*node)(TreeWalk *w, const Logical *l);
    void (*expr)(TreeWalk *w, const Expr *e);
    void *arg;
    Status status;
};
STATUS tree_walk(TreeWalk *w, const LogicalQuery *q);
/* Calls fn for each column id that the node itself defines. */
void tree_produced(const Logical *l, void (*fn)(Cutter *c, ColumnId id), Cutter *c);
/* Can it be computed once, at the top of the statement? */
STATUS query_is_closed(Cutter *c, const LogicalQuery *q, bool *out);
STATUS tree_is_closed(Cutter *c, Logical *l, bool *out);
/* May its rows depend on a setting that the statement changes from row to row? */
STATUS query_follows_settings(Cutter *c, const LogicalQuery *q, bool *out);

/* Follows a column one operator down; NULL: this operator computes it. */
const Logical *tree_source_of(const Logical *l, ColumnId *io_id);
/* The scan whose column this is, and its attribute; NULL: none. */
const Logical *tree_scan_of(const Logical *l, ColumnId id, int16_t *out_attribute);

/* ---- spread.c ---- */

/* Where a table's rows are, for a reader. */
Spread spread_of_table(const Cutter *c, const CatRelation *rel);
Spread spread_of_target(const Cutter *c, const CatRelation *rel); /* where its rows are changed */
/* The expression without the casts that leave a value's shard as it is. */
const Expr *key_operand(const Expr *e);
const Key *spread_key(const Spread *s, const Expr *e); /* NULL: the expression is no key column */
STATUS spread_add_key(Cutter *c, Spread *s, Key key);
STATUS spread_add_pin(Cutter *c, Spread *s, const Expr *value);
/* Keeps the keys that stand among the expressions, as the columns that these compute. */
STATUS spread_rename(Cutter *c, Spread *s, const LogicalExprs *exprs, const LogicalColumns *columns);
bool spread_has_exact_key(const Spread *s, const LogicalExprs *exprs);
STATUS spread_undivide(Cutter *c, Spread *s); /* groups without rows may give some */
bool spread_same_shards(const Spread *a, const Spread *b);
bool is_key_operator(Oid oper, const ValueType *a, const ValueType *b); /* equal values have one shard */
bool is_key_equality(const Expr *e);
/* Notes what a condition that the part's rows have passed says of keys and groups. */
STATUS spread_learn(Cutter *c, Part *part, const Expr *cond);
STATUS spread_common_pin(Cutter *c, const Spread *a, const Spread *b, const Expr **out);
/* For each row of `host`, can the Raft group that has the row compute all of `inner` by itself? */
STATUS spread_is_beside(Cutter *c, const Spread *host, const Spread *inner, bool *out);
STATUS key_equality(Cutter *c, const Expr *a, const Expr *b, bool null_is_equal,
                    const Expr **out); /* NULL: the types have none */

/* ---- estimate.c ---- */

void estimate_note_scan(Cutter *c, const Logical *scan);
STATUS estimate_rows(Cutter *c, const Logical *l, double *out_rows);
/* Is it cheaper to send `rows` to the groups of the part than to pull the part? */
STATUS estimate_sending_pays(Cutter *c, const Logical *rows, const Part *to, bool is_dealt, bool *out);
/* Is it cheaper to run `q` in the groups for each row of `outer` (NULL: a few) than to pull its tables once? */
STATUS estimate_repeating_pays(Cutter *c, const Part *outer, const LogicalQuery *q, bool is_pinned, bool is_joined,
                               bool *out);

/* ---- fit.c: expressions for a site ---- */

enum {
    FIT_CONDITION = 1u << 0, /* NULL is as good as false */
    FIT_FORCED = 1u << 1,    /* it must run there */
    FIT_LAZY = 1u << 2,      /* it may never be evaluated */
};
/* The expression as it runs for the part's rows at their site; *out NULL: it cannot. An anchored part forces. */
STATUS fit_expr(Cutter *c, const Part *part, const Expr *e, unsigned how, const Expr **out);
/* The same for all expressions of an operator, which is put above the part's tree. */
STATUS fit_node(Cutter *c, const Part *part, const Logical *l, unsigned how, Logical **out);
bool expr_node_travels(const Cutter *c, const Expr *e);
bool expr_node_may_run_user_code(const Expr *e);
STATUS fit_hoist(Cutter *c, const Expr *e, const Expr **out);
STATUS fit_columns(Cutter *c, const LogicalColumns *columns, bool *out_travel);

/* ---- subquery.c ---- */

typedef struct Subquery {
    const LogicalQuery *original;
    Part part;                      /* with outer columns anywhere in it */
    LogicalQuery *inside;           /* whose root is part.tree */
    const LogicalQuery *outside[2]; /* for the coordinator, by pulls_once */
    const LogicalQuery *sent[2];    /* to all groups, and dealt out */
    const LogicalQuery *forced;
    bool is_closed;
} Subquery;

STATUS cut_query(Cutter *c, const LogicalQuery *q, LogicalQuery **out); /* for the coordinator */
STATUS subquery_of(Cutter *c, const Expr *link, Subquery **out);
STATUS subquery_outside(Cutter *c, const Part *over, const Expr *link, const LogicalQuery **out);
STATUS subquery_sent(Cutter *c, const Expr *link, uint32_t key, const LogicalQuery **out);
STATUS subquery_forced(Cutter *c, const Part *host, const Expr *link, const LogicalQuery **out);
/*
 * Rewrites the subtree so that any group of `host` can compute it for one of its own rows. Rows that lie in other
 * groups are sent to it.
 */
STATUS force_tree(Cutter *c, const Part *host, const Logical *l, const Exprs *conds, Logical **out);
STATUS sublink_with(Cutter *c, const Expr *link, const LogicalQuery *q, const Expr **out);

/* ---- part.c ---- */

/* Tests what it can of the pending conditions and these at the part's site. */
STATUS part_apply(Cutter *c, Part *io, const Exprs *conds);
STATUS part_settle(Cutter *c, Part *io); /* tests them all, in the coordinator if need be */
STATUS part_gather(Cutter *c, Part *io);
STATUS part_gather_sorted(Cutter *c, Part *io, const Logical *sort); /* needs part_can_merge */
bool part_can_merge(const Part *part, const Logical *sort);
/* Puts an operator above a settled part, in the coordinator if need be. Its keys are the caller's business. */
STATUS part_put(Cutter *c, const Logical *l, Part *io);
STATUS sent_new(Cutter *c, const LogicalColumns *columns, const LogicalQuery *source, uint32_t key, Sent **out);
Sent *sent_of(const Cutter *c, const Logical *l); /* NULL: it is none */
/* Makes a closed part an input of fragments that run where `to` says: for all of them, or dealt out by `key`. */
STATUS part_send(Cutter *c, Part *io, const Spread *to, const Expr *key);
/*
 * As part_send, or as part_gather if `to` is NULL, for rows of which a join or a condition may still drop some.
 * Select lists that may fail are computed at the new site.
 */
STATUS part_move(Cutter *c, Part *io, const Spread *to, const Expr *key);

/* ---- the operators ---- */

/* The rows of `l` that pass the conditions, which are not volatile. */
STATUS cut(Cutter *c, const Logical *l, const Exprs *conds, Part *out);
STATUS cut_settled(Cutter *c, const Logical *l, const Exprs *conds, Part *out);
/*
 * `by` are the expressions that define the first columns of `l`. Each condition that can be rewritten over the input of
 * `l` is appended to `below` in that form; the others are appended to `above`.
 */
STATUS cut_push(Cutter *c, const Logical *l, const LogicalExprs *by, const Exprs *conds, Exprs *below, Exprs *above);
/* The same for an operator that passes its input on: conditions that name only these keys go below. */
STATUS cut_push_by_keys(Cutter *c, const LogicalExprs *keys, const Exprs *conds, Exprs *below, Exprs *above);
STATUS cut_definitions(Cutter *c, const Logical *l, const LogicalExprs *by, const Expr *e,
                       const Expr **out); /* or NULL */
STATUS cut_put_project(Cutter *c, const Logical *project, Part *io);
STATUS cut_put_distinct(Cutter *c, const Logical *distinct, Part *io, bool *out_is_whole);

STATUS cut_aggregate(Cutter *c, const Logical *l, const Exprs *conds, Part *out);
STATUS cut_output(Cutter *c, const Logical *l, const Exprs *conds,
                  Part *out); /* LIMIT, FOR UPDATE, ORDER BY, DISTINCT ON */
STATUS cut_change(Cutter *c, const Logical *l, Part *out);

/* cut_lock.c. Anchors the tables of a LOGICAL_LOCK; *out_lock lacks those that a lock below has seen to, and is NULL if none is left. */
STATUS lock_anchor(Cutter *c, const Logical *lock, const Logical **out_lock);
STATUS lock_put(Cutter *c, const Logical *lock, Part *io);
STATUS lock_can_keep_order(Cutter *c, const Logical *lock, const Part *part, bool *out);
/* Locks the rows of a remote part one by one as they are asked for, in the order of `sort`. */
STATUS lock_in_order(Cutter *c, const Logical *lock, const Logical *sort, Part *io);
STATUS lock_refuse_spread(Cutter *c);
/* A column of a scan, which a copy of it gets if it has none. */
STATUS scan_column(Cutter *c, Logical **io_scan, int16_t attribute, const Expr **out);
/* Makes a project, which the caller has copied, compute *io too. *io is then the new column. */
STATUS project_column(Cutter *c, Logical *project, const Expr **io);

/*
 * cut_lock_apart.c. For a lock whose tables cannot be brought together. `sort` may be NULL; `rows` is what lies below
 * both. The result has the columns of `rows`.
 */
STATUS lock_apart(Cutter *c, const Logical *lock, const Logical *sort, const Logical *rows, Part *out);

/* ctids.c */
STATUS ctids_survey(Cutter *c);
STATUS ctids_widen(Cutter *c, Logical *io_scan);
/* If the operator groups rows by a ctid that is not widened, *io becomes one that groups them by their key too. */
STATUS ctids_add_keys(Cutter *c, const Logical **io);
bool ctids_keeps_apart(const Expr *e); /* do different values of an argument give different results? */
STATUS ctids_check(Cutter *c, const LogicalQuery *finished);

/* ctid_flow.c. Could an operator of the finished query take plain ctids of different groups for the same row? */
STATUS ctid_flow_may_merge(Cutter *c, const LogicalQuery *q, bool *out);

/* cut_pair.c */
typedef struct Pair {
    LogicalJoinKind kind;
    bool lateral;
    Exprs conds;
} Pair;
LogicalJoinKind pair_reduced(const Logical *join, const Exprs *conds);
/* Where the join of two parts can run as they are. */
STATUS pair_spread(Cutter *c, const Pair *pair, const Part *left, const Part *right, Spread *out, bool *out_can);
STATUS pair_join(Cutter *c, const Pair *pair, const Part *left, const Part *right, Part *out, bool *out_done);
/* The same with one side sent to the other, if that pays or must be. */
STATUS pair_send(Cutter *c, const Pair *pair, const Part *left, const Part *right, bool sends_left, Part *out,
                 bool *out_done);
STATUS pair_join_here(Cutter *c, const Pair *pair, const Part *left, const Part *right, Part *out);
STATUS cut_pair(Cutter *c, const Logical *l, const Exprs *conds, Part *out);

/* cut_join.c */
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

typedef struct Finishing {
    Cutter *c;
    Making *fragment; /* NULL: for the coordinator */
    bool repeats;     /* the tree may run many times in an execution */
} Finishing;

STATUS finish_query(Finishing *f, const LogicalQuery *q, const LogicalQuery **out);
STATUS finish_expr(Finishing *f, const Expr *e, const Expr **out);
void finish_use(Cutter *c, const LogicalColumns *columns);
STATUS finish_used_columns(Cutter *c, const LogicalColumns *columns, LogicalColumns *out);
STATUS finish_add_cte(Cutter *c, const char *name, const LogicalQuery *q, uint32_t *out_number);

STATUS fragment_begin(Cutter *c, const LogicalQuery *q, Making *out);
STATUS fragment_value(Cutter *c, Making *m, const Expr *e, uint32_t *out_index);
STATUS fragment_input(Cutter *c, Making *m, Sent *sent, Logical **out_scan);
STATUS fragment_note_node(Cutter *c, Making *m, const Logical *l);
STATUS fragment_end(Cutter *c, Making *m, FragmentCall *out_call);
STATUS fragment_node(Cutter *c, const LogicalRemote *remote, const LogicalColumns *columns, Logical **out);
STATUS finish_remote(Finishing *f, const Gathered *g, Logical **out);

/* Sends the statement as it was bound to one group, where its keys allow that. */
STATUS whole_try(Cutter *c, LogicalQuery *io_query);

bool table_has_strays(const CatRelation *rel, GroupId here);
STATUS strays_skip(Cutter *c, Logical **io_scan);

#endif
