/*
 * exec/functions.c: functions that return sets: in FROM, and in a select list.
 *
 * Key idea: both run several functions in lockstep, as PostgreSQL 10 and later do: row i has the i-th row of each, NULL where one has
 * ended, until all have. A function fills a buffer of its own; from those as many rows are taken at a time as all that have not
 * ended can give. A single function in FROM, nearly every one, writes into the output itself.
 *
 * A select list does this for each input row. Its rows are gathered beside the input's columns until a chunk is full, and the list's
 * expressions are evaluated over that.
 */
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/collect.h"
#include "exec/long_values/computed.h"
#include "exec/long_values/outlet.h"
#include "exec/long_values/used_columns.h"
#include "types/call_site.h"

enum { SCRATCH_BYTES = 4096 };

/* One function, for one row of arguments. */
typedef struct SetCall {
    const PhysicalFunction *f;
    const FnCall *call; /* f->fn, or its copy by op_find_used_fields */
    SrfState *state;
    CallSite site;  /* of a KERNEL_SITE function, for all its starts */
    Arena arena;    /* of the state */
    Chunk *buffer;  /* its columns; NULL: it writes into the output */
    Vector **out;   /* [n_columns] where it writes */
    uint32_t at, n; /* rows of the buffer that have not been taken */
    bool ended;
    const Vector *value; /* of a plain expression */
} SetCall;

typedef struct Lockstep {
    const PhysicalFunctions *functions;
    OpExprs args;
    SetCall *calls;
    uint32_t n_columns; /* of all */
    uint16_t *numbers;  /* 0, 1, 2...: selections of ranges */
    const void **values;
    Arena scratch;
} Lockstep;

/* ---- lockstep ---- */

/* With op->out that is where the function writes: it is the only one. */
static Status open_call(Op *op, SetCall *c, const PhysicalFunction *f, const ValueType *types)
{
    c->f = f;
    c->call = &f->fn;
    arena_init(&c->arena, &op->exec->budget, SCRATCH_BYTES);
    c->out = ARENA_ARRAY(&op->exec->arena, Vector *, f->n_columns);
    if (c->out == NULL) {
        return ctx_nomem(op->exec->cx, f->n_columns * sizeof *c->out);
    }
    Chunk *to = op->out;
    if (to == NULL) {
        Status st = op_new_chunk(op, types, f->n_columns, &c->buffer);
        if (st != ST_OK) {
            return st;
        }
        to = c->buffer;
    }
    for (uint32_t i = 0; i < f->n_columns; i++) {
        c->out[i] = &to->columns[i];
    }
    return ST_OK;
}

/* `types`: of all functions' columns. `capacity`: of the chunks that the arguments are computed from. */
static Status lockstep_open(Op *op, const ValueType *types, uint32_t capacity, Lockstep *out)
{
    Arena *arena = &op->exec->arena;
    const PhysicalFunctions *fs = &op->node->u.functions;
    out->functions = fs;
    arena_init(&out->scratch, &op->exec->budget, SCRATCH_BYTES);
    out->calls = ARENA_ARRAY(arena, SetCall, fs->n);
    out->numbers = ARENA_ARRAY(arena, uint16_t, op->capacity);
    out->values = ARENA_ARRAY(arena, const void *, fs->args.n);
    if (out->calls == NULL || out->numbers == NULL || out->values == NULL) {
        out->calls = NULL;
        return ctx_nomem(op->exec->cx, op->capacity * sizeof *out->numbers);
    }
    for (uint32_t i = 0; i < op->capacity; i++) {
        out->numbers[i] = (uint16_t)i;
    }
    Status st = op_exprs_open(op, &fs->args, capacity, &out->args);
    for (uint32_t i = 0; i < fs->n && st == ST_OK; i++) {
        st = open_call(op, &out->calls[i], &fs->v[i], types + out->n_columns);
        out->n_columns += fs->v[i].n_columns;
    }
    return st;
}

static void lockstep_end(Lockstep *l)
{
    op_exprs_end(&l->args);
    for (uint32_t i = 0; l->calls != NULL && i < l->functions->n; i++) {
        SetCall *c = &l->calls[i];
        if (c->f != NULL) {
            srf_end(c->state);
            fn_site_free(&c->f->fn, &c->site.object);
            arena_done(&c->arena);
        }
        if (c->buffer != NULL) {
            chunk_done(c->buffer);
        }
    }
    if (l->scratch.budget != NULL) {
        arena_done(&l->scratch);
    }
}

/* A function that was not read to its end may hold something of its transaction. */
static void lockstep_rest(Lockstep *l)
{
    for (uint32_t i = 0; i < l->functions->n; i++) {
        srf_end(l->calls[i].state);
        l->calls[i].state = NULL;
        arena_reset(&l->calls[i].arena);
    }
}

static FnCtx context(const Op *op, Lockstep *l)
{
    arena_reset(&l->scratch);
    return (FnCtx){.cx = op->exec->cx, .arena = &l->scratch, .facts = op->exec->env->facts, .site_arena = &l->scratch};
}

/* Starts all functions for row `row` of the arguments, which have been evaluated. */
static Status lockstep_start(Op *op, Lockstep *l, uint32_t row)
{
    const PhysicalFunctions *fs = l->functions;
    FnCtx fx = context(op, l);
    Status st = ST_OK;
    for (uint32_t i = 0; i < fs->args.n; i++) {
        const Vector *v = l->args.values[i];
        l->values[i] = vec_is_null(v, row) ? NULL : vec_at(v, row);
    }
    for (uint32_t i = 0; i < fs->n && st == ST_OK; i++) {
        SetCall *c = &l->calls[i];
        const PhysicalFunction *f = c->f;
        c->at = c->n = 0;
        c->ended = false;
        c->value = NULL;
        srf_end(c->state);
        c->state = NULL;
        arena_reset(&c->arena);
        if (f->def == NULL) {
            c->value = l->args.values[f->first_arg];
        } else {
            fx.call = &f->fn;
            fx.site = (f->fn.flags & KERNEL_SITE) != 0 ? &c->site.object : NULL;
            st = srf_start(&fx, c->call, f->def, l->values + f->first_arg, &c->arena, &c->state);
        }
    }
    return st;
}

/* The next rows of a function into where it writes; none: it has ended. */
static Status next_rows(Op *op, Lockstep *l, SetCall *c, uint32_t row)
{
    c->at = c->n = 0;
    for (uint32_t i = 0; i < c->f->n_columns; i++) {
        vec_reset(c->out[i]);
    }
    if (c->f->def != NULL) {
        FnCtx fx = context(op, l);
        fx.call = &c->f->fn;
        Status st = srf_next(&fx, c->state, c->out, op->capacity, &c->n);
        c->ended = st == ST_OK && c->n == 0;
        return st;
    }
    c->ended = c->value == NULL;
    if (!c->ended) {
        uint16_t sel = (uint16_t)row;
        if (!vec_copy(c->out[0], 0, c->value, &sel, 1)) {
            return ctx_nomem(op->exec->cx, sizeof(StrView));
        }
        c->n = 1;
        c->value = NULL;
    }
    return ST_OK;
}

/* Appends rows to `out`, the functions' columns being first.. there; as many as are at hand and fit. 0: all have ended. */
static Status lockstep_next(Op *op, Lockstep *l, uint32_t row, Chunk *out, uint32_t first, uint32_t *out_n)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < l->functions->n; i++) {
        SetCall *c = &l->calls[i];
        if (c->at == c->n && !c->ended) {
            Status st = next_rows(op, l, c, row);
            if (st != ST_OK) {
                return st;
            }
        }
        uint32_t here = c->n - c->at;
        n = here > 0 && (n == 0 || here < n) ? here : n;
    }
    n = n < out->capacity - out->count ? n : out->capacity - out->count;
    for (uint32_t i = 0; i < l->functions->n; i++) {
        SetCall *c = &l->calls[i];
        for (uint32_t k = 0; k < c->f->n_columns; k++) {
            Vector *to = &out->columns[first++];
            if (!c->ended && !vec_copy(to, out->count, c->out[k], l->numbers + c->at, n)) {
                return ctx_nomem(op->exec->cx, n * sizeof(StrView));
            }
            for (uint32_t r = 0; r < n && c->ended; r++) {
                vec_set_null(to, out->count + r);
            }
        }
        c->at += c->ended ? 0 : n;
    }
    out->count += n;
    *out_n = n;
    return ST_OK;
}

/* ---- functions in FROM ---- */

typedef struct FunctionScan {
    Lockstep lockstep;
    bool knows_used_fields; /* Its parents are made after scan_open. */
    bool started;
    int64_t ordinal;
    RowStore *kept; /* with `runs_once`: all rows; NULL until the functions have run */
    RowReader reader;
    Chunk *made; /* where the functions write */
} FunctionScan;

static Status scan_open(Op *op)
{
    FunctionScan *s = op->state;
    const Physical *p = op->node;
    bool single = p->u.functions.n == 1;
    Status st = single ? op_new_chunk(op, p->types, p->n_columns, &op->out) : ST_OK;
    if (st == ST_OK) {
        st = lockstep_open(op, p->types, 1, &s->lockstep);
    }
    st = st == ST_OK && !single ? op_new_chunk(op, p->types, p->n_columns, &op->out) : st;
    s->made = op->out;
    return st;
}

/* One function: it writes into the output. */
static Status scan_one(Op *op, FunctionScan *s, uint32_t *out_n)
{
    SetCall *c = &s->lockstep.calls[0];
    Status st = next_rows(op, &s->lockstep, c, 0);
    s->made->count = *out_n = c->n;
    return st;
}

/* Fills s->made with the next rows of the functions. It is empty when they have ended. */
static Status make_rows(Op *op, FunctionScan *s)
{
    const PhysicalFunctions *fs = &op->node->u.functions;
    Chunk *out = s->made;
    Status st = ST_OK;
    uint32_t n;
    if (!s->knows_used_fields && fs->n == 1 && fs->v[0].def != NULL) {
        TRY(op_find_used_fields(op, &s->lockstep.calls[0].call));
        s->knows_used_fields = true;
    }
    if (!s->started) {
        s->started = true;
        s->ordinal = 0;
        st = op_exprs_eval(&s->lockstep.args, NULL, NULL, 1);
        st = st == ST_OK ? lockstep_start(op, &s->lockstep, 0) : st;
    }
    chunk_reset(out);
    if (st == ST_OK) {
        st = fs->n == 1 ? scan_one(op, s, &n) : lockstep_next(op, &s->lockstep, 0, out, 0, &n);
    }
    if (st != ST_OK) {
        return st;
    }
    if (fs->ordinality) {
        int64_t *numbers = out->columns[out->ncolumns - 1].data;
        for (uint32_t i = 0; i < n; i++) {
            numbers[i] = ++s->ordinal;
        }
    }
    return ST_OK;
}

static Status keep_all_rows(Op *op, FunctionScan *s)
{
    const Physical *p = op->node;
    COUNT_PATH(function_scan_keeps_rows);
    TRY(rows_new(op, p->types, p->n_columns, op->exec->env->work_mem_bytes, &s->kept));
    do {
        TRY(ctx_poll(op->exec->cx));
        TRY(make_rows(op, s));
        TRY(rows_add(s->kept, s->made));
    } while (s->made->count > 0);
    return rows_read_begin(s->kept, &s->reader);
}

static void forget_rows(FunctionScan *s)
{
    rows_read_end(&s->reader);
    rows_free(s->kept);
    s->kept = NULL;
}

static Status scan_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    (void)in;
    FunctionScan *s = op->state;
    if (!op->node->u.functions.runs_once) {
        TRY(make_rows(op, s));
    } else {
        if (s->kept == NULL) {
            TRY(keep_all_rows(op, s));
        }
        TRY(rows_read(&s->reader, &op->out));
    }
    *out_answer = op->out != NULL && op->out->count > 0 ? EXEC_OUTPUT : EXEC_DONE;
    for (uint32_t i = 0; *out_answer == EXEC_OUTPUT && i < op->node->n_columns; i++) {
        op_note_computed(op, i);
    }
    return ST_OK;
}

static Status scan_restart(Op *op)
{
    FunctionScan *s = op->state;
    s->started = false;
    if (s->kept != NULL) {
        rows_read_again(&s->reader);
    }
    op_exprs_restart(&s->lockstep.args);
    return ST_OK;
}

static bool scan_renew(Op *op)
{
    FunctionScan *s = op->state;
    lockstep_rest(&s->lockstep);
    forget_rows(s);
    return op_renew_by_restart(op);
}

static void scan_end(Op *op)
{
    FunctionScan *s = op->state;
    lockstep_end(&s->lockstep);
    forget_rows(s);
    if (s->made != NULL) {
        chunk_done(s->made);
    }
}

const OpClass op_function_scan = {
    .state_bytes = sizeof(FunctionScan),
    .open = scan_open,
    .step = scan_step,
    .restart = scan_restart,
    .renew = scan_renew,
    .end = scan_end,
};

/* ---- functions in a select list ---- */

typedef struct SetProject {
    Lockstep lockstep;
    OpExprs output;
    Chunk *rows;    /* [child's columns, functions' columns]; the first are looked at, the others written */
    uint16_t *from; /* [capacity] the input row of each */
    const Chunk *in;
    uint32_t row;
    uint32_t ready; /* rows of `in` whose arguments are computed; the others become `rest` when their turn comes */
    Chunk rest;
    uint16_t *rest_sel;
    bool running; /* the functions, for input row `row` */
    uint32_t given; /* of `rows`, if others are left; otherwise 0 */
} SetProject;

static Status set_open(Op *op)
{
    SetProject *s = op->state;
    const Physical *p = op->node;
    Exec *e = op->exec;
    const Physical *child = p->left;
    Status st = lockstep_open(op, p->types + p->n_columns, op->child[0]->capacity, &s->lockstep);
    if (st != ST_OK) {
        return st;
    }
    uint32_t n = child->n_columns + s->lockstep.n_columns;
    ValueType *types = ARENA_ARRAY(&e->arena, ValueType, n);
    s->from = ARENA_ARRAY(&e->arena, uint16_t, op->capacity);
    s->rest_sel = ARENA_ARRAY(&e->arena, uint16_t, op->child[0]->capacity);
    if (types == NULL || s->from == NULL || s->rest_sel == NULL) {
        return ctx_nomem(e->cx, n * sizeof *types);
    }
    memcpy(types, child->types, child->n_columns * sizeof *types);
    memcpy(types + child->n_columns, p->types + p->n_columns, s->lockstep.n_columns * sizeof *types);
    st = op_new_chunk(op, types, n, &s->rows);
    if (st == ST_OK) {
        st = op_new_view(op, p->types, p->n_columns, &op->out);
    }
    TRY(st);
    TRY(op_exprs_open(op, &p->u.functions.output, op->capacity, &s->output));
    expr_pass_references(s->output.state, NULL, NULL);
    return ST_OK;
}

/* Gathers rows until the chunk is full, it has the rows that are wanted, or the computed arguments are used up. */
static Status gather(Op *op, SetProject *s)
{
    uint32_t first = op->node->left->n_columns;
    Chunk *rows = s->rows;
    while (rows->count < rows->capacity && s->row < s->ready &&
           (rows->count == 0 || (rows->count < op->wanted && !chunk_owns_many_bytes(rows)))) {
        uint32_t row = sel_row(s->in->sel, s->row);
        uint32_t n = 0;
        Status st = s->running ? ST_OK : lockstep_start(op, &s->lockstep, row);
        if (st == ST_OK) {
            st = lockstep_next(op, &s->lockstep, row, rows, first, &n);
        }
        if (st != ST_OK) {
            return st;
        }
        for (uint32_t i = rows->count - n; i < rows->count; i++) {
            s->from[i] = (uint16_t)row;
        }
        s->running = n > 0;
        s->row += n == 0;
    }
    for (uint32_t i = 0; i < first; i++) {
        vec_gather(&rows->columns[i], &s->in->columns[i], s->from, rows->count);
    }
    return ST_OK;
}

/* Computes the output of the gathered rows, or of the next slice of them if it reads or makes long values. */
static Status give_rows(Op *op, SetProject *s)
{
    Chunk rest = *s->rows;
    if (s->given > 0) {
        chunk_rest(s->rows, s->given, s->rows->sel_words, &rest);
    }
    uint32_t n = chunk_rows(&rest);
    if (exec_met_long_values(op->exec)) {
        n = expr_slice_rows(s->output.state, &rest, rest.sel, n, UINT32_MAX);
    }
    TRY(op_exprs_eval_slice(&s->output, s->rows, rest.sel, &n));
    s->given = (s->given + n) % rest.count;
    op->out->count = rest.sel != NULL ? rest.count : n;
    op->out->sel = rest.sel;
    op->out->sel_count = n;
    for (uint32_t i = 0; i < op->out->ncolumns; i++) {
        vec_ref(&op->out->columns[i], s->output.values[i]);
        op_note_computed(op, i);
    }
    return ST_OK;
}

static Status set_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    SetProject *s = op->state;
    Status st = ST_OK;
    if (s->given > 0) {
        *out_answer = EXEC_OUTPUT;
        return give_rows(op, s);
    }
    if (in == NULL && s->in != NULL && s->row == s->ready && s->ready < chunk_rows(s->in)) {
        chunk_rest(s->in, s->ready, s->rest_sel, &s->rest);
        in = &s->rest;
    }
    if (in != NULL) {
        OpExprs *args = &s->lockstep.args;
        s->in = in;
        s->row = 0;
        s->running = false;
        s->ready = args->in_turn || s->output.in_turn || (args->is_paced && op->wanted < UINT32_MAX) ? 1 : chunk_rows(in);
        st = op_exprs_project(args, in, in->sel, &s->ready);
    }
    op->child[0]->wanted = op_wanted_of_child(op);
    if (s->in == NULL || op->ended[0]) {
        *out_answer = op->ended[0] ? EXEC_DONE : EXEC_INPUT;
        return ST_OK;
    }
    chunk_reset(s->rows);
    st = st == ST_OK ? gather(op, s) : st;
    op->out->sel = NULL;
    op->out->count = s->rows->count; /* without rows it is asked again */
    *out_answer = s->rows->count > 0 || s->row < chunk_rows(s->in) ? EXEC_OUTPUT : EXEC_INPUT;
    s->in = *out_answer == EXEC_OUTPUT ? s->in : NULL; /* Z1 */
    if (st != ST_OK || s->rows->count == 0) {
        return st;
    }
    return give_rows(op, s);
}

static Status set_restart(Op *op)
{
    SetProject *s = op->state;
    s->in = NULL;
    s->given = 0;
    op_exprs_restart(&s->lockstep.args);
    op_exprs_restart(&s->output);
    return ST_OK;
}

static void set_end(Op *op)
{
    SetProject *s = op->state;
    lockstep_end(&s->lockstep);
    op_exprs_end(&s->output);
    if (s->rows != NULL) {
        chunk_done(s->rows);
    }
}

const OpClass op_set_project = {
    .state_bytes = sizeof(SetProject),
    .open = set_open,
    .step = set_step,
    .restart = set_restart,
    .end = set_end,
};
