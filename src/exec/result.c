/*
 * exec/result.c: rows out of expressions (VALUES, SELECT without FROM), and rows handed in from outside (COPY FROM).
 *
 * Constants are copied from the plan, where their strings stay; the others are computed for one chunk at a time, in the order of rows.
 */
#include "base/try.h"
#include "exec/long_values/computed.h"

typedef struct ResultState {
    OpExprs computed;
    uint32_t next_row;
    uint32_t next_computed;
} ResultState;

static Status result_open(Op *op)
{
    ResultState *s = op->state;
    const Physical *p = op->node;
    if (p->u.result.n_rows < op->capacity) {
        op->capacity = p->u.result.n_rows > 0 ? p->u.result.n_rows : 1;
    }
    Status st = op_exprs_open(op, &p->u.result.computed, 1, &s->computed);
    return st == ST_OK ? op_new_chunk(op, p->types, p->n_columns, &op->out) : st;
}

static void put(Vector *v, uint32_t row, const void *value)
{
    if (value == NULL) {
        vec_set_null(v, row);
        return;
    }
    size_t bytes = phys_bytes((PhysType)v->phys);
    memcpy((char *)v->data + row * bytes, value, bytes);
}

static void put_cell(ResultState *s, Vector *v, uint32_t row, const Expr *cell)
{
    if (expr_is_const(cell)) {
        put(v, row, cell->u.value);
        return;
    }
    const Vector *from = s->computed.values[s->next_computed++];
    ASSERT(from->phys == v->phys);
    put(v, row, vec_is_null(from, 0) ? NULL : vec_at(from, 0));
}

/* Those of the next `n_cells` that are no constants. */
static Status compute_cells(ResultState *s, const Expr *const *cells, size_t n_cells, bool are_last)
{
    uint32_t end = are_last ? s->computed.exprs->n : s->next_computed;
    for (size_t i = 0; i < n_cells && !are_last; i++) {
        end += !expr_is_const(cells[i]);
    }
    return expr_project_range(s->computed.state, s->next_computed, end, s->computed.values);
}

static Status result_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    (void)in;
    ResultState *s = op->state;
    const Physical *p = op->node;
    uint32_t n = p->u.result.n_rows - s->next_row;
    if (n == 0) {
        *out_answer = EXEC_DONE;
        return ST_OK;
    }
    const Expr *const *cell = p->u.result.cells + (size_t)s->next_row * p->n_columns;
    n = n < op->capacity ? n : op->capacity;
    if (s->computed.state != NULL) {
        n = s->computed.in_turn ? 1 : op->wanted < n ? op->wanted : n;
        TRY(compute_cells(s, cell, (size_t)n * p->n_columns, s->next_row + n == p->u.result.n_rows));
    }
    chunk_reset(op->out);
    for (uint32_t r = 0; r < n; r++) {
        for (uint32_t c = 0; c < p->n_columns; c++) {
            put_cell(s, &op->out->columns[c], r, *cell++);
        }
    }
    op->out->count = n;
    s->next_row += n;
    for (uint32_t c = 0; c < p->n_columns; c++) {
        op_note_computed(op, c);
    }
    *out_answer = EXEC_OUTPUT;
    return ST_OK;
}

static Status result_restart(Op *op)
{
    ResultState *s = op->state;
    op_exprs_restart(&s->computed);
    s->next_row = s->next_computed = 0;
    return ST_OK;
}

static void result_end(Op *op)
{
    ResultState *s = op->state;
    op_exprs_end(&s->computed);
    if (op->out != NULL) {
        chunk_done(op->out);
    }
}

const OpClass op_result = {
    .state_bytes = sizeof(ResultState),
    .open = result_open,
    .step = result_step,
    .restart = result_restart,
    .renew = op_renew_by_restart,
    .end = result_end,
};

/* ---- rows from outside ---- */

static Status input_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    (void)in;
    Exec *e = op->exec;
    Chunk *out = op->state;
    if (e->fed == NULL) {
        *out_answer = e->fed_all ? EXEC_DONE : EXEC_BLOCKED;
        return ST_OK;
    }
    *out = *e->fed;
    e->fed = NULL;
    op->out = out;
    *out_answer = EXEC_OUTPUT;
    return ST_OK;
}

const OpClass op_input = {.state_bytes = sizeof(Chunk), .step = input_step};
