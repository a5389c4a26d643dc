/*
 * plan/foreign/wrapper.h: what a foreign-data wrapper does for the planner, the executor, ANALYZE and TRUNCATE.
 *
 * Key idea: the engine decides what is asked of a foreign table, and describes that as a ForeignQuery. The wrapper only
 * says which expressions its server can evaluate. A wrapper that evaluates none gets queries that are lists of columns.
 *
 * A wrapper is the `foreign_wrapper` of an EnginePart. Its functions run on the session's thread, so cx->session is set.
 *
 * Invariants
 *  W1  The expressions of a query name only its table's columns (foreign_attribute) and its own parameters, and
 *      can_evaluate has accepted each of them, unless it is a plain column.
 *  W2  A ForeignRelation, a ForeignQuery and a ForeignPlan are immutable and hold nothing of a session, because sessions
 *      share plans. The role's user mapping is looked up when a reader or a writer is opened.
 *  W3  A reader gives exactly the rows of its query, but may leave out those that match none of the request's keys.
 */
#ifndef RDB_PLAN_FOREIGN_WRAPPER_H
#define RDB_PLAN_FOREIGN_WRAPPER_H

#include "bind/logical.h"
#include "catalog/objects/foreign.h"
#include "expr/eval.h"

typedef struct ForeignWrapper ForeignWrapper;

typedef struct ForeignRelation {
    const ForeignWrapper *wrapper;
    const CatRelation *rel;
    ForeignTable table;
    ForeignServer server;
    Oid role; /* whose user mapping is used: the owner of the view that names the table; 0 = the current role */
} ForeignRelation;

/* Describes `rel` in `arena`. Fails with 55000 if its wrapper has no handler. The session implements it. */
typedef Status ForeignDescribe(Ctx *cx, Arena *arena, const CatRelation *rel, Oid role, ForeignRelation *out_relation);

/* ---- queries ---- */

/* A ColumnId in a query is the attribute number plus this. ATTRIBUTE_CTID and ATTRIBUTE_TABLEOID are the server's. */
enum { FOREIGN_COLUMN_BASE = 16 };

static inline int16_t foreign_attribute(const Expr *column)
{
    return (int16_t)((int)column->u.column - FOREIGN_COLUMN_BASE);
}

/* Makes the expression by which a query names an attribute of `rel`. */
STATUS foreign_column(const ExprBuilder *b, const CatRelation *rel, int16_t attribute, const Expr **out_column);

typedef enum ForeignCommand { FOREIGN_SELECT, FOREIGN_UPDATE, FOREIGN_DELETE } ForeignCommand;

typedef struct ForeignQuery {
    const ForeignRelation *relation;
    ForeignCommand command;
    LogicalExprs outputs;    /* the select list, or RETURNING */
    LogicalExprs conditions; /* all must be true */
    LogicalExprs params;     /* what $1... stand for; only their types concern the wrapper */

    /* SELECT */
    bool is_grouped; /* with no group_keys it gives one row */
    LogicalExprs group_keys, having;
    const LogicalSort *order;
    uint32_t n_order;
    const Expr *limit, *offset; /* bigint; NULL = none */
    const LogicalRowLock *lock; /* NULL = none */

    /* UPDATE and DELETE */
    const LogicalModifyColumn *set;
    uint32_t n_set;
    bool returns_rows; /* one for each changed row, even without outputs */
} ForeignQuery;

/* What a wrapper has prepared for a query. */
typedef struct ForeignPlan {
    const char *label, *text; /* a property of EXPLAIN, such as "Remote SQL" and the statement */
    bool is_verbose;          /* only EXPLAIN VERBOSE shows it */
    const void *own;
} ForeignPlan;

typedef struct ForeignEstimate {
    double table_rows;
    double startup_cost, row_cost; /* of a query, and of each row that it transfers */
} ForeignEstimate;

/* ---- reading ---- */

/* The keys of a hash join, as a hint: rows whose `column` equals none of them are not needed (W3). */
typedef struct ForeignKeys {
    const Expr *column;
    ValueType type; /* of the values; it may be a wider integer, or another string type, than the column's */
    const ExprValue *values;
    uint32_t n;
} ForeignKeys;

/* What it points to is valid only during the call of `start`. */
typedef struct ForeignRequest {
    const ExprParam *params; /* one for each of the query's */
    const ForeignKeys *keys; /* only for a SELECT without groups, limit and offset */
    uint32_t n_keys;
    uint32_t sample_rows; /* of ANALYZE: a uniform sample of about so many rows is enough; 0 = all are wanted */
} ForeignRequest;

/* Each wrapper has a struct of its own that begins with this one. */
typedef struct ForeignReader {
    uint64_t rows_changed; /* by an UPDATE or DELETE, once `next` has reached the end */
    double table_rows;     /* if the reader gives only a sample; otherwise 0 */
} ForeignReader;

/* ---- writing ---- */

/* Where the server keeps a row. */
typedef struct ForeignAddress {
    Oid table; /* its tableoid there */
    uint64_t ctid;
} ForeignAddress;

/* A statement that changes rows one by one. */
typedef struct ForeignChange {
    const ForeignRelation *relation;
    LogicalModifyKind kind;
    const bool *is_set;      /* by attnum - 1: INSERT and UPDATE send the column. A generated one gets its default. */
    const bool *is_returned; /* the same, and then one for the ctid; NULL = the changed rows are only counted */
    bool ignores_conflicts;  /* ON CONFLICT DO NOTHING */
} ForeignChange;

/* Rows to write. Chunks have all columns of the table, and all arrays are by the row's number in them. */
typedef struct ForeignRows {
    const Chunk *values;
    const ForeignAddress *addresses; /* of UPDATE and DELETE */
    const uint16_t *sel;
    uint32_t n;
    Chunk *returned; /* empty, with the ctid as a last column; gets what `is_returned` lists */
} ForeignRows;

typedef struct ForeignWriter ForeignWriter;

/* ---- the wrapper ---- */

struct ForeignWrapper {
    const char *handler; /* the symbol of its handler function */

    /* *io_estimate has the engine's guesses, with the row count of ANALYZE if there is one. */
    Status (*estimate)(Ctx *cx, const ForeignRelation *relation, ForeignEstimate *io_estimate);
    /* Would the server give the value that `e` has here? NULL: it evaluates nothing, and knows no ctid and no lock. */
    Status (*can_evaluate)(Ctx *cx, const ForeignRelation *relation, const Expr *e, bool *out_can);
    Status (*plan)(const ExprBuilder *b, const ForeignQuery *query, ForeignPlan *out_plan);

    /* `types` are those of the outputs. The arguments outlive the reader, which is to be closed after a failure too. */
    Status (*open_reader)(Ctx *cx, const ForeignQuery *query, const ForeignPlan *plan, const ValueType *types,
                          ForeignReader **out_reader);
    /* Begins the query, or begins it again. */
    Status (*start)(ForeignReader *reader, const ForeignRequest *request);
    /* Fills an empty chunk of the outputs with as many rows as suit the wrapper. None means the end. */
    Status (*next)(ForeignReader *reader, Chunk *io_rows);
    void (*close_reader)(ForeignReader *reader);

    /* The rest is NULL for a wrapper that only reads. */

    /* Fails if the table's options forbid changes of this kind. */
    Status (*may_change)(Ctx *cx, const ForeignRelation *relation, LogicalModifyKind kind);
    /* `change` outlives the writer, which is to be closed after a failure too. */
    Status (*open_writer)(Ctx *cx, const ForeignChange *change, ForeignWriter **out_writer);
    /* Reads all columns of a stored row into row `number` of a chunk like ForeignRows.returned. */
    Status (*fetch)(ForeignWriter *writer, ForeignAddress address, uint16_t number, Chunk *io_row, bool *out_found);
    /* With `is_returned`, out_done gets the numbers of the *out_n rows that the server has changed. */
    Status (*write)(ForeignWriter *writer, const ForeignRows *rows, uint16_t *out_done, uint32_t *out_n);
    void (*close_writer)(ForeignWriter *writer);
    /* Empties tables that have one server. */
    Status (*truncate)(Ctx *cx, const ForeignRelation *relations, size_t n, bool cascades, bool restarts_sequences);
};

/* Fails unless rows of the table may be changed in this way. */
STATUS foreign_may_change(Ctx *cx, const ForeignRelation *relation, LogicalModifyKind kind);

#endif
