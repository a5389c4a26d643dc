/*
 * session/routine/sql.c: the language SQL: statements that run one after the other, of which the last gives the result.
 *
 * Each statement is planned when it is first reached, and keeps its plan. Calls that the binder inlines never come here.
 */
#include "bind/modify/rewrite.h"
#include "bind/routine/result_variable.h"
#include "bind/routine/routine.h"
#include "bind/stored/change.h"
#include "session/plan_cache/validation.h"
#include "session/routine/called.h"
#include "session/routine/routine_int.h"
#include "session/routine/used_columns.h"

/* From a row of the last statement to the result. */
typedef struct Conversion {
    const ValueType *from;
    uint32_t n;
    const ExprProgram *program; /* NULL: the only column is the result as it is */
    bool makes_row;             /* the columns become the fields, and no domain checks the record */
} Conversion;

typedef struct SqlBody {
    Source *source;
    FrameArguments arguments;     /* without values */
    const Conversion *conversion; /* for the columns that the last statement had last */
} SqlBody;

static BindReturn result_of(const Routine *r)
{
    return (BindReturn){r->result, {r->n_columns, r->column_types, r->column_names}, r->kind == 'p'};
}

static bool has_result(const Routine *r)
{
    return r->result.oid != OID_VOID;
}

/* ---- compiling ---- */

static Status list_arguments(Session *s, const Routine *r, FrameArguments *out)
{
    const char **names = ARENA_ARRAY(r->arena, const char *, r->n_inputs + 1U);
    ValueType *types = ARENA_ARRAY(r->arena, ValueType, r->n_inputs + 1U);
    if (names == NULL || types == NULL) {
        return ctx_nomem(&s->cx, r->n_inputs * sizeof *types);
    }
    *out = (FrameArguments){.qualifier = r->name, .names = names, .types = types};
    for (const RoutineParam *p = r->params; p < r->params + r->n_params; p++) {
        if (routine_mode_is_input(p->mode)) {
            names[out->n] = p->name;
            types[out->n++] = p->type;
        }
    }
    return ST_OK;
}

/* The variables of one statement. */
typedef struct BodyVariables {
    FrameArguments arguments; /* first, for the functions of frame_arguments */
    const Routine *result_of; /* NULL unless the statement gives the result */
} BodyVariables;

static Status find_variable(void *arg, const Str *names, uint32_t n, uint32_t *out_used, BindVariable *out)
{
    BodyVariables *v = arg;
    const Routine *r = v->result_of;
    if (r == nullptr || !str_eq(names[0], BIND_RESULT_NAME)) {
        return frame_arguments(&v->arguments).names.find(&v->arguments, names, n, out_used, out);
    }
    ASSERT(out != nullptr);
    *out_used = 1;
    *out = (BindVariable){.type = r->result,
                          .in_parts = r->kind == 'p',
                          .n_fields = r->n_columns,
                          .field_names = r->column_names,
                          .field_types = r->column_types};
    return ST_OK;
}

static FrameVariables variables_of(const Routine *r, BodyVariables *v, AstNode *tree)
{
    FrameVariables variables = frame_arguments(&v->arguments);
    variables.names.find = find_variable;
    if (r->has_sql_body && tree != NULL && !bind_is_named_change(tree)) {
        variables.names.conflict = BIND_STORED_QUERY;
    }
    return variables;
}

/*
 * Binds one statement of an SQL function to find its errors. With `is_last` it also checks that its columns fit the
 * function's result.
 */
static Status check_statement(Session *s, const Routine *r, AstNode *tree, bool is_last)
{
    SqlBody *body = r->compiled;
    BodyVariables own = {body->arguments, is_last ? r : nullptr};
    const FrameVariables variables = variables_of(r, &own, tree);
    const BindReturn result = result_of(r);
    BindCatalog catalog;
    BindEnv env = frame_bind_env(s, &catalog, body->source->text);
    LogicalStatement *bound = NULL;
    const Expr *value = NULL;
    BindRewrite rewrite = {.is_checked_only = true};
    env.variables = &variables.names;
    env.rewrite = &rewrite;
    env.locks_late = true;
    if (tree != NULL && (tree_is_planned(tree) || tree->tag == AST_CALL_STMT)) {
        TRY(bind_statement(&s->cx, &env, tree, &bound));
    }
    const bool has_rows =
        bound != NULL && bound->call == NULL && (tree->tag == AST_SELECT_STMT || bound->query->output.n > 0);
    Status st = ST_OK;
    if (bound != NULL && bound->call != NULL && bound->call->columns.n > 0) {
        st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                     "calling procedures with output arguments is not supported in SQL functions");
    } else if (is_last && has_result(r)) {
        st = bind_routine_result(&s->cx, &env, &result, has_rows ? &bound->query->output : NULL, &value);
    }
    logical_release(&catalog, bound);
    return st;
}

static Status check_body(Session *s, const Routine *r, const Source *source)
{
    for (uint32_t i = 0; i < source->n; i++) {
        TRY(check_statement(s, r, source->statements[i].tree, i + 1 == source->n));
    }
    return source->n == 0 ? check_statement(s, r, NULL, true) : ST_OK;
}

static Status compile_body(Session *s, Routine *r)
{
    SqlBody *body = ARENA_NEW(r->arena, SqlBody);
    if (body == NULL) {
        return ctx_nomem(&s->cx, sizeof *body);
    }
    r->compiled = body;
    TRY(list_arguments(s, r, &body->arguments));
    TRY((r->has_sql_body ? source_own : source_new)(s, r->source, &body->source));
    /* As in PostgreSQL, a polymorphic body is only parsed until a call tells its types. */
    const bool checks = r->is_validation ? !r->is_polymorphic : body->source->n == 0;
    return checks ? check_body(s, r, body->source) : ST_OK;
}

/* The source of a BEGIN ATOMIC body is a stored text, which no user has written. */
static void locate_error(Session *s, const Routine *r)
{
    if (r->has_sql_body) {
        s->error.position = 0;
    } else {
        (void)frame_error_in_query(&s->error, r->source);
    }
}

static Status sql_compile(Session *s, Routine *r)
{
    const Status st = compile_body(s, r);
    if (st != ST_OK && (!r->is_validation || r->has_sql_body || s->error.position == 0)) {
        locate_error(s, r);
        frame_error_context(&s->error, "SQL function \"%s\"%s", r->name, r->is_validation ? "" : " during startup");
    }
    return st;
}

static void sql_free(Session *s, Routine *r)
{
    const SqlBody *body = r->compiled;
    source_release(s, body != NULL ? body->source : NULL);
}

/* ---- the result ---- */

static bool converts(const Conversion *c, const LogicalColumns *columns)
{
    bool same = c != NULL && columns != NULL && c->n == columns->n;
    for (uint32_t i = 0; same && i < c->n; i++) {
        const ValueType *a = &c->from[i], *b = &columns->v[i].type;
        same = a->oid == b->oid && a->domain == b->domain && a->typmod == b->typmod && a->precision == b->precision &&
               rep_same(a, b);
    }
    return same;
}

/* Compiles the conversion of a statement's columns to the function's result, in cx->arena. */
static Status conversion_new(Session *s, const Routine *r, const LogicalColumns *columns, const Conversion **out)
{
    const BindReturn result = result_of(r);
    BindCatalog catalog;
    const BindEnv env = frame_bind_env(s, &catalog, STR_LIT(""));
    const Expr *value = NULL;
    TRY(bind_routine_result(&s->cx, &env, &result, columns, &value));
    Conversion *c = ARENA_NEW(s->cx.arena, Conversion);
    ValueType *types = ARENA_ARRAY(s->cx.arena, ValueType, columns->n + 1U);
    ColumnId *ids = ARENA_ARRAY(s->cx.arena, ColumnId, columns->n + 1U);
    if (c == NULL || types == NULL || ids == NULL) {
        return ctx_nomem(&s->cx, columns->n * sizeof *types);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        types[i] = columns->v[i].type;
        ids[i] = i;
    }
    *c = (Conversion){.from = types, .n = columns->n, .makes_row = value->kind == EXPR_ROW};
    if (value->kind != EXPR_COLUMN) {
        TRY(expr_compile(&s->cx, s->cx.arena, &value, 1, &(ExprLayout){ids, types, c->n}, &c->program));
    }
    *out = c;
    return ST_OK;
}

/* A statement of one call. */
typedef struct Run {
    Session *s;
    RoutineCall *call;
    bool gives_result;
    bool has_begun;
    const Conversion *conversion;
    const UsedColumns *used;
} Run;

static Status begin_statement(void *arg, const LogicalColumns *columns)
{
    Run *run = arg;
    const Routine *r = run->call->routine;
    SqlBody *body = r->compiled;
    Status st = ST_OK;
    if (run->gives_result && !converts(body->conversion, columns)) {
        Arena *outer = run->s->cx.arena;
        run->s->cx.arena = r->arena;
        st = conversion_new(run->s, r, columns, &body->conversion);
        run->s->cx.arena = outer;
    }
    run->conversion = body->conversion;
    if (st == ST_OK && run->gives_result && run->conversion->makes_row) {
        st = routine_used_columns(run->s, run->call, columns, &run->used);
    }
    run->has_begun = st == ST_OK;
    return st;
}

static Status return_values(const Run *run, const Vector *values, const uint16_t *sel, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        ExprParam value = {.is_null = vec_is_null(values, row)};
        memcpy(&value.value, vec_at(values, row), phys_bytes((PhysType)values->phys));
        TRY(routine_return_value(run->s, run->call, &value));
    }
    return ST_OK;
}

/*
 * Converts rows of the function's last statement, and returns them as its result. A function that returns no set takes
 * only the first row.
 */
static Status take_rows(void *arg, const LogicalColumns *columns, const Chunk *chunk)
{
    Run *run = arg;
    Session *s = run->s;
    const bool takes_all = run->call->routine->returns_set;
    const uint32_t n = takes_all ? chunk_rows(chunk) : 1;
    (void)columns;
    if (!run->gives_result || chunk_rows(chunk) == 0) {
        return ST_OK;
    }
    run->gives_result = takes_all;
    if (run->conversion->program == NULL) {
        return return_values(run, &chunk->columns[0], chunk->sel, n);
    }
    const ExprEnv env = {.facts = &s->facts};
    const Vector *values = NULL;
    ExprState *state = NULL;
    Arena arena;
    arena_init(&arena, &s->budget, 4096);
    Status st = expr_state_new(&s->cx, run->conversion->program, &env, sel_bound(chunk->sel, n), &arena, &state);
    if (st == ST_OK) {
        st = expr_eval(state, chunk, chunk->sel, n, &values);
    }
    if (st == ST_OK) {
        st = return_values(run, values, chunk->sel, n);
    }
    expr_state_free(state);
    arena_done(&arena);
    return st;
}

/* ---- running ---- */

/*
 * Runs statement `number` of an SQL function, counted from 0. The rows of the last one become the result. On failure it
 * adds the function to the error's CONTEXT.
 */
static Status run_statement(Session *s, Frame *f, RoutineCall *call, uint32_t number)
{
    const Routine *r = call->routine;
    const SqlBody *body = r->compiled;
    Statement *statement = &body->source->statements[number];
    Run run = {.s = s, .call = call, .gives_result = number + 1 == body->source->n && has_result(r)};
    BodyVariables own = {body->arguments, run.gives_result ? r : nullptr};
    own.arguments.values = call->args;
    const FrameVariables variables = variables_of(r, &own, statement->tree);
    const RowSink sink = {.take = take_rows, .begin = begin_statement, .arg = &run};
    FrameRun how = {.variables = &variables, .sink = &sink, .max_rows = run.gives_result && !r->returns_set};
    if (call->called != NULL) {
        TRY(called_routine_plans(s, call->called, body->source->n));
        how.first_plan = &call->called->plans[number];
    }
    if (how.first_plan == NULL || how.first_plan->plan == NULL) { /* PostgreSQL analyses the body for each query. */
        statement_follow_settings(s, statement);
    }
    FrameCounts counts;
    const Status st = statement->tree->tag == AST_TRANSACTION_STMT
                          ? err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "%s is not allowed in an SQL function",
                                    tree_command(s, statement->tree))
                          : frame_run_using(f, statement, &how, &run.used, &counts);
    if (st == ST_OK) {
        return ST_OK;
    }
    locate_error(s, r);
    if (run.has_begun) {
        frame_error_context(&s->error, "SQL function \"%s\" statement %u", r->name, number + 1);
    } else {
        frame_error_context(&s->error, "SQL function \"%s\" during startup", r->name);
    }
    return st;
}

static Status sql_call(Session *s, RoutineCall *call)
{
    const Routine *r = call->routine;
    const SqlBody *body = r->compiled;
    const FrameSnapshot snapshot = r->kind == 'p'         ? FRAME_AS_CLIENT
                                   : r->volatility == 'v' ? FRAME_VOLATILE
                                                          : FRAME_READ_ONLY;
    Frame *f = NULL;
    TRY(frame_push(s, &(FrameOptions){.snapshot = snapshot}, &f));
    Status st = ST_OK;
    for (uint32_t i = 0; st == ST_OK && i < body->source->n; i++) {
        st = run_statement(s, f, call, i);
    }
    return frame_pop(f, st);
}

const Language SQL_LANGUAGE = {.name = "sql", .compile = sql_compile, .call = sql_call, .free = sql_free};
