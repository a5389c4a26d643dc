/*
 * expr/eval.c: states, and the evaluation of steps that do the same for every row they are asked for (see eval.h).
 */
#include "base/try.h"
#include "base/work.h"
#include "expr/eval_int.h"
#include "types/array/record.h"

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
    if (s->slices != NULL) {
        slices_free(s);
    }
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
    if (s->slices != NULL && !s->program->steps[id].row_free) {
        v->heap.budget = &s->slices->budget;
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
        /* Calls on constants run for row 0, whichever rows asked, unless they are volatile. */
        const bool is_volatile = call->fn != NULL && call->fn->volatility == 'v';
        s->error_row = !is_volatile && all_constant(args, nargs) ? sel_row(sel, 0) : s->fx.error_row;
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

/* Returns whether the step makes one string for all rows of this batch, such as of the left row of a nested loop. */
static bool makes_constant_string(const ExprState *s, uint32_t id)
{
    const Step *t = &s->program->steps[id];
    return t->type.phys == P_STR && !t->row_free && (t->expr->facts & EXPR_HAS_VOLATILE) == 0 &&
           all_constant(s->argv, t->nargs);
}

/* Evaluates the arguments and runs the step, unless an abandoned slice has saved its result. */
static inline Status eval_with_arguments(ExprState *s, uint32_t id, StepRun *run, const uint16_t *sel, uint32_t n)
{
    const ExprSlices *slices = s->program->steps[id].is_unrepeatable ? s->slices : NULL;
    Vector *out = NULL;
    bool is_saved = false;
    if (UNLIKELY(slices != NULL && slices->uses_saved)) {
        TRY(step_take_saved(s, id, sel_row(sel, 0), &is_saved));
    }
    if (is_saved) {
        return ST_OK;
    }
    TRY(call_begin(s, id, sel, n, &out));
    s->steps[id].v = out;
    if (s->slices != NULL && makes_constant_string(s, id)) {
        return step_run_constant(s, id, run, sel, n, out);
    }
    return slices != NULL && slices->may_abandon ? step_run_unrepeatable(s, id, run, sel, n, out)
                                                 : run(s, id, sel, n, out);
}

/* As in PostgreSQL, the left side of IN is not computed if the subquery has no rows. */
static Status ask_if_subplan_is_false(ExprState *s, const Expr *e, const uint16_t *sel, bool *out_is_false)
{
    *out_is_false = false;
    if (e->nargs == 0 || s->env->subplan_is_false == NULL) {
        return ST_OK;
    }
    if (s->slices != NULL && s->slices->may_abandon && s->slices->is_abandoned) {
        return ctx_nomem(s->cx, s->slices->bytes_max); /* The subquery runs once, and must not see the refusal. */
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

static Status run_subplan(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n, Vector *out)
{
    ASSERT(s->env->subplan != NULL);
    const uint32_t number = s->program->steps[id].expr->u.number;
    const uint64_t n_effects = expr_count_effects(s->cx);
    const Status st = s->env->subplan(s->env->subplan_arg, number, s->argv, sel, n, out, &s->error_row);
    s->error_has_effects |= st != ST_OK && expr_count_effects(s->cx) != n_effects;
    return st;
}

static Status eval_subplan(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    bool is_false = false;
    TRY(ask_if_subplan_is_false(s, s->program->steps[id].expr, sel, &is_false));
    if (is_false) {
        return answer_false(s, id, sel, n);
    }
    TRY(eval_with_arguments(s, id, run_subplan, sel, n));
    return may_meet_references(s) ? eval_long_answers(s, id, sel, n) : ST_OK;
}

static Status run_call(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n, Vector *out)
{
    const Step *t = &s->program->steps[id];
    return step_invoke(s, id, &t->expr->u.call->call, s->argv, t->nargs, sel, n, out);
}

static Status eval_call(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    return eval_with_arguments(s, id, run_call, sel, n);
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

/* In an execution, a constant or parameter stays in place until expr_params_changed. So a long one needs no copy. */
static bool may_borrow(const ExprState *s, const Vector *own, const void *value)
{
    return own->phys == P_STR && value != NULL && ((const StrView *)value)->len > COMPUTED_LONG_BYTES &&
           s->env->subplan != NULL;
}

static Status set_constant(ExprState *s, uint32_t id, const void *value)
{
    StepState *t = &s->steps[id];
    Status st = t->own == NULL ? own_vector(s, id, 1) : ST_OK;
    if (st == ST_OK && may_borrow(s, t->own, value)) {
        vec_reset(t->own);
        t->own->kind = VEC_CONSTANT;
        *(StrView *)t->own->data = *(const StrView *)value;
    } else if (st == ST_OK && !vec_set_constant(t->own, value)) {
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
