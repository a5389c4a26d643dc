/*
 * expr/eval_long.c: evaluation over chunks that may hold references to long values (long_ref.h).
 *
 * Key idea: the step of a column or a subplan reads the values of the rows that it is asked for, so every other step
 * gets bytes (V6). The few that can do without ask by step_eval_unread; `needs_bytes` lists them.
 */
#include "base/try.h"
#include "expr/eval_int.h"

/* ---- which steps must give bytes ---- */

void expr_pass_references(ExprState *s, ExprPasses *passes, const void *arg)
{
    if (s != NULL) {
        ASSERT(!s->refs.is_analyzed);
        s->refs.may_pass = true;
        s->refs.passes = passes;
        s->refs.passes_arg = arg;
    }
}

bool root_passes_references(const ExprState *s, uint32_t i)
{
    return s->refs.may_pass && (s->refs.passes == NULL || s->refs.passes(s->refs.passes_arg, i));
}

/* Of its argument number `arg`. */
static bool needs_bytes(const Step *t, bool is_read, uint32_t arg)
{
    switch (t->kind) {
    case STEP_NULL_TEST:
    case STEP_OCTET_LENGTH: return false;
    case STEP_COALESCE: return is_read;
    case STEP_CASE: return is_read || arg < t->op; /* conditions are no strings */
    default: return true;
    }
}

void references_analyze(ExprState *s)
{
    const ExprProgram *p = s->program;
    if (s->refs.is_analyzed) {
        return;
    }
    s->refs.is_analyzed = true;
    for (uint32_t i = 0; i < p->nroots; i++) {
        s->steps[p->roots[i]].is_read |= !root_passes_references(s, i);
    }
    for (uint32_t id = p->nsteps; id-- > 0;) {
        const Step *t = &p->steps[id];
        uint32_t n_varying = 0;
        for (uint32_t k = 0; k < t->nargs; k++) {
            ASSERT(t->args[k] < id);
            s->steps[t->args[k]].is_read |= needs_bytes(t, s->steps[id].is_read, k);
            n_varying += !p->steps[t->args[k]].row_free;
        }
        s->refs.combines |= t->type.phys == P_STR && n_varying > 1;
        if (s->steps[id].is_read && t->type.phys == P_STR && (t->kind == STEP_COLUMN || t->kind == STEP_PARAM)) {
            s->steps[id].next_read = s->refs.first_read;
            s->refs.first_read = id + 1;
        }
    }
}

static bool reads_input(ExprState *s, StepKind kind, uint32_t number)
{
    if (s == NULL) {
        return false;
    }
    references_analyze(s);
    for (uint32_t at = s->refs.first_read; at != 0; at = s->steps[at - 1].next_read) {
        const Step *t = &s->program->steps[at - 1];
        if (t->kind == kind && (kind == STEP_COLUMN ? t->column : t->expr->u.number) == number) {
            return true;
        }
    }
    return false;
}

bool expr_reads_column(ExprState *s, uint32_t column)
{
    return reads_input(s, STEP_COLUMN, column);
}

bool expr_reads_param(ExprState *s, uint32_t number)
{
    return reads_input(s, STEP_PARAM, number);
}

/* ---- slices ---- */

/* What is computed of a constant column alone is computed once, so that column does not count. */
static uint64_t bytes_read(const ExprState *s, const Chunk *chunk, uint32_t row, bool *io_has_reference)
{
    uint64_t bytes = 0;
    for (uint32_t at = s->refs.first_read; at != 0; at = s->steps[at - 1].next_read) {
        const Step *t = &s->program->steps[at - 1];
        const Vector *v = t->kind == STEP_COLUMN ? &chunk->columns[t->column] : NULL;
        if (v != NULL && !vec_is_null(v, row) && (v->kind == VEC_FLAT || s->refs.combines)) {
            bytes += long_ref_length(vec_at(v, row));
            *io_has_reference |= is_long_ref(vec_at(v, row));
        }
    }
    return bytes;
}

uint32_t expr_slice_rows(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n, uint32_t wanted)
{
    if (s == NULL || n <= 1) {
        return n;
    }
    references_analyze(s);
    uint64_t bytes = 0;
    for (uint32_t i = 0, n_long = 0; i < n && s->refs.first_read != 0; i++) {
        bool has_reference = false;
        bytes += bytes_read(s, chunk, sel_row(sel, i), &has_reference);
        if (bytes >= LONG_CHUNK_BYTES || (has_reference && ++n_long >= wanted)) {
            return i + 1;
        }
    }
    return n;
}

/* ---- steps ---- */

Status eval_long_column(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    const Vector *column = &s->chunk->columns[s->program->steps[id].column];
    return long_cache_read(s->env->long_values, &s->refs.pins, column, s->capacity, sel, n, &s->steps[id].v);
}

Status eval_long_answers(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    StepState *state = &s->steps[id];
    references_analyze(s); /* the subplan may have made the plan's first reference */
    if (!state->is_read) {
        return ST_OK;
    }
    TRY(long_cache_read(s->env->long_values, &s->refs.pins, state->own, s->capacity, sel, n, &state->v));
    if (state->v == state->own || !s->program->steps[id].row_free) {
        return ST_OK;
    }
    const StrView *value = state->v->data; /* it must outlive the batch's pins */
    state->v = state->own;
    return vec_set_constant(state->own, value) ? ST_OK : ctx_nomem(s->cx, value->len);
}

Status eval_octet_length(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    const Vector *strings = NULL;
    Vector *out = NULL;
    TRY(step_eval_unread(s, s->program->steps[id].args[0], sel, n, &strings));
    TRY(step_output(s, id, &out));
    if (strings->kind == VEC_CONSTANT) {
        out->kind = VEC_CONSTANT;
        sel = NULL;
        n = 1;
    }
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const StrView *v = (const StrView *)strings->data + row;
        if (vec_is_null(strings, row)) {
            vec_set_null(out, row);
        } else {
            ((int32_t *)out->data)[row] = (int32_t)(is_long_ref(v) ? long_ref_length(v) : v->len);
        }
    }
    s->steps[id].v = out;
    return ST_OK;
}

/* A negative length of `left` counts from the end. */
static bool stays_in_prefix(const Vector *const *args, uint32_t nargs, const uint16_t *sel, uint32_t n)
{
    enum { CHARACTER_BYTES_MAX = 4 };
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        int64_t end = 0;
        for (uint32_t k = 1; k < nargs; k++) {
            end += vec_is_null(args[k], row) ? 0 : *(const int32_t *)vec_at(args[k], row);
        }
        if (end < 0 || end >= LONG_PREFIX_BYTES / CHARACTER_BYTES_MAX) {
            return false;
        }
    }
    return true;
}

Status eval_long_substring(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    const Step *t = &s->program->steps[id];
    const Vector *args[3] = {NULL};
    Vector *out = NULL;
    ASSERT(t->nargs <= ARRAY_LEN(args));
    TRY(step_eval_unread(s, t->args[0], sel, n, &args[0]));
    for (uint32_t k = 1; k < t->nargs; k++) {
        TRY(step_eval(s, t->args[k], sel, n, &args[k]));
    }
    if (stays_in_prefix(args, t->nargs, sel, n)) {
        TRY(long_cache_read_prefixes(s->env->long_values, &s->refs.pins, args[0], t->type.oid != OID_BYTEA, s->capacity,
                                     sel, n, &args[0]));
    } else {
        TRY(long_cache_read(s->env->long_values, &s->refs.pins, args[0], s->capacity, sel, n, &args[0]));
    }
    TRY(step_output(s, id, &out));
    s->steps[id].v = out;
    return step_invoke(s, id, &t->expr->u.call->call, args, t->nargs, sel, n, out);
}
