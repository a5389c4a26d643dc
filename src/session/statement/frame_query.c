/*
 * session/statement/frame_query.c: one statement that the engine wrote, with its rows as texts.
 */
#include "session/core.h"

typedef struct TextSink {
    Session *session;
    FrameRow *row;
    void *arg;
    StrBuf text; /* the values of one row, end to end */
} TextSink;

/* Converts row `at` of the chunk to texts, and passes them to the sink's callback. */
static Status give_row(TextSink *sink, const PhysicalPlan *plan, const Chunk *chunk, uint32_t at, Str *values)
{
    Session *s = sink->session;
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    const uint32_t n = plan->output.n;
    strbuf_reset(&sink->text);
    for (uint32_t i = 0; i < n; i++) {
        const size_t begin = sink->text.len;
        if (!vec_is_null(&chunk->columns[i], at)) {
            TRY(type_out(&fx, &plan->root->types[i], vec_at(&chunk->columns[i], at), &sink->text));
        }
        values[i].len = sink->text.len - begin;
    }
    if (sink->text.failed) {
        return ctx_nomem(&s->cx, sink->text.len);
    }
    const char *next = sink->text.p;
    for (uint32_t i = 0; i < n; i++) {
        values[i].p = vec_is_null(&chunk->columns[i], at) ? NULL : next;
        next += values[i].len;
    }
    return sink->row(sink->arg, values, n);
}

static Status give_rows(void *arg, const PhysicalPlan *plan, const Chunk *chunk)
{
    TextSink *sink = arg;
    Ctx *cx = &sink->session->cx;
    Str *values = ARENA_ARRAY(cx->arena, Str, plan->output.n + 1);
    if (values == NULL) {
        return ctx_nomem(cx, plan->output.n * sizeof *values);
    }
    for (uint32_t r = 0; r < chunk_rows(chunk); r++) {
        TRY(give_row(sink, plan, chunk, sel_row(chunk->sel, r), values));
    }
    return ST_OK;
}

static Status plan_and_execute(Frame *f, Statement *st, FrameRow *row, void *arg, FrameCounts *out_counts)
{
    Session *s = f->session;
    Plan *p;
    TRY(frame_plan(f, st, &p));
    TextSink texts = {.session = s, .row = row, .arg = arg};
    const ChunkSink sink = {give_rows, &texts};
    strbuf_init(&texts.text, &s->budget);
    Status status = frame_execute(f, p, NULL, 0, row != NULL ? &sink : NULL, out_counts);
    strbuf_done(&texts.text);
    plan_drop(s, p);
    return status;
}

Status frame_query(Session *s, const FrameOptions *options, const char *sql, FrameRow *row, void *arg,
                   FrameCounts *out_counts)
{
    FrameOptions o = options != NULL ? *options : (FrameOptions){0};
    FrameCounts unwanted;
    Source *source = NULL;
    Frame *f;
    o.internal = true;
    TRY(frame_push(s, &o, &f));
    Status st = source_own(s, str_from(sql), &source);
    if (st == ST_OK) {
        ASSERT(source->n == 1);
        st = plan_and_execute(f, &source->statements[0], row, arg, out_counts != NULL ? out_counts : &unwanted);
        source_release(s, source);
    }
    return frame_pop(f, st);
}

Status frame_query_exactly(Session *s, const char *sql, FrameRow *row, void *arg)
{
    const uint8_t date_style = s->facts.date_style;
    const int8_t extra_float_digits = s->facts.extra_float_digits;
    s->facts.date_style = DATESTYLE_ISO; /* the others abbreviate zones ambiguously */
    s->facts.extra_float_digits = 1;
    const Status st = frame_query(s, NULL, sql, row, arg, NULL);
    s->facts.date_style = date_style;
    s->facts.extra_float_digits = extra_float_digits;
    return st;
}
