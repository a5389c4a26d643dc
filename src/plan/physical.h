/*
 * plan/physical.h: how a statement is executed: an immutable tree of physical operators.
 *
 * Key idea: everything that can be decided before the first row is decided here. Expressions are compiled against the chunks that
 * the children deliver, so the executor knows positions, never column ids; what changes while running is in exec's states.
 * So a plan is re-entrant: any number of executions run on one plan at a time.
 *
 * Costs are in PostgreSQL's unit (one sequential page read = 1.0), so that EXPLAIN compares.
 *
 * Subqueries that are not turned into joins are *subplans*: EXPR_SUBPLAN nodes name them by number, their arguments are the
 * outer values they need. WITH queries that are computed once are `ctes`.
 *
 * A plan depends on the catalog through the relations of its LogicalStatement, and on settings that `plan_statement` was given; the
 * statement cache checks both.
 *
 * Invariants
 *  P1  types and ids have n_columns elements and describe the chunks that the node delivers.
 *  P2  Each program of a node is compiled against the layout that the comment at its field names.
 *  P3  Node numbers are dense: 0 .. n_nodes - 1, over the tree, subplans and CTEs.
 *  P4  No index is younger than the snapshot that a plan runs by: an older snapshot sees rows that the index lacks (plan_suits).
 *  P5  A node's rows come in its `order`, and a node that needs sorted input has a child that promises that order.
 *  P6  An expression reads only exec parameters that a nested loop, subplan or WITH query around it sets.
 */
#ifndef RDB_PLAN_PHYSICAL_H
#define RDB_PLAN_PHYSICAL_H

#include "bind/logical.h"
#include "expr/eval.h"
#include "types/agg/agg.h"
#include "types/srf.h"

typedef enum PhysicalKind {
    PHYSICAL_RESULT,        /* rows of expressions: VALUES, SELECT without FROM */
    PHYSICAL_INPUT,         /* rows handed in by exec_feed (COPY FROM), or those of a transition table */
    PHYSICAL_SEQ_SCAN,      /* pages of a table, with predicates evaluated under the latch */
    PHYSICAL_INDEX_SCAN,    /* TIDs out of an index range, then rows */
    PHYSICAL_BITMAP_SCAN,   /* a set of TIDs (tid_source.h), then rows in the order of their pages */
    PHYSICAL_MEMBER_SCAN,   /* the scans of a table's partitions or children (member_scan.h) */
    PHYSICAL_FUNCTION_SCAN, /* functions in FROM */
    PHYSICAL_SOURCE_SCAN,   /* rows from outside the database (source_scan.h) */
    PHYSICAL_FOREIGN_SCAN,  /* a query of a foreign table (foreign/foreign_scan.h) */
    PHYSICAL_CTE_SCAN,      /* rows of a WITH query that is computed once */
    PHYSICAL_WORK_SCAN,     /* within the step of a PHYSICAL_RECURSIVE: the rows of the last round */
    PHYSICAL_PAST_SCAN,     /* a table as it was, made from the scan below it (past_scan.h) */
    PHYSICAL_FILTER,
    PHYSICAL_PROJECT,
    PHYSICAL_SET_PROJECT, /* set-returning functions in the select list, in lockstep */
    PHYSICAL_NESTED_LOOP, /* right side once per left row, its parameters set from it */
    PHYSICAL_HASH_JOIN,   /* right side is built, left side probes */
    PHYSICAL_MERGE_JOIN,  /* both sides come in the order of their keys: ascending, NULLs last */
    PHYSICAL_AGGREGATE,   /* hashed groups; one group when there are no keys */
    PHYSICAL_WINDOW,      /* window functions over rows that come in the window's order */
    PHYSICAL_DISTINCT,    /* first row of each set of equal keys, in the order they come */
    PHYSICAL_SORT,        /* with a limit: top-n */
    PHYSICAL_LIMIT,
    PHYSICAL_SWITCH,        /* the first rows of left, or of a fallback that has them sooner (switch/plan_switch.h) */
    PHYSICAL_APPEND,        /* left, then right */
    PHYSICAL_MERGE_APPEND,  /* left and right come in the order of u.sort, and so do its rows */
    PHYSICAL_SET_OPERATION, /* INTERSECT, EXCEPT; UNION is DISTINCT over APPEND */
    PHYSICAL_RECURSIVE,     /* left: base, right: step */
    PHYSICAL_LOCK_ROWS,
    PHYSICAL_MODIFY,
    PHYSICAL_MERGE_INTO,
    PHYSICAL_REMOTE, /* gathers the rows of a fragment from groups */
    PHYSICAL_ROUTE,  /* deals its child's rows out to groups, which insert them */
    PHYSICAL_KIND_COUNT
} PhysicalKind;

typedef struct PhysicalCost {
    double startup;
    double total;
    double rows;
    double width; /* bytes a row */
} PhysicalCost;

/* Expressions compiled together: expr_project gives their values. */
typedef struct PhysicalExprs {
    const ExprProgram *program; /* NULL when n is 0 */
    const Expr *const *exprs;   /* for EXPLAIN; types of the results are exprs[i]->type */
    uint32_t n;
    bool in_turn; /* a row's values need to be there before the next row's: nextval() beside currval(), set_config() beside current_setting() */
} PhysicalExprs;

/*
 * SEQ_SCAN, INDEX_SCAN and BITMAP_SCAN. The chunk has the columns `attributes` (system columns negative, see logical.h).
 * Columns that a page predicate tests are among them, because of `recheck`.
 */
typedef struct PhysicalScan {
    const CatRelation *relation;
    const char *alias;
    uint32_t range; /* number of the FROM item */
    const int16_t *attributes;
    const char *cursor;        /* SEQ_SCAN: only the row that it stands on, WHERE CURRENT OF; NULL = all */
    const HeapPredicate *page; /* SEQ_SCAN: tested on the page */
    uint32_t n_page;
    /*
     * One boolean over this node's chunk: what `page` or the bounds of an index decide, for rows that they did not see: those with
     * overflow values that the page left undecided, versions rebuilt from undo, and the newest version of a row that is looked at
     * again. n 0: there can be none.
     */
    PhysicalExprs recheck;
    PhysicalExprs filter; /* one boolean over this node's chunk, for every row; n 0 = none */
    /* For EXPLAIN: what the bounds decide, and all the rest; NULL = nothing. */
    const Expr *index_condition;
    const Expr *condition;
    struct TidSource *source; /* BITMAP_SCAN; its condition is `index_condition` and `recheck` */
    /* INDEX_SCAN: */
    struct PhysicalNearest *nearest; /* the rows come by distance (scan/scan_nearest.h); NULL = by keys */
    uint32_t index; /* relation->indexes[index] */
    bool backward;
    bool is_index_only; /* the entries hold all columns, so only pages with versions need to be read */
    /*
     * Bounds on a prefix of the key columns, computed at the start of a scan (they name parameters and constants only). Keys are
     * made by type_key with the bound's own type (exprs[i]->type; of a list its element type): it may be another than the column's that
     * has the same keys, text for varchar or name, numeric in another form. A NULL bound: no rows; NULL keys match only "IS NULL".
     * Ranges of lists are scanned in the order of the key, without duplicates. What the bounds say is not tested again by `filter`.
     */
    PhysicalExprs bounds; /* the programs that the fields below number; -1 = none */
    const int32_t *equal; /* [n_equal] of the first key columns; less than -1 stands for "IS NULL" */
    uint32_t n_equal;
    uint32_t lists;    /* bit i: equal[i] is an array, and the key column = ANY of it */
    int32_t low, high; /* of the next key column */
    /* Of a row comparison: so many bounds behind `low` (`high`) are for the key columns that follow. They only narrow the range. */
    uint32_t n_more_low, n_more_high;
    bool low_inclusive, high_inclusive;
    bool not_null;  /* key column n_equal IS NOT NULL; excludes low, high and prefix */
    int32_t prefix; /* key column n_equal begins with this text */
    double table_rows, table_cost; /* of one scan beyond the pool, which may replace the fetches of many runs */
    const struct PhysicalKeyTest *key_tests; /* of later keys (scan/key_test.h); NULL = none */
} PhysicalScan;

/* One function of ROWS FROM or of a select list; its arguments are consecutive results of a program. */
typedef struct PhysicalFunction {
    const Expr *call;  /* for its name; an EXPR_SET, or a scalar one that yields one row */
    const SrfDef *def; /* NULL: a scalar expression, arg 0 is its value */
    FnCall fn;
    uint32_t first_arg, n_args;
    uint32_t n_columns; /* that it delivers */
} PhysicalFunction;

typedef struct PhysicalFunctions {
    const PhysicalFunction *v;
    uint32_t n;
    PhysicalExprs args; /* FUNCTION_SCAN: over nothing (parameters only); SET_PROJECT: over the child's chunk */
    bool ordinality;    /* FUNCTION_SCAN: the last column */
    bool runs_once;     /* FUNCTION_SCAN: a restart reads the rows of the first run again */
    const char *alias;
    /* SET_PROJECT: output columns over [child's columns, then the functions' columns]. */
    PhysicalExprs output;
} PhysicalFunctions;

/* What a nested loop hands to its right side: exec parameter `number` = column `column` of the left chunk. */
typedef struct PhysicalParam {
    uint32_t number;
    uint32_t column;
} PhysicalParam;

/*
 * What a nested loop's condition implies of the right rows that can match a left row: first <= high and last >= low. A band join has one
 * expression as `first` and `last`, a join with intervals their two ends. Each pair is of one type and representation.
 */
typedef struct PhysicalBand {
    PhysicalExprs ends;   /* over the right chunk: first, last */
    PhysicalExprs bounds; /* over the left chunk: high, low */
    bool has_high, has_low; /* one that is missing repeats the expressions of the other */
} PhysicalBand;

/* When a loop gives up its look-ups for its fallback. All are amounts of work (cost_model.h). */
typedef struct PhysicalChange {
    double scan;       /* not before the look-ups have cost this, */
    double run;        /* nor this for each run of the loop, */
    double lookup_max; /* unless they average more than this; */
    double lookup_min; /* and never while they average less than this */
} PhysicalChange;

/* Column i of a join's output is column output[i] of [left columns, right columns]. */
typedef struct PhysicalJoin {
    LogicalJoinKind kind; /* NESTED_LOOP: INNER, LEFT, SEMI, ANTI; HASH_JOIN, MERGE_JOIN: all */
    /* HASH_JOIN, SEMI and ANTI: it is the right side's rows that are given, or not, for having a partner. */
    bool right_only;
    bool with_partner; /* SEMI: each row comes with the columns of its first partner (partners.c) */
    /* LEFT, RIGHT: a row of the side that is kept has at most one partner. The join goes if nobody reads the other side (layout.c). */
    bool at_most_one;
    /* HASH_JOIN, ANTI, with one key and no condition: a NULL on either side counts as a match, as for NOT IN. */
    bool null_aware;
    /* LEFT: a filter above rejects every row that has a partner, so the join need not find more than one, nor give it. */
    bool unmatched_only;
    const uint32_t *output;
    PhysicalExprs
        condition; /* one boolean over [left columns, right columns]; HASH_JOIN, MERGE_JOIN: beside the keys */
    /* NESTED_LOOP */
    const PhysicalParam *params;
    uint32_t n_params;
    bool restarts; /* the right side runs for each left row, as it must with parameters; otherwise it is read once and kept */
    /*
     * With `restarts`, INNER and LEFT: bigint columns of the left chunk. The right side runs only for a left row that differs from the
     * row before in one of them. Its rows are kept for the following left rows (join/join_once.c).
     */
    uint32_t *row_numbers;
    uint32_t n_row_numbers;
    bool numbers_recur; /* left rows with equal numbers need not be adjacent, so the rows of every run are kept */
    struct PhysicalMemo *memo; /* with `restarts`: the right rows are cached by `params` (join/join_memo.h); NULL = no */
    PhysicalBand *band; /* of a right side that is kept; NULL = none */
    /*
     * A HASH_JOIN with the same output, which takes over as `change` says; NULL = none. It has no number, and the
     * loop's own left child. Its right child is the loop's if that is kept, and otherwise a scan of all rows that are looked up.
     */
    struct Physical *fallback;
    PhysicalChange change;
    /* HASH_JOIN, MERGE_JOIN: pairwise of one type and representation; NULL equals nothing unless null_equal says so. */
    PhysicalExprs left_keys;  /* over the left chunk */
    PhysicalExprs right_keys; /* over the right chunk */
    const bool *null_equal;   /* IS NOT DISTINCT FROM; NULL = none */
    const struct PhysicalExtreme *extreme; /* HASH_JOIN: a key's best partner (join/join_extreme.h); NULL = not known */
} PhysicalJoin;

static inline bool physical_gives_one_side(const PhysicalJoin *j)
{
    return j->kind == LOGICAL_ANTI || (j->kind == LOGICAL_SEMI && !j->with_partner);
}

typedef struct PhysicalAggregateCall {
    const Expr *expr; /* the EXPR_AGGREGATE */
    AggCall call;
    /* Numbers of results of PhysicalAggregate.inputs. */
    uint32_t first_arg;
    uint32_t first_order, n_order; /* ORDER BY within the call; the flags are those of ExprAggregate */
    const uint8_t *order_flags;
    int32_t filter; /* -1 = none */
    bool distinct;
} PhysicalAggregateCall;

/* Output: the keys, then one column for each call, then for each GROUPING(). */
typedef struct PhysicalAggregate {
    PhysicalExprs inputs; /* over the child's chunk: keys first, then what the calls number */
    uint32_t n_keys;
    const uint64_t *grouping_sets; /* see LogicalAggregate; NULL = one set of all keys */
    uint32_t n_grouping_sets;
    const PhysicalAggregateCall *calls;
    uint32_t n_calls;
    bool sorted; /* rows with equal keys come one after the other: each group is done with when the next one begins */
    const int32_t *grouping_values; /* see LogicalAggregate */
    uint32_t n_groupings;
} PhysicalAggregate;

typedef struct PhysicalSortKey {
    bool descending;
    bool nulls_first;
} PhysicalSortKey;

/* The order that a node promises for the rows of one run. The keys are not placed, and may name columns that it does not deliver. */
typedef struct PhysicalOrder {
    const Expr *const *keys;
    const PhysicalSortKey *directions;
    uint32_t n;
    bool is_approximate; /* it comes from a vector index, which may find a row late (build_nearest.c) */
    /* With slow checks: where the chunks have the first n_checked keys, which the executor compares from row to row. */
    const uint32_t *checked;
    uint32_t n_checked;
} PhysicalOrder;

typedef enum PhysicalWindowFn {
    WINDOW_AGGREGATE, /* over the frame */
    WINDOW_ROW_NUMBER,
    WINDOW_RANK,
    WINDOW_DENSE_RANK,
    WINDOW_PERCENT_RANK,
    WINDOW_CUME_DIST,
    WINDOW_NTILE,
    WINDOW_LAG, /* value[, offset[, default]] */
    WINDOW_LEAD,
    WINDOW_FIRST_VALUE, /* of the frame */
    WINDOW_LAST_VALUE,
    WINDOW_NTH_VALUE
} PhysicalWindowFn;

typedef struct PhysicalWindowCall {
    const Expr *expr; /* the EXPR_WINDOW */
    PhysicalWindowFn fn;
    AggCall aggregate;
    uint32_t first_arg, n_args; /* numbers of results of PhysicalWindow.inputs */
    int32_t filter;             /* likewise; -1 = none */
} PhysicalWindowCall;

/* RANGE with an offset: is the order key of a row within the frame's bound? */
typedef struct PhysicalInRange {
    FnCall fn;    /* in_range(key, key of the current row, offset, minus, less) */
    uint32_t key; /* number of a result of PhysicalWindow.inputs: the order key as fn wants it */
} PhysicalInRange;

/*
 * The input comes sorted by the partition keys, then the order keys. Column i of the output is column output[i] of [the child's columns, then
 * one for each call].
 */
typedef struct PhysicalWindow {
    PhysicalExprs inputs; /* over the child's chunk: partition keys, order keys, then what calls and bounds number */
    uint32_t n_partition, n_order;
    PhysicalSortKey order; /* of the first order key, for RANGE with an offset */
    int32_t frame;         /* AST_FRAME_* */
    PhysicalExprs start;   /* offsets, over nothing; n 0 = none */
    PhysicalExprs end;
    PhysicalInRange start_in_range, end_in_range;
    const PhysicalWindowCall *calls;
    uint32_t n_calls;
    const uint32_t *output;
} PhysicalWindow;

typedef struct PhysicalSort {
    PhysicalExprs
        keys; /* over the child's chunk; MERGE_APPEND: over the node's own columns, which either child has too */
    const PhysicalSortKey *order;
    uint32_t n_presorted; /* SORT: the rows come in the order of so many keys, and are sorted a few groups at a time */
    /* Only the first `limit + offset` rows are wanted (expressions of the LIMIT above, over nothing); n 0 = all. */
    PhysicalExprs top;
    /* Of rows that are equal in the first n_partition keys, only those with one of the first ranks_wanted values of the others are wanted. */
    uint32_t n_partition, ranks_wanted; /* 0 = all */
} PhysicalSort;

/*
 * A source of rows that is joined with a table whose rows are changed or locked. When such a row is looked at again, the source gives only
 * the row that it was joined with (partners.c). Columns are those of the child of the node that changes or locks.
 */
typedef struct PhysicalPartner {
    const struct Physical *node; /* a scan, or a PROJECT that `is_partner` */
    /* The TID, of a scan. Otherwise a column that is NULL only where an outer join has found no row; UINT32_MAX: there always is one. */
    uint32_t row;
    uint32_t *values; /* of a PROJECT: where each of its columns is */
    uint32_t n_values;
} PhysicalPartner;

typedef struct PhysicalPartners {
    PhysicalPartner *v;
    uint32_t n;
} PhysicalPartners;

typedef struct PhysicalModifyColumn {
    int16_t attribute;
    uint32_t value; /* number of the result of PhysicalModify.values; behind those come the results of `generated` */
} PhysicalModifyColumn;

/* ON CONFLICT, compiled. "There" is the row that is in the table: a chunk of relation->n_columns columns like the new one. */
typedef struct PhysicalConflict {
    bool update;        /* DO UPDATE; otherwise DO NOTHING */
    const Oid *indexes; /* unique indexes that arbitrate; none: all of them (DO NOTHING only) */
    uint32_t n_indexes;
    const ColumnId *there_ids;       /* [relation->n_columns] by which the expressions name the row there */
    PhysicalExprs values;            /* DO UPDATE SET, over [the row there, the new row ("excluded")] */
    const PhysicalModifyColumn *set; /* by number of a result of `values`, or behind them of PhysicalModify.generated */
    uint32_t n_set;
    PhysicalExprs condition; /* one boolean over the same; n 0 = true */
    PhysicalExprs views;     /* booleans over the same: whether the views named show the row there */
    const char *const *view_names;
} PhysicalConflict;

/*
 * INSERT, UPDATE, DELETE. "The row" is a chunk of relation->n_columns columns, one for each attribute (dropped ones too, NULL),
 * of types relation->columns[i].value_type: the new row, for DELETE the old one.
 */
typedef struct PhysicalModify {
    LogicalModifyKind kind;
    const CatRelation *relation;
    uint32_t row;   /* UPDATE, DELETE: column of the child's chunk with the TID */
    uint32_t range; /* the FROM item that is changed: its scan is replaced by one row in a re-check */
    PhysicalPartners partners;
    PhysicalExprs values; /* over the child's chunk */
    const PhysicalModifyColumn *set;
    uint32_t n_set;
    PhysicalExprs generated; /* values of generated columns, over the row, of which they read no generated column */
    const ColumnId *row_ids; /* [relation->n_columns] by which checks and returning name the row */
    PhysicalExprs checks;    /* CHECK conditions over the row; check_names[i] */
    const char *const *check_names;
    const struct LogicalCheck *logical_checks; /* what each of them is */
    uint32_t view_checks;                      /* from this one on they are the CHECK OPTION of the views named */
    LogicalColumns system;                     /* system columns of the row */
    PhysicalExprs returning; /* over [the row, the child's columns, `system`]; these are the node's output */
    bool old_row;            /* UPDATE, DELETE: something names columns of the row that are not set: fetch them */
    const PhysicalConflict *conflict;  /* NULL = none */
    const struct Hierarchy *hierarchy; /* the tables that get the rows; NULL = `relation` alone */
} PhysicalModify;

/* WHEN [NOT] MATCHED. An action's child is that of the MERGE; it has no row, range, partners or conflict. */
typedef struct PhysicalWhen {
    bool matched, no_source; /* as in LogicalWhen */
    PhysicalExprs condition; /* one boolean over the child's chunk; n 0 = true */
    PhysicalModify *action;  /* NULL: DO NOTHING */
} PhysicalWhen;

/* MERGE: each row of the child, the join of source and target, goes to the first WHEN that it satisfies. The actions compute RETURNING. */
typedef struct PhysicalMergeInto {
    const CatRelation *relation;
    const char *alias;
    uint32_t row; /* column of the child's chunk with the target's TID, which is NULL where nothing matched */
    PhysicalWhen *whens;
    uint32_t n_whens;
    PhysicalExprs has_source; /* one boolean over the child's chunk; n 0 = true */
    /* For a target row that another transaction has changed: */
    const int16_t *attributes; /* by column of the child's chunk: the target's attribute; 0: it is the source's */
    PhysicalExprs on;          /* the join's condition, over the child's chunk; n 0: nothing is updated or deleted */
    const struct Hierarchy *hierarchy; /* as in PhysicalModify */
} PhysicalMergeInto;

typedef struct PhysicalLockRows {
    const LogicalRowLock *modes;         /* [n] */
    const uint32_t *rows;                /* columns of the child's chunk with TIDs */
    const CatRelation *const *relations; /* [n] */
    const uint32_t *ranges;              /* [n] FROM items */
    uint32_t n;
    PhysicalPartners partners;
} PhysicalLockRows;

/* FILTER, DISTINCT, SORT, LOCK_ROWS and a LIMIT without late columns deliver all columns of their child, in its order. */
typedef struct Physical Physical;
struct Physical {
    PhysicalKind kind;
    uint32_t id; /* number in the plan, for states and EXPLAIN ANALYZE */
    PhysicalCost cost;
    Physical *left;
    Physical *right;
    const ColumnId *ids;
    const ValueType *types;
    uint32_t n_columns;
    PhysicalOrder order;
    bool is_partner; /* the PROJECT of a PhysicalPartner: it stays even if it computes nothing */
    union {
        struct {
            /* [n_rows * n_columns], row by row. Constants are read from here; all others, in this order, are `computed`. */
            const Expr *const *cells;
            uint32_t n_rows;
            PhysicalExprs computed; /* over nothing */
        } result;
        PhysicalScan scan;
        struct PhysicalMembers *members;
        struct PhysicalPast *past;
        struct PhysicalSource *source;
        struct PhysicalForeign *foreign;
        struct PhysicalSwitch *plans;
        PhysicalFunctions functions;
        const char *transition_table; /* INPUT: its name; NULL: the rows are those of COPY */
        struct {
            uint32_t number;         /* PhysicalPlan.ctes[number]; of WORK_SCAN and RECURSIVE: their common name */
            const uint32_t *columns; /* scans: column i is this column of the rows there */
            /* CTE_SCAN: what the WITH query names from outside, for its `params`; over nothing. Other values: other rows. */
            PhysicalExprs inputs;
            bool distinct; /* RECURSIVE: UNION */
        } cte;
        struct {
            PhysicalExprs condition; /* one boolean over the child's chunk; with `once` over nothing */
            bool once;               /* tested for all rows together, before the child is asked for any */
            /*
             * A part of the condition that, once it is not true, is not true for any later row, such as row_number() <= 10: when it fails for the last
             * row of a chunk no more are asked for. n 0 = none.
             */
            PhysicalExprs lasting;
        } filter;
        PhysicalExprs project; /* over the child's chunk */
        PhysicalJoin join;
        PhysicalAggregate aggregate;
        PhysicalWindow window;
        struct {
            PhysicalExprs keys; /* over the child's chunk; all columns are passed on */
        } distinct;
        PhysicalSort sort;
        struct {
            PhysicalExprs count; /* int8, over nothing; n 0 = no limit */
            PhysicalExprs offset;
            PhysicalExprs
                ties; /* over the child's chunk: rows in which these are as in the last one come too; n 0 = none */
            const struct PhysicalLate *late; /* columns that it fetches itself (scan/late_fetch.h); NULL = none */
        } limit;
        struct {
            LogicalSetKind kind;
        } set_operation;
        PhysicalLockRows lock;
        PhysicalModify modify;
        PhysicalMergeInto merge_into;
        struct PhysicalRemote *remote;
        struct PhysicalRoute *route;
    } u;
};

static inline const struct Hierarchy *physical_written_hierarchy(const Physical *n)
{
    return n->kind == PHYSICAL_MODIFY       ? n->u.modify.hierarchy
           : n->kind == PHYSICAL_MERGE_INTO ? n->u.merge_into.hierarchy
                                            : NULL;
}

/* What the fallback of a loop reads in the place of its look-ups; NULL = nothing. */
static inline Physical *physical_fallback_scan(const Physical *n)
{
    const bool has = n->kind == PHYSICAL_NESTED_LOOP && n->u.join.restarts && n->u.join.fallback != NULL;
    return has ? n->u.join.fallback->right : NULL;
}

static inline bool physical_is_scan(const Physical *n)
{
    return n->kind == PHYSICAL_SEQ_SCAN || n->kind == PHYSICAL_INDEX_SCAN || n->kind == PHYSICAL_BITMAP_SCAN;
}

/*
 * A subquery run on its own for EXPR_SUBPLAN nodes. The node's arguments are the values of exec parameters
 * `params` in this order, then the left operands of ANY, ALL and ROW, which are exec parameters `operands`.
 */
typedef struct PhysicalSubplan {
    Physical *root; /* SCALAR, ARRAY: its first column is the value */
    ExprSublinkKind kind;
    const uint32_t *params;
    uint32_t n_params; /* 0: computed once in an execution (as far as operands do not matter) */
    bool varies;       /* volatile, with parameters: its answer lasts until the operator that asks starts over, */
    bool each_row;     /* or for one row, if they come from that operator's rows */
    bool may_memoize;  /* unless it `varies`, its answers may be cached by its arguments (exec/repeat/memo.h) */
    const uint32_t *operands;
    uint32_t n_operands;
    PhysicalExprs test; /* ANY, ALL, ROW: one boolean over root's chunk and `operands`. EXISTS: see subplan/reserve.h */
    /* Uncorrelated ANY whose test is equality: root's rows are hashed by all their columns, operands probe. */
    bool hashed;
    bool null_is_false;  /* `hashed`, in the place of EXISTS: the answer is never NULL */
    PhysicalExprs probe; /* `hashed`: the operands, which are of the columns' types then */
} PhysicalSubplan;

typedef struct PhysicalCte {
    const char *name;
    Physical *root;
    bool modifies;          /* run to its end even when nobody reads it */
    const uint32_t *rounds; /* of a recursive one: exec parameters (int8) that get a new value in each round */
    uint32_t n_rounds;
    const uint32_t *params; /* exec parameters for what it names from outside; its scans give their values */
    uint32_t n_params;
} PhysicalCte;

typedef struct PhysicalPlan {
    Arena arena; /* everything below */
    _Atomic uint32_t references;
    _Atomic bool met_long_values;      /* set by its executions, and never cleared (exec/long_values/README.md) */
    _Atomic bool is_short;             /* it runs with short vectors, until an execution meets many rows and clears this */
    const LogicalStatement *statement; /* kept by the plan's owner as long as the plan */
    Physical *root;
    const PhysicalSubplan *subplans;
    uint32_t n_subplans;
    const PhysicalCte *ctes;
    uint32_t n_ctes;
    Ts newest_index; /* valid_from of the youngest index it uses; TS_NONE = always valid */
    Ts passed_index; /* of the oldest one it passes over because it was planned for an older snapshot; TS_NONE = none */
    bool wants_params; /* with the values of parameters at hand the plan might be much better */
    bool is_in_doubt; /* it might be better with them: a choice rests on an estimate that no guard checks */
    bool may_be_abandoned; /* it depends on such values, and is a query without side effects (session/statement/trial_run.h) */
    double trial_estimate; /* then the highest cost among its root, its WITH queries and its subqueries that run once */
    bool lacks_guards; /* an estimate that needs a guard has none, for lack of room */
    bool reads_foreign; /* it has a PHYSICAL_FOREIGN_SCAN */
    bool is_outline;   /* it has only `statement` and `output`, and cannot run (plan_outline) */
    uint32_t n_guesses; /* selectivities that were estimated without any statistics */
    uint32_t n_nodes;
    uint32_t n_exec_params;
    const ValueType *exec_params; /* their types */
    LogicalColumns output;        /* what the client sees: the first columns of root's chunk */
    /* Columns behind them: the addresses that statement->places names. 0: nobody asked, or nothing can be changed through the plan. */
    uint32_t n_places;
    /* For EXPLAIN: what columns are, and which one an exec parameter stands for (UINT32_MAX: none). */
    const struct PlanColumn *columns;
    const ColumnId *exec_columns;
    const struct MemberUse *member_uses; /* a list of its scans of tables with descendants (scan/member_scan.h) */
    struct PlanGuard *guards;            /* a list (guards.h) */
} PhysicalPlan;

typedef struct PlanSettings {
    double seq_page_cost, random_page_cost, cpu_tuple_cost, cpu_index_tuple_cost, cpu_operator_cost;
    double estimate_scale; /* debug_estimate_scale */
    uint32_t threshold_divisor; /* base/testing/threshold.h */
    float cursor_tuple_fraction;
    size_t work_mem_bytes;
    bool enable_seqscan, enable_indexscan, enable_hashjoin, enable_nestloop, enable_hashagg, enable_sort,
        enable_mergejoin;
    bool enable_bitmapscan, enable_tidscan, enable_indexonlyscan, enable_incremental_sort, enable_memoize;
    bool force_generic_plan, force_custom_plan; /* plan_cache_mode */
    bool only_plain_nearest; /* without approximate_searches of settings/compatibility.def */
    bool defers_costly_calls; /* without calls_below_joins */
    bool narrow_reads; /* whatever is read can make the transaction fail (txn/serial/README.md) */
    bool wants_first_rows; /* the plan is for a cursor, so cursor_tuple_fraction applies */
    bool defers_large_columns; /* without large_columns_below_joins */
    Oid unindexed;     /* a table whose indexes lack entries at the moment; 0 = none */
} PlanSettings;
extern const PlanSettings plan_settings_default;

struct ForeignRelation;

/* What is known of the data, asked while planning. */
typedef struct PlanStatistics {
    void *arg;
    void (*relation)(void *arg, const CatRelation *r, double *out_pages, double *out_rows);
    /* What ANALYZE found about a column, valid until the plan is made. NULL = nothing, or no such function. */
    const struct CatStatistics *(*column)(void *arg, const CatRelation *r, int16_t attnum);
    /* The same about a key of an index, counted from 0, that is an expression. */
    const struct CatStatistics *(*key)(void *arg, const CatRelation *r, const CatIndex *x, unsigned key);
    /* The same about its columns together (CREATE STATISTICS). */
    const struct CatJointStatistics *(*joint)(void *arg, const CatRelation *r);
    /* May the pages of a partition or child be read until the plan is made? It may not be locked. NULL = always. */
    bool (*may_read)(void *arg, const CatRelation *r);
    /* A ForeignDescribe (foreign/wrapper.h). NULL: no foreign table can be read. */
    Status (*describe_foreign)(Ctx *cx, Arena *arena, const CatRelation *r, Oid role, struct ForeignRelation *out);
    const SessionFacts *facts; /* to guess what stable functions like now() will give; NULL = not at all */
    Ts snapshot;               /* by which the plan will run; TS_NONE: by one that is yet to be taken */
    const ExprParam *params;   /* $1.. of the one execution that the plan is for; NULL = it is for any */
    uint32_t group;            /* the GroupId of the rows that `relation` counts */
    bool wants_guards;         /* the plan will be kept (guards.h) */
    const ExprParam *typical;  /* then perhaps $1.. of an execution, for guarded estimates only */
} PlanStatistics;

/*
 * Plans a bound statement, which must outlive the plan (its expressions and relations are used, not copied). The plan has one
 * reference. Statuses: ST_OUT_OF_MEMORY, ST_STATEMENT_TOO_COMPLEX, ST_FEATURE_NOT_SUPPORTED.
 */
STATUS plan_statement(Ctx *cx, const LogicalStatement *s, const PlanSettings *settings,
                      const PlanStatistics *statistics, const Registry *registry, PhysicalPlan **out_plan);
/*
 * Returns whether planning the statement can wait for the values of its parameters, and may gain by them. A parameter that has no type
 * at one of its uses must be reported when the statement is prepared, which only planning does.
 */
bool plan_may_outline(const LogicalStatement *s);
/*
 * Makes a placeholder for the plan of a statement that is described before it runs. It has the statement's output columns, whose
 * representations may still change, and suits any snapshot. It has one reference.
 */
STATUS plan_outline(Ctx *cx, const LogicalStatement *s, PhysicalPlan **out_plan);
/* Would the plan be the same for this snapshot? (P4) TS_NONE as in PlanStatistics. */
bool plan_suits(const PhysicalPlan *p, Ts snapshot);
PhysicalPlan *plan_hold(PhysicalPlan *p);
void plan_release(PhysicalPlan *p); /* NULL is allowed */
/* Asserts P1 to P3, P5 and P6. */
void plan_check(const PhysicalPlan *p);

#endif
