/*
 * plpgsql/query.c: statements of SQL that run to their end: written out or by EXECUTE, with or without INTO.
 */
#include <stdio.h>

#include "plpgsql/run.h"
#include "types/earlier_results.h"
#include "types/user_fn.h"

/* ---- preparing ---- */

static Status evaluate_using(PlRun *run, const PlQuery *query, FrameArguments *out)
{
    ValueType *types;
    ExprParam *values;
    PL_SCRATCH_OR_RETURN(run, types, query->n_using);
    PL_SCRATCH_OR_RETURN(run, values, query->n_using);
    *out = (FrameArguments){.types = types, .values = values};
    for (const PlExprList *item = query->using; item != NULL; item = item->next) {
        PlValue value = {0};
        TRY(pl_eval(run, item->expr, NULL, &value));
        types[out->n] = *value.type;
        if (value.type->collation != 0 && value.type->domain == 0 && wanted_results != RESULTS_BEFORE_6) {
            types[out->n].collation = value_type_of(value.type->oid).collation; /* USING passes only the type. */
            types[out->n].collator = NULL;                                      /* The binder looks it up. */
        }
        values[out->n++] = value.v;
    }
    return ST_OK;
}

static Status prepare(PlRun *run, const PlQuery *query, bool may_reuse, PlPrepared *out)
{
    *out = (PlPrepared){0};
    if (!query->is_dynamic) {
        PlSite *site = NULL;
        TRY(pl_sql_ended(run, query->sql->text, pl_site(run, query->sql, &site)));
        *out = (PlPrepared){.source = site->source, .text = query->sql->text, .variables = &site->variables};
        return ST_OK;
    }
    TRY(pl_eval_text(run, query->sql, &out->text));
    if (out->text.p == NULL) {
        return err_set(&run->s->error, ST_NULL_VALUE_NOT_ALLOWED, "query string argument of EXECUTE is null");
    }
    TRY(evaluate_using(run, query, &out->using));
    out->using_variables = frame_arguments(&out->using);
    out->variables = &out->using_variables;
    PlSite *site = run->sites[query->sql->number];
    const Status st = may_reuse && site != NULL ? recent_texts_get(run->s, &site->executed, out->text, out->using.types,
                                                                   out->using.n, &out->source)
                                                : source_for_one_run(run->s, out->text, &out->source);
    return pl_sql_ended(run, out->text, st);
}

Status pl_prepare(PlRun *run, const PlQuery *query, PlPrepared *out)
{
    return prepare(run, query, true, out);
}

Status pl_prepare_cursor(PlRun *run, const PlQuery *query, PlPrepared *out)
{
    return prepare(run, query, false, out);
}

Status pl_finish(PlRun *run, PlPrepared *prepared, Status st)
{
    if (prepared->variables == &prepared->using_variables) {
        source_release(run->s, prepared->source);
    }
    return st;
}

Status pl_only_statement(PlRun *run, const PlPrepared *prepared, Statement **out_statement)
{
    *out_statement = source_only_statement(prepared->source);
    return *out_statement != NULL
               ? ST_OK
               : err_set(&run->s->error, ST_INVALID_CURSOR_DEFINITION, "cannot open multi-query plan as cursor");
}

/* ---- running ---- */

Status pl_sql_ended(PlRun *run, Str text, Status st)
{
    run->sql = (Str){0};
    if (st != ST_OK) {
        frame_error_in_statement(&run->s->error, text);
    }
    return st;
}

Status pl_run_sql(PlRun *run, Statement *statement, Str text, const FrameRun *how, const UsedColumns *const *used,
                  FrameCounts *out_counts)
{
    run->sql = text;
    TRY(pl_sql_ended(run, text, frame_run_using(run->frame, statement, how, used, out_counts)));
    return pl_check_names(run);
}

/* Keeps the first row of a statement. */
typedef struct FirstRow {
    PlRun *run;
    const PlTarget *targets;
    bool has_columns, has_row;
    PlRow row;
    const UsedColumns *used;
} FirstRow;

static Status begin_first_row(void *arg, const LogicalColumns *columns)
{
    FirstRow *first = arg;
    first->has_columns = columns != NULL;
    first->has_row = false;
    if (columns == NULL) {
        return ST_OK;
    }
    TRY(pl_row_of_columns(first->run, columns, first->targets, &first->row));
    return pl_used_columns(first->run, first->targets, &first->row, &first->used);
}

static Status take_first_row(void *arg, const LogicalColumns *columns, const Chunk *chunk)
{
    FirstRow *first = arg;
    (void)columns;
    if (first->has_row) {
        return ST_OK;
    }
    first->has_row = true;
    pl_row_read(&first->row, chunk, sel_row(chunk->sel, 0));
    for (uint32_t i = 0; i < first->row.n; i++) {
        TRY(pl_keep(first->run, &first->row.types[i], &first->row.values[i]));
    }
    return ST_OK;
}

static bool modifies(const AstNode *tree)
{
    return tree_is_planned(tree) && tree->tag != AST_SELECT_STMT;
}

static Status check_allowed(PlRun *run, const PlStmt *st, const AstNode *tree)
{
    Error *err = &run->s->error;
    if (tree->tag == AST_TRANSACTION_STMT) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED,
                       st->query.is_dynamic ? "EXECUTE of transaction commands is not implemented"
                                            : "unsupported transaction command in PL/pgSQL");
    }
    if (tree->tag == AST_SELECT_STMT && !tree_is_planned(tree)) {
        const Status failed = err_set(err, ST_FEATURE_NOT_SUPPORTED, "EXECUTE of SELECT ... INTO is not implemented");
        err_hint(err, "You might want to use EXECUTE ... INTO or EXECUTE CREATE TABLE ... AS instead.");
        return failed;
    }
    return ST_OK;
}

static Status append_parameter(PlRun *run, const PlValue *value, StrBuf *out)
{
    Str text = {0};
    TRY(pl_value_text(run, value, &text));
    strbuf_puts(out, text.p != NULL ? " = '" : " = NULL");
    for (size_t i = 0; text.p != NULL && i < text.len; i++) {
        strbuf_append(out, text.p[i] == '\'' ? "''" : &text.p[i], text.p[i] == '\'' ? 2 : 1);
    }
    strbuf_puts(out, text.p != NULL ? "'" : "");
    return ST_OK;
}

/* #print_strict_params */
static Status list_parameters(PlRun *run, const PlStmt *st, const PlPrepared *prepared, StrBuf *out)
{
    const PlSite *site = st->query.is_dynamic ? NULL : run->sites[st->query.sql->number];
    for (uint32_t i = 0; i < prepared->using.n; i++) {
        strbuf_printf(out, "%s$%u", i > 0 ? ", " : "", i + 1);
        TRY(append_parameter(run, &(PlValue){prepared->using.values[i], &prepared->using.types[i]}, out));
    }
    for (size_t i = 0; site != NULL && i < site->inputs.n; i++) {
        const PlInput *input = &site->inputs.v[i];
        if (!input->is_record) {
            strbuf_printf(out, "%s%s", out->len > 0 ? ", " : "", input->name);
            TRY(pl_cell_read(run, pl_input_cell(input), input->type));
            TRY(append_parameter(run, &(PlValue){*pl_input_value(input), input->type}, out));
        }
    }
    return ST_OK;
}

static Status not_one_row(PlRun *run, const PlStmt *st, const PlPrepared *prepared, uint64_t rows)
{
    Error *err = &run->s->error;
    StrBuf parameters;
    strbuf_init(&parameters, &run->s->budget);
    Status failed = run->program->prints_strict_params ? list_parameters(run, st, prepared, &parameters) : ST_OK;
    if (failed == ST_OK) {
        failed = err_set(err, rows == 0 ? ST_NO_DATA_FOUND : ST_TOO_MANY_ROWS, NULL);
    }
    if (parameters.len > 0) {
        err_detail(err, "parameters: %s", parameters.p);
    }
    if (rows > 0 && !st->query.is_dynamic) {
        err_hint(err, "Make sure the query returns a single row, or use LIMIT 1.");
    }
    strbuf_done(&parameters);
    return failed;
}

static Status no_destination(PlRun *run, const AstNode *tree)
{
    const Status st = err_set(&run->s->error, ST_SYNTAX_ERROR, "query has no destination for result data");
    if (tree->tag == AST_SELECT_STMT) {
        err_hint(&run->s->error, "If you want to discard the results of a SELECT, use PERFORM instead.");
    }
    return st;
}

static Status run_prepared(PlRun *run, const PlStmt *st, const PlPrepared *prepared)
{
    const bool is_static = !st->query.is_dynamic;
    FirstRow first = {.run = run, .targets = st->targets};
    const RowSink sink = {take_first_row, begin_first_row, &first};
    const uint64_t max_rows = is_static && st->targets != NULL ? 1u + st->u.is_strict : 0;
    const FrameRun how = {.variables = prepared->variables, .sink = &sink, .max_rows = max_rows};
    const AstNode *tree = NULL;
    FrameCounts counts = {0};
    Statement *statement;
    for (uint32_t i = 0; (statement = source_statement(prepared->source, i)) != NULL; i++) {
        tree = statement_tree(statement);
        TRY(check_allowed(run, st, tree));
        TRY(pl_run_sql(run, statement, prepared->text, &how, &first.used, &counts));
    }
    run->row_count = first.has_columns ? counts.rows : counts.changed;
    if (is_static && tree_is_planned(tree)) {
        pl_set_found(run, run->row_count > 0);
    }
    if (st->targets == NULL) {
        return is_static && first.has_columns && tree != NULL ? no_destination(run, tree) : ST_OK;
    }
    if (!first.has_columns) {
        return err_set(&run->s->error, ST_SYNTAX_ERROR, "INTO used with a command that cannot return data");
    }
    if (st->u.is_strict ? counts.rows != 1 : is_static && modifies(tree) && counts.rows > 1) {
        return not_one_row(run, st, prepared, counts.rows);
    }
    return first.has_row ? pl_assign_used(run, st->targets, &first.row, first.used)
                         : pl_assign_no_row(run, st->targets, &first.row);
}

Status pl_exec_sql(PlRun *run, const PlStmt *st)
{
    PlPrepared prepared;
    const Status status = pl_prepare(run, &st->query, &prepared);
    return pl_finish(run, &prepared, status == ST_OK ? run_prepared(run, st, &prepared) : status);
}

Status pl_exec_perform(PlRun *run, const PlStmt *st)
{
    PlPrepared prepared;
    Statement *statement = NULL;
    FrameCounts counts = {0};
    TRY(pl_prepare(run, &st->query, &prepared));
    TRY(pl_only_statement(run, &prepared, &statement));
    if (!tree_is_planned(statement_tree(statement))) {
        return err_set(&run->s->error, ST_SYNTAX_ERROR, "query is SELECT INTO, but it should be plain SELECT");
    }
    TRY(pl_run_sql(run, statement, prepared.text, &(FrameRun){.variables = prepared.variables}, NULL, &counts));
    run->row_count = counts.rows;
    pl_set_found(run, counts.rows > 0);
    return ST_OK;
}

/* ---- procedures ---- */

/* The outputs of a CALL go to the variables that stand as its arguments. */
typedef struct CallOutputs {
    FirstRow first; /* first, for take_first_row; its `targets` are an array */
    const PlExpr *sql;
    const Statement *statement;
} CallOutputs;

/* NULL: the parameter takes its default. */
static const AstNode *written_argument(const AstFuncCall *call, const UserFn *procedure, uint32_t parameter)
{
    for (uint32_t i = 0; i < call->args.count; i++) {
        const AstNode *node = call->args.items[i];
        if ((procedure->written != NULL && i < procedure->n_written ? procedure->written[i] : i) == parameter) {
            return node->tag == AST_NAMED_ARG ? ((const AstNamedArg *)node)->arg : node;
        }
    }
    return NULL;
}

/* out->var stays NULL unless the argument is a variable or a field of one. */
static void find_target(const PlName *scope, const AstNode *argument, PlTarget *out)
{
    const AstColumnRef *ref = (const AstColumnRef *)argument;
    uint32_t used = 0;
    if (argument != NULL && argument->tag == AST_PARAM_REF) {
        char name[16];
        const Str text = {name, (size_t)snprintf(name, sizeof name, "$%d", ((const AstParamRef *)argument)->number)};
        out->var = pl_find_variable(scope, &text, 1, &used);
    } else if (argument != NULL && argument->tag == AST_COLUMN_REF && !ref->star) {
        const PlVar *var = pl_find_variable(scope, ref->names.items, ref->names.count, &used);
        out->var = used + 1 >= ref->names.count ? var : NULL;
        out->field = used < ref->names.count ? ref->names.items[used].p : NULL;
    }
}

static Status check_writable(PlRun *run, const RoutineParam *parameter, uint32_t number, const PlVar *var)
{
    static const char not_writable[] = "is an output parameter but corresponding argument is not writable";
    Error *err = &run->s->error;
    if (var != NULL) {
        return var->is_constant
                   ? err_set(err, ST_ERROR_IN_ASSIGNMENT, "variable \"%s\" is declared CONSTANT", var->name)
                   : ST_OK;
    }
    return parameter->name != NULL
               ? err_set(err, ST_SYNTAX_ERROR, "procedure parameter \"%s\" %s", parameter->name, not_writable)
               : err_set(err, ST_SYNTAX_ERROR, "procedure parameter %u %s", number, not_writable);
}

static Status begin_outputs(void *arg, const LogicalColumns *columns)
{
    CallOutputs *outputs = arg;
    PlRun *run = outputs->first.run;
    PlTarget *targets;
    if (columns == NULL) {
        return ST_OK;
    }
    const AstFuncCall *call = AST_CAST(statement_tree(outputs->statement), CallStmt, CALL_STMT)->call;
    const UserFn *procedure = statement_procedure(outputs->statement);
    PL_SCRATCH_OR_RETURN(run, targets, columns->n);
    TRY(begin_first_row(&outputs->first, columns));
    outputs->first.targets = targets;
    for (uint32_t i = 0; i < procedure->n_params; i++) {
        if (routine_mode_is_output(procedure->params[i].mode)) {
            find_target(outputs->sql->scope, written_argument(call, procedure, i), targets);
            TRY(check_writable(run, &procedure->params[i], i + 1, targets++->var));
        }
    }
    return ST_OK;
}

Status pl_exec_call(PlRun *run, const PlStmt *st)
{
    PlPrepared prepared;
    Statement *statement = NULL;
    FrameCounts counts = {0};
    TRY(pl_prepare(run, &st->query, &prepared));
    TRY(pl_only_statement(run, &prepared, &statement));
    CallOutputs outputs = {{.run = run}, st->query.sql, statement};
    const RowSink sink = {take_first_row, begin_outputs, &outputs};
    TRY(pl_run_sql(run, statement, prepared.text, &(FrameRun){.variables = prepared.variables, .sink = &sink}, NULL,
                   &counts));
    const PlRow *row = &outputs.first.row;
    for (uint32_t i = 0; i < row->n; i++) {
        TRY(pl_assign(run, &outputs.first.targets[i], &(PlValue){row->values[i], &row->types[i]}));
    }
    return ST_OK;
}

Status pl_exec_end_transaction(PlRun *run, const PlStmt *st)
{
    TRY(frame_end_transaction(run->frame, st->u.end.commit, st->u.end.chain));
    return pl_check_names(run);
}
