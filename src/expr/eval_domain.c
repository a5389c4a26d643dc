/*
 * expr/eval_domain.c: values judged by a domain (see eval.h).
 *
 * Key idea: all conditions are evaluated for all rows, and the first row that fails one is reported, as if row by row. Elements of arrays are
 * gathered into a column of their own, over which the conditions are another program.
 */
#include "expr/eval_int.h"
#include "types/array/array.h"

enum { NOT_NULL = UINT32_MAX, NO_ROW = UINT32_MAX };

/* The first row that fails, and which condition: its number, or NOT_NULL. */
typedef struct Fault {
    uint32_t row;
    uint32_t condition;
} Fault;

static void note(Fault *f, uint32_t row, uint32_t condition)
{
    if (row < f->row) {
        *f = (Fault){row, condition};
    }
}

/* rows: which row a place belongs to; NULL: places are rows. */
static void judge_nulls(const Vector *value, const uint16_t *sel, uint32_t n, const uint16_t *rows, Fault *f)
{
    for (uint32_t i = 0; i < n && (value->nulls != NULL || value->kind == VEC_CONSTANT); i++) {
        uint32_t at = sel_row(sel, i);
        if (vec_is_null(value, at)) {
            note(f, rows != NULL ? rows[at] : at, NOT_NULL);
            return;
        }
    }
}

/* What is not known to be false is fine. */
static void judge(const Vector *answers, uint32_t condition, const uint16_t *sel, uint32_t n, const uint16_t *rows,
                  Fault *f)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t at = sel_row(sel, i);
        if (!vec_is_null(answers, at) && *(const uint8_t *)vec_at(answers, at) == 0) {
            note(f, rows != NULL ? rows[at] : at, condition);
            return;
        }
    }
}

static Status report(ExprState *s, const ExprDomain *d, const Fault *f)
{
    Error *err = s->cx->err;
    char shown[TYPE_NAME_BYTES];
    if (f->row == NO_ROW) {
        return ST_OK;
    }
    s->error_row = f->row;
    type_name_text(d->oid, shown);
    if (f->condition == NOT_NULL) {
        Status st = err_set(err, ST_NOT_NULL_VIOLATION, "domain %s does not allow null values", shown);
        err_datatype(err, d->schema, d->name);
        return st;
    }
    const char *name = d->names[f->condition];
    Status st = err_set(err, ST_CHECK_VIOLATION, "value for domain %s violates check constraint \"%s\"", shown, name);
    err_datatype(err, d->schema, d->name);
    err_object(err, NULL, NULL, NULL, name);
    return st;
}

/* ---- elements of arrays ---- */

struct ElementCheck {
    Arena arena;
    ExprState *state; /* NULL: only nulls are judged */
    uint64_t env;     /* the parent's env_serial that it has followed */
    Vector column;
    const Vector **answers;
    uint16_t *rows; /* whose element stands at a place */
    uint32_t n;
};

void element_check_free(ElementCheck *c)
{
    if (c != NULL) {
        expr_state_free(c->state);
        vec_done(&c->column);
        arena_done(&c->arena);
    }
}

static Status element_check_new(ExprState *s, const Step *t, ElementCheck **out)
{
    ElementCheck *c = ARENA_NEW(s->arena, ElementCheck);
    if (c == NULL) {
        return ctx_nomem(s->cx, sizeof *c);
    }
    *out = c; /* freed with the state, whatever happens here */
    arena_init(&c->arena, s->arena->budget, 4096);
    PhysType phys = (PhysType)value_type_of(type_element(t->type.oid)).phys;
    c->rows = ARENA_ARRAY(&c->arena, uint16_t, s->capacity);
    c->answers = ARENA_ARRAY(&c->arena, const Vector *, t->expr->nargs);
    if (c->rows == NULL || c->answers == NULL || !vec_init(&c->column, phys, s->capacity, &c->arena)) {
        return ctx_nomem(s->cx, s->capacity * sizeof(StrView));
    }
    return t->elements == NULL ? ST_OK : expr_state_new(s->cx, t->elements, s->env, s->capacity, &c->arena, &c->state);
}

static Status judge_elements(const ExprDomain *d, const Step *t, ElementCheck *c, Fault *f)
{
    const Chunk chunk = {.columns = &c->column, .ncolumns = 1, .count = c->n};
    Status st = c->state != NULL && c->n > 0 ? expr_project(c->state, &chunk, NULL, c->n, c->answers) : ST_OK;
    if (st == ST_OK && d->not_null) {
        judge_nulls(&c->column, NULL, c->n, c->rows, f);
    }
    for (uint32_t i = 0; st == ST_OK && !d->of_fields && c->n > 0 && i + 1 < t->expr->nargs; i++) {
        judge(c->answers[i], i, NULL, c->n, c->rows, f);
    }
    vec_reset(&c->column);
    c->n = 0;
    return st;
}

static Status judge_arrays(ExprState *s, const Step *t, const Vector *value, ElementCheck *c, const uint16_t *sel,
                           uint32_t n, Fault *f)
{
    const ExprDomain *d = t->expr->u.domain;
    if (c->state != NULL && c->env != s->env_serial) {
        expr_params_changed(c->state);
        c->env = s->env_serial;
    }
    for (uint32_t i = 0; i < n && f->row == NO_ROW; i++) {
        uint32_t row = sel_row(sel, i);
        ArrayView a;
        if (vec_is_null(value, row)) {
            continue;
        }
        array_view(vec_at(value, row), &a);
        for (uint32_t k = 0; k < a.n; k++) {
            if (c->n == s->capacity) {
                Status st = judge_elements(d, t, c, f);
                if (st != ST_OK) {
                    return st;
                }
            }
            if (array_is_null(&a, k)) {
                vec_set_null(&c->column, c->n);
            } else {
                array_element(&a, k, vec_at(&c->column, c->n));
            }
            c->rows[c->n++] = (uint16_t)row;
        }
    }
    return judge_elements(d, t, c, f);
}

/* ---- fields of records ---- */

/* Of a record that is NULL there are none. What the fields' domains answer is of no interest, only that they do. */
static Status judge_fields(ExprState *s, const Step *t, const Vector *value, const uint16_t *sel, uint32_t n)
{
    const uint32_t mark = s->nsels;
    uint16_t *present = sel_take(s);
    uint32_t n_present = 0;
    Status st = present != NULL ? ST_OK : ST_OUT_OF_MEMORY;
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        uint32_t row = sel_row(sel, i);
        if (!vec_is_null(value, row)) {
            present[n_present++] = (uint16_t)row;
        }
    }
    scope_open(s);
    for (uint32_t i = 1; st == ST_OK && i < t->nargs && n_present > 0; i++) {
        const Vector *unused;
        st = step_eval(s, t->args[i], present, n_present, &unused);
    }
    scope_close(s);
    s->nsels = mark;
    return st;
}

/* ---- the step ---- */

static Status judge_values(ExprState *s, const Step *t, const Vector *value, const uint16_t *sel, uint32_t n, Fault *f)
{
    Status st = ST_OK;
    if (t->expr->u.domain->not_null) {
        judge_nulls(value, sel, n, NULL, f);
    }
    for (uint32_t i = 1; st == ST_OK && i < t->nargs; i++) {
        const Vector *answers;
        st = step_eval(s, t->args[i], sel, n, &answers);
        if (st == ST_OK) {
            judge(answers, i - 1, sel, n, NULL, f);
        }
    }
    return st;
}

Status eval_domain(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n)
{
    const Step *t = &s->program->steps[id];
    StepState *state = &s->steps[id];
    Fault f = {.row = NO_ROW};
    const Vector *value;
    Status st = step_eval(s, t->args[0], sel, n, &value);
    if (st == ST_OK && t->expr->u.domain->of_elements) {
        st = state->elements == NULL ? element_check_new(s, t, &state->elements) : ST_OK;
        st = st == ST_OK ? judge_arrays(s, t, value, state->elements, sel, n, &f) : st;
    } else if (st == ST_OK && t->expr->u.domain->of_fields) {
        st = judge_fields(s, t, value, sel, n);
    } else if (st == ST_OK) {
        st = judge_values(s, t, value, sel, n, &f);
    }
    state->v = value;
    return st == ST_OK ? report(s, t->expr->u.domain, &f) : st;
}
