/*
 * plpgsql/cursor.c: statements whose rows are read one by one: FOR over a query, and cursors.
 *
 * A refcursor variable holds the name of a portal of the session, so a cursor can be passed to other functions and clients.
 */
#include "plpgsql/run.h"
#include "session/statement/loop_prefetch.h"

/* ---- opening ---- */

static Status open_prepared(PlRun *run, const PlPrepared *prepared, FrameCursor how, Portal **out_cursor)
{
    Statement *statement = NULL;
    TRY(pl_only_statement(run, prepared, &statement));
    how.variables = prepared->variables;
    run->sql = prepared->text;
    return pl_sql_ended(run, prepared->text, frame_open(run->frame, statement, &how, out_cursor));
}

static Status open_query(PlRun *run, const PlQuery *query, FrameCursor how, Portal **out_cursor)
{
    PlPrepared prepared;
    const Status st = pl_prepare_cursor(run, query, &prepared);
    return pl_finish(run, &prepared, st == ST_OK ? open_prepared(run, &prepared, how, out_cursor) : st);
}

/* NULL if the variable is. */
static Status cursor_name(PlRun *run, const PlVar *var, const char **out_name)
{
    Str name = {0};
    TRY(pl_value_text(run, &(PlValue){pl_variable(run, var)->cell.v, &var->type}, &name));
    *out_name = name.p;
    return ST_OK;
}

static Status set_arguments_of(PlRun *run, const PlStmt *st)
{
    uint32_t i = 0;
    for (const PlVar *parameter = st->var->parameters; parameter != NULL; parameter = parameter->next) {
        TRY(pl_clear(run, parameter));
        TRY(pl_assign_expr(run, &(PlTarget){.var = parameter}, NULL, st->u.open.arguments[i++]));
    }
    return ST_OK;
}

/* A variable that is NULL gets a new name; *out_is_new says so. */
static Status open_variable(PlRun *run, const PlStmt *st, Portal **out_cursor, bool *out_is_new)
{
    char made[FRAME_CURSOR_NAME_BYTES];
    const char *name = NULL;
    TRY(cursor_name(run, st->var, &name));
    *out_is_new = name == NULL;
    if (name == NULL && st->var->is_constant) {
        return err_set(&run->s->error, ST_ERROR_IN_ASSIGNMENT, "variable \"%s\" is declared CONSTANT", st->var->name);
    }
    if (name == NULL) {
        frame_cursor_name(run->s, made);
        name = made;
    } else if (frame_has_cursor(run->s, name)) {
        return err_set(&run->s->error, ST_DUPLICATE_CURSOR, "cursor \"%s\" already in use", name);
    }
    TRY(set_arguments_of(run, st));
    const bool may_scroll = st->u.open.scroll == FRAME_SCROLL || run->program->moves_backward;
    const FrameCursor how = {.name = name, .scroll = may_scroll ? st->u.open.scroll : FRAME_NO_SCROLL};
    TRY(open_query(run, &st->query, how, out_cursor));
    return *out_is_new ? pl_assign_text(run, &(PlTarget){.var = st->var}, name) : ST_OK;
}

Status pl_exec_open(PlRun *run, const PlStmt *st)
{
    Portal *cursor = NULL;
    bool is_new = false;
    TRY(open_variable(run, st, &cursor, &is_new));
    return pl_check_names(run);
}

/* ---- loops ---- */

static Status loop_over(PlRun *run, const PlStmt *st, Portal *cursor)
{
    PlRow row = {0};
    bool found = false;
    TRY(pl_row_of_columns(run, portal_columns(cursor), st->targets, &row));
    const UsedColumns *used = NULL;
    if (st->kind == PL_FOR_QUERY) { /* Others can fetch from a cursor that has a name. */
        TRY(pl_used_columns(run, st->targets, &row, &used));
        frame_cursor_use_columns(cursor, used);
        TRY(loop_prefetch_begin(run->frame, cursor));
    }
    const ArenaMark scratch = arena_mark(run->s->cx.arena);
    for (bool goes_on = true; goes_on;) {
        FrameCursorRow next = {0};
        TRY(frame_fetch_next(run->frame, cursor, &next));
        TRY(pl_check_names(run));
        if (next.chunk == NULL) {
            TRY(found ? ST_OK : pl_assign_no_row(run, st->targets, &row));
            break;
        }
        found = true;
        pl_row_read(&row, next.chunk, next.at);
        TRY(pl_assign_used(run, st->targets, &row, used));
        TRY(pl_loop_body(run, st, scratch, &goes_on));
    }
    pl_set_found(run, found);
    return ST_OK;
}

static Status loop_and_close(PlRun *run, const PlStmt *st, Portal *cursor)
{
    frame_pin(cursor);
    const Status status = loop_over(run, st, cursor);
    frame_close(run->s, cursor);
    return status;
}

Status pl_exec_for_query(PlRun *run, const PlStmt *st)
{
    Portal *cursor = NULL;
    TRY(open_query(run, &st->query, (FrameCursor){0}, &cursor));
    return loop_and_close(run, st, cursor);
}

Status pl_exec_for_cursor(PlRun *run, const PlStmt *st)
{
    Portal *cursor = NULL;
    bool is_new = false;
    TRY(open_variable(run, st, &cursor, &is_new));
    TRY(loop_and_close(run, st, cursor));
    return is_new ? pl_clear(run, st->var) : ST_OK;
}

/* ---- FETCH, MOVE, CLOSE ---- */

static Status find_cursor(PlRun *run, const PlVar *var, Portal **out_cursor)
{
    const char *name = NULL;
    TRY(cursor_name(run, var, &name));
    return name != NULL
               ? frame_find_cursor(run->s, name, out_cursor)
               : err_set(&run->s->error, ST_NULL_VALUE_NOT_ALLOWED, "cursor variable \"%s\" is null", var->name);
}

static Status eval_count(PlRun *run, const PlExpr *expr, int64_t *out_count)
{
    PlValue count = {0};
    TRY(pl_eval(run, expr, &run->program->integer, &count));
    if (count.v.is_null) {
        return err_set(&run->s->error, ST_NULL_VALUE_NOT_ALLOWED, "relative or absolute cursor position is null");
    }
    *out_count = count.v.value.i32;
    return ST_OK;
}

Status pl_exec_fetch(PlRun *run, const PlStmt *st)
{
    AstFetchStmt how = st->u.fetch;
    Portal *cursor = NULL;
    FrameCursorRow fetched = {0};
    PlRow row = {0};
    TRY(st->expr != NULL ? eval_count(run, st->expr, &how.count) : ST_OK);
    TRY(find_cursor(run, st->var, &cursor));
    TRY(frame_fetch(run->frame, cursor, &how, how.is_move ? NULL : &fetched, &run->row_count));
    pl_set_found(run, run->row_count > 0);
    TRY(pl_check_names(run));
    if (how.is_move) {
        return ST_OK;
    }
    TRY(pl_row_of_columns(run, portal_columns(cursor), st->targets, &row));
    if (fetched.chunk == NULL) {
        return pl_assign_no_row(run, st->targets, &row);
    }
    pl_row_read(&row, fetched.chunk, fetched.at);
    for (uint32_t i = 0; i < row.n; i++) { /* a cast may run a function that closes the cursor */
        TRY(pl_keep(run, &row.types[i], &row.values[i]));
    }
    return pl_assign_row(run, st->targets, &row);
}

Status pl_exec_close(PlRun *run, const PlStmt *st)
{
    Portal *cursor = NULL;
    TRY(find_cursor(run, st->var, &cursor));
    return frame_close_cursor(run->s, cursor);
}
