/*
 * plpgsql/run.h: an instance of a program: the values of its variables, and its SQL as it is bound. Private to plpgsql.
 *
 * Key idea: an instance serves one call at a time and is kept for the next, so what it has bound can point straight at
 * its variables. A recursive call takes another instance.
 *
 * Invariants
 *  I1  A variable holds a value of its declared type, in that type's representation; so does each field of a record.
 *  I2  Equal shapes of an instance are one object (pl_shape), so a pointer tells whether a record has changed its shape.
 *  I3  A site is bound again when the names that it used, or the shape of a record that it reads, have changed.
 *  I4  Scratch memory is cx->arena. Every loop gives back what one round has taken (pl_loop_body).
 *  I5  Composite values in variables have the attributes that their types have in this epoch (layout.c).
 */
#ifndef RDB_PLPGSQL_RUN_H
#define RDB_PLPGSQL_RUN_H

#include "base/map.h"
#include "bind/coerce.h"
#include "bind/system_columns.h"
#include "expr/long_ref.h"
#include "plpgsql/program.h"
#include "session/plan_cache/recent_texts.h"
#include "session/routine/used_columns.h"
#include "types/array/array_list.h"
#include "types/array/reshape.h"

/* A *cell*: a value, and room for the bytes of a long string. `v` may also point to bytes that outlive the call. */
typedef struct PlCell {
    ExprParam v;
    char *bytes;
    size_t capacity;
    ArrayList *list;  /* of an array that is or was expanded (array.c); NULL = none */
    uint32_t n_edits; /* of its elements, since it was last read as a whole */
} PlCell;

/* The system columns of a trigger's row (system_columns.c). */
typedef struct PlSystemRow {
    PlCell cells[SYSTEM_COLUMN_COUNT];
    struct PlSystemRow *unstored; /* those of a row that is in no table */
} PlSystemRow;

/*
 * A record is kept as its fields. Its own cell is then a boolean that is NULL when the record is, as all its fields
 * are.
 */
typedef struct PlVariable {
    PlCell cell;
    const PlShape *shape;    /* NULL: a scalar, or a record that has not been assigned */
    const PlShape *declared; /* replaces PlVar.shape once the type has changed; NULL before */
    PlCell *fields;
    PlSystemRow *system; /* NULL until it has been OLD or NEW, or SQL names a system column of it */
    uint32_t fields_capacity;
    bool is_changed;   /* since pl_borrow_row */
    bool skips_fields; /* a query may have left fields NULL that the body does not name (I7) */
} PlVariable;

/* Valid until a variable is assigned, or what has produced it runs again. */
typedef struct PlValue {
    ExprParam v;
    const ValueType *type;
} PlValue;

typedef struct PlRow {
    uint32_t n;
    const ValueType *types;
    ExprParam *values;
    const PlShape *shape; /* what a record makes of it; NULL if no record will take it */
} PlRow;

/* A parameter of a site: the variable or field that supplies its value. */
typedef struct PlInput {
    PlVariable *variable;
    int32_t field;        /* its number, PL_WHOLE, or PL_SYSTEM - its place in SYSTEM_COLUMNS */
    bool is_record;       /* then it is good for `shape` alone */
    const PlShape *shape; /* I3 */
    const ValueType *type;
    const char *name;
    int32_t whole_uses; /* by the site's expression, which an expanded array cannot serve */
} PlInput;
enum { PL_WHOLE = -1, PL_SYSTEM = -2 };

/*
 * Returns the cell of an input that is a system column. For a NULL record it is the record's own cell, which is NULL.
 */
PlCell *pl_system_cell(const PlInput *input);

/* Returns the cell that holds the input's value: that of a variable, a field or a system column. */
static inline PlCell *pl_input_cell(const PlInput *input)
{
    if (input->field == PL_WHOLE) {
        return &input->variable->cell;
    }
    return LIKELY(input->field >= 0) ? &input->variable->fields[input->field] : pl_system_cell(input);
}

/* Converts the cell's expanded array, if it has one, back to the flat form, so that it can be read as a whole. */
void pl_cell_pack(PlCell *cell);

/* Returns the input's current value. An array that has been edited in place is flattened first. */
static inline const ExprParam *pl_input_value(const PlInput *input)
{
    PlCell *cell = pl_input_cell(input);
    if (UNLIKELY(cell->n_edits > 0)) {
        pl_cell_pack(cell);
    }
    return &cell->v;
}

/* Returns the input as the site's expression reads it. An edited array is flattened only if the expression needs it whole. */
static inline const ExprParam *pl_input_operand(const PlInput *input)
{
    return input->whole_uses > 0 ? pl_input_value(input) : &pl_input_cell(input)->v;
}

typedef struct PlRun PlRun;
typedef struct PlScalar PlScalar;
typedef struct PlDirect PlDirect;

/* A *site*: the bound form of one PlExpr in one instance, or of one conversion between two types. */
typedef struct PlSite {
    PlRun *run;
    const PlExpr *expr; /* NULL: its only variable is `operand` */
    Source *source;
    const char *cursor_name; /* that `source` names behind WHERE CURRENT OF */
    VEC(PlInput) inputs;     /* by parameter number - 1 */
    bool reads_records;
    FrameVariables variables;
    RecentTexts *executed; /* if the expression gives the text of an EXECUTE; NULL = none */

    /* As an expression: */
    uint64_t epoch; /* of the instance when it was bound; 0 = it is not */
    BindDestination to;
    Arena arena;
    ExprState *state; /* NULL: it needs a statement */
    PlScalar *scalar; /* NULL = none */
    PlDirect *direct; /* NULL = none */
    ExprEnv env;
    Chunk chunk;      /* one row: the inputs */
    const Expr *edit; /* a[i] := v or a || v of a variable: `state` then computes its operands. NULL = none */
    Vector edited;    /* its result, where the array cannot be changed in place */
    uint16_t facts;
    ValueType type; /* of its value */

    /* The value that its statement gave, or that is to be converted. Its name in SQL is "". */
    PlVariable operand;
    ValueType operand_type;
    struct PlSite *older; /* in the instance */
} PlSite;

typedef enum PlFlow { PL_FLOW_NEXT, PL_FLOW_EXIT, PL_FLOW_CONTINUE, PL_FLOW_RETURN } PlFlow;

typedef struct PlLayouts {
    Arena arena;
    U64Map by_type;
} PlLayouts;

struct PlRun {
    Session *s;
    const PlProgram *program;
    Arena arena;
    PlVariable *variables; /* by PlVar.number */
    PlSite **sites;        /* by PlExpr.number; NULL until it first runs */
    PlSite *newest_site;
    U64Map conversions, shapes; /* by hash */
    U64Map composites;          /* type -> shape, in this epoch */
    PlLayouts layouts;          /* I5 */
    bool is_outdated;           /* a row variable no longer has the shape that the program says */
    bool has_mixed_layouts;     /* I5 could not be restored, so no handler may catch the error */
    FrameNames names;
    uint64_t epoch;              /* rises when `names` change */
    Oid trigger;                 /* whose transition tables its plans may name; 0 = none */
    size_t longest_value;        /* bytes, since pl_instance_rest */
    struct PlSystemRows *system; /* NULL until a record needs system columns */
    PlRun *next_idle;

    /* Of the call: */
    RoutineCall *call; /* NULL: a DO block */
    Frame *frame;
    Arena long_values;            /* of a trigger: the fields of OLD and NEW that were read for statements */
    LongCache long_cache;         /* and those that expressions have read */
    _Atomic bool met_long_values; /* for ExprEnv */
    PlFlow flow;
    const PlStmt *flow_target;
    uint64_t row_count;
    const Error *handled; /* in an exception handler: its error */
    /* For the CONTEXT of errors: */
    int line;         /* 0: it is outside the body */
    const char *what; /* the kind of statement, or a phrase that begins with "during" */
    Str sql;          /* the statement that is running; p NULL = none */
    bool has_context; /* the error has this call's line already */
};

/* Returns the state of a variable in this instance. */
static inline PlVariable *pl_variable(const PlRun *run, const PlVar *var)
{
    return &run->variables[var->number];
}

/* Sets the variable FOUND. */
static inline void pl_set_found(PlRun *run, bool found)
{
    pl_variable(run, run->program->found)->cell.v = (ExprParam){.value.b = found};
}

/* Sets `var` to n zeroed elements of scratch memory (I4), or returns from the function. */
#define PL_SCRATCH_OR_RETURN(run, var, n)                                                                              \
    do {                                                                                                               \
        (var) = arena_array0((run)->s->cx.arena, (size_t)(n) + 1, sizeof *(var));                                      \
        if ((var) == NULL) {                                                                                           \
            (void)ctx_nomem(&(run)->s->cx, (size_t)(n) * sizeof *(var));                                               \
            return ST_OUT_OF_MEMORY;                                                                                   \
        }                                                                                                              \
    } while (0)

/* instance.c */

/* Creates an instance of the program, with nothing bound yet. */
STATUS pl_instance_new(Session *s, const PlProgram *program, PlRun **out_run);

/* Frees the instance with its variables and sites. */
void pl_instance_free(PlRun *run);

/*
 * Prepares the instance for being cached after a call, by freeing long values. Returns false if it must be freed
 * instead, because it is too large or out of date.
 */
bool pl_instance_rest(PlRun *run);

/* Begins a call: resets the state of the previous one, and pushes a frame. */
STATUS pl_enter(PlRun *run, FrameOptions options);

/* Ends a call with status `st`: pops its frame, and adds the call's line to the CONTEXT of an error. */
STATUS pl_leave(PlRun *run, Status st);

/*
 * Begins a new epoch if definitions, the role or the search path have changed, so that sites are bound again. Call it
 * after anything that may have changed them.
 */
STATUS pl_check_names(PlRun *run);

/* Does the check of pl_check_names when a call begins, where the variables hold no values that must be kept. */
STATUS pl_check_names_at_entry(PlRun *run);

/* Adds the line "PL/pgSQL function ..." of this call to the error's CONTEXT, once, and clears the error's position. */
void pl_add_context(PlRun *run);

/* layout.c */

/* Initializes an empty cache of the layouts of composite types. */
void pl_layouts_init(PlLayouts *layouts, Budget *budget);

/* Frees the cache. */
void pl_layouts_done(PlLayouts *layouts);

/*
 * Returns the catalog_layout of a composite type or an array of one, cached for this epoch. It is NULL for other types.
 */
STATUS pl_layout(PlRun *run, const ValueType *type, const RecordLayout **out_layout);

/*
 * Caches the layouts of the shape's type and its fields, so that later changes can be detected. Call it before a record
 * takes values of this shape.
 */
STATUS pl_note_layouts(PlRun *run, const PlShape *shape);

/*
 * Converts the composite values in variables to the current layouts of their types, when an epoch begins. Without
 * `has_values` a call begins too, and what earlier calls have left is cleared.
 */
STATUS pl_renew_layouts(PlRun *run, bool has_values);

/* value.c */

/* Copies a long string into the cell's own buffer, which grows if necessary, and makes it the cell's value. */
STATUS pl_cell_copy(PlRun *run, PlCell *cell, const StrView *text);

/* Stores a value in the cell, and copies a long string. `v` may point into the cell itself. */
static inline Status pl_cell_set(PlRun *run, PlCell *cell, const ValueType *type, const ExprParam *v)
{
    if (type->phys == P_STR && !v->is_null && v->value.str.len > STRVIEW_INLINE) {
        return pl_cell_copy(run, cell, &v->value.str);
    }
    cell->v = *v;
    return ST_OK;
}

/*
 * Replaces the cell's reference to a long value by the bytes. A field of a trigger's record may hold such a reference
 * (I6).
 */
STATUS pl_read_reference(PlRun *run, PlCell *cell, const ValueType *type);

/* Makes the cell's value readable: calls pl_read_reference if it is a reference to a long value. */
static inline Status pl_cell_read(PlRun *run, PlCell *cell, const ValueType *type)
{
    return param_is_long_ref(type, &cell->v) ? pl_read_reference(run, cell, type) : ST_OK;
}

/*
 * Sets the fields of the records to NULL and clears the cache of long values, so that no reference outlives a trigger's
 * call.
 */
void pl_forget_references(PlRun *run);

/* Returns the current shape of a row variable's declared type, or NULL for any other variable. */
const PlShape *pl_declared_shape(const PlRun *run, const PlVar *var);

/* Frees the variable's memory, and leaves it NULL and usable. */
void pl_variable_done(PlRun *run, PlVariable *variable);

/* Gives a record this shape, which may be NULL, and makes it NULL. The bytes of its fields stay where they are. */
STATUS pl_set_shape(PlRun *run, PlVariable *record, const PlShape *shape);

/* Sets a variable to NULL, regardless of its constraints. A variable of type `record` becomes unassigned. */
STATUS pl_clear(PlRun *run, const PlVar *var);

/*
 * Finds the number of a record's field. Fails with 55000 if the record is not assigned yet, and with 42703 if it has no
 * such field.
 */
STATUS pl_find_field(PlRun *run, const PlVar *var, const char *name, uint32_t *out_field);

/* Fails with 55000 because the record is not assigned yet. */
STATUS pl_unassigned(PlRun *run, const PlVar *var);

/*
 * Assigns a value to a variable or a field. Like the other pl_assign functions, it converts the value, and checks NOT
 * NULL and domains.
 */
STATUS pl_assign(PlRun *run, const PlTarget *target, const PlValue *value);

/* Assigns a C string, as a value of type text, to a variable or a field. */
STATUS pl_assign_text(PlRun *run, const PlTarget *target, const char *text);

/* Assigns a row to one record, or its values to a list of scalars. Missing values are NULL. */
STATUS pl_assign_row(PlRun *run, const PlTarget *targets, const PlRow *row);

/*
 * Assigns the absence of a row: scalars become NULL, which their domains check. A record becomes a row of NULLs, which
 * no domain checks. `row` supplies only its shape.
 */
STATUS pl_assign_no_row(PlRun *run, const PlTarget *targets, const PlRow *row);

/* Evaluates `expr` and assigns it to the target, or to the element or field of it that `part` names. */
STATUS pl_assign_expr(PlRun *run, const PlTarget *target, const AstIndirection *part, const PlExpr *expr);

/*
 * Sets a row variable to values of its own types without copying them, so they must outlive the call. `rel` says which
 * of them are dropped columns. If `values` is NULL, so is the row.
 */
STATUS pl_borrow_row(PlRun *run, const PlVar *var, const CatRelation *rel, const ExprParam *values);

/* Converts a value to text in scratch memory, with a terminating zero. out_text->p is NULL for a NULL. */
STATUS pl_value_text(PlRun *run, const PlValue *value, Str *out_text);
/* Copies a long string to scratch memory. */
STATUS pl_keep(PlRun *run, const ValueType *type, ExprParam *io_value);

/* system_columns.c */
/* Gives OLD and NEW their system columns when the call of a trigger on a relation begins. */
STATUS pl_begin_system_columns(PlRun *run);

/* Returns whether `name` is a system column, which a trigger's rows have, and any record within RAISE. */
bool pl_has_system_column(const PlRun *run, const PlVariable *record, const char *name);
/* Makes an input of a system column that the record has. */
STATUS pl_system_input(PlRun *run, PlVariable *record, const char *name, PlInput *out_input);

/*
 * Resets the record's system columns to those of an unstored row. It is called when the record is assigned as a whole.
 */
static inline void pl_forget_stored_row(PlVariable *record)
{
    if (UNLIKELY(record->system != NULL)) {
        record->system = record->system->unstored;
    }
}

/* row.c: all rows are in scratch memory. */

/* Returns the instance's one copy of a shape that equals `like` (I2), and creates it if necessary. */
STATUS pl_shape(PlRun *run, const PlShape *like, const PlShape **out_shape);

/* Returns the instance's shape for the composite type as it is defined now. It is cached for this epoch. */
STATUS pl_present_shape(PlRun *run, Oid type, const PlShape **out_shape);

/* Creates a row of NULLs for a statement's columns, to be assigned to `targets`, which may be NULL. */
STATUS pl_row_of_columns(PlRun *run, const LogicalColumns *columns, const PlTarget *targets, PlRow *out_row);

/* Reads row `at` of the chunk into `row`, whose strings then point into the chunk. */
void pl_row_read(PlRow *row, const Chunk *chunk, uint32_t at);

/* Sets all values of the row to NULL. */
void pl_row_clear(PlRow *row);

/* Splits a composite value into a row of its fields. A NULL gives a row without values. */
STATUS pl_row_of_record(PlRun *run, const PlValue *record, PlRow *out_row);

/*
 * Evaluates an expression that should be a record. *out_value tells its type and whether it is NULL. If it is a record,
 * *out_row has its fields.
 */
STATUS pl_eval_row(PlRun *run, const PlExpr *expr, PlValue *out_value, PlRow *out_row);

/* record_domain.c */

/*
 * Checks a record against `domain`, which is a domain over the composite type `base`. The `n` values have the types of
 * the attributes of that. `values` is NULL for the null record.
 */
STATUS pl_check_record(PlRun *run, const ValueType *domain, Oid base, const ValueType *types, const ExprParam *values,
                       uint32_t n);
/*
 * Checks the fields that a variable is about to get against its domain, if it has PlVar.checks_domain. `values` is NULL
 * for the null record.
 */
STATUS pl_check_variable(PlRun *run, const PlVar *var, const ExprParam *values);
/* Makes the same check for a variable that is about to get one field. The value may be replaced by a copy. */
STATUS pl_check_field(PlRun *run, const PlVar *var, uint32_t field, ExprParam *io_value);

/* used_fields.c */

/*
 * Finds which columns of a row from pl_row_of_columns the body reads through the target record, so that the query can
 * skip the others. *out_used is in scratch memory, or NULL for all columns.
 */
STATUS pl_used_columns(PlRun *run, const PlTarget *targets, const PlRow *row, const UsedColumns **out_used);

/*
 * Assigns a row as pl_assign_row does. Fails with 42804 if the target's type has changed since pl_used_columns, so that
 * it needs a value that was skipped.
 */
STATUS pl_assign_used(PlRun *run, const PlTarget *targets, const PlRow *row, const UsedColumns *used);

/* Fails with 42804 because the variable's type has changed. */
STATUS pl_type_has_changed(PlRun *run, const PlVar *var);

/* site.c */

/* Creates an unbound site for `expr`, or for a conversion if that is NULL. */
STATUS pl_site_new(PlRun *run, const PlExpr *expr, PlSite **out_site);

/* Frees what the site holds: its expression state, its parsed text and its operand. */
void pl_site_done(PlSite *site);

/* Discards the site's plan, bound expression and inputs, so that it is bound again at its next use. */
void pl_site_unbind(PlSite *site);

/*
 * Returns the site of a PlExpr, which is created and parsed at its first use. It is unbound if a record that it reads
 * has changed its shape.
 */
STATUS pl_site(PlRun *run, const PlExpr *expr, PlSite **out_site);

/* Returns whether the records that the site reads still have the shapes that it was bound with. */
bool pl_shapes_are_same(const PlSite *site);

/* evaluate.c */

/*
 * Evaluates an expression and converts its value for the destination. `to->type` must stay valid as long as the
 * instance. `target` is the cell that the value is for, or NULL; an array in it may be changed in place.
 */
STATUS pl_eval_to(PlRun *run, const PlExpr *expr, const BindDestination *to, PlCell *target, PlValue *out_value);

/* Evaluates an expression and converts its value to `type`. If that is NULL, the value keeps its type. */
static inline Status pl_eval(PlRun *run, const PlExpr *expr, const ValueType *type, PlValue *out_value)
{
    return pl_eval_to(run, expr, &(BindDestination){.type = type}, NULL, out_value);
}

/* Evaluates an expression as a boolean. NULL counts as false. */
STATUS pl_eval_condition(PlRun *run, const PlExpr *expr, bool *out_true);

/* Evaluates an expression and converts its value to text, as pl_value_text does. */
STATUS pl_eval_text(PlRun *run, const PlExpr *expr, Str *out_text);

/* Converts a value to the type `to` by a bound conversion. It is the slow path of pl_convert. */
STATUS pl_convert_slowly(PlRun *run, const PlValue *value, const ValueType *to, ExprParam *out);

/* Returns whether a value can be assigned to the type `to` as it is. */
static inline bool pl_fits(const PlValue *value, const ValueType *to)
{
    const ValueType *from = value->type;
    const bool fits = from == to || (from->oid == to->oid && from->phys == to->phys && from->scale == to->scale &&
                                     (to->typmod == -1 || to->typmod == from->typmod) &&
                                     (to->domain == 0 || to->domain == from->domain));
    return fits || (value->v.is_null && to->domain == 0);
}

/* Converts a value to the type `to` as an assignment does. The result is valid until the next conversion. */
static inline Status pl_convert(PlRun *run, const PlValue *value, const ValueType *to, ExprParam *out)
{
    if (pl_fits(value, to)) {
        *out = value->v;
        return ST_OK;
    }
    return pl_convert_slowly(run, value, to, out);
}

/* array.c */

/*
 * Prepares an expression, whose columns are the site's inputs, for expanded arrays: makes its subscripts read them
 * directly, and sets site->edit if it modifies one.
 */
STATUS pl_prepare_arrays(PlSite *site, const ExprBuilder *b, const Expr **io_expr);

/*
 * Sets an element of the cell's array in place, or appends one if `subscript` is NULL. A NULL `value` is a null
 * element. *out_done is false if that was not possible, and nothing has changed.
 */
STATUS pl_edit_array(PlRun *run, PlCell *cell, bool may_expand, const int32_t *subscript, const void *value,
                     bool *out_done);

/* Returns whether `value` is the placeholder that stands for the cell's expanded array. */
bool pl_is_head_of(const PlCell *cell, const StrView *value);

/* scalar.c */

/*
 * Compiles an expression, whose columns are the site's inputs, for fast evaluation. Returns NULL unless it is only
 * arithmetic and logic on integers and floats.
 */
PlScalar *pl_scalar_compile(Arena *arena, const Expr *e, const PlInput *inputs);

/*
 * Evaluates a compiled expression. Returns false if it meets a NULL or anything that may be an error; the general
 * evaluator must then run.
 */
bool pl_scalar_eval(const PlScalar *scalar, ExprParam *out);

/* direct.c */

/* Sets site->direct if the expression, whose columns are the site's inputs, is small and has only built-in calls and logic. */
STATUS pl_direct_compile(PlSite *site, const Expr *e);
void pl_direct_done(PlDirect *direct); /* takes NULL */

/*
 * Evaluates the expression. *out_value is good until the next evaluation or assignment. It is NULL if a variable holds a
 * reference to a long value; the general evaluator must then run.
 */
STATUS pl_direct_eval(Session *s, PlDirect *direct, const ExprParam **out_value);

/* control.c */

/* Executes a list of statements, until it ends or EXIT, CONTINUE or RETURN changes run->flow. */
STATUS pl_run_statements(PlRun *run, const PlStmt *first);

/*
 * Executes the loop's body once, and frees the scratch memory taken since `scratch`. *out_goes_on is false after EXIT,
 * RETURN, or a CONTINUE of an outer loop.
 */
STATUS pl_loop_body(PlRun *run, const PlStmt *loop, ArenaMark scratch, bool *out_goes_on);

/* query.c */
/* A PlQuery that is ready to run. */
typedef struct PlPrepared {
    Source *source; /* held */
    Str text;
    const FrameVariables *variables;
    FrameVariables using_variables;
    FrameArguments using;
} PlPrepared;

/*
 * Gets a query ready to run. For EXECUTE it evaluates the text and the USING values, and parses the text unless
 * it has been kept. Call pl_finish afterwards, also after a failure.
 */
STATUS pl_prepare(PlRun *run, const PlQuery *query, PlPrepared *out_prepared);

/* Works like pl_prepare, for a query that is opened as a cursor. The text of an EXECUTE is then always parsed anew. */
STATUS pl_prepare_cursor(PlRun *run, const PlQuery *query, PlPrepared *out_prepared);

/* Releases what pl_prepare has parsed for a dynamic query, and returns `st`. */
STATUS pl_finish(PlRun *run, PlPrepared *prepared, Status st);

/* Returns the query's single statement. Fails with 42P11 if it does not have exactly one. */
STATUS pl_only_statement(PlRun *run, const PlPrepared *prepared, Statement **out_statement);

/* Runs a statement by frame_run_using, adds it to the CONTEXT of an error, and then calls pl_check_names. */
STATUS pl_run_sql(PlRun *run, Statement *statement, Str text, const FrameRun *how, const UsedColumns *const *used,
                  FrameCounts *out_counts);

/* Notes that the SQL statement `text` has ended, and adds it to the error's CONTEXT if it has failed. Returns `st`. */
STATUS pl_sql_ended(PlRun *run, Str text, Status st);

/* ---- the statements: query.c, cursor.c, result.c, raise.c ---- */

/* Executes a SQL statement or an EXECUTE, with its INTO clause. */
STATUS pl_exec_sql(PlRun *run, const PlStmt *st);

/* Executes PERFORM: runs the query, discards its rows, and sets FOUND and ROW_COUNT. */
STATUS pl_exec_perform(PlRun *run, const PlStmt *st);

/* Executes CALL or DO, and assigns the procedure's output parameters to their variables. */
STATUS pl_exec_call(PlRun *run, const PlStmt *st);

/* Executes COMMIT or ROLLBACK. */
STATUS pl_exec_end_transaction(PlRun *run, const PlStmt *st);

/* Executes a FOR loop over the rows of a query. */
STATUS pl_exec_for_query(PlRun *run, const PlStmt *st);

/* Executes a FOR loop over a bound cursor, which it opens and closes. */
STATUS pl_exec_for_cursor(PlRun *run, const PlStmt *st);

/* Executes OPEN. */
STATUS pl_exec_open(PlRun *run, const PlStmt *st);

/* Executes FETCH or MOVE, and sets FOUND and ROW_COUNT. */
STATUS pl_exec_fetch(PlRun *run, const PlStmt *st);

/* Executes CLOSE. */
STATUS pl_exec_close(PlRun *run, const PlStmt *st);

/* Executes RETURN: hands over the value, if there is one, and ends the body. */
STATUS pl_exec_return(PlRun *run, const PlStmt *st);

/* Executes RETURN NEXT: adds the value, or the output parameters, to the result set. */
STATUS pl_exec_return_next(PlRun *run, const PlStmt *st);

/* Executes RETURN QUERY: adds the query's rows to the result set. */
STATUS pl_exec_return_query(PlRun *run, const PlStmt *st);

/* Executes RAISE: sends a notice or fails with the error. Without arguments it raises the handled error again. */
STATUS pl_exec_raise(PlRun *run, const PlStmt *st);

/* Executes ASSERT, unless plpgsql.check_asserts is off. Fails with P0004 if the condition is not true. */
STATUS pl_exec_assert(PlRun *run, const PlStmt *st);

/* Executes GET DIAGNOSTICS. The STACKED form fails outside an exception handler. */
STATUS pl_exec_diagnostics(PlRun *run, const PlStmt *st);

/*
 * Completes the result when the body has ended: returns the output parameters, or fails with 2F005 if a RETURN is
 * missing.
 */
STATUS pl_finish_result(PlRun *run);

#endif
