/*
 * plpgsql/run.h: an instance of a program: the values of its variables, and its SQL as it is bound. Private to plpgsql.
 *
 * Key idea: an instance serves one call at a time and is kept for the next, so what it has bound can point straight at its
 * variables. A recursive call takes another instance.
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
#include "session/routine/used_columns.h"
#include "types/array/array_list.h"
#include "types/array/reshape.h"

/* A value, and room for the bytes of a long string. `v` may also point to bytes that outlive the call. */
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

/* A record is kept as its fields. Its own cell is then a boolean that is NULL when the record is, as all its fields are. */
typedef struct PlVariable {
    PlCell cell;
    const PlShape *shape;    /* NULL: a scalar, or a record that has not been assigned */
    const PlShape *declared; /* replaces PlVar.shape once the type has changed; NULL before */
    PlCell *fields;
    PlSystemRow *system; /* NULL unless it is, or has been assigned, OLD or NEW */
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

/* A parameter of a site. */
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

PlCell *pl_system_cell(const PlInput *input);
static inline PlCell *pl_input_cell(const PlInput *input)
{
    if (input->field == PL_WHOLE) {
        return &input->variable->cell;
    }
    return LIKELY(input->field >= 0) ? &input->variable->fields[input->field] : pl_system_cell(input);
}

void pl_cell_pack(PlCell *cell);
static inline const ExprParam *pl_input_value(const PlInput *input)
{
    PlCell *cell = pl_input_cell(input);
    if (UNLIKELY(cell->n_edits > 0)) {
        pl_cell_pack(cell);
    }
    return &cell->v;
}

typedef struct PlRun PlRun;
typedef struct PlScalar PlScalar;

/* One PlExpr in one instance, or one conversion between two types. */
typedef struct PlSite {
    PlRun *run;
    const PlExpr *expr; /* NULL: its only variable is `operand` */
    Source *source;
    const char *cursor_name; /* that `source` names behind WHERE CURRENT OF */
    VEC(PlInput) inputs;     /* by parameter number - 1 */
    bool reads_records;
    FrameVariables variables;

    /* As an expression: */
    uint64_t epoch; /* of the instance when it was bound; 0 = it is not */
    BindDestination to;
    Arena arena;
    ExprState *state; /* NULL: it needs a statement */
    PlScalar *scalar; /* NULL = none */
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
    struct PlSystemRows *system; /* of a trigger on a relation; otherwise NULL */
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

static inline PlVariable *pl_variable(const PlRun *run, const PlVar *var)
{
    return &run->variables[var->number];
}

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
STATUS pl_instance_new(Session *s, const PlProgram *program, PlRun **out_run);
void pl_instance_free(PlRun *run);
/* After a call: gives back long values. False if the instance has grown too large to be kept. */
bool pl_instance_rest(PlRun *run);
/* Pushes the frame of a call. */
STATUS pl_enter(PlRun *run, FrameOptions options);
/* Pops it, and adds the call's line to the CONTEXT of an error. */
STATUS pl_leave(PlRun *run, Status st);
/* After anything that may have changed definitions, the role or the search path. */
STATUS pl_check_names(PlRun *run);
/* The same when a call begins. */
STATUS pl_check_names_at_entry(PlRun *run);
void pl_add_context(PlRun *run);

/* layout.c */
void pl_layouts_init(PlLayouts *layouts, Budget *budget);
void pl_layouts_done(PlLayouts *layouts);
/* catalog_layout, valid in this epoch. */
STATUS pl_layout(PlRun *run, const ValueType *type, const RecordLayout **out_layout);
/* Before a record takes values of this shape. */
STATUS pl_note_layouts(PlRun *run, const PlShape *shape);
/* When an epoch begins. Without `has_values` a call begins too, and what earlier calls have left is cleared. */
STATUS pl_renew_layouts(PlRun *run, bool has_values);

/* value.c */
STATUS pl_cell_copy(PlRun *run, PlCell *cell, const StrView *text);
/* `v` may point into the cell itself. */
static inline Status pl_cell_set(PlRun *run, PlCell *cell, const ValueType *type, const ExprParam *v)
{
    if (type->phys == P_STR && !v->is_null && v->value.str.len > STRVIEW_INLINE) {
        return pl_cell_copy(run, cell, &v->value.str);
    }
    cell->v = *v;
    return ST_OK;
}
/* A field of a trigger's record may hold a reference to a long value (I6). This replaces it by the bytes. */
STATUS pl_read_reference(PlRun *run, PlCell *cell, const ValueType *type);
static inline Status pl_cell_read(PlRun *run, PlCell *cell, const ValueType *type)
{
    return param_is_long_ref(type, &cell->v) ? pl_read_reference(run, cell, type) : ST_OK;
}
/* When the call of a trigger ends. */
void pl_forget_references(PlRun *run);
/* NULL unless it is a row variable. */
const PlShape *pl_declared_shape(const PlRun *run, const PlVar *var);
void pl_variable_done(PlRun *run, PlVariable *variable);
/* Makes it a NULL of this shape. The bytes of its fields stay where they are. */
STATUS pl_set_shape(PlRun *run, PlVariable *record, const PlShape *shape);
/* Makes it NULL, and a record unassigned, whatever its constraints say. */
STATUS pl_clear(PlRun *run, const PlVar *var);
/* The field's number; 55000 if the record has no shape yet, 42703 if it has no such field. */
STATUS pl_find_field(PlRun *run, const PlVar *var, const char *name, uint32_t *out_field);
STATUS pl_unassigned(PlRun *run, const PlVar *var);
/* These convert the value, and check NOT NULL and domains. */
STATUS pl_assign(PlRun *run, const PlTarget *target, const PlValue *value);
STATUS pl_assign_text(PlRun *run, const PlTarget *target, const char *text);
/* To one record, or to scalars; values that are missing are NULL. */
STATUS pl_assign_row(PlRun *run, const PlTarget *targets, const PlRow *row);
/* target[part] := expr */
STATUS pl_assign_expr(PlRun *run, const PlTarget *target, const AstIndirection *part, const PlExpr *expr);
/* Sets a row variable to values of its own types that outlive the call; `rel` says which of them are dropped columns. */
STATUS pl_borrow_row(PlRun *run, const PlVar *var, const CatRelation *rel, const ExprParam *values);
/* Its text, in scratch memory with a zero byte behind it; p NULL for NULL. */
STATUS pl_value_text(PlRun *run, const PlValue *value, Str *out_text);
/* Copies a long string to scratch memory. */
STATUS pl_keep(PlRun *run, const ValueType *type, ExprParam *io_value);

/* system_columns.c */
/* Gives OLD and NEW their system columns when the call of a trigger on a relation begins. */
STATUS pl_begin_system_columns(PlRun *run);
bool pl_has_system_column(const PlVariable *record, const char *name);
/* Makes an input of a system column that the record has. */
STATUS pl_system_input(PlRun *run, PlVariable *record, const char *name, PlInput *out_input);
/* The record gets other values as a whole, so it no longer stands for a stored row. */
static inline void pl_forget_stored_row(PlVariable *record)
{
    if (UNLIKELY(record->system != NULL)) {
        record->system = record->system->unstored;
    }
}

/* row.c: all rows are in scratch memory. */
STATUS pl_shape(PlRun *run, const PlShape *like, const PlShape **out_shape);
STATUS pl_present_shape(PlRun *run, Oid type, const PlShape **out_shape);
/* A row of NULLs for a statement's columns, to be assigned to `targets` (NULL = none). */
STATUS pl_row_of_columns(PlRun *run, const LogicalColumns *columns, const PlTarget *targets, PlRow *out_row);
/* Its strings then point into the chunk. */
void pl_row_read(PlRow *row, const Chunk *chunk, uint32_t at);
void pl_row_clear(PlRow *row);
STATUS pl_row_of_record(PlRun *run, const PlValue *record, PlRow *out_row);
/* Evaluates what should be a record. *out_value says whether it is NULL, and its type; if it is a record, *out_row is set. */
STATUS pl_eval_row(PlRun *run, const PlExpr *expr, PlValue *out_value, PlRow *out_row);

/* used_fields.c */
/* For a row of pl_row_of_columns, in scratch memory. *out_used NULL = all. */
STATUS pl_used_columns(PlRun *run, const PlTarget *targets, const PlRow *row, const UsedColumns **out_used);
/* pl_assign_row, unless the target's type has changed since pl_used_columns so that it needs a missing value. */
STATUS pl_assign_used(PlRun *run, const PlTarget *targets, const PlRow *row, const UsedColumns *used);
STATUS pl_type_has_changed(PlRun *run, const PlVar *var); /* fails with 42804 */

/* site.c */
STATUS pl_site_new(PlRun *run, const PlExpr *expr, PlSite **out_site);
void pl_site_done(PlSite *site);
void pl_site_unbind(PlSite *site);
/* The site of a PlExpr, parsed, and unbound if a record has changed its shape. */
STATUS pl_site(PlRun *run, const PlExpr *expr, PlSite **out_site);
bool pl_shapes_are_same(const PlSite *site);

/* evaluate.c */
/*
 * `to->type` must stay where it is as long as the instance. `target` is the cell that the value is for, or NULL; an array
 * in it may be changed in place.
 */
STATUS pl_eval_to(PlRun *run, const PlExpr *expr, const BindDestination *to, PlCell *target, PlValue *out_value);
static inline Status pl_eval(PlRun *run, const PlExpr *expr, const ValueType *type, PlValue *out_value)
{
    return pl_eval_to(run, expr, &(BindDestination){.type = type}, NULL, out_value);
}
STATUS pl_eval_condition(PlRun *run, const PlExpr *expr, bool *out_true);
STATUS pl_eval_text(PlRun *run, const PlExpr *expr, Str *out_text);
STATUS pl_convert_slowly(PlRun *run, const PlValue *value, const ValueType *to, ExprParam *out);
/* The result is valid until the next conversion. */
static inline Status pl_convert(PlRun *run, const PlValue *value, const ValueType *to, ExprParam *out)
{
    const ValueType *from = value->type;
    const bool fits = from == to || (from->oid == to->oid && from->phys == to->phys && from->scale == to->scale &&
                                     (to->typmod == -1 || to->typmod == from->typmod) &&
                                     (to->domain == 0 || (to->domain == from->domain && !value->v.is_null)));
    if (fits || (value->v.is_null && to->domain == 0)) {
        *out = value->v;
        return ST_OK;
    }
    return pl_convert_slowly(run, value, to, out);
}

/* array.c */
/* For an expression whose columns are the site's inputs: sets site->edit, and makes its subscripts read expanded arrays. */
STATUS pl_prepare_arrays(PlSite *site, const ExprBuilder *b, const Expr **io_expr);
/* Sets an element, or with `subscript` NULL appends one. `value` NULL = a null element. *out_done false: nothing was changed. */
STATUS pl_edit_array(PlRun *run, PlCell *cell, bool may_expand, const int32_t *subscript, const void *value,
                     bool *out_done);
/* Is it the value that stands for the cell's expanded array? */
bool pl_is_head_of(const PlCell *cell, const StrView *value);

/* scalar.c */
/* NULL unless the expression, whose columns are the site's inputs, is arithmetic and logic on integers and floats. */
PlScalar *pl_scalar_compile(Arena *arena, const Expr *e, const PlInput *inputs);
/* False if it meets a NULL or anything that may be an error: the evaluator then decides. */
bool pl_scalar_eval(const PlScalar *scalar, ExprParam *out);

/* control.c */
STATUS pl_run_statements(PlRun *run, const PlStmt *first);
/* One round of a loop. *out_goes_on is false after EXIT, RETURN, or a CONTINUE of an outer loop. */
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
/* The caller calls pl_finish, also after a failure. */
STATUS pl_prepare(PlRun *run, const PlQuery *query, PlPrepared *out_prepared);
STATUS pl_finish(PlRun *run, PlPrepared *prepared, Status st);
STATUS pl_only_statement(PlRun *run, const PlPrepared *prepared, Statement **out_statement);
/* frame_run_using, with the CONTEXT of errors and a check of names afterwards. */
STATUS pl_run_sql(PlRun *run, Statement *statement, Str text, const FrameRun *how, const UsedColumns *const *used,
                  FrameCounts *out_counts);
/* Adds the line of a statement to the CONTEXT if it has failed. */
STATUS pl_sql_ended(PlRun *run, Str text, Status st);

/* The statements, in query.c, cursor.c, result.c and raise.c. */
STATUS pl_exec_sql(PlRun *run, const PlStmt *st);
STATUS pl_exec_perform(PlRun *run, const PlStmt *st);
STATUS pl_exec_call(PlRun *run, const PlStmt *st);
STATUS pl_exec_end_transaction(PlRun *run, const PlStmt *st);
STATUS pl_exec_for_query(PlRun *run, const PlStmt *st);
STATUS pl_exec_for_cursor(PlRun *run, const PlStmt *st);
STATUS pl_exec_open(PlRun *run, const PlStmt *st);
STATUS pl_exec_fetch(PlRun *run, const PlStmt *st);
STATUS pl_exec_close(PlRun *run, const PlStmt *st);
STATUS pl_exec_return(PlRun *run, const PlStmt *st);
STATUS pl_exec_return_next(PlRun *run, const PlStmt *st);
STATUS pl_exec_return_query(PlRun *run, const PlStmt *st);
STATUS pl_exec_raise(PlRun *run, const PlStmt *st);
STATUS pl_exec_assert(PlRun *run, const PlStmt *st);
STATUS pl_exec_diagnostics(PlRun *run, const PlStmt *st);
/* When the body has ended: returns the output parameters, or fails with 2F005 if a RETURN was due. */
STATUS pl_finish_result(PlRun *run);

#endif
