/*
 * contrib/text_rows.c: rows as texts, from a query and into the result of a call.
 */
#include "contrib/contrib_int.h"
#include "session/core.h"

enum { ROW_ARENA_BYTES = 4096 };

Status text_keep(Session *s, Arena *arena, Str *io_text)
{
    if (io_text->p == NULL) {
        return ST_OK;
    }
    io_text->p = arena_strndup(arena, io_text->p, io_text->len);
    return io_text->p != NULL ? ST_OK : ctx_nomem(&s->cx, io_text->len);
}

Status text_rows_mismatch(Session *s, const char *detail)
{
    const Status st = err_set(&s->error, ST_DATATYPE_MISMATCH, "invalid return type");
    err_detail(&s->error, "%s", detail);
    return st;
}

/* ---- reading ---- */

typedef struct Reading {
    Session *s;
    const TextRows *rows;
    bool has_begun;
    Arena arena; /* of one row */
    StrBuf text; /* of one value */
} Reading;

static Status give_row(Reading *r, const LogicalColumns *columns, const Chunk *chunk, uint32_t at)
{
    Session *s = r->s;
    FnCtx fx = {.cx = &s->cx, .arena = &r->arena, .facts = &s->facts};
    Str *values = ARENA_ARRAY(&r->arena, Str, columns->n + 1U);
    TRY(values != NULL ? ctx_poll(&s->cx) : ctx_nomem(&s->cx, columns->n * sizeof *values));
    for (uint32_t i = 0; i < columns->n; i++) {
        if (!vec_is_null(&chunk->columns[i], at)) {
            strbuf_reset(&r->text);
            TRY(type_out(&fx, &columns->v[i].type, vec_at(&chunk->columns[i], at), &r->text));
            values[i] = strbuf_str(&r->text);
            TRY(r->text.failed ? ctx_nomem(&s->cx, r->text.len) : text_keep(s, &r->arena, &values[i]));
        }
    }
    return r->rows->take(r->rows->arg, values, columns->n);
}

static Status give_rows(void *arg, const LogicalColumns *columns, const Chunk *chunk)
{
    Reading *r = arg;
    for (uint32_t i = 0; i < chunk_rows(chunk); i++) {
        const ArenaMark mark = arena_mark(&r->arena);
        TRY(r->has_begun ? ST_OK : r->rows->begin(r->rows->arg, columns));
        r->has_begun = true;
        TRY(give_row(r, columns, chunk, sel_row(chunk->sel, i)));
        arena_rewind(&r->arena, mark);
    }
    return ST_OK;
}

Status native_frame(FnCtx *fx, const char *function, Frame **out_frame)
{
    Session *s = fx->cx->session;
    if (s == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s outside of a session is not supported",
                       function);
    }
    /* The call may stand in a policy, which must not read the past. Only the calls of routines tell whether they do. */
    const Portal *caller = s->own->frame->computing;
    if (as_of_applies(s) && caller != NULL && caller->plan->logical->secured != NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "%s is not supported under row-level security while as_of is set", function);
    }
    return frame_push(s, &(FrameOptions){.snapshot = FRAME_READ_ONLY}, out_frame);
}

Status native_query(Session *s, Frame *f, Str sql, const RowSink *sink)
{
    Source *source = NULL;
    FrameCounts unwanted;
    Status st = source_new(s, sql, &source);
    if (st == ST_OK) {
        Statement *only = source_only_statement(source);
        st = only != NULL ? frame_run(f, only, &(FrameRun){.sink = sink}, &unwanted)
                          : err_set(&s->error, ST_SYNTAX_ERROR, "the provided SQL must be one query");
    }
    if (st != ST_OK) {
        frame_error_in_statement(&s->error, sql);
    }
    source_release(s, source);
    return st;
}

Status text_rows_query(Session *s, Frame *f, Str sql, const TextRows *rows)
{
    Reading reading = {.s = s, .rows = rows};
    arena_init(&reading.arena, &s->budget, ROW_ARENA_BYTES);
    strbuf_init(&reading.text, &s->budget);
    const Status st = native_query(s, f, sql, &(RowSink){.take = give_rows, .arg = &reading});
    strbuf_done(&reading.text);
    arena_done(&reading.arena);
    return st;
}

/* ---- returning ---- */

static Status convert_and_return(Session *s, RoutineCall *call, const Str *values, Arena *heap)
{
    const Routine *r = call->routine;
    FnCtx fx = {.cx = &s->cx, .arena = heap, .facts = &s->facts};
    ExprParam *row = ARENA_ARRAY(heap, ExprParam, r->n_columns);
    TRY(row != NULL ? ST_OK : ctx_nomem(&s->cx, r->n_columns * sizeof *row));
    for (uint32_t i = 0; i < r->n_columns; i++) {
        row[i].is_null = values[i].p == NULL;
        TRY(row[i].is_null ? ST_OK : type_in(&fx, &r->column_types[i], values[i], heap, &row[i].value));
    }
    return routine_return_row(s, call, row);
}

Status text_rows_return(Session *s, RoutineCall *call, const Str *values)
{
    Arena heap;
    arena_init(&heap, &s->budget, ROW_ARENA_BYTES);
    const Status st = convert_and_return(s, call, values, &heap);
    arena_done(&heap);
    return st;
}
