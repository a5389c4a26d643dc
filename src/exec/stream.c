/*
 * exec/stream.c: operators that pass rows on as they come: FILTER, PROJECT, LIMIT, APPEND.
 *
 * Key idea: nothing is copied. The output chunk looks at the vectors of the input; what is left of its rows is a selection. That is
 * allowed because an input stays valid until the next one is asked for.
 */
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/collect.h"
#include "exec/long_values/computed.h"
#include "exec/scan/late_rows.h"
#include "exec/switch/meter.h"
#include "os/thread.h"
#include "types/sample.h"

/* ---- input that is worked off in parts ---- */

typedef struct Input {
    const Chunk *in; /* NULL: none yet */
    uint32_t at;     /* rows done with */
    uint16_t *rest;  /* [capacity] for a chunk without selection */
} Input;

static Status input_open(Op *op, Input *p)
{
    op->capacity = op->child[0]->capacity;
    p->rest = ARENA_ARRAY(op_arena(op), uint16_t, op->capacity);
    return p->rest != NULL ? ST_OK : ctx_nomem(op->exec->cx, op->capacity * sizeof *p->rest);
}

/* For how many rows to evaluate `x` next, and which. `paced`: none more than are wanted, as with volatile functions, which may take locks or numbers. */
static uint32_t input_next(Op *op, Input *p, const Chunk *in, const OpExprs *x, bool paced, uint16_t **out_sel)
{
    op->child[0]->wanted = op->wanted;
    if (in != NULL) {
        p->in = in;
        p->at = 0;
    }
    uint32_t n = p->in == NULL ? 0 : chunk_rows(p->in) - p->at;
    *out_sel = NULL;
    if (n == 0) {
        p->in = NULL; /* asking for the next one ends it (Z1) */
    }
    n = x->in_turn && n > 1 ? 1 : (paced || x->is_paced) && op_paced_rows(op) < n ? op_paced_rows(op) : n;
    if (n > 0 && p->in->sel != NULL) {
        *out_sel = p->in->sel + p->at;
    } else if (n > 0 && p->at > 0) {
        for (uint32_t i = 0; i < n; i++) {
            p->rest[i] = (uint16_t)(p->at + i);
        }
        *out_sel = p->rest;
    }
    return exec_met_long_values(op->exec) ? expr_slice_rows(x->state, p->in, *out_sel, n, op->wanted) : n;
}

/* ---- filter ---- */

typedef struct FilterState {
    OpExprs condition;
    OpExprs lasting;
    bool over;   /* `lasting` has failed */
    bool tested; /* `once`: it is true */
    Input input;
    uint16_t *sel;
    Chunk out;
} FilterState;

static Status filter_open(Op *op)
{
    FilterState *s = op->state;
    Status st = input_open(op, &s->input);
    s->sel = ARENA_ARRAY(op_arena(op), uint16_t, op->capacity);
    if (st != ST_OK || s->sel == NULL) {
        return st != ST_OK ? st : ctx_nomem(op->exec->cx, op->capacity * sizeof *s->sel);
    }
    st = op_exprs_open(op, &op->node->u.filter.lasting, op->capacity, &s->lasting);
    return st != ST_OK ? st : op_exprs_open(op, &op->node->u.filter.condition, op->capacity, &s->condition);
}

/* Is this the last row of any use? */
static STATUS test_lasting(FilterState *s, uint16_t row)
{
    uint32_t n = 1;
    uint32_t passed = 1;
    uint16_t out;
    Status st = s->lasting.state != NULL ? op_exprs_filter(&s->lasting, s->input.in, &row, &n, &out, &passed) : ST_OK;
    s->over = passed == 0;
    return st;
}

/* One condition for all rows: when it fails, the child is not even asked. */
static Status filter_all(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    FilterState *s = op->state;
    if (!s->tested) {
        uint32_t passed = 0;
        Status st = expr_filter(s->condition.state, NULL, NULL, 1, s->sel, &passed);
        s->tested = st == ST_OK && passed > 0;
        if (!s->tested) {
            *out_answer = EXEC_DONE;
            return st;
        }
    }
    op->child[0]->wanted = op->wanted;
    *out_answer = in != NULL ? EXEC_OUTPUT : op->ended[0] ? EXEC_DONE : EXEC_INPUT;
    if (in != NULL) {
        s->out = *in;
        op->out = &s->out;
    }
    return ST_OK;
}

static Status filter_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    FilterState *s = op->state;
    if (op->node->u.filter.once) {
        return filter_all(op, in, out_answer);
    }
    if (s->over) {
        *out_answer = EXEC_DONE;
        return ST_OK;
    }
    uint16_t *sel;
    uint32_t n = input_next(op, &s->input, in, &s->condition, false, &sel);
    uint32_t passed;
    if (n == 0) {
        *out_answer = op->ended[0] ? EXEC_DONE : EXEC_INPUT;
        return ST_OK;
    }
    Status st = op_exprs_filter(&s->condition, s->input.in, sel, &n, s->sel, &passed);
    st = st != ST_OK || passed == n ? st : test_lasting(s, (uint16_t)sel_row(sel, n - 1));
    if (st != ST_OK) {
        return st;
    }
    s->input.at += n;
    op->stats.rows_removed += n - passed;
    s->out = *s->input.in;
    s->out.sel = s->sel;
    s->out.sel_count = passed;
    op->out = &s->out;
    *out_answer = EXEC_OUTPUT; /* without rows it is asked again */
    return ST_OK;
}

static Status filter_narrow(Op *copy, const Op *leader, Chunk *io)
{
    COUNT_PATH(parallel_filter_narrows);
    (void)leader;
    FilterState *s = copy->state;
    ASSERT(!copy->node->u.filter.once && s->lasting.state == NULL);
    uint32_t passed = 0;
    const Status st = expr_filter(s->condition.state, io, io->sel, chunk_rows(io), s->sel, &passed);
    io->sel = s->sel;
    io->sel_count = passed;
    return st;
}

static Status filter_restart(Op *op)
{
    FilterState *s = op->state;
    s->input.in = NULL;
    s->tested = s->over = false;
    op_exprs_restart(&s->condition);
    op_exprs_restart(&s->lasting);
    return ST_OK;
}

static void filter_end(Op *op)
{
    FilterState *s = op->state;
    op_exprs_end(&s->condition);
    op_exprs_end(&s->lasting);
}

const OpClass op_filter = {
    .state_bytes = sizeof(FilterState),
    .open = filter_open,
    .step = filter_step,
    .restart = filter_restart,
    .narrow = filter_narrow,
    .renew = op_renew_by_restart,
    .end = filter_end,
};

/* ---- project ---- */

typedef struct ProjectState {
    OpExprs values;
    bool reads_setting; /* which may have another value at the next FETCH */
    bool is_stable;     /* it may depend on one, as the text of a time does */
    Input input;
} ProjectState;

static ExprVisit find_setting(void *found, const Expr *e)
{
    *(bool *)found |= (expr_properties(e) & FN_READS_NAMED_SETTING) != 0;
    return e->facts & EXPR_HAS_STABLE ? EXPR_DESCEND : EXPR_SKIP;
}

static Status project_open(Op *op)
{
    ProjectState *s = op->state;
    const Physical *p = op->node;
    Status st = input_open(op, &s->input);
    for (uint32_t i = 0; st == ST_OK && i < p->u.project.n; i++) {
        const Expr *e = p->u.project.exprs[i];
        s->is_stable |= (e->facts & EXPR_HAS_STABLE) != 0;
        st = e->facts & EXPR_HAS_STABLE ? expr_walk(e, find_setting, &s->reads_setting, op->exec->cx->err) : ST_OK;
    }
    st = st == ST_OK ? op_new_view(op, p->types, p->n_columns, &op->out) : st;
    TRY(st);
    TRY(op_exprs_open(op, &p->u.project, op->capacity, &s->values));
    expr_pass_references(s->values.state, NULL, NULL);
    return ST_OK;
}

static Status project_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    ProjectState *s = op->state;
    uint16_t *sel;
    uint32_t n = input_next(op, &s->input, in, &s->values, s->reads_setting || (s->is_stable && op == op->exec->root), &sel);
    if (n == 0) {
        *out_answer = op->ended[0] ? EXEC_DONE : EXEC_INPUT;
        return ST_OK;
    }
    Status st = op_exprs_project(&s->values, s->input.in, sel, &n);
    if (st != ST_OK) {
        return st;
    }
    s->input.at += n;
    Chunk *out = op->out;
    out->count = sel == NULL ? n : s->input.in->count;
    out->sel = sel;
    out->sel_count = n;
    for (uint32_t i = 0; i < out->ncolumns; i++) {
        vec_ref(&out->columns[i], s->values.values[i]);
        if (out->columns[i].phys == P_STR && op->node->u.project.exprs[i]->kind != EXPR_COLUMN) {
            op_note_computed(op, i);
        }
    }
    *out_answer = EXEC_OUTPUT;
    return ST_OK;
}

static Status project_restart(Op *op)
{
    ProjectState *s = op->state;
    s->input.in = NULL;
    op_exprs_restart(&s->values);
    return ST_OK;
}

static void project_end(Op *op)
{
    ProjectState *s = op->state;
    op_exprs_end(&s->values);
}

const OpClass op_project = {
    .state_bytes = sizeof(ProjectState),
    .open = project_open,
    .step = project_step,
    .restart = project_restart,
    .renew = op_renew_by_restart,
    .end = project_end,
};

/* ---- limit ---- */

typedef struct LimitState {
    OpExprs count, offset;
    bool known;    /* skip and left have been computed */
    uint64_t skip; /* rows still to be skipped */
    uint64_t left; /* rows still to be given; UINT64_MAX = all */
    int64_t deadline_us; /* of a limit in time (types/sample.h), by os_monotonic_us; 0 = none */
    OpExprs ties;  /* WITH TIES: */
    KeyChanges changes;
    uint8_t *marks;
    bool tying; /* all rows have been given, and the next one may be like the last */
    uint16_t *sel;
    Chunk out;
    LateRows *late; /* completes the rows of `out`; NULL: they have all columns */
} LimitState;

static STATUS open_ties(Op *op)
{
    LimitState *s = op->state;
    const PhysicalExprs *ties = &op->node->u.limit.ties;
    ValueType *types = ARENA_ARRAY(op_arena(op), ValueType, ties->n);
    s->marks = SCRATCH(op_arena(op), uint8_t, op->capacity);
    if (types == NULL || s->marks == NULL) {
        return ctx_nomem(op->exec->cx, ties->n * sizeof *types);
    }
    for (uint32_t i = 0; i < ties->n; i++) {
        types[i] = ties->exprs[i]->type;
    }
    Status st = op_exprs_open(op, ties, op->capacity, &s->ties);
    return st == ST_OK ? changes_open(&s->changes, op, types, ties->n, ties->n) : st;
}

static Status limit_open(Op *op)
{
    LimitState *s = op->state;
    const Physical *p = op->node;
    op->capacity = op->child[0]->capacity;
    s->sel = ARENA_ARRAY(op_arena(op), uint16_t, op->capacity);
    if (s->sel == NULL) {
        return ctx_nomem(op->exec->cx, op->capacity * sizeof *s->sel);
    }
    Status st = op_exprs_open(op, &p->u.limit.count, 1, &s->count);
    st = st == ST_OK ? op_exprs_open(op, &p->u.limit.offset, 1, &s->offset) : st;
    TRY(st);
    if (p->u.limit.ties.n > 0) {
        TRY(open_ties(op));
    }
    return p->u.limit.late != NULL ? late_rows_open(op, &s->late) : ST_OK;
}

/* A NULL, or no expression, leaves *io_value as it is. */
static Status limit_value(Op *op, OpExprs *x, Status negative, const char *what, uint64_t *io_value)
{
    ExprValue v;
    bool is_null;
    if (x->state == NULL) {
        return ST_OK;
    }
    Status st = op_exprs_value(x, 0, &v, &is_null);
    if (st != ST_OK || is_null) {
        return st;
    }
    if (v.i64 < 0) {
        return err_set(op->exec->cx->err, negative, "%s must not be negative", what);
    }
    *io_value = (uint64_t)v.i64;
    return ST_OK;
}

static bool limits_time(const Op *op)
{
    const PhysicalExprs *count = &op->node->u.limit.count;
    const FnRow *fn = count->n > 0 && count->exprs[0]->kind == EXPR_CALL ? count->exprs[0]->u.call->call.fn : NULL;
    return fn != NULL && fn->oid == FUNCTION_SAMPLE_TIME;
}

static Status limit_values(Op *op)
{
    LimitState *s = op->state;
    s->skip = 0;
    s->left = UINT64_MAX;
    Status st = limit_value(op, &s->offset, ST_INVALID_ROW_COUNT_IN_RESULT_OFFSET_CLAUSE, "OFFSET", &s->skip);
    if (st == ST_OK) {
        st = limit_value(op, &s->count, ST_INVALID_ROW_COUNT_IN_LIMIT_CLAUSE, "LIMIT", &s->left);
    }
    if (st == ST_OK && UNLIKELY(limits_time(op))) {
        s->deadline_us = os_monotonic_us() + sample_time_flip((int64_t)s->left);
        op_mark_sampled(op);
    }
    s->known = st == ST_OK;
    return st;
}

/* Of n rows from `first` on, *io_given are given; more, when those behind them are like the last one. */
static STATUS add_ties(Op *op, const Chunk *in, uint32_t first, uint32_t n, uint32_t *io_given)
{
    LimitState *s = op->state;
    for (uint32_t i = 0; i < n; i++) {
        s->sel[i] = (uint16_t)sel_row(in->sel, first + i);
    }
    Status st = op_exprs_eval(&s->ties, in, s->sel, n);
    st = st == ST_OK ? changes_mark(&s->changes, s->ties.values, s->sel, n, s->marks) : st;
    while (st == ST_OK && s->left == 0 && *io_given < n && s->marks[s->sel[*io_given]] == 0) {
        ++*io_given;
    }
    s->tying = s->left == 0 && *io_given == n;
    return st;
}

/* The output: rows first.. of the input, n of them. */
static void limit_slice(Op *op, const Chunk *in, uint32_t first, uint32_t n)
{
    LimitState *s = op->state;
    s->out = *in;
    op->out = &s->out;
    if (first == 0 && in->sel == NULL) {
        s->out.count = n;
        return;
    }
    for (uint32_t i = 0; i < n; i++) {
        s->sel[i] = (uint16_t)sel_row(in->sel, first + i);
    }
    s->out.sel = s->sel;
    s->out.sel_count = n;
}

/* Rows to be skipped are computed and locked as well. */
static uint32_t limit_wants(const Op *op)
{
    const LimitState *s = op->state;
    uint64_t left = s->tying ? 1 : s->left;
    uint64_t give = left < op->wanted ? left : op->wanted;
    return op->wanted == UINT32_MAX && s->left == UINT64_MAX ? UINT32_MAX
           : s->skip >= UINT32_MAX - give                    ? UINT32_MAX - 1
                                                             : (uint32_t)(s->skip + give);
}

static Status limit_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    LimitState *s = op->state;
    if (!s->known) {
        Status st = limit_values(op);
        if (st != ST_OK) {
            return st;
        }
    }
    if (late_rows_are_pending(s->late)) {
        *out_answer = EXEC_OUTPUT;
        return late_rows_next(s->late);
    }
    if ((s->left == 0 && !s->tying) || op->ended[0]) {
        *out_answer = EXEC_DONE;
        return ST_OK;
    }
    uint32_t n = in == NULL ? 0 : chunk_rows(in);
    uint32_t skip = s->skip < n ? (uint32_t)s->skip : n;
    s->skip -= skip;
    n -= skip;
    if (n == 0 && UNLIKELY(s->deadline_us != 0) && os_monotonic_us() >= s->deadline_us) {
        *out_answer = EXEC_DONE;
        return ST_OK;
    }
    if (n == 0) {
        op->child[0]->wanted = limit_wants(op);
        *out_answer = EXEC_INPUT;
        return ST_OK;
    }
    if (s->left != UINT64_MAX) {
        uint32_t all = n;
        n = s->left < n ? (uint32_t)s->left : n;
        s->left -= n;
        Status st = s->ties.state != NULL ? add_ties(op, in, skip, all, &n) : ST_OK;
        if (st != ST_OK) {
            return st;
        }
    }
    limit_slice(op, in, skip, n);
    *out_answer = EXEC_OUTPUT;
    if (s->late == NULL || n == 0) {
        return ST_OK;
    }
    late_rows_begin(s->late, &s->out);
    return late_rows_next(s->late);
}

static Status limit_restart(Op *op)
{
    LimitState *s = op->state;
    op_exprs_restart(&s->count);
    op_exprs_restart(&s->offset);
    op_exprs_restart(&s->ties);
    changes_restart(&s->changes);
    late_rows_clear(s->late);
    s->known = s->tying = false;
    return ST_OK;
}

static void limit_end(Op *op)
{
    LimitState *s = op->state;
    op_exprs_end(&s->count);
    op_exprs_end(&s->offset);
    op_exprs_end(&s->ties);
    changes_end(&s->changes);
    late_rows_end(s->late);
}

const OpClass op_limit = {
    .state_bytes = sizeof(LimitState),
    .open = limit_open,
    .step = limit_step,
    .restart = limit_restart,
    .renew = op_renew_by_restart,
    .end = limit_end,
};

/* ---- append ---- */

static Status append_open(Op *op)
{
    uint32_t left = op->child[0]->capacity;
    uint32_t right = op->child[1]->capacity;
    op->capacity = left > right ? left : right;
    return ST_OK;
}

static Status append_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    Chunk *out = op->state;
    if (in == NULL) {
        op->wants = op->ended[0];
        op->child[op->wants]->wanted = op->wanted;
        *out_answer = op->ended[1] ? EXEC_DONE : EXEC_INPUT;
        return ST_OK;
    }
    *out = *in;
    out->ncolumns = op->node->n_columns;
    op->out = out;
    *out_answer = EXEC_OUTPUT;
    return ST_OK;
}

const OpClass op_append = {
    .state_bytes = sizeof(Chunk),
    .open = append_open,
    .step = append_step,
    .renew = op_renew_by_restart,
};
