/*
 * plan/plan_int.h: what the files of the planner share. Private.
 *
 * A statement is planned in three passes, each over the whole of it before the next:
 *
 *   rel.c      The logical tree becomes a tree of Rels: conditions are taken apart, projects that only rename or compute are dropped
 *              (their columns are *aliases* of expressions), sublinks become semi joins where that is possible.
 *   build.c    From the top down with the conditions that the rows must satisfy, each Rel becomes physical nodes; scans take what an
 *              (scan.c,   index or a page can decide, joins choose order and method. Expressions are *placed*: aliases are replaced,
 *              join.c)    columns from outside become exec parameters, sublinks subplans. No programs yet: node.exprs are final.
 *   layout.c   From the top down again: which columns each node must deliver; then upwards positions and programs.
 *
 * Key idea of correlation: every producer of columns (scan, project, aggregate ...) has a *place*, numbered in the order of the tree.
 * So the columns made inside a subtree are those with first <= place < end, and a column used in a subtree but made elsewhere
 * is a parameter. That one rule serves subplans, lateral joins and index scans inside nested loops.
 */
#ifndef RDB_PLAN_PLAN_INT_H
#define RDB_PLAN_PLAN_INT_H

#include "base/testing/threshold.h"
#include "base/try.h"
#include "catalog/statistics/statistics.h"
#include "expr/pred.h"
#include "plan/cost/cost_model.h"
#include "plan/physical.h"

/* A growing array in the plan's arena. */
#define PLAN_VEC(T)                                                                                                    \
    struct {                                                                                                           \
        T *v;                                                                                                          \
        uint32_t n, cap;                                                                                               \
    }
#define PUSH(p, vec, item)                                                                                             \
    ((vec)->n < (vec)->cap || ((vec)->v = plan_grow((p), (vec)->v, &(vec)->cap, sizeof *(vec)->v)) != NULL             \
         ? ((vec)->v[(vec)->n++] = (item), ST_OK)                                                                      \
         : ST_OUT_OF_MEMORY)

typedef PLAN_VEC(const Expr *) Exprs;
typedef PLAN_VEC(ColumnId) ColumnIds;

/* Columns, each with the expression that computes it. */
typedef struct ComputedColumns {
    PLAN_VEC(LogicalColumn) columns;
    Exprs exprs;
} ComputedColumns;

/* The logical tree as the planner wants it. */
typedef struct Rel Rel;
struct Rel {
    LogicalKind kind;
    LogicalJoinKind join;
    const Logical *l; /* NULL: a filter or join that a rewrite made */
    Rel *left, *right;
    uint32_t first, end;        /* places of the producers in it */
    bool lateral;               /* JOIN: right may name columns of left */
    const Expr *written;        /* a SEMI or ANTI join that a rewrite made: the condition that it stands for */
    Exprs conds;                /* FILTER, JOIN: all must hold */
    const Expr *count, *offset; /* LIMIT, folded; NULL = none */
};

/* A subtree that is run with values from outside: exec parameters that its columns from elsewhere became. */
typedef struct OuterParam {
    uint32_t number;
    ColumnId column;
    const Expr *expr; /* the column as the subtree named it */
} OuterParam;
typedef struct Outer Outer;
struct Outer {
    Outer *up;
    uint32_t serial;     /* among all of the statement: what Column.outer remembers */
    uint32_t first, end; /* places inside */
    bool subplan;        /* takes everything as arguments; a join hands on what comes from further out */
    bool hands_on;       /* it has done so */
    PLAN_VEC(OuterParam) params;
};

/* The order that a sort wants, and how many rows (order.h). It may have no keys. */
typedef struct PlanOrder {
    const Expr *const *keys; /* without aliases */
    const PhysicalSortKey *order;
    uint32_t n;
    double limit;  /* rows that will be read; -1 = all */
    bool no_nulls; /* NULLs are filtered out: where they stand does not matter */
    bool partial;  /* it helps if the rows come in the order of the first keys only */
    struct EarlyStop *stop; /* of the LIMIT that the request comes from (order.h); NULL = none */
} PlanOrder;

typedef struct PlanColumn {
    const Expr *alias; /* what it stands for; the column itself with another type: the representation it really has */
    const Logical *producer;
    const Expr *shown_as; /* for EXPLAIN, of a column that the planner has added; NULL = none */
    const Rel *guard; /* of an alias with a subquery that may fail: the join or window above which it was written */
    uint32_t index; /* in producer->columns */
    uint32_t place; /* 0: none yet */
    uint32_t uses;  /* layout: how often nodes above name it */
    uint32_t at;    /* scratch; 0 between uses */
    uint32_t outer; /* Outer.serial of the last one that made a parameter for it: */
    uint32_t param;
} Column;

/* What ANALYZE found about a column; asked for once, when an estimate wants it. */
typedef struct KnownColumn {
    bool asked;
    const CatStatistics *statistics; /* NULL = nothing */
    bool asked_joint;
    const struct CatJointStatistics *joint; /* of the column's table; NULL = nothing */
    const Logical *barrier;                 /* the nearest security barrier above the column's scan; NULL = none */
    uint64_t list_hash;                     /* of the last IN list that was estimated, and the facts used; 0 = none */
    double list_part;                       /* its estimate */
} KnownColumn;

/* A WITH query by its number in the statement. */
typedef struct PlanCte {
    uint32_t number; /* in the plan */
    LogicalColumns columns;
    const ValueType *types;
    double rows;
    /*
     * While a recursive one is being planned, scans read the work table and name this column from outside, the number of the round. So
     * subplans and WITH queries around them take it as a parameter, and keep nothing from round to round. NULL otherwise.
     */
    const Expr *round;
    /* Columns of enclosing queries that it names: whoever scans it gives their values. */
    const OuterParam *outer;
    uint32_t n_outer;
} PlanCte;

enum { NO_COLUMN = UINT32_MAX };

/* A subquery without operands, and the EXPR_SUBPLAN that it has become. */
typedef struct PlacedQuery {
    const Expr *sublink, *subplan;
    uint32_t outer; /* Outer.serial where it was placed; 0 = none */
} PlacedQuery;

typedef struct Planner {
    Ctx *cx;
    ExprBuilder b;
    PhysicalPlan *plan;
    const PlanSettings *settings;
    const PlanStatistics *statistics;
    Column *columns; /* by ColumnId */
    uint32_t n_columns, columns_cap;
    KnownColumn *known; /* by ColumnId, of those that the statement came with */
    uint32_t next_place;
    bool aliases; /* there are some */
    bool planning_member; /* a table stands for its own rows, without those of its children */
    const Logical *barrier; /* the innermost security barrier whose input is being planned */
    Outer *outer;
    uint32_t n_outers;
    uint32_t n_trials; /* so far */
    uint32_t n_switches; /* inputs of a LIMIT that were planned a second time (switch/build_switch.h) */
    bool in_trial;    /* what is built will be thrown away (trial.c) */
    bool in_inner_trial; /* that trial is a part of another one */
    bool in_join;     /* the rows of what is planned decide an order of joins */
    bool is_below_join;  /* first pass: a join or a set-returning function may repeat the rows of what is made */
    const Logical *joins; /* first pass: the topmost of the joins whose left side is being made; NULL = none */
    bool limit_is_guess; /* the wish for the first rows is a cursor's, which may still read all */
    struct Samples *samples; /* sample.h */
    struct ForeignTables *foreign; /* foreign/foreign_int.h; NULL where only estimates are made */
    double loops;     /* how often what is planned will be run */
    double calls;     /* for how many rows, roughly, the expressions being placed are evaluated in one run */
    Ts snapshot;      /* the oldest one that the plan is for */
    PLAN_VEC(PhysicalSubplan) subplans;
    PLAN_VEC(PlacedQuery) placed;
    PLAN_VEC(PhysicalCte) ctes;
    PLAN_VEC(PlanCte) cte_names; /* by LogicalCte.number */
    PLAN_VEC(ValueType) params;
    ColumnIds param_columns; /* of each parameter the column that it stands for; NO_COLUMN = none */
    ColumnIds used;          /* layout: stack of what was counted */
    bool has_volatile;       /* layout: some program has volatile calls */
    Status *failed;          /* an estimate that ran out of memory: it has no other way to tell */
} Planner;

/* A column that no logical operator produces. Moves p->columns. */
STATUS plan_new_column(Planner *p, ColumnId *out);
void *plan_grow(Planner *p, void *v, uint32_t *io_cap, size_t item_bytes);
/* Inline, so that compilers see that it is never ST_OK. */
MUST_CHECK static inline Status plan_nomem(const Planner *p)
{
    (void)ctx_nomem(p->cx, sizeof(Rel));
    return ST_OUT_OF_MEMORY;
}
/* An error when the stack ends. Every recursion over trees passes it. */
STATUS plan_deeper(const Planner *p);

static inline Column *plan_column(const Planner *p, ColumnId id)
{
    return &p->columns[id];
}
static inline bool rel_has(const Rel *r, uint32_t place)
{
    return r->first <= place && place < r->end;
}

/* ---- rel.c ---- */

/* What a parent can compute in the place of a project below it (rel_project.c). */
typedef enum RelMode {
    REL_COLUMNS,  /* nothing: only plain columns may pass */
    REL_NULLABLE, /* an outer join is between: what is NULL when its columns are */
    REL_ANY,      /* whatever can be computed any number of times */
    REL_OUTPUT    /* the same, and only sorts and limits are between it and the result */
} RelMode;
STATUS rel_make(Planner *p, const Logical *l, RelMode mode, Rel **out);
/* For EXISTS: without whatever neither adds the first row nor takes the last one away. */
Rel *rel_without_trimmings(Rel *r);
/* Calls fn for every column that e names, sublinks' outer ones included, aliases replaced. */
STATUS rel_columns(const Planner *p, const Expr *e, void (*fn)(void *arg, const Column *c), void *arg);

/* ---- rel_project.c ---- */

/*
 * Makes aliases of the columns of a project that a parent of this mode can compute. `input` is the Rel below it.
 * *out_kept computes the rest; NULL: there is none.
 */
STATUS rel_defer_project(Planner *p, const Logical *project, const Rel *input, RelMode mode, const Logical **out_kept);
/* The same for arguments of lag, first_value and their like that may fail: *out_kept fetches their columns in their place. */
STATUS rel_defer_window(Planner *p, const Logical *window, const Logical **out_kept);
/* Rewrites such a call as *out, an expression over calls that fetch its columns. Those calls are appended to `io_fetches`. */
STATUS rel_split_window_call(Planner *p, const Expr *call, ComputedColumns *io_fetches, const Expr **out);
/* Does `cond` name a column whose Column.guard is `r`? It is then tested above `r`. */
bool rel_guards(const Planner *p, const Rel *r, const Expr *cond);
/* Does a select list at the top of `l` call a routine that costs far more than passing its result on? */
bool rel_has_costly_column(const Planner *p, const Logical *l);
/* Is an expression without aliases too large to have its columns replaced once more? */
bool rel_is_huge(const Expr *e);

/* ---- conditions.c ---- */

/* AND of the conditions, which are placed already, in the order in which they are tested. */
STATUS build_condition(Planner *p, const Exprs *conds, PhysicalExprs *out);
/* Does it compare columns and values as they are? Such a test is made before those that compute. */
bool build_is_simple(const Expr *cond);
/* Has it a sublink that names columns from outside, and so runs for each row? */
bool build_is_correlated(const Expr *e);
/* Has it no volatile call, and no subquery but those that are one value for all rows? It may then be tested anywhere. */
bool build_is_movable(const Expr *e);
/* Does it compute from a column by casts, arithmetic or routines, which is what users guard by other conditions? */
bool build_may_fail(const Expr *e);
/* Does it pass a column to a routine with at least the default COST? */
bool build_is_costly(const Expr *e);
/* Does it divide by a column, or cast one through text other than to a string or from one JSON type to the other? */
bool build_may_refuse_values(const Expr *e);
/* Does `e` cast a column of `guard` through text, or divide by one, as s::uuid does after is_uuid(s)? */
bool build_looks_guarded(const Expr *e, const Expr *guard);

/* ---- either.c ---- */

/* The conditions that an OR consists of: what all of its arms have in common, and the rest. */
STATUS or_factor(Planner *p, const Expr *e, Exprs *to);
/* What an OR says when only those parts of its arms count for which `is_of` says yes; *out NULL: nothing, or it is no OR. */
STATUS or_restrict(Planner *p, const Expr *e, Status (*is_of)(void *arg, const Expr *e, bool *out), void *arg,
                   const Expr **out);

/* ---- place.c ---- */

/* From here to place_end, columns from outside [first, end) become parameters of `o`. */
void place_begin(Planner *p, Outer *o, uint32_t first, uint32_t end, bool subplan);
void place_end(Planner *p, const Outer *o);
/* The expression as it can be compiled here: aliases, parameters, subplans. */
STATUS place_expr(Planner *p, const Expr *e, const Expr **out);
STATUS place_exprs(Planner *p, const Expr *const *v, uint32_t n, PhysicalExprs *out);
/* Only aliases replaced. */
STATUS place_aliases(const Planner *p, const Expr *e, const Expr **out);
/* Says that column `id`, which `was` its logical type, is of type `now`. */
STATUS place_retype(Planner *p, ColumnId id, const ValueType *was, const ValueType *now);
STATUS place_param(Planner *p, const ValueType *type, ColumnId column, uint32_t *out_number); /* a new exec parameter */
/* A column by its id, placed. */
STATUS place_column(Planner *p, const LogicalColumn *c, const Expr **out);

/* What a column, free of aliases, is inside of `o`: itself, or a parameter. */
STATUS place_outer(Planner *p, Outer *o, const Expr *column, const Expr **out);
/* The type in which values of both can be compared without losing anything; 0 = none. */
Oid place_common_type(Oid a, Oid b);
/* Brings both sides of a comparison to one type and representation; *out_ok false: not without losing something. */
STATUS place_one_type(Planner *p, const Expr **a, const Expr **b, bool *out_ok);

/* ---- subplan.c ---- */

/* The EXPR_SUBPLAN for a sublink whose arguments are placed. */
STATUS place_subplan(Planner *p, const Expr *sublink, const Expr **out);

/* ---- build.c ---- */

/* A node whose rows are those of `r` that satisfy all of `conds` (consumed: the array may be changed). `order` is a wish, or NULL. */
STATUS build_rel(Planner *p, const Rel *r, Exprs conds, const PlanOrder *order, Physical **out);
/*
 * With its WITH queries. The root is a PROJECT that delivers exactly `output`, in order. `outer` (NULL at the top) gets the columns
 * that the query takes from outside.
 */
/* `output` NULL: it is only asked whether there is a row. */
STATUS build_query(Planner *p, const LogicalQuery *q, Outer *outer, const LogicalColumns *output, Physical **out);
STATUS build_node(Planner *p, PhysicalKind kind, Physical *left, Physical *right, Physical **out);
/* Rows of `in` that satisfy all; *io itself when there are none. */
STATUS build_filter(Planner *p, const Exprs *conds, Physical **io);
STATUS plan_append(Planner *p, Exprs *to, const Exprs *more);
STATUS build_first(Planner *p, int64_t rows, Physical **io); /* the first ones */
/* A project that delivers these columns, under these ids; `types` NULL: in the representations they have. */
STATUS build_columns(Planner *p, const LogicalColumns *columns, const LogicalColumns *types, Physical **io);

/* ---- scan.c ---- */
STATUS build_scan(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, Physical **out);
/* What build_scan would make costs; *out_by_index: it would use an index, and have the order by it if one is given. */
STATUS scan_price(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, PhysicalCost *out,
                  bool *out_by_index);
/* May the plan read by this index? */
bool scan_may_use(const Planner *p, const CatRelation *table, const CatIndex *x);
/* Have the keys of the index in this set of bits so few values that a scan gains by skipping from one to the next? */
bool scan_may_skip(const Planner *p, const CatRelation *table, const CatIndex *x, uint32_t keys);

/* ---- past_scan.c: build_scan and scan_price for a LogicalScan that is `past` ---- */
STATUS build_past_scan(Planner *p, const Rel *r, const Exprs *conds, Physical **out);
STATUS past_scan_price(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, PhysicalCost *out,
                       bool *out_by_index);

/* ---- computed.c: indexes that compute; ids as in scan.c: by attribute, plus one, 0 = not read ---- */
enum { INDEX_KEY_COLUMN = UINT32_MAX - 1 }; /* stands for the key in a condition */
/* An expression of an index over the columns of a scan, folded. */
STATUS index_expr(Planner *p, const ColumnId *ids, const Expr *e, const Expr **out);
/* The condition with INDEX_KEY_COLUMN wherever it has the key. */
STATUS index_condition(const Planner *p, const Expr *cond, const Expr *key, const Expr **out);
/*
 * Is the index's predicate true for every row that the conditions keep? *out_wants_params: not as far as is known, but values of parameters
 * could tell.
 */
STATUS index_implied(Planner *p, const CatRelation *rel, const ColumnId *ids, const Exprs *conds, const CatComputed *c,
                     bool *out, bool *out_wants_params);

/* ---- join.c ---- */
STATUS build_join(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, Physical **out);

/* ---- params.c ---- */
/* The expression with the values of $1.. in it, if the plan is for one execution. */
STATUS params_put(const Planner *p, const Expr *e, const Expr **out);
STATUS params_replace(const ExprBuilder *b, const ExprParam *params, const Expr *e, const Expr **out); /* by these, if not NULL */
bool params_is_indexed(const CatRelation *r, int16_t attribute); /* a key or a predicate reads the column */
/* Settles wants_params, when all nodes are built and none is laid out. */
STATUS params_decide(Planner *p);

/* ---- selectivity.c ---- */
/* Of `rows` rows the part for which the condition is true. */
double cost_selectivity(const Planner *p, const Expr *cond, double rows);
double cost_conditions(const Planner *p, const Exprs *conds, double rows); /* all of them */
/* A size from which the planner considers another way. */
static inline uint32_t plan_threshold(const Planner *p, uint32_t size)
{
    return threshold_scaled(p->settings->threshold_divisor, size);
}
/* A part of some rows, as debug_estimate_scale has it. */
double cost_scaled(const Planner *p, double part);
/* Of all pairs of rows those with equal values. */
double cost_join_equality(const Planner *p, const Expr *left, double left_rows, const Expr *right, double right_rows);
double cost_distinct(const Planner *p, const Expr *e, double rows); /* different values */
/* Of the order of the column's values with that of the table's rows: -1 .. 1. */
double cost_correlation(const Planner *p, ColumnId id);

/* ---- cost.c ---- */
/* The table that the expression is a column of; NULL = none. */
const CatRelation *cost_table(const Planner *p, const Expr *e, int16_t *out_attribute);
/* Sets KnownColumn.barrier for the scans of `l`, which is below `barrier` (NULL = none). The caller has walked `l` this deep. */
void cost_note_barriers(const Planner *p, const Logical *l, const Logical *barrier);
/* Has the column's table rows that a barrier hides from what is being planned? Estimates must not reveal their values then. */
bool cost_is_hidden(const Planner *p, ColumnId id);
/* The rows of the table or source that the expression is a column of; 0 = it is none such. */
double cost_base_rows(const Planner *p, const Expr *e);
/* The shares of a table's pages that a scan reads encoded, and that a look-up must rebuild. */
double cost_frozen_share(const CatRelation *r);
double cost_rebuilt_share(const CatRelation *r);
/* What a scan of the table costs, if it would cost `plain` without frozen pages. */
double cost_scan(const CatRelation *r, double plain);
double cost_sort(const Planner *p, double rows, double width);
/* What the rows that `o` wants cost in its order, of a source that gives them in the order of `n_sorted` of its keys. */
double cost_in_order(const Planner *p, const PlanOrder *o, uint32_t n_sorted, const PhysicalCost *source);
/* How many combinations of values the keys have in `rows` rows; and how many rows of the first key's table have one of them. */
double cost_groups(const Planner *p, const Expr *const *keys, uint32_t n, double rows);
double cost_group_rows(const Planner *p, const Expr *const *keys, uint32_t n);
double cost_spill(const Planner *p, double rows, double width);
void plan_table_size(const Planner *p, const CatRelation *r, double *out_pages, double *out_rows);
void cost_node(const Planner *p, Physical *n);
bool cost_integer(const Expr *e, double *out); /* false: it is no constant integer */
double cost_type_width(const ValueType *t);

/* ---- layout.c ---- */
/* Columns and programs of a finished tree; `prefix`: more columns may follow those of the root. */
STATUS layout_tree(Planner *p, Physical **io_root, bool prefix);
STATUS layout_subplan(Planner *p, PhysicalSubplan *s);

/* ---- effects.c ---- */
/* Sets PhysicalExprs.in_turn in a plan that is laid out. */
STATUS effects_keep_in_turn(Planner *p);
/* Is the node a call that may change, or read, a setting or other state of the session? */
bool effects_may_set(const Expr *e);
bool effects_may_read(const Expr *e);

#endif
