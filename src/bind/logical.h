/*
 * bind/logical.h: what a statement means: a tree of logical operators over typed expressions.
 *
 * Key idea: columns have names that never change. Every column that an operator produces has a ColumnId, unique in the
 * statement; expressions name columns by it. So a rewrite moves, merges and drops operators without renumbering, and what
 * an operator needs from below is a set of ids. Positions in chunks appear only in physical plans.
 *
 * A subquery in an expression is an EXPR_SUBLINK whose `query` is a LogicalQuery. Columns of outer queries are named in
 * it by their ColumnId like any other; `outer` lists them. The planner turns sublinks into joins where it can, into
 * subplans with EXPR_PARAM_EXEC where it cannot.
 *
 * The binder has resolved everything: names, types, overloads, casts, collations, privileges checked. Nothing below looks at
 * syntax or search path again, and a LogicalQuery depends on the catalog only through the relations it holds.
 *
 * Invariants
 *  L1  An operator's expressions name only ids that its children produce, or outer ones (asserted by logical_check).
 *  L2  Each id is produced by exactly one operator of the statement.
 *  L3  Types of join and filter conditions are boolean; set operations have equal types column by column.
 */
#ifndef RDB_BIND_LOGICAL_H
#define RDB_BIND_LOGICAL_H

#include "catalog/catalog.h"
#include "expr/expr.h"
#include "txn/txn.h"

/* A column that an operator produces. */
typedef struct LogicalColumn {
    ColumnId id;
    ValueType type;
    const char *name;  /* for output and EXPLAIN */
    Oid table;         /* of a plain column of a relation, for RowDescription; 0 otherwise */
    int16_t attribute; /* its number there */
} LogicalColumn;

typedef struct LogicalColumns {
    const LogicalColumn *v;
    uint32_t n;
} LogicalColumns;

typedef struct LogicalExprs {
    const Expr *const *v;
    uint32_t n;
} LogicalExprs;

typedef struct LogicalSort {
    const Expr *key;
    bool descending;
    bool nulls_first;
} LogicalSort;

typedef enum LogicalKind {
    LOGICAL_SCAN,      /* rows of a relation */
    LOGICAL_VALUES,    /* constant or computed rows; one row of no columns is SELECT without FROM */
    LOGICAL_FUNCTIONS, /* ROWS FROM (...) [WITH ORDINALITY]; may name columns of the left side of a lateral join */
    LOGICAL_INPUT,     /* rows handed in from outside: COPY FROM, a transition table */
    LOGICAL_CTE_SCAN,  /* rows of a WITH query that is computed once */
    LOGICAL_FILTER,
    LOGICAL_PROJECT,     /* computes new columns, passes none through but those it lists */
    LOGICAL_SET_PROJECT, /* a project whose expressions hold set-returning functions at any depth, run in lockstep */
    LOGICAL_JOIN,
    LOGICAL_AGGREGATE,
    LOGICAL_WINDOW,
    LOGICAL_DISTINCT, /* all columns, or DISTINCT ON the keys (then sorted below) */
    LOGICAL_SORT,
    LOGICAL_LIMIT,
    LOGICAL_SET_OPERATION,
    LOGICAL_RECURSIVE, /* WITH RECURSIVE: base, step over a work table */
    LOGICAL_LOCK,      /* FOR UPDATE and the like */
    LOGICAL_MODIFY,    /* INSERT, UPDATE, DELETE, MERGE; produces RETURNING's columns */
    LOGICAL_REMOTE,    /* the rows that a fragment gives in one or more groups (plan/shard); the binder makes none */
    LOGICAL_ROUTE,     /* hands each row of its child to a fragment in the group of its key; the binder makes none */
    LOGICAL_SOURCE,    /* rows from outside the database, such as those of files (source.h) */
} LogicalKind;

typedef enum LogicalJoinKind {
    LOGICAL_INNER, /* no condition: cross */
    LOGICAL_LEFT,
    LOGICAL_RIGHT,
    LOGICAL_FULL,
    LOGICAL_SEMI, /* made by rewrites only */
    LOGICAL_ANTI,
} LogicalJoinKind;

typedef enum LogicalSetKind {
    LOGICAL_UNION_ALL,
    LOGICAL_UNION,
    LOGICAL_INTERSECT,
    LOGICAL_INTERSECT_ALL,
    LOGICAL_EXCEPT,
    LOGICAL_EXCEPT_ALL
} LogicalSetKind;

typedef struct Logical Logical;
typedef struct LogicalQuery LogicalQuery;

/*
 * System columns have these attribute numbers, as in PostgreSQL. ROW is ours: the row's whole address (a Tid, as int8), which UPDATE,
 * DELETE and FOR UPDATE go by. SQL cannot name it; ctid is what SQL shows of it and lacks the generation. Only plan/shard
 * uses the two further kinds of ctid.
 */
enum {
    ATTRIBUTE_CTID = -1,
    ATTRIBUTE_XMIN = -2,
    ATTRIBUTE_CMIN = -3,
    ATTRIBUTE_XMAX = -4,
    ATTRIBUTE_CMAX = -5,
    ATTRIBUTE_TABLEOID = -6,
    ATTRIBUTE_ROW = -7,
    ATTRIBUTE_SNAPSHOT_CTID = -8, /* the ctid under the statement's snapshot, also when a newer version is read */
    ATTRIBUTE_CLUSTER_CTID = -9,  /* the ctid together with the group, so no other row of a distributed table has it */
    ATTRIBUTE_ACTION = -10        /* only in LogicalModify.system: INSERT, UPDATE or DELETE, as a text */
};

static inline bool attribute_is_ctid(int16_t attribute)
{
    return attribute == ATTRIBUTE_CTID || attribute == ATTRIBUTE_SNAPSHOT_CTID || attribute == ATTRIBUTE_CLUSTER_CTID;
}

typedef struct LogicalScan {
    const CatRelation *relation; /* held by the LogicalQuery's relation list, */
    uint32_t held;               /* at this place */
    const char *alias;
    /* columns[i] is attribute attributes[i]; only those named anywhere (the binder prunes) */
    const int16_t *attributes;
    uint32_t range;     /* number of the FROM item, for FOR UPDATE OF and EXPLAIN */
    const char *cursor; /* WHERE CURRENT OF: only the row that it stands on; NULL = all */
    const struct Hierarchy *hierarchy; /* its descendants, which are read too (hierarchy.h); NULL = none */
    bool past;                         /* as it was at the execution's moment (plan/scan/past_scan.h) */
} LogicalScan;

typedef struct LogicalFunctions {
    LogicalExprs calls;     /* EXPR_SET, or scalar calls that yield one row */
    const uint32_t *widths; /* columns that each call delivers: srf_columns; 1 of what is no call */
    bool ordinality;        /* the last column */
    bool of_select_list;    /* they run for each row of the join's left side, whatever their arguments name */
    const char *alias;
} LogicalFunctions;

typedef struct LogicalAggregate {
    LogicalExprs keys;              /* columns 0..keys.n-1 are their values */
    LogicalExprs aggregates;        /* then one column per aggregate (EXPR_AGGREGATE), */
    LogicalExprs groupings;         /* and one per GROUPING(): */
    const int32_t *grouping_values; /* of groupings.v[g] in set s: [g * max(n_grouping_sets, 1) + s] */
    const uint64_t *grouping_sets;  /* bit k set: key k is grouped by; NULL = one set of all keys */
    uint32_t n_grouping_sets;
} LogicalAggregate;

/* All calls of one window clause. The frame is AST_FRAME_* of parse/ast.h. */
typedef struct LogicalWindow {
    LogicalExprs calls; /* EXPR_WINDOW, one for each column behind the child's */
    LogicalExprs partition;
    const LogicalSort *order;
    uint32_t n_order;
    int32_t frame;
    const Expr *start_offset;
    const Expr *end_offset;
    const FnRow *start_in_range; /* RANGE with an offset: how the one order key is compared (types/in_range.c) */
    const FnRow *end_in_range;
} LogicalWindow;

typedef struct LogicalModifyColumn {
    int16_t attribute;
    bool part;         /* the statement sets parts of it, which `value` puts into the rest */
    const Expr *value; /* over the child's columns (INSERT: the row; UPDATE: the new value) */
} LogicalModifyColumn;

/* ON CONFLICT. */
typedef struct LogicalConflict {
    bool update;        /* DO UPDATE; otherwise DO NOTHING */
    const Oid *indexes; /* unique indexes that arbitrate; none: any (DO NOTHING only) */
    uint32_t n_indexes;
    const ColumnId *existing;       /* [relation->n_columns] ids of the row that is there */
    const LogicalModifyColumn *set; /* over `existing` and, as "excluded", row_columns */
    uint32_t n_set;
    const Expr *condition; /* NULL = true */
    /* The views that the statement goes through, from below: `existing` must be a row of each before anything else is asked of it. */
    const char *const *view_names;
    const Expr **view_conditions;
    uint32_t n_views;
} LogicalConflict;

/* WHEN [NOT] MATCHED. An action says what is set, generated and checked; child and row_columns are those of the MERGE. */
typedef struct LogicalWhen {
    bool matched;                       /* the target has a row, */
    bool no_source;                     /* but the source has none: NOT MATCHED BY SOURCE */
    const Expr *condition;              /* NULL = true */
    const struct LogicalModify *action; /* NULL: DO NOTHING */
} LogicalWhen;

/* MERGE. The child is the source joined with the target; LogicalModify.row is NULL where there is no match. */
typedef struct LogicalMerge {
    const char *alias; /* of the target */
    const LogicalWhen *whens;
    uint32_t n_whens;
    const Expr *has_source; /* is there a row of the source? NULL: always, since no clause is `no_source` */
} LogicalMerge;

typedef enum LogicalModifyKind { LOGICAL_INSERT, LOGICAL_UPDATE, LOGICAL_DELETE, LOGICAL_MERGE } LogicalModifyKind;

typedef struct LogicalModify {
    LogicalModifyKind kind;
    const CatRelation *relation;
    ColumnId row; /* but of INSERT: the child's column with the row's TID (a hidden system column of the scan) */
    const LogicalModifyColumn *set; /* INSERT: all columns that are not plain defaults NULL; UPDATE: those set */
    uint32_t n_set;
    const LogicalModifyColumn *generated; /* computed from row_columns once the others are there, and not among `set` */
    uint32_t n_generated;
    /* CHECK constraints and NOT NULL are the relation's business: bound expressions over `row_columns`. */
    const struct LogicalCheck {
        const char *name;
        const Expr *condition; /* NULL passes */
        bool view;             /* the CHECK OPTION of the view `name`; these come last */
        /*
         * Of row-level security: the privilege, ACL_INSERT or ACL_UPDATE, whose rows it judges; otherwise 0. These come
         * first, and `name` is that of a restrictive policy, or NULL.
         */
        AclMode policy;
    } * checks;
    uint32_t n_checks;
    const ColumnId
        *row_columns;       /* [relation->n_columns] ids by which checks and RETURNING name the new (DELETE: old) row */
    LogicalExprs returning; /* one for each output column */
    LogicalColumns system;  /* the system columns of that row which RETURNING names; with ON CONFLICT also those of the old row */
    const LogicalConflict *conflict; /* ON CONFLICT; NULL = none */
    const LogicalMerge *merge;       /* of LOGICAL_MERGE, which itself sets and checks nothing */
    const struct Hierarchy *hierarchy; /* its descendants, and its ancestors if it is a partition; NULL = none */
} LogicalModify;

/*
 * Does the change go by the addresses of rows? Not if its relation is a view, which INSTEAD OF triggers change. For UPDATE
 * and DELETE of a view, `set` begins with the old row: one entry for each column.
 */
static inline bool logical_changes_by_address(LogicalModifyKind kind, const CatRelation *relation)
{
    return kind != LOGICAL_INSERT && relation->kind != 'v';
}

/* How the rows of one table are locked. */
typedef struct LogicalRowLock {
    TxnRowLock strength;
    LockWait wait;
} LogicalRowLock;

struct Logical {
    LogicalKind kind;
    LogicalColumns columns; /* produced */
    Logical *left;
    Logical *right;
    union {
        LogicalScan scan;
        struct {
            const Expr *const *rows; /* n_rows * columns.n */
            uint32_t n_rows;
        } values;
        LogicalFunctions functions;
        const struct LogicalSource *source;
        struct {
            const char *transition_table; /* INPUT: its name; NULL: the rows are those of COPY */
            uint64_t input_rows;          /* for the planner; 0 = not known */
        };
        struct {
            uint32_t number;            /* LogicalCte.number */
            const ColumnId *attributes; /* columns[i] is this column of the WITH query */
        } cte_scan;
        struct {
            const Expr *condition;
        } filter;
        LogicalExprs project; /* one for each column; also of SET_PROJECT */
        struct {
            LogicalJoinKind kind;
            bool lateral;          /* right names columns of left */
            const Expr *condition; /* NULL = true */
        } join;
        LogicalAggregate aggregate;
        LogicalWindow window;
        struct {
            LogicalExprs on; /* empty = all columns */
        } distinct;
        struct {
            const LogicalSort *keys;
            uint32_t n;
        } sort;
        struct {
            const Expr *count; /* NULL = all */
            const Expr *offset;
            bool with_ties;
            bool barrier; /* it has neither: a security_barrier view, below which only leakproof conditions may go */
        } limit;
        struct {
            LogicalSetKind kind; /* columns pairwise by position, those behind columns.n are ignored */
        } set_operation;
        struct {
            uint32_t cte;
            bool distinct;
        } recursive;
        struct {
            const LogicalRowLock *modes; /* [n] */
            const ColumnId *rows;        /* TID columns of the relations to lock */
            const CatRelation *const *relations;
            uint32_t n;
        } lock;
        LogicalModify modify;
        const struct LogicalRemote *remote;
        const struct LogicalRoute *route;
    } u;
};

/* A WITH query that is computed once. One that has a single user and no side effects is merged into it and not listed. */
typedef struct LogicalCte {
    const char *name;
    LogicalQuery *query;
    uint32_t number; /* unique in the statement: sublinks may scan a WITH query of an enclosing one */
    bool recursive;
} LogicalCte;

/* A whole query, at the top or in a sublink. */
struct LogicalQuery {
    Logical *root;
    const LogicalCte *ctes;
    uint32_t n_ctes;
    const ColumnId *outer; /* columns of enclosing queries that it names, without duplicates */
    uint32_t n_outer;
    LogicalColumns output; /* what the client sees (root may produce hidden ones behind: sort keys, TIDs) */
    bool finished;         /* by bind_finish: expressions may share a query (x BETWEEN SYMMETRIC names x twice) */
    bool shared;           /* by several sublinks: BETWEEN, IN lists and changes through views repeat expressions */
};

/* A column of the root with the addresses of the rows of a table that a cursor's rows come from. */
typedef struct LogicalPlace {
    const CatRelation *relation;
    ColumnId row;
} LogicalPlace;

/* CALL. The statement's query has one row, with the values of the procedure's input parameters. */
typedef struct LogicalCall {
    const struct UserFn *procedure;
    LogicalColumns columns; /* its output parameters */
} LogicalCall;

/*
 * A bound statement. `relations` are held (reference-counted) until logical_release: the statement cache asks whether each
 * is still the current version. `params`: types of $1.. as given or inferred.
 */
typedef struct LogicalStatement {
    LogicalQuery *query;
    const CatRelation *const *relations;
    const LockMode *lock_modes; /* table lock to take for each */
    const AclMode
        *wanted;   /* what a role must be allowed to do with each; 0: a system view, which was asked for, reads it */
    const Oid *as; /* that role: the owner of the view that reads it; 0 = whose statement it is */
    uint32_t n_relations;
    const struct Hierarchy *hierarchies; /* a list of all that scans and changes have */
    const struct BindEnv *late_env;      /* with hierarchies and BindEnv.locks_late: for bind_member_rules; else NULL */
    const CatColumnUse *uses; /* which columns it reads and changes; some stand there more than once */
    uint32_t n_uses;
    const ValueType *params;
    uint32_t n_params;
    bool read_only; /* neither changes nor locks rows */
    bool changes;
    /* Its volatile routines can tell in which order rows are changed or other calls are made: a batch is one row. */
    bool row_by_row;
    const LogicalCall *call; /* NULL unless it is a CALL */
    bool reads_source;          /* it has a LOGICAL_SOURCE, and so is good for one execution only */
    bool inlines_routine;       /* the body of a function of users stands in it */
    bool depends_on_role;       /* the binder has looked at attributes, memberships or privileges of roles */
    const CatRelation *secured; /* the first table whose policies apply; NULL = none */
    const LogicalPlace *places; /* of a cursor's query, for WHERE CURRENT OF */
    uint32_t n_places;
    bool places_locked;   /* they are those of the tables that it locks; otherwise of the one that it reads */
    const struct SplitStatement *split; /* how it is divided among groups (plan/shard); NULL: it is not */
    ColumnId next_column; /* ids from here on are free for rewrites */
} LogicalStatement;

/* Asserts L1 to L3 for the whole statement. ST_STATEMENT_TOO_COMPLEX when it is too deep. */
STATUS logical_check(Ctx *cx, const LogicalStatement *s);
/* Appends the tree as indented lines, for tests; the form may change. */
STATUS logical_dump(Ctx *cx, const LogicalStatement *s, StrBuf *out);

#endif
