/*
 * plpgsql/result.c: what a call returns: RETURN, RETURN NEXT, RETURN QUERY, and the output parameters.
 */
#include "plpgsql/run.h"
#include "session/trigger/trigger_call.h"

/* ---- rows ---- */

/* A literal in ROW(...) has no type of its own. */
static bool takes_type(const ValueType *wanted, const ValueType *given)
{
    return given->oid == OID_UNKNOWN ||
           (given->oid == wanted->oid &&
            (!type_is_composite_or_array(wanted) || given->domain == 0 || given->domain == wanted->domain));
}

static Status check_structure(PlRun *run, const PlRow *row, const ValueType *types, uint32_t n, const char *message)
{
    Error *err = &run->s->error;
    uint32_t i = 0;
    while (i < n && i < row->n && takes_type(&types[i], &row->types[i])) {
        i++;
    }
    if (i == n && i == row->n) {
        return ST_OK;
    }
    (void)err_set(err, ST_DATATYPE_MISMATCH, "%s", message);
    if (i < n && i < row->n) {
        err_detail(err, "Returned type %s does not match expected type %s in column %u.",
                   type_text(type_declared(&row->types[i])).s, type_text(type_declared(&types[i])).s, i + 1);
    } else {
        err_detail(err, "Number of returned columns (%u) does not match expected column count (%u).", row->n, n);
    }
    return ST_DATATYPE_MISMATCH;
}

/* The strings that a conversion makes go to scratch memory. */
static Status convert_row(PlRun *run, const PlRow *row, const ValueType *types, ExprParam *out_values)
{
    for (uint32_t i = 0; i < row->n; i++) {
        const ExprParam *v = &row->values[i];
        if (v->is_null) {
            out_values[i] = *v;
            continue;
        }
        TRY(pl_convert(run, &(PlValue){*v, &row->types[i]}, &types[i], &out_values[i]));
        const bool is_same = types[i].phys == P_STR && row->types[i].phys == P_STR &&
                             memcmp(&out_values[i].value.str, &v->value.str, sizeof(StrView)) == 0;
        TRY(is_same ? ST_OK : pl_keep(run, &types[i], &out_values[i]));
    }
    return ST_OK;
}

static Status return_row(PlRun *run, const PlRow *row)
{
    const Routine *r = run->call->routine;
    ExprParam *values;
    PL_SCRATCH_OR_RETURN(run, values, row->n);
    TRY(convert_row(run, row, r->n_columns > 0 ? r->column_types : &r->result, values));
    if (run->program->result_base != 0) {
        TRY(pl_check_record(run, &r->result, run->program->result_base, r->column_types, values, r->n_columns));
    }
    return r->n_columns > 0 ? routine_return_row(run->s, run->call, values)
                            : routine_return_value(run->s, run->call, values);
}

static Status not_composite(PlRun *run)
{
    return err_set(&run->s->error, ST_DATATYPE_MISMATCH,
                   "cannot return non-composite value from function returning composite type");
}

/* ---- triggers ---- */

/* The result has a value for each dropped column too. */
static Status return_trigger_row(PlRun *run, const PlRow *row)
{
    TriggerCall *trigger = run->call->trigger;
    const PlShape *shape = run->program->trigger[PL_NEW]->shape;
    const CatRelation *rel = trigger->relation;
    ExprParam *values;
    PL_SCRATCH_OR_RETURN(run, values, row->n);
    TRY(check_structure(run, row, shape->types, shape->n,
                        "returned row structure does not match the structure of the triggering table"));
    TRY(convert_row(run, row, shape->types, values));
    ExprParam *result = ARENA_ARRAY(trigger->arena, ExprParam, rel->n_columns + 1u);
    if (result == NULL) {
        return ctx_nomem(&run->s->cx, rel->n_columns * sizeof *result);
    }
    for (uint16_t i = 0; i < rel->n_columns; i++) {
        result[i] = rel->columns[i].dropped ? (ExprParam){.is_null = true} : *values++;
        const StrView text = result[i].value.str;
        if (!result[i].is_null && rel->columns[i].value_type.phys == P_STR &&
            !heap_str(trigger->arena, strview_ptr(&text), text.len, &result[i].value.str)) {
            return ctx_nomem(&run->s->cx, text.len);
        }
    }
    trigger->result = result;
    return ST_OK;
}

static Status return_from_trigger(PlRun *run, const PlExpr *expr)
{
    TriggerCall *trigger = run->call->trigger;
    const PlVar *var = expr->variable;
    const bool is_new = var == run->program->trigger[PL_NEW];
    PlValue value = {0};
    PlRow row = {0};
    const bool is_given = is_new || var == run->program->trigger[PL_OLD];
    if (is_given && !pl_variable(run, var)->is_changed) {
        trigger->result = is_new ? trigger->new_row : trigger->old_row;
        return ST_OK;
    }
    TRY(pl_eval_row(run, expr, &value, &row));
    trigger->result = NULL;
    if (value.v.is_null) {
        return ST_OK;
    }
    TRY(value.type->oid == OID_RECORD ? ST_OK : not_composite(run));
    run->line = 0;
    run->what = "during function exit";
    return trigger->for_each_row ? return_trigger_row(run, &row) : ST_OK;
}

/* ---- RETURN and RETURN NEXT ---- */

static Status return_record(PlRun *run, const PlExpr *expr)
{
    const Routine *r = run->call->routine;
    PlValue value = {0};
    PlRow row = {0};
    TRY(r->n_columns > 0 ? pl_eval_row(run, expr, &value, &row) : pl_eval(run, expr, NULL, &value));
    TRY(value.v.is_null || value.type->oid == OID_RECORD ? ST_OK : not_composite(run));
    if (value.v.is_null && run->program->result_base != 0) {
        TRY(pl_check_record(run, &r->result, run->program->result_base, NULL, NULL, 0));
    }
    if (value.v.is_null || r->n_columns == 0) {
        return routine_return_value(run->s, run->call, &value.v);
    }
    TRY(check_structure(run, &row, r->column_types, r->n_columns,
                        r->returns_set ? "wrong record type supplied in RETURN NEXT"
                                       : "returned record type does not match expected record type"));
    return return_row(run, &row);
}

static Status return_expression(PlRun *run, const PlExpr *expr)
{
    const Routine *r = run->call->routine;
    PlValue value = {0};
    if (r->result.oid == OID_RECORD) {
        return return_record(run, expr);
    }
    TRY(pl_eval(run, expr, &r->result, &value));
    return routine_return_value(run->s, run->call, &value.v);
}

static Status return_outputs(PlRun *run)
{
    const Routine *r = run->call->routine;
    const PlExpr *const *outputs = run->program->outputs;
    ExprParam *values;
    if (r->n_outputs == 1 && r->kind != 'p') {
        return return_expression(run, outputs[0]);
    }
    ASSERT(r->n_columns == r->n_outputs);
    PL_SCRATCH_OR_RETURN(run, values, r->n_outputs);
    for (uint32_t i = 0; i < r->n_outputs; i++) {
        PlValue value = {0};
        /* A row variable may be of a domain, which has not judged it yet. */
        TRY(pl_eval(run, outputs[i], type_is_composite(&r->column_types[i]) ? &r->column_types[i] : NULL, &value));
        values[i] = value.v;
    }
    return routine_return_row(run->s, run->call, values);
}

Status pl_exec_return(PlRun *run, const PlStmt *st)
{
    if (st->expr != NULL) {
        TRY(run->call->trigger != NULL ? return_from_trigger(run, st->expr) : return_expression(run, st->expr));
    }
    run->flow = PL_FLOW_RETURN;
    return ST_OK;
}

Status pl_exec_return_next(PlRun *run, const PlStmt *st)
{
    return st->expr != NULL ? return_expression(run, st->expr) : return_outputs(run);
}

Status pl_finish_result(PlRun *run)
{
    const Routine *r = run->call->routine;
    run->line = 0;
    run->what = "during function exit";
    if (r->returns_set || r->is_event_trigger) {
        return ST_OK;
    }
    if (r->n_outputs > 0) {
        return return_outputs(run);
    }
    if (r->result.oid == OID_VOID) {
        return r->kind == 'p' ? ST_OK : routine_return_value(run->s, run->call, &(ExprParam){0});
    }
    if (run->flow == PL_FLOW_RETURN) {
        return ST_OK;
    }
    run->what = NULL;
    return err_set(&run->s->error, ST_FUNCTION_EXECUTED_NO_RETURN_STATEMENT, "control reached end of %s without RETURN",
                   r->is_trigger ? "trigger procedure" : "function");
}

/* ---- RETURN QUERY ---- */

typedef struct QueryResult {
    PlRun *run;
    PlRow row;
    const UsedColumns *used;
} QueryResult;

static Status begin_query_rows(void *arg, const LogicalColumns *columns)
{
    QueryResult *result = arg;
    PlRun *run = result->run;
    const Routine *r = run->call->routine;
    if (columns == NULL) {
        return err_set(&run->s->error, ST_INVALID_CURSOR_DEFINITION, "query does not return tuples");
    }
    TRY(pl_row_of_columns(run, columns, NULL, &result->row));
    TRY(routine_used_columns(run->s, run->call, columns, &result->used));
    if (r->n_columns == 0 && r->result.oid == OID_RECORD) {
        return err_set(&run->s->error, ST_FEATURE_NOT_SUPPORTED,
                       "materialize mode required, but it is not allowed in this context");
    }
    return check_structure(run, &result->row, r->n_columns > 0 ? r->column_types : &r->result,
                           r->n_columns > 0 ? r->n_columns : 1,
                           "structure of query does not match function result type");
}

static Status take_query_rows(void *arg, const LogicalColumns *columns, const Chunk *chunk)
{
    QueryResult *result = arg;
    Arena *scratch = result->run->s->cx.arena;
    const ArenaMark mark = arena_mark(scratch);
    (void)columns;
    for (uint32_t i = 0; i < chunk_rows(chunk); i++) {
        pl_row_read(&result->row, chunk, sel_row(chunk->sel, i));
        TRY(return_row(result->run, &result->row));
        arena_rewind(scratch, mark);
    }
    return ST_OK;
}

static Status return_rows_of(PlRun *run, const PlPrepared *prepared)
{
    QueryResult result = {.run = run};
    const RowSink sink = {take_query_rows, begin_query_rows, &result};
    Statement *statement = NULL;
    FrameCounts counts = {0};
    TRY(pl_only_statement(run, prepared, &statement));
    TRY(pl_run_sql(run, statement, prepared->text, &(FrameRun){.variables = prepared->variables, .sink = &sink},
                   &result.used, &counts));
    run->row_count = counts.rows;
    pl_set_found(run, counts.rows > 0);
    return ST_OK;
}

Status pl_exec_return_query(PlRun *run, const PlStmt *st)
{
    PlPrepared prepared;
    const Status status = pl_prepare(run, &st->query, &prepared);
    return pl_finish(run, &prepared, status == ST_OK ? return_rows_of(run, &prepared) : status);
}
