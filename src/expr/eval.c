/*
 * expr/eval.c: states, and the evaluation of steps that do the same for every row they are asked for (see eval.h).
 */
#include "base/try.h"
#include "base/work.h"
#include "expr/eval_int.h"
#include "types/array/record.h"
#include "types/earlier_results.h"

enum { SCRATCH_BYTES = 4096 };

/* ---- states ---- */

static Status init_columns(ExprState *s)
{
    const ExprProgram *p = s->program;
    s->steps = ARENA_ARRAY(s->arena, StepState, p->nsteps);
    s->argv = ARENA_ARRAY(s->arena, const Vector *, p->args_max);
    s->scopes = ARENA_ARRAY(s->arena, uint64_t, p->depth_max + 1);
    s->sels_max = 4 * (p->depth_max + 1);
    s->sels = ARENA_ARRAY(s->arena, uint16_t *, s->sels_max);
    if (s->steps == NULL || s->argv == NULL || s->scopes == NULL || s->sels == NULL) {
        return ctx_nomem(s->cx, p->nsteps * sizeof *s->steps);
    }
    return ST_OK;
}

Status expr_state_new(Ctx *cx, const ExprProgram *p, const ExprEnv *env, uint32_t capacity, Arena *arena,
                      ExprState **out)
{
    ASSERT(capacity > 0 && capacity <= VECTOR_SIZE);
    ExprState *s = ARENA_NEW(arena, ExprState);
    if (s == NULL) {
        return ctx_nomem(cx, sizeof *s);
    }
    s->cx = cx;
    s->program = p;
    s->env = env;
    s->capacity = capacity;
    s->arena = arena;
    s->env_serial = 1;
    arena_init(&s->scratch, arena->budget, SCRATCH_BYTES);
    s->fx = (FnCtx){.cx = cx, .arena = &s->scratch, .facts = env->facts, .site_arena = arena};
    Status st = init_columns(s);
    if (st == ST_OK) {
        *out = s;
    }
    return st;
}

void expr_state_free(ExprState *s)
{
    if (s == NULL) {
        return;
    }
    for (uint32_t i = 0; i < s->program->nsteps; i++) {
        const Step *t = &s->program->steps[i];
        if (t->has_site) {
            fn_site_free(&t->expr->u.call->call, &s->steps[i].site.object);
        }
        vec_done(s->steps[i].own);
        vec_done(s->steps[i].equal);
        in_set_free(s->steps[i].in);
        element_check_free(s->steps[i].elements);
    }
    long_pins_release(&s->refs.pins);
    arena_done(&s->scratch);
}

void expr_params_changed(ExprState *s)
{
    s->env_serial++;
    s->fx.facts = s->env->facts;
}

/* The classes "cardinality violation" and "data exception". */
bool expr_is_row_error(Status st)
{
    const char *code = status_sqlstate(st);
    const bool violates_domain = st == ST_CHECK_VIOLATION || st == ST_NOT_NULL_VIOLATION;
    return violates_domain || (code[0] == '2' && (code[1] == '1' || code[1] == '2'));
}

bool expr_failure_has_effects(const ExprState *s)
{
    return s->error_has_effects;
}

static _Thread_local uint64_t n_noted_effects;

void expr_note_effect(void)
{
    n_noted_effects++;
}

uint64_t expr_count_effects(const Ctx *cx)
{
    const Tally *t = cx->tally;
    return t == NULL ? n_noted_effects
                     : n_noted_effects + count_read(&t->counts[COUNT_ROWS_INSERTED]) +
                           count_read(&t->counts[COUNT_ROWS_UPDATED]) + count_read(&t->counts[COUNT_ROWS_DELETED]);
}

uint32_t expr_error_row(const ExprState *s)
{
    return s->error_row;
}

/* ---- buffers ---- */

uint16_t *sel_take(ExprState *s)
{
    ASSERT(s->nsels < s->sels_max);
    uint16_t **buffer = &s->sels[s->nsels];
    if (*buffer == NULL) {
        *buffer = ARENA_ARRAY(s->arena, uint16_t, s->capacity);
        if (*buffer == NULL) {
            (void)ctx_nomem(s->cx, s->capacity * sizeof(uint16_t));
            return NULL;
        }
    }
    s->nsels++;
    return *buffer;
}

static Status own_vector(ExprState *s, uint32_t id, uint32_t capacity)
{
    StepState *t = &s->steps[id];
    Vector *v = ARENA_NEW(s->arena, Vector);
    if (v == NULL || !vec_init(v, (PhysType)s->program->steps[id].type.phys, capacity, s->arena)) {
        return ctx_nomem(s->cx, capacity * sizeof(uint64_t));
    }
    t->own = v;
    t->batch = s->batch;
    return ST_OK;
}

Status step_output(ExprState *s, uint32_t id, Vector **out)
{
    StepState *t = &s->steps[id];
    if (t->own == NULL) {
        Status st = own_vector(s, id, s->capacity);
        if (st != ST_OK) {
            return st;
        }
    } else if (t->batch != s->batch) {
        vec_reset(t->own);
        t->batch = s->batch;
    } else { /* made in this batch for other rows: views of its strings may be in use, so the heap stays */
        t->own->kind = VEC_FLAT;
        t->own->nulls = NULL;
        t->own->data = t->own->own_data;
    }
    *out = t->own;
    return ST_OK;
}

uint32_t sel_without(const uint16_t *sel, uint32_t n, const uint16_t *taken, uint32_t ntaken, uint16_t *out)
{
    uint32_t k = 0;
    uint32_t t = 0;
    for (uint32_t i = 0; i < n; i++) {
        uint16_t row = (uint16_t)sel_row(sel, i);
        if (t < ntaken && taken[t] == row) {
            t++;
        } else {
            out[k++] = row;
        }
    }
    return k;
}

#define MERGE(T)                                                                                                       \
    {                                                                                                                  \
        T *to = out->data;                                                                                             \
        const T *in = from->data;                                                                                      \
        for (uint32_t i = 0; i < n; i++) {                                                                             \
            const uint32_t row = sel_row(sel, i);                                                                      \
            to[row] = in[row & mask];                                                                                  \
        }                                                                                                              \
        break;                                                                                                         \
    }

void merge_rows(Vector *out, const Vector *from, const uint16_t *sel, uint32_t n)
{
    const uint32_t mask = vec_mask(from);
    switch (phys_bytes((PhysType)out->phys)) {
    case 1: MERGE(uint8_t)
    case 2: MERGE(uint16_t)
    case 4: MERGE(uint32_t)
    case 8: MERGE(uint64_t)
    default: MERGE(Int128)
    }
    for (uint32_t i = 0; i < n && from->nulls != NULL; i++) {
        uint32_t row = sel_row(sel, i);
        if (vec_is_null(from, row)) {
            vec_set_null(out, row);
        }
    }
}

/* ---- steps ---- */

/* V3: the result was made in a scope that is still open, or serves the whole execution. */
static inline bool step_is_fresh(const ExprState *s, const Step *t, const StepState *state)
{
    if (t->row_free) {
        return state->env == s->env_serial;
    }
    return state->serial != 0 && state->depth <= s->depth && s->scopes[state->depth] == state->serial;
}

static bool all_constant(const Vector *const *args, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        if (args[i]->kind != VEC_CONSTANT) {
            return false;
        }
    }
    return true;
}

Status step_invoke(ExprState *s, uint32_t id, const FnCall *call, const Vector *const *args, uint32_t nargs,
                   const uint16_t *sel, uint32_t n, Vector *out)
{
    s->steps[id].site.arg_serial = step_arg_serial;
    s->fx.site = s->program->steps[id].has_site ? &s->steps[id].site.object : NULL;
    const uint64_t n_effects = expr_count_effects(s->cx);
    Status st = fn_invoke(&s->fx, call, args, sel, n, out);
    if (UNLIKELY(st != ST_OK)) {
        s->error_has_effects |= expr_count_effects(s->cx) != n_effects;
        /* Calls on constants run for row 0, whichever rows asked. */
        s->error_row = all_constant(args, nargs) ? sel_row(sel, 0) : s->fx.error_row;
    }
    return st;
}

/* Evaluates the arguments into s->argv and empties the step's own vector. */
static Status call_begin(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n, Vector **out)
{
    const Step *t = &s->program->steps[id];
    const Vector *v;
    for (uint32_t i = 0; i < t->nargs; i++) {
        Status st = step_eval(s, t->args[i], sel, n, &v);
        if (st != ST_OK) {
            return st;
        }
    }
    for (uint32_t i = 0; i < t->nargs; i++) { /* only now: arguments of arguments use argv too */
        s->argv[i] = s->steps[t->args[i]].v;
    }
    return step_output(s, id, out);
}

/* Relaxed: the flag was set before the first reference was made. */
static inline bool may_meet_references(const ExprState *s)
{
    const _Atomic bool *flag = s->env->met_long_values;
    return flag != NULL && UNLIKELY(atomic_load_explicit(flag, memory_order_relaxed));
}

/* As in PostgreSQL, the left side of IN is not computed if the subquery has no rows. */
static Status ask_if_subplan_is_false(ExprState *s, const Expr *e, const uint16_t *sel, bool *out_is_false)
{
    *out_is_false = false;
    if (e->nargs == 0 || s->env->subplan_is_false == NULL) {
        return ST_OK;
    }
    const uint64_t n_effects = expr_count_effects(s->cx);
    const Status st = s->env->subplan_is_false(s->env->subplan_arg, e->u.number, out_is_false);
    if (st != ST_OK) {
        s->error_row = sel_row(sel, 0);
        s->error_has_effects |= expr_count_effects(s->cx) != n_effects;
    }
    return st;
}

static Status answer_false(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    Vector *out = NULL;
    TRY(step_output(s, id, &out));
    for (uint32_t i = 0; i < n; i++) {
        ((uint8_t *)out->data)[sel_row(sel, i)] = 0;
    }
    s->steps[id].v = out;
    return ST_OK;
}

static Status eval_subplan(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    const Expr *e = s->program->steps[id].expr;
    Vector *out = NULL;
    bool is_false = false;
    TRY(ask_if_subplan_is_false(s, e, sel, &is_false));
    if (is_false) {
        return answer_false(s, id, sel, n);
    }
    Status st = call_begin(s, id, sel, n, &out);
    if (st == ST_OK) {
        ASSERT(s->env->subplan != NULL);
        const uint64_t n_effects = expr_count_effects(s->cx);
        st = s->env->subplan(s->env->subplan_arg, e->u.number, s->argv, sel, n, out, &s->error_row);
        s->error_has_effects |= st != ST_OK && expr_count_effects(s->cx) != n_effects;
    }
    s->steps[id].v = out;
    return st == ST_OK && may_meet_references(s) ? eval_long_answers(s, id, sel, n) : st;
}

static Status eval_call(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    const Step *t = &s->program->steps[id];
    Vector *out = NULL;
    Status st = call_begin(s, id, sel, n, &out);
    if (st == ST_OK) {
        st = step_invoke(s, id, &t->expr->u.call->call, s->argv, t->nargs, sel, n, out);
    }
    s->steps[id].v = out;
    return st;
}

static Status eval_row(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    const Step *t = &s->program->steps[id];
    const char *const *names = t->expr->u.names;
    bool named = names != NULL;
    for (uint32_t k = 0; k < t->nargs && t->expr->type.domain == 0; k++) {
        named |= t->expr->args[k]->type.domain != 0;
    }
    Vector *out = NULL;
    StrBuf sb;
    Status st = call_begin(s, id, sel, n, &out);
    strbuf_init(&sb, s->cx->budget);
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        uint32_t row = sel_row(sel, i);
        strbuf_reset(&sb);
        record_begin(t->nargs, named, &sb);
        for (uint32_t k = 0; k < t->nargs; k++) {
            ValueType type = t->expr->args[k]->type;
            type.phys = s->argv[k]->phys;
            record_put(&type,
                       names != NULL ? names[k]
                       : named       ? ""
                                     : NULL,
                       vec_is_null(s->argv[k], row) ? NULL : vec_at(s->argv[k], row), &sb);
        }
        st = sb.failed || !heap_str(&out->heap, sb.p, sb.len, vec_at(out, row)) ? ctx_nomem(s->cx, sb.len) : ST_OK;
    }
    strbuf_done(&sb);
    s->steps[id].v = out;
    return st;
}

static Status eval_field(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    const Step *t = &s->program->steps[id];
    Vector *out = NULL;
    Status st = call_begin(s, id, sel, n, &out);
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        uint32_t row = sel_row(sel, i);
        bool is_null = vec_is_null(s->argv[0], row);
        if (!is_null) {
            st = record_field(s->cx->err, vec_at(s->argv[0], row), t->expr->u.number, &t->type, vec_at(out, row),
                              &is_null);
        }
        if (is_null) {
            vec_set_null(out, row);
        }
    }
    s->steps[id].v = out;
    return st;
}

static Status set_constant(ExprState *s, uint32_t id, const void *value)
{
    StepState *t = &s->steps[id];
    Status st = t->own == NULL ? own_vector(s, id, 1) : ST_OK;
    if (st == ST_OK && !vec_set_constant(t->own, value)) {
        st = ctx_nomem(s->cx, value != NULL ? ((const StrView *)value)->len : 0);
    }
    t->v = st == ST_OK ? t->own : NULL;
    return st;
}

static Status eval_param(ExprState *s, uint32_t id)
{
    const Expr *e = s->program->steps[id].expr;
    bool is_extern = e->op == EXPR_PARAM_EXTERN;
    uint32_t i = is_extern ? e->u.number - 1 : e->u.number;
    if (i >= (is_extern ? s->env->nparams : s->env->nexec)) {
        return err_set(s->cx->err, is_extern ? ST_UNDEFINED_OBJECT : ST_INTERNAL, "no value found for parameter %u",
                       e->u.number);
    }
    const ExprParam *p = is_extern ? &s->env->params[i] : &s->env->exec[i];
    return set_constant(s, id, p->is_null ? NULL : &p->value);
}

static Status dispatch(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    const Step *t = &s->program->steps[id];
    switch ((StepKind)t->kind) {
    case STEP_CONST: return s->steps[id].v != NULL ? ST_OK : set_constant(s, id, t->expr->u.value); /* once for all runs */
    case STEP_COLUMN: return eval_long_column(s, id, sel, n);
    case STEP_OCTET_LENGTH: return eval_octet_length(s, id, sel, n);
    case STEP_SUBSTRING: return s->refs.are_met ? eval_long_substring(s, id, sel, n) : eval_call(s, id, sel, n);
    case STEP_PARAM: return eval_param(s, id);
    case STEP_CALL: return eval_call(s, id, sel, n);
    case STEP_ROW: return eval_row(s, id, sel, n);
    case STEP_FIELD: return eval_field(s, id, sel, n);
    case STEP_SUBPLAN: return eval_subplan(s, id, sel, n);
    case STEP_AND:
    case STEP_OR: return eval_and_or(s, id, sel, n);
    case STEP_NOT: return eval_not(s, id, sel, n);
    case STEP_NULL_TEST: return eval_null_test(s, id, sel, n);
    case STEP_FIELDS_TEST: return eval_fields_test(s, id, sel, n);
    case STEP_BOOL_TEST: return eval_bool_test(s, id, sel, n);
    case STEP_DISTINCT: return eval_distinct(s, id, sel, n);
    case STEP_CASE: return eval_case(s, id, sel, n);
    case STEP_COALESCE: return eval_coalesce(s, id, sel, n);
    case STEP_NULLIF: return eval_nullif(s, id, sel, n);
    case STEP_MIN_MAX: return eval_min_max(s, id, sel, n);
    case STEP_IN: return eval_in(s, id, sel, n);
    case STEP_LIKE: return eval_like(s, id, sel, n);
    case STEP_ROW_COMPARE: return eval_row_compare(s, id, sel, n);
    case STEP_DOMAIN: return eval_domain(s, id, sel, n);
    }
    UNREACHABLE();
}

/* The same for all rows: made once, for a row 0 of its own. */
static Status eval_row_free(ExprState *s, uint32_t id, const uint16_t *sel)
{
    StepState *state = &s->steps[id];
    Status st = dispatch(s, id, NULL, 1);
    if (st != ST_OK) {
        s->error_row = sel_row(sel, 0);
        return st;
    }
    if (state->v == state->own) {
        state->own->kind = VEC_CONSTANT;
    }
    state->env = s->env_serial;
    return ST_OK;
}

Status step_eval(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n, const Vector **out)
{
    const Step *t = &s->program->steps[id];
    StepState *state = &s->steps[id];
    ASSERT_SLOW(n > 0);
    if (t->kind == STEP_COLUMN && (LIKELY(!s->refs.are_met) || t->type.phys != P_STR)) {
        state->v = &s->chunk->columns[t->column];
    } else if (!step_is_fresh(s, t, state)) {
        if (UNLIKELY(t->nargs > 0 && !os_stack_ok(OS_STACK_RESERVE))) {
            return err_set(s->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
        }
        TRY(ctx_work(s->cx, 16 * (size_t)n + WORK_CACHE_MISS)); /* an expression can have thousands of steps */
        Status st = t->row_free ? eval_row_free(s, id, sel) : dispatch(s, id, sel, n);
        if (st != ST_OK) {
            return st;
        }
        state->serial = s->scopes[s->depth];
        state->depth = s->depth;
    }
    *out = state->v;
    return ST_OK;
}

/* ---- batches ---- */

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

static __attribute__((noinline)) Status eval_earlier(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n, const Vector **out)
{
    return WITH_RESULTS(true, s->cx, step_eval(s, id, sel, n, out));
}

static inline Status eval_root(ExprState *s, uint32_t i, const uint16_t *sel, uint32_t n, const Vector **out)
{
    const uint32_t id = s->program->roots[i];
    if (UNLIKELY(s->refs.are_met) && s->program->steps[id].kind == STEP_COLUMN && root_passes_references(s, i)) {
        return step_eval_unread(s, id, sel, n, out);
    }
    return UNLIKELY(s->program->is_earlier) ? eval_earlier(s, id, sel, n, out) : step_eval(s, id, sel, n, out);
}

Status expr_project(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n, const Vector **out)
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

/* Each slice is a batch, so its long values and what was made of them are let go before the next. */
static Status filter_slices(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n, uint16_t *out_sel,
                            uint32_t *out_n)
{
    const uint64_t n_effects = expr_count_effects(s->cx);
    uint32_t n_passed = 0;
    for (uint32_t i = 0; i < n; i++) {
        out_sel[i] = (uint16_t)sel_row(sel, i);
    }
    for (uint32_t at = 0; at < n;) {
        uint16_t *rows = out_sel + at;
        const uint32_t n_rows = expr_slice_rows(s, chunk, rows, n - at, UINT32_MAX);
        uint32_t passed = 0;
        TRY(begin(s, chunk, rows, n_rows));
        const Status st = step_filter(s, s->program->roots[0], rows, n_rows, rows, &passed);
        if (st != ST_OK) {
            s->error_has_effects |= expr_count_effects(s->cx) != n_effects;
            return st;
        }
        memmove(out_sel + n_passed, rows, passed * sizeof *rows);
        n_passed += passed;
        at += n_rows;
    }
    *out_n = n_passed;
    return ST_OK;
}

Status expr_filter(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n, uint16_t *out_sel,
                   uint32_t *out_n)
{
    Status st = begin(s, chunk, sel, n);
    if (st == ST_OK && n == 0) {
        *out_n = 0;
        return ST_OK;
    }
    if (UNLIKELY(s->refs.are_met) && st == ST_OK && expr_slice_rows(s, chunk, sel, n, UINT32_MAX) < n) {
        return filter_slices(s, chunk, sel, n, out_sel, out_n);
    }
    return st == ST_OK ? step_filter(s, s->program->roots[0], sel, n, out_sel, out_n) : st;
}
