/*
 * expr/slices.c: the budget of a slice, the size of the next one, and the saved results of an abandoned one (see
 * slices.h). eval_batch.c has the loops over slices.
 */
#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "expr/eval_int.h"

enum {
    STEP_BYTES_SHARE = 512
}; /* Each step may keep the first chunk of its heap, so it adds this share of the limit. */

struct SavedResults {
    /* The rows for which the step last ran, and whose results are in its own vector: */
    uint64_t batch;
    uint16_t *rows; /* [capacity] */
    uint32_t n_rows;
    /* Of the abandoned slice: */
    Vector *values;      /* NULL: nothing was ever saved */
    uint64_t *has_value; /* a bit for each row */
};

/* ---- the budget ---- */

/* Either abandons the slice, or raises the limit by what is asked for. */
static bool make_room(BudgetRelief *relief, const Budget *budget, size_t bytes, size_t leave_bytes)
{
    ExprSlices *x = (ExprSlices *)relief;
    (void)leave_bytes;
    x->is_full = true;
    x->is_abandoned |= x->may_abandon;
    if (!x->may_abandon) {
        budget_set_limit(&x->budget, budget_used(budget) + MIN(bytes, SIZE_MAX / 2));
    }
    return !x->may_abandon;
}

Status expr_bound_slices(ExprState *s, size_t bytes_max)
{
    ASSERT(s->batch == 0 && s->slices == NULL && bytes_max > 0);
    if (s->capacity == 1 || !s->program->handles_strings) {
        return ST_OK;
    }
    ExprSlices *x = ARENA_NEW(s->arena, ExprSlices);
    if (x == NULL) {
        return ctx_nomem(s->cx, sizeof *x);
    }
    x->relief.make_room = make_room;
    x->bytes_max = bytes_max + bytes_max / STEP_BYTES_SHARE * s->program->nsteps;
    x->rows_max = VECTOR_SIZE;
    budget_init(&x->budget, "slice", s->arena->budget, x->bytes_max, 0);
    budget_set_relief(&x->budget, &x->relief);
    s->scratch.budget = &x->budget;
    s->slices = x;
    return ST_OK;
}

void slices_free(ExprState *s)
{
    ExprSlices *x = s->slices;
    for (uint32_t id = 0; id < s->program->nsteps; id++) {
        vec_done(s->steps[id].saved != NULL ? s->steps[id].saved->values : NULL);
    }
    for (uint32_t i = 0; x->gathered != NULL && i < s->program->nroots; i++) {
        vec_done(&x->gathered[i]);
    }
    budget_done(&x->budget);
}

/* A step frees its strings when it next runs, which may be late or never. */
static void free_strings(ExprState *s)
{
    for (uint32_t id = 0; id < s->program->nsteps; id++) {
        if (s->steps[id].own != NULL && !s->program->steps[id].row_free) {
            arena_done(&s->steps[id].own->heap);
        }
    }
    arena_done(&s->scratch);
}

/* ---- saved results ---- */

bool vec_copy_in_place(Vector *to, const Vector *from, const uint16_t *sel, uint32_t n)
{
    merge_rows(to, from, sel, n);
    return vec_own_strings(to, sel, n);
}

static Status save_results(ExprState *s, uint32_t id)
{
    SavedResults *saved = s->steps[id].saved;
    if (saved->values == NULL) {
        Vector *values = ARENA_NEW(s->arena, Vector);
        saved->has_value = ARENA_ARRAY(s->arena, uint64_t, vec_null_words(s->capacity));
        if (values == NULL || saved->has_value == NULL ||
            !vec_init(values, (PhysType)s->program->steps[id].type.phys, s->capacity, s->arena)) {
            return ctx_nomem(s->cx, s->capacity * sizeof(StrView));
        }
        saved->values = values;
    }
    for (uint32_t i = 0; i < saved->n_rows; i++) {
        saved->has_value[saved->rows[i] / 64] |= UINT64_C(1) << (saved->rows[i] % 64);
    }
    const bool is_copied = vec_copy_in_place(saved->values, s->steps[id].own, saved->rows, saved->n_rows);
    return is_copied ? ST_OK : ctx_nomem(s->cx, s->steps[id].own->heap.total_bytes);
}

void expr_forget_rest(ExprState *s)
{
    if (s == NULL || s->slices == NULL || s->slices->single_rows_end == 0) {
        return;
    }
    s->slices->single_rows_end = s->slices->next_row = 0;
    for (uint32_t id = 0; id < s->program->nsteps; id++) {
        const SavedResults *saved = s->steps[id].saved;
        if (saved != NULL && saved->values != NULL) {
            vec_reset(saved->values);
            memset(saved->has_value, 0, vec_null_words(s->capacity) * sizeof *saved->has_value);
        }
    }
}

/* ---- slices ---- */

uint32_t expr_next_slice_rows(const ExprState *s)
{
    const ExprSlices *x = s != NULL ? s->slices : NULL;
    return x == NULL ? VECTOR_SIZE : x->next_row < x->single_rows_end ? 1 : x->rows_max;
}

uint32_t slice_begin(ExprState *s, const uint16_t *sel, uint32_t n)
{
    ExprSlices *x = s->slices;
    ASSERT(n > 0);
    if (x->next_row >= x->single_rows_end || sel_row(sel, 0) >= x->single_rows_end) {
        expr_forget_rest(s);
    }
    ASSERT(x->single_rows_end == 0 || sel_row(sel, 0) >= x->next_row); /* S3 */
    if (x->is_full || x->constant_bytes > 0 || budget_used(&x->budget) > x->bytes_max / 4) {
        free_strings(s);
    }
    x->uses_saved = x->single_rows_end > 0;
    n = MIN(n, expr_next_slice_rows(s));
    x->may_abandon = n > 1;
    budget_set_limit(&x->budget,
                     x->may_abandon ? x->bytes_max : 0); /* A limit would refuse the hold of a shared block. */
    x->is_full = x->is_abandoned = false;
    x->constant_bytes = 0;
    return n;
}

static Status abandon(ExprState *s, const uint16_t *sel, uint32_t n)
{
    COUNT_PATH(slice_abandoned);
    ASSERT(n > 1 && s->slices->single_rows_end == 0);
    err_clear(s->cx->err);
    s->slices->single_rows_end = sel_bound(sel, n);
    s->slices->next_row = 0;
    s->slices->rows_max = 1;
    for (uint32_t id = 0; id < s->program->nsteps; id++) {
        if (s->steps[id].saved != NULL && s->steps[id].saved->batch == s->batch) {
            TRY(save_results(s, id));
        }
    }
    return ST_OK;
}

/* The next slice aims at half of the limit, and has at most twice as many rows as were allowed before. */
static void choose_next_size(ExprSlices *x, uint32_t n)
{
    const size_t used = x->is_full ? x->bytes_max : MAX(budget_used(&x->budget), x->constant_bytes) - x->constant_bytes;
    if (x->rows_max < VECTOR_SIZE || used > x->bytes_max / 2) {
        const size_t fitting = x->bytes_max / 2 * n / (used + 1);
        x->rows_max = (uint32_t)MAX(1, MIN(fitting, MIN(2 * x->rows_max, VECTOR_SIZE)));
    }
}

Status slice_end(ExprState *s, const uint16_t *sel, uint32_t n, Status st, bool *out_is_abandoned)
{
    ExprSlices *x = s->slices;
    x->may_abandon = x->uses_saved = false;
    /* A function that was refused memory may have blamed its input. If the input is at fault, its row fails again. */
    *out_is_abandoned = x->is_abandoned && (st == ST_OUT_OF_MEMORY || st == ST_OK || expr_is_row_error(st));
    if (*out_is_abandoned) {
        return abandon(s, sel, n);
    }
    if (st == ST_OK) {
        x->next_row = sel_bound(sel, n);
        choose_next_size(x, n);
    }
    return st;
}

/* ---- steps that are not interrupted ---- */

Status step_take_saved(ExprState *s, uint32_t id, uint32_t row, bool *out_is_saved)
{
    const SavedResults *saved = s->steps[id].saved;
    *out_is_saved = saved != NULL && saved->values != NULL && (saved->has_value[row / 64] >> (row % 64) & 1);
    if (*out_is_saved) {
        COUNT_PATH(slice_takes_saved_result);
        Vector *out = NULL;
        TRY(step_output(s, id, &out));
        merge_rows(out, saved->values, &(uint16_t){(uint16_t)row}, 1);
        s->steps[id].v = out;
    }
    return ST_OK;
}

static Status note_rows(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    SavedResults *saved = s->steps[id].saved;
    if (saved == NULL) {
        saved = ARENA_NEW(s->arena, SavedResults);
        uint16_t *rows = arena_alloc(s->arena, s->capacity * sizeof *rows);
        if (saved == NULL || rows == NULL) {
            return ctx_nomem(s->cx, s->capacity * sizeof *rows);
        }
        saved->rows = rows;
        s->steps[id].saved = saved;
    }
    saved->batch = s->batch;
    saved->n_rows = n;
    sel_list(sel, n, saved->rows);
    return ST_OK;
}

/* Runs the step for one row after another, and abandons the slice when that is full. A constant result is complete. */
static Status run_until_full(ExprState *s, uint32_t id, StepRun *run, Vector *out)
{
    SavedResults *saved = s->steps[id].saved;
    for (uint32_t i = 0; i < saved->n_rows && out->kind == VEC_FLAT; i++) {
        if (s->slices->is_full) {
            saved->n_rows = i;
            s->slices->is_abandoned = true;
            return ctx_nomem(s->cx, s->slices->bytes_max);
        }
        TRY(run(s, id, &saved->rows[i], 1, out));
    }
    return ST_OK;
}

Status step_run_unrepeatable(ExprState *s, uint32_t id, StepRun *run, const uint16_t *sel, uint32_t n, Vector *out)
{
    ExprSlices *x = s->slices;
    const bool is_kept = s->program->steps[id].row_free; /* Its result outlives the slice anyway. */
    ASSERT(x->may_abandon);
    if (!is_kept) {
        TRY(note_rows(s, id, sel, x->is_abandoned ? 0 : n));
    }
    if (x->is_abandoned) { /* A kernel has got on without the memory that was refused. */
        return ctx_nomem(s->cx, x->bytes_max);
    }
    x->may_abandon = false;
    const Status st = !is_kept && out->phys == P_STR ? run_until_full(s, id, run, out) : run(s, id, sel, n, out);
    x->may_abandon = true;
    return st;
}

Status step_run_constant(ExprState *s, uint32_t id, StepRun *run, const uint16_t *sel, uint32_t n, Vector *out)
{
    ExprSlices *x = s->slices;
    const bool may_abandon = x->may_abandon, was_full = x->is_full;
    const size_t before = budget_used(&x->budget);
    x->may_abandon = false;
    const Status st = run(s, id, NULL, 1, out);
    x->may_abandon = may_abandon;
    if (st != ST_OK) {
        s->error_row = sel_row(sel, 0);
        return st;
    }
    out->kind = VEC_CONSTANT;
    if (budget_used(&x->budget) > before + COMPUTED_LONG_BYTES || x->is_full != was_full) {
        x->constant_bytes += MAX(budget_used(&x->budget), before + 1) - before;
        x->is_full = was_full;
        budget_set_limit(&x->budget, may_abandon ? MAX(x->bytes_max + x->constant_bytes, budget_used(&x->budget)) : 0);
    }
    return may_abandon && s->program->steps[id].is_unrepeatable ? note_rows(s, id, sel, n) : ST_OK;
}
