/*
 * session/statement/frame_statement.h: runs the statements of routines: any statement, with variables, either to its
 * end or row by row.
 *
 * All of this is for frames whose snapshot is FRAME_AS_CLIENT, FRAME_VOLATILE or FRAME_READ_ONLY, and `f` is the top
 * frame. A Statement (source_new, source_only_statement) keeps its plan from one run to the next, and is planned again
 * when a definition, the role or the search path has changed.
 */
#ifndef RDB_SESSION_STATEMENT_FRAME_STATEMENT_H
#define RDB_SESSION_STATEMENT_FRAME_STATEMENT_H

#include "bind/routine/variable.h"
#include "session/plan_cache/plan_key.h"
#include "session/statement/frame.h"

/*
 * The variables of one statement. A name must have the same number and type in every run, or see statement_forget_plan.
 */
typedef struct FrameVariables {
    BindVariables names;
    /*
     * Writes the values of parameters 1 to n, once the statement is planned; `arg` is names.arg. Each starts as NULL.
     * Strings must stay as they are until frame_run or frame_open returns.
     */
    Status (*values)(void *arg, ExprParam *out_values, uint32_t n);
} FrameVariables;

/*
 * Variables that are $1 to $n and may have names, alone or behind `qualifier`. A column of the same name is preferred.
 */
typedef struct FrameArguments {
    const char *qualifier;    /* NULL = none */
    const char *const *names; /* NULL, or NULL for each that has none */
    const ValueType *types;
    const ExprParam *values;
    uint32_t n;
} FrameArguments;

/* Returns FrameVariables that supply the given arguments. `arguments` must outlive the result. */
FrameVariables frame_arguments(FrameArguments *arguments);

/* Takes the rows of a statement; the first columns->n vectors of the chunk are theirs, and valid during the call. */
typedef struct RowSink {
    Status (*take)(void *arg, const LogicalColumns *columns, const Chunk *chunk);
    /* May be NULL. Called before the statement runs; `columns` is NULL if it returns no rows. */
    Status (*begin)(void *arg, const LogicalColumns *columns);
    void *arg;
} RowSink;

typedef struct FrameRun {
    const FrameVariables *variables; /* NULL = none */
    const RowSink *sink;             /* NULL: the rows are dropped. It must run no statements */
    uint64_t max_rows;               /* a query that changes nothing stops after so many; 0 = no limit */
    struct FirstPlan *first_plan;    /* of an SQL function that a query calls (routine/called.h); NULL = none */
} FrameRun;

/*
 * Runs a statement, with the AFTER triggers and constraint checks that it causes. Fails with 0A000 for transaction
 * control, for COPY from or to the client, and in a read-only frame for all but a SELECT that locks nothing.
 */
STATUS frame_run(Frame *f, Statement *st, const FrameRun *how, FrameCounts *out_counts);

/* Returns statement number i of a parsed text, counted from 0, or NULL if it has no such statement. */
Statement *source_statement(Source *source, uint32_t i);

/* Returns the procedure that a CALL statement calls. The statement must have a plan. */
const struct UserFn *statement_procedure(const Statement *st);

/*
 * Drops the statement's cached plan, so that its next run plans it again. Call it when the types of its variables have
 * changed.
 */
void statement_forget_plan(Session *s, Statement *st);

/* ---- cursors ---- */

typedef enum FrameScroll {
    FRAME_NO_SCROLL,
    FRAME_SCROLL,
    FRAME_SCROLL_IF_READ_ONLY, /* it scrolls unless its query locks rows */
} FrameScroll;

typedef struct FrameCursor {
    const FrameVariables *variables; /* NULL = none; their values are copied */
    const char *name;                /* by which SQL finds it; NULL = none */
    FrameScroll scroll;
} FrameCursor;

/*
 * Starts a statement whose rows are fetched one by one, while other statements run. It lasts until frame_close or the
 * end of its transaction or savepoint. Fails with 42P11 if it returns no rows, and with 42P03 if the name is taken.
 */
STATUS frame_open(Frame *f, Statement *st, const FrameCursor *how, Portal **out_cursor);

/*
 * Pins a loop's cursor: SQL cannot close it, and it survives frame_end_transaction. The caller must call frame_close.
 */
void frame_pin(Portal *cursor);

/*
 * Finds an open cursor by its name. Fails with 34000 if there is none, and with 42501 if the running code may not use
 * it.
 */
STATUS frame_find_cursor(Session *s, const char *name, Portal **out_cursor);

/* Returns whether the session has a portal or cursor of this name. */
bool frame_has_cursor(const Session *s, const char *name);

/* The size of a generated cursor name. */
enum { FRAME_CURSOR_NAME_BYTES = 48 };

/* Generates a name of the form "<unnamed portal N>" that no cursor has. */
void frame_cursor_name(Session *s, char out_name[FRAME_CURSOR_NAME_BYTES]);

/* A row of a cursor, valid until the session is called again. Its columns are portal_columns. */
typedef struct FrameCursorRow {
    const Chunk *chunk; /* NULL: there is no row */
    uint32_t at;
} FrameCursorRow;

/* Fetches the cursor's next row. out_row->chunk is NULL at the end. */
STATUS frame_fetch_next(Frame *f, Portal *cursor, FrameCursorRow *out_row);

/*
 * Moves the cursor by the direction and count in `how`, as MOVE does. With `out_row` it fetches one row instead. *out_n
 * is the number of rows that it passed.
 */
STATUS frame_fetch(Frame *f, Portal *cursor, const AstFetchStmt *how, FrameCursorRow *out_row, uint64_t *out_n);

/* Closes a cursor, even a pinned one. */
void frame_close(Session *s, Portal *cursor);

/* Closes a cursor as the CLOSE statement does. Fails with 24000 if it is pinned or running. */
STATUS frame_close_cursor(Session *s, Portal *cursor);

/* ---- between statements ---- */

/*
 * Makes the changes of earlier statements visible to the next expression, except in a read-only frame. Call it before
 * an expression that may read tables.
 */
STATUS frame_see_changes(Frame *f);

/* The context in which expressions were bound outside a plan. They are valid as long as it stays the same. */
typedef struct FrameNames {
    PlanKey key;
    uint64_t generation; /* session_generation */
} FrameNames;

/*
 * Sets *io_names to the current context, and tells whether that differs from what it held. Begins a transaction if
 * there is none, and brings role and search path up to date.
 */
STATUS frame_names_update(Session *s, FrameNames *io_names, bool *out_have_changed);

/*
 * Returns the environment for binding expressions of `text` outside a plan. It fills `catalog`, which must outlive the
 * result.
 */
BindEnv frame_bind_env(Session *s, BindCatalog *catalog, Str text);

/* Returns whether a procedure or DO block that starts now may run COMMIT and ROLLBACK. */
bool frame_may_end_transaction(const Session *s);

/*
 * Commits or rolls back in a procedure, and begins a new transaction, with the same modes if `chain`. Fails with 2D000
 * unless `f` and all frames below it allow that.
 */
STATUS frame_end_transaction(Frame *f, bool commit, bool chain);

/* Appends the CONTEXT lines of the running routines, innermost first. It omits the first `skipped` routines. */
void frame_call_stack(const Session *s, unsigned skipped, StrBuf *out);

/* Sends a notice with the call stack as its CONTEXT, and logs it, as client_min_messages and log_min_messages allow. */
void frame_notice(Session *s, const char *severity, Error *notice);

/* Replaces the OIDs of types in the texts of s->error by their names. Call it before the error is caught. */
void frame_name_types(Session *s);

/* The size of the result of frame_sql_line. */
enum { FRAME_SQL_LINE_BYTES = 640 };

/* Writes the CONTEXT line `SQL statement "..."` with the start of `text`, without passwords. */
void frame_sql_line(Str text, char out_line[FRAME_SQL_LINE_BYTES]);

/*
 * Tells where in `text`, which the client has not sent, the error is: as its internal query and position. Returns false
 * if the error has no position, or if the text is too long or has a password. The error has no position afterwards.
 */
bool frame_error_in_query(Error *err, Str text);

/* Adds the statement `text` to the error: as its internal query if that is possible, and otherwise to its CONTEXT. */
void frame_error_in_statement(Error *err, Str text);

/* Appends a line to the CONTEXT of the error. */
void frame_error_context(Error *err, const char *fmt, ...) PRINTF_LIKE(2, 3);

#endif
