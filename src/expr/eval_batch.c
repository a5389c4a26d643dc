/*
 * expr/eval_batch.c: the entry points of evaluation (see eval.h), and their loops over slices (see slices.h).
 */
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "expr/eval_int.h"
#include "types/earlier_results.h"

/* ---- one batch ---- */

static Status begin(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n)
{
    ASSERT(sel_bound(sel, n) <= s->capacity);
    ASSERT(chunk == NULL ? s->program->ncolumns == 0 : chunk->ncolumns >= s->program->ncolumns);
    Status st = ctx_poll(s->cx);
    if (UNLIKELY(s->settings_serial != s->env->settings_serial)) {
        s->settings_serial = s->env->settings_serial;
        expr_params_changed(s);
    }
    if (may_meet_references(s)) {
        s->refs.are_met = true;
        references_analyze(s);
        long_pins_release(&s->refs.pins);
    }
    arena_reset(&s->scratch);
    s->chunk = chunk;
    s->batch++;
    s->error_has_effects = false;
    s->depth = 0;
    s->nsels = 0;
    s->scopes[0] = ++s->serial;
    return st;
}

static __attribute__((noinline)) Status eval_earlier(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n,
                                                     const Vector **out)
{
    return WITH_RESULTS(s->program->results, s->cx, step_eval(s, id, sel, n, out));
}

static inline Status eval_root(ExprState *s, uint32_t i, const uint16_t *sel, uint32_t n, const Vector **out)
{
    const uint32_t id = s->program->roots[i];
    if (UNLIKELY(s->refs.are_met) && s->program->steps[id].kind == STEP_COLUMN && root_passes_references(s, i)) {
        return step_eval_unread(s, id, sel, n, out);
    }
    return UNLIKELY(s->program->results != RESULTS_CURRENT) ? eval_earlier(s, id, sel, n, out)
                                                            : step_eval(s, id, sel, n, out);
}

static Status project_batch(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n, const Vector **out)
{
    Status st = begin(s, chunk, sel, n);
    for (uint32_t i = 0; i < s->program->nroots && n > 0 && st == ST_OK; i++) {
        st = eval_root(s, i, sel, n, &out[i]);
    }
    return st;
}

Status expr_project_range(ExprState *s, uint32_t first, uint32_t end, const Vector **out)
{
    ASSERT(first <= end && end <= s->program->nroots);
    Status st = begin(s, NULL, NULL, 1);
    for (uint32_t i = first; i < end && st == ST_OK; i++) {
        st = step_eval(s, s->program->roots[i], NULL, 1, &out[i]);
    }
    return st;
}

Status expr_eval(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n, const Vector **out)
{
    Status st = begin(s, chunk, sel, n);
    return st == ST_OK && n > 0 ? eval_root(s, 0, sel, n, out) : st;
}

Status expr_eval_next(ExprState *s, uint32_t i, const uint16_t *sel, uint32_t n, const Vector **out)
{
    ASSERT(i < s->program->nroots && s->depth == 0);
    return n > 0 ? step_eval(s, s->program->roots[i], sel, n, out) : ST_OK;
}

/* ---- projections in slices ---- */

Status expr_project_slice(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t *io_n, const Vector **out)
{
    if (s->slices == NULL || *io_n == 0) {
        return project_batch(s, chunk, sel, *io_n, out);
    }
    for (bool is_abandoned = true; is_abandoned;) { /* at most twice (S2) */
        *io_n = slice_begin(s, sel, *io_n);
        TRY(slice_end(s, sel, *io_n, project_batch(s, chunk, sel, *io_n, out), &is_abandoned));
    }
    return ST_OK;
}

/* Copies the selection to a buffer of the state, where each slice can begin in the middle of it. */
static Status list_rows(ExprState *s, const uint16_t *sel, uint32_t n, const uint16_t **out_rows)
{
    if (s->rows == NULL) {
        s->rows = arena_alloc(s->arena, s->capacity * sizeof *s->rows);
    }
    if (s->rows == NULL) {
        return ctx_nomem(s->cx, s->capacity * sizeof *s->rows);
    }
    sel_list(sel, n, s->rows);
    *out_rows = s->rows;
    return ST_OK;
}

/* Returns whether the next batch leaves the result of expression i as it is, for all rows. */
static bool outlives_batch(const ExprState *s, uint32_t i, bool had_references)
{
    const Step *t = &s->program->steps[s->program->roots[i]];
    return t->row_free || (t->kind == STEP_COLUMN && (!had_references || root_passes_references(s, i)));
}

static Status begin_gathering(ExprState *s)
{
    ExprSlices *x = s->slices;
    if (x->gathered == NULL) {
        x->gathered = ARENA_ARRAY(s->arena, Vector, s->program->nroots);
    }
    if (x->gathered == NULL) {
        return ctx_nomem(s->cx, s->program->nroots * sizeof *x->gathered);
    }
    for (uint32_t i = 0; i < s->program->nroots; i++) {
        Vector *v = &x->gathered[i];
        const PhysType phys = (PhysType)s->program->steps[s->program->roots[i]].type.phys;
        if (v->own_data == NULL && !vec_init(v, phys, s->capacity, s->arena)) {
            return ctx_nomem(s->cx, s->capacity * sizeof(StrView));
        }
        vec_reset(v);
    }
    return ST_OK;
}

/* Evaluates the rows behind the first slice, which has n_first rows and its results in io_values, and gathers all results. */
static Status gather_slices(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n, uint32_t n_first,
                            const Vector **io_values)
{
    COUNT_PATH(slices_gathered);
    const bool had_references = s->refs.are_met;
    const uint16_t *rows = NULL;
    TRY(list_rows(s, sel, n, &rows));
    TRY(begin_gathering(s));
    for (uint32_t at = 0, n_rows = n_first; at < n; at += n_rows, n_rows = n - at) {
        if (at > 0) {
            TRY(expr_project_slice(s, chunk, rows + at, &n_rows, io_values));
        }
        for (uint32_t i = 0; i < s->program->nroots; i++) {
            if (!outlives_batch(s, i, had_references) &&
                !vec_copy_in_place(&s->slices->gathered[i], io_values[i], rows + at, n_rows)) {
                return ctx_nomem(s->cx, s->slices->bytes_max);
            }
        }
    }
    for (uint32_t i = 0; i < s->program->nroots; i++) {
        const Step *t = &s->program->steps[s->program->roots[i]];
        if (!outlives_batch(s, i, had_references)) {
            io_values[i] = &s->slices->gathered[i];
        } else if (t->kind == STEP_COLUMN) {
            io_values[i] = &chunk->columns[t->column];
        }
    }
    return ST_OK;
}

Status expr_project(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n, const Vector **out)
{
    if (s->slices == NULL) {
        return project_batch(s, chunk, sel, n, out);
    }
    const uint64_t n_effects = expr_count_effects(s->cx);
    uint32_t n_first = n;
    expr_forget_rest(s);
    Status st = expr_project_slice(s, chunk, sel, &n_first, out);
    if (st == ST_OK && n_first < n) {
        st = gather_slices(s, chunk, sel, n, n_first, out);
        s->error_has_effects |= st != ST_OK && expr_count_effects(s->cx) != n_effects;
    }
    return st;
}

/* ---- filters in slices ---- */

static Status filter_batch(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n, uint16_t *out_sel,
                           uint32_t *out_n)
{
    TRY(begin(s, chunk, sel, n));
    *out_n = 0;
    return n > 0 ? step_filter(s, s->program->roots[0], sel, n, out_sel, out_n) : ST_OK;
}

/* Filters the first *io_n rows: no more than are bounded in the bytes that they read and compute. */
static Status filter_slice(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t *io_n, uint16_t *out_sel,
                           uint32_t *out_n)
{
    if (may_meet_references(s)) {
        *io_n = expr_slice_rows(s, chunk, sel, *io_n, UINT32_MAX);
    }
    if (s->slices == NULL) {
        return filter_batch(s, chunk, sel, *io_n, out_sel, out_n);
    }
    for (bool is_abandoned = true; is_abandoned;) { /* at most twice (S2) */
        *io_n = slice_begin(s, sel, *io_n);
        TRY(slice_end(s, sel, *io_n, filter_batch(s, chunk, sel, *io_n, out_sel, out_n), &is_abandoned));
    }
    return ST_OK;
}

/* Each slice is a batch, so its long values and what was made of them are let go before the next. */
static Status filter_slices(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n, uint16_t *out_sel,
                            uint32_t *out_n)
{
    const uint16_t *rows = NULL;
    uint32_t n_passed = 0;
    for (uint32_t at = 0; at < n;) {
        uint32_t n_rows = n - at, n_more = 0;
        if (rows == NULL &&
            (sel != NULL || at > 0)) { /* An abandoned slice needs its rows again, and out_sel may be sel. */
            TRY(list_rows(s, sel, n, &rows));
        }
        TRY(filter_slice(s, chunk, rows != NULL ? rows + at : NULL, &n_rows, out_sel + n_passed, &n_more));
        n_passed += n_more;
        at += n_rows;
    }
    *out_n = n_passed;
    return ST_OK;
}

Status expr_filter(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n, uint16_t *out_sel,
                   uint32_t *out_n)
{
    if (n <= 1 || (s->slices == NULL && !may_meet_references(s))) {
        return filter_batch(s, chunk, sel, n, out_sel, out_n);
    }
    const uint64_t n_effects = expr_count_effects(s->cx), first_batch = s->batch;
    expr_forget_rest(s);
    const Status st = filter_slices(s, chunk, sel, n, out_sel, out_n);
    s->error_has_effects |= st != ST_OK && s->batch > first_batch + 1 && expr_count_effects(s->cx) != n_effects;
    return st;
}
