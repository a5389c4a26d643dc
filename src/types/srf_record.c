/*
 * types/srf_record.c: see srf_record.h.
 */
#include "types/srf_record.h"

#include "base/try.h"
#include "types/array/record.h"
#include "types/kernels.h"

/* What the rows of one batch share. */
typedef struct RecordCall {
    FnCtx *fx;
    const FnCall *call;
    const SrfDef *def;
    ValueType types[SRF_COLUMNS_MAX];
    const char *names[SRF_COLUMNS_MAX];
    Vector *columns[SRF_COLUMNS_MAX]; /* of `row` */
    Chunk row;
    Arena state_arena; /* The function may rewind fx->arena while its state lives. */
    StrBuf record;
} RecordCall;

static Status describe_row(RecordCall *c)
{
    FnCtx *fx = c->fx;
    Str names[SRF_COLUMNS_MAX];
    const uint32_t n = srf_columns(c->call, c->types, names, SRF_COLUMNS_MAX);
    if (!chunk_init(&c->row, c->types, n, 1, fx->arena)) {
        return ctx_nomem(fx->cx, n * sizeof(Vector));
    }
    for (uint32_t i = 0; i < n; i++) {
        c->columns[i] = &c->row.columns[i];
        c->names[i] = arena_strndup(fx->arena, names[i].p, names[i].len);
        if (c->names[i] == NULL) {
            return ctx_nomem(fx->cx, names[i].len);
        }
    }
    return ST_OK;
}

static Status take_record(RecordCall *c, SrfState *state, Vector *out, uint32_t row)
{
    uint32_t n_rows = 0;
    chunk_reset(&c->row);
    TRY(srf_next(c->fx, state, c->columns, 1, &n_rows));
    if (n_rows == 0 || srf_is_null_record(state)) {
        vec_set_null(out, row);
        return ST_OK;
    }
    strbuf_reset(&c->record);
    record_begin(c->row.ncolumns, true, &c->record);
    for (uint32_t i = 0; i < c->row.ncolumns; i++) {
        const Vector *column = c->columns[i];
        record_put(&c->types[i], c->names[i], vec_is_null(column, 0) ? NULL : vec_at(column, 0), &c->record);
    }
    return !c->record.failed && heap_str(&out->heap, c->record.p, c->record.len, vec_at(out, row))
               ? ctx_work(c->fx->cx, c->record.len)
               : ctx_nomem(c->fx->cx, c->record.len);
}

static Status call_for_row(RecordCall *c, const Vector *const *args, uint32_t row, Vector *out)
{
    const void *values[FN_ARGS_MAX];
    SrfState *state = NULL;
    for (unsigned i = 0; i < c->call->nargs; i++) {
        values[i] = vec_is_null(args[i], row) ? NULL : vec_at(args[i], row);
    }
    arena_reset(&c->state_arena);
    TRY(srf_start(c->fx, c->call, c->def, values, &c->state_arena, &state));
    const Status st = take_record(c, state, out, row);
    srf_end(state);
    return st;
}

static Status call_for_rows(RecordCall *c, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    FnCtx *fx = c->fx;
    TRY(describe_row(c));
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const ArenaMark mark = arena_mark(fx->arena);
        FAIL_IF(call_for_row(c, args, row, out));
        arena_rewind(fx->arena, mark);
    }
    return ST_OK;
}

Status srf_record_kernel(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    enum { STATE_BYTES = 8192 };
    RecordCall c = {.fx = fx, .call = fx->call, .def = srf_of(fx->call->registry, fx->call->fn)};
    ASSERT(fn_gives_one_record(c.call->fn) && c.def != NULL);
    arena_init(&c.state_arena, fx->cx->budget, STATE_BYTES);
    strbuf_init(&c.record, fx->cx->budget);
    const Status st = call_for_rows(&c, args, sel, n, out);
    strbuf_done(&c.record);
    arena_done(&c.state_arena);
    chunk_done(&c.row);
    return st;
}
