/*
 * plpgsql/control.c: running statements: blocks and their handlers, conditionals, and the loops that read no rows.
 *
 * A statement that does not go on to the next sets run->flow; the block or loop that it means resets it.
 */
#include "base/work.h"
#include "catalog/objects/layout.h"
#include "catalog/objects/record_domain.h"
#include "os/thread.h"
#include "plpgsql/run.h"
#include "session/whole_error.h"
#include "types/array/array.h"

enum { WORK_ROUND = 64 };

static void stand_at(PlRun *run, int line, const char *what)
{
    run->line = line;
    run->what = what;
}

/* ---- blocks ---- */

static Status initialize(PlRun *run, const PlVar *var)
{
    const PlTarget target = {.var = var};
    stand_at(run, var->line, "during statement block local variable initialization");
    TRY(pl_clear(run, var));
    if (var->initial != NULL) {
        return pl_assign_expr(run, &target, NULL, var->initial);
    }
    if (var->query != NULL) {
        return pl_assign_text(run, &target, var->name);
    }
    return var->type.domain != 0 && !pl_is_record(var)
               ? pl_assign(run, &target, &(PlValue){{.is_null = true}, &run->program->text})
               : pl_check_variable(run, var, NULL);
}

static const PlHandler *find_handler(const PlRun *run, const PlStmt *block)
{
    const Error *err = &run->s->error;
    const PlHandler *handler =
        session_ends_with(err->status) || run->has_mixed_layouts ? NULL : block->u.block.handlers;
    while (handler != NULL && !pl_condition_matches(handler->conditions, err->sqlstate)) {
        handler = handler->next;
    }
    return handler;
}

static Status run_handler(PlRun *run, const PlStmt *block, const PlHandler *handler, const Error *err)
{
    const Error *outer = run->handled;
    TRY(pl_check_names(run));
    TRY(pl_assign_text(run, &(PlTarget){.var = block->u.block.sqlstate}, err->sqlstate));
    const char *message = whole_error_texts(run->s, err).message;
    TRY(pl_assign_text(run, &(PlTarget){.var = block->u.block.sqlerrm}, message != NULL ? message : ""));
    run->handled = err;
    const Status st = pl_run_statements(run, handler->body);
    run->handled = outer;
    return st;
}

/* Rolls back to the savepoint of run->frame, pops that, and runs the handler. */
static __attribute__((noinline)) Status handle(PlRun *run, const PlStmt *block, const PlHandler *handler, Frame *outer)
{
    Session *s = run->s;
    Frame *frame = run->frame;
    Error caught;
    pl_add_context(run);
    frame_name_types(s);
    err_copy(&caught, &s->error);
    run->frame = outer;
    run->has_context = false;
    run->flow = PL_FLOW_NEXT;
    TRY(frame_pop(frame, frame_undo(frame)));
    return run_handler(run, block, handler, &caught);
}

static Status run_guarded(PlRun *run, const PlStmt *block)
{
    Frame *outer = run->frame;
    stand_at(run, block->line, "during statement block entry");
    TRY(frame_push(run->s, &(FrameOptions){.snapshot = FRAME_AS_CLIENT, .savepoint = true}, &run->frame));
    const Status st = pl_run_statements(run, block->body);
    if (st != ST_OK && run->s->error.status == ST_OK) {
        (void)err_set(&run->s->error, st, NULL);
    }
    const PlHandler *handler = st != ST_OK ? find_handler(run, block) : NULL;
    if (handler != NULL) {
        return handle(run, block, handler, outer);
    }
    Frame *frame = run->frame;
    run->frame = outer;
    return frame_pop(frame, st);
}

static Status exec_block(PlRun *run, const PlStmt *st)
{
    for (const PlVar *var = st->u.block.variables; var != NULL; var = var->next) {
        TRY(initialize(run, var));
    }
    TRY(st->u.block.handlers != NULL ? run_guarded(run, st) : pl_run_statements(run, st->body));
    if (run->flow == PL_FLOW_EXIT && run->flow_target == st) {
        run->flow = PL_FLOW_NEXT;
    }
    return ST_OK;
}

static Status exec_assign(PlRun *run, const PlStmt *st)
{
    return pl_assign_expr(run, st->targets, st->u.part, st->expr);
}

/* ---- conditionals ---- */

static Status choose(PlRun *run, const PlStmt *st, const PlBranch **out_branch)
{
    const PlBranch *branch = st->u.branches;
    for (; branch != NULL && branch->condition != NULL; branch = branch->next) {
        bool holds = false;
        TRY(pl_eval_condition(run, branch->condition, &holds));
        if (holds) {
            break;
        }
    }
    *out_branch = branch;
    return ST_OK;
}

static Status exec_if(PlRun *run, const PlStmt *st)
{
    const PlBranch *branch = NULL;
    TRY(choose(run, st, &branch));
    return branch != NULL ? pl_run_statements(run, branch->body) : ST_OK;
}

static Status set_case_value(PlRun *run, const PlStmt *st)
{
    static const char *const names[] = {"value"};
    PlValue value = {0};
    TRY(pl_eval(run, st->expr, NULL, &value));
    PlRow row = {.n = 1, .types = value.type, .values = &value.v};
    TRY(pl_shape(run, &(PlShape){.n = 1, .names = names, .types = value.type}, &row.shape));
    return pl_assign_row(run, &(PlTarget){.var = st->var}, &row);
}

static Status exec_case(PlRun *run, const PlStmt *st)
{
    const PlBranch *branch = NULL;
    TRY(st->expr != NULL ? set_case_value(run, st) : ST_OK);
    TRY(choose(run, st, &branch));
    if (branch != NULL) {
        return pl_run_statements(run, branch->body);
    }
    const Status failed = err_set(&run->s->error, ST_CASE_NOT_FOUND, NULL);
    err_hint(&run->s->error, "CASE statement is missing ELSE part.");
    return failed;
}

/* ---- loops ---- */

Status pl_loop_body(PlRun *run, const PlStmt *loop, ArenaMark scratch, bool *out_goes_on)
{
    Ctx *cx = &run->s->cx;
    TRY(ctx_work(cx, WORK_ROUND));
    TRY(pl_run_statements(run, loop->body));
    if (cx->arena->next != scratch.next || cx->arena->large != scratch.large) {
        arena_rewind(cx->arena, scratch);
    }
    stand_at(run, loop->line, loop->what);
    const bool is_meant = run->flow != PL_FLOW_NEXT && run->flow != PL_FLOW_RETURN && run->flow_target == loop;
    *out_goes_on = run->flow == PL_FLOW_NEXT || (is_meant && run->flow == PL_FLOW_CONTINUE);
    run->flow = is_meant ? PL_FLOW_NEXT : run->flow;
    return ST_OK;
}

static Status exec_loop(PlRun *run, const PlStmt *st)
{
    const ArenaMark scratch = arena_mark(run->s->cx.arena);
    for (bool goes_on = true; goes_on;) {
        TRY(st->expr != NULL ? pl_eval_condition(run, st->expr, &goes_on) : ST_OK);
        TRY(goes_on ? pl_loop_body(run, st, scratch, &goes_on) : ST_OK);
    }
    return ST_OK;
}

static Status eval_bound(PlRun *run, const PlExpr *expr, const char *what, int64_t *out)
{
    PlValue value = {0};
    TRY(pl_eval(run, expr, &run->program->integer, &value));
    if (value.v.is_null) {
        return err_set(&run->s->error, ST_NULL_VALUE_NOT_ALLOWED, "%s of FOR loop cannot be null", what);
    }
    *out = value.v.value.i32;
    return ST_OK;
}

static Status exec_for_range(PlRun *run, const PlStmt *st)
{
    const int64_t sign = st->u.range.reverse ? -1 : 1;
    int64_t first = 0, last = 0, step = 1;
    TRY(eval_bound(run, st->expr, "lower bound", &first));
    TRY(eval_bound(run, st->u.range.last, "upper bound", &last));
    TRY(st->u.range.step != NULL ? eval_bound(run, st->u.range.step, "BY value", &step) : ST_OK);
    if (step <= 0) {
        return err_set(&run->s->error, ST_INVALID_PARAMETER_VALUE, "BY value of FOR loop must be greater than zero");
    }
    const ArenaMark scratch = arena_mark(run->s->cx.arena);
    PlCell *counter = &pl_variable(run, st->targets->var)->cell;
    bool goes_on = true;
    for (int64_t i = first; goes_on && sign * i <= sign * last; i += sign * step) {
        counter->v = (ExprParam){.value.i32 = (int32_t)i};
        TRY(pl_loop_body(run, st, scratch, &goes_on));
    }
    pl_set_found(run, sign * first <= sign * last);
    return ST_OK;
}

static Status check_foreach(PlRun *run, const PlStmt *st, const PlValue *array, ArrayView *out_view)
{
    Error *err = &run->s->error;
    const PlTarget *target = st->targets;
    if (array->v.is_null) {
        return err_set(err, ST_NULL_VALUE_NOT_ALLOWED, "FOREACH expression must not be null");
    }
    if (type_element(array->type->oid) == 0) {
        return err_set(err, ST_DATATYPE_MISMATCH, "FOREACH expression must yield an array, not type %s",
                       type_text(type_declared(array->type)).s);
    }
    array_view(&array->v.value.str, out_view);
    if (st->u.slice > out_view->ndim) {
        return err_set(err, ST_ARRAY_SUBSCRIPT_ERROR, "slice dimension (%d) is out of the valid range 0..%d",
                       st->u.slice, out_view->ndim);
    }
    const bool takes_array = target->next == NULL && type_element(target->var->type.oid) != 0;
    if (target->field == NULL && takes_array != (st->u.slice > 0)) {
        return err_set(err, ST_DATATYPE_MISMATCH, "FOREACH %s be of an array type",
                       takes_array ? "loop variable must not" : "... SLICE loop variable must");
    }
    return ST_OK;
}

static Status element_type(PlRun *run, const ValueType *array, ValueType *out)
{
    BindCatalog catalog;
    *out = value_type_of(type_element(array->oid));
    if (!type_is_composite_or_array(array)) {
        return ST_OK;
    }
    (void)frame_bind_env(run->s, &catalog, STR_LIT(""));
    TRY(catalog_below_domains(&run->s->cx, &run->s->view, array->domain, &out->domain));
    return catalog.element_type(catalog.arg, &run->s->cx, out->domain, &out->domain);
}

/* Elements [first, first + n) of the array, as one of its last `slice` dimensions. */
static Status take_slice(PlRun *run, const ArrayView *array, int slice, uint32_t first, uint32_t n, ExprParam *out)
{
    Ctx *cx = &run->s->cx;
    const int skipped = array->ndim - slice;
    ArrayBuilder builder;
    array_builder_init(&builder, cx->arena, array->elem);
    TRY(array_builder_add_range(&builder, cx, array, first, first + n));
    return array_builder_finish_dims(&builder, cx, slice, array->dims + skipped, array->lower + skipped, cx->arena,
                                     &out->value.str);
}

static Status assign_element(PlRun *run, const PlTarget *targets, const PlValue *element)
{
    PlRow row = {0};
    if (targets->next == NULL) {
        return pl_assign(run, targets, element);
    }
    if (element->type->oid != OID_RECORD) {
        return err_set(&run->s->error, ST_DATATYPE_MISMATCH, "cannot assign non-composite value to a row variable");
    }
    TRY(pl_row_of_record(run, element, &row));
    return pl_assign_row(run, targets, &row);
}

static Status exec_foreach(PlRun *run, const PlStmt *st)
{
    PlValue array = {0};
    ArrayView view = {0};
    TRY(pl_eval(run, st->expr, NULL, &array));
    TRY(pl_keep(run, array.type, &array.v));
    TRY(check_foreach(run, st, &array, &view));
    ValueType type = *array.type;
    TRY(st->u.slice == 0 ? element_type(run, array.type, &type) : ST_OK);
    LayoutChange layout = {0}; /* the body may alter the elements' type */
    TRY(catalog_layout(&run->s->cx, &run->s->view, run->s->cx.arena, &type, &layout.was));
    uint32_t width = 1;
    for (int i = view.ndim - st->u.slice; i < view.ndim; i++) {
        width *= (uint32_t)view.dims[i];
    }
    const ArenaMark scratch = arena_mark(run->s->cx.arena);
    bool goes_on = true;
    for (uint32_t i = 0; goes_on && i < view.n; i += width) {
        PlValue element = {{.is_null = st->u.slice == 0 && array_is_null(&view, i)}, &type};
        if (st->u.slice > 0) {
            TRY(take_slice(run, &view, st->u.slice, i, width, &element.v));
        } else if (!element.v.is_null) {
            array_element(&view, i, &element.v.value);
        }
        TRY(layout.was != NULL ? pl_layout(run, &type, &layout.now) : ST_OK);
        if (!element.v.is_null && layout_has_changed(layout)) {
            const StrView old = element.v.value.str;
            TRY(record_reshape(&run->s->cx, layout, type.oid, &old, run->s->cx.arena, &element.v.value.str));
        }
        TRY(assign_element(run, st->targets, &element));
        TRY(pl_loop_body(run, st, scratch, &goes_on));
    }
    pl_set_found(run, view.n > 0);
    return ST_OK;
}

static Status exec_exit(PlRun *run, const PlStmt *st)
{
    bool holds = true;
    TRY(st->expr != NULL ? pl_eval_condition(run, st->expr, &holds) : ST_OK);
    if (holds) {
        run->flow = st->u.exit.continues ? PL_FLOW_CONTINUE : PL_FLOW_EXIT;
        run->flow_target = st->u.exit.of;
    }
    return ST_OK;
}

/* ---- statements ---- */

static Status (*const EXECUTORS[PL_KIND_COUNT])(PlRun *run, const PlStmt *st) = {
    [PL_BLOCK] = exec_block,
    [PL_ASSIGN] = exec_assign,
    [PL_IF] = exec_if,
    [PL_CASE] = exec_case,
    [PL_LOOP] = exec_loop,
    [PL_FOR_RANGE] = exec_for_range,
    [PL_FOR_QUERY] = pl_exec_for_query,
    [PL_FOR_CURSOR] = pl_exec_for_cursor,
    [PL_FOREACH] = exec_foreach,
    [PL_EXIT] = exec_exit,
    [PL_RETURN] = pl_exec_return,
    [PL_RETURN_NEXT] = pl_exec_return_next,
    [PL_RETURN_QUERY] = pl_exec_return_query,
    [PL_RAISE] = pl_exec_raise,
    [PL_ASSERT] = pl_exec_assert,
    [PL_SQL] = pl_exec_sql,
    [PL_PERFORM] = pl_exec_perform,
    [PL_CALL] = pl_exec_call,
    [PL_DIAGNOSTICS] = pl_exec_diagnostics,
    [PL_OPEN] = pl_exec_open,
    [PL_FETCH] = pl_exec_fetch,
    [PL_CLOSE] = pl_exec_close,
    [PL_END_TRANSACTION] = pl_exec_end_transaction,
};

Status pl_run_statements(PlRun *run, const PlStmt *first)
{
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(&run->s->error, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    for (const PlStmt *st = first; st != NULL && run->flow == PL_FLOW_NEXT; st = st->next) {
        stand_at(run, st->line, st->what);
        TRY(EXECUTORS[st->kind](run, st));
    }
    return ST_OK;
}
