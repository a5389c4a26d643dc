/*
 * exec/foreign/direct.c: an UPDATE or DELETE that its child, a foreign scan, carries out (plan/foreign/change.c).
 *
 * What remains here is to fire the statement's triggers, to compute RETURNING, and to count the rows.
 */
#include "base/try.h"
#include "exec/foreign/foreign.h"
#include "exec/write/batch.h"

typedef struct Direct {
    OpExprs returning;
    Chunk *row; /* the layout of RETURNING: the table's columns, which it does not name, and then the child's */
    Chunk *out;
    bool has_begun;
} Direct;

static Status direct_open(Op *op)
{
    Direct *s = op->state;
    const PhysicalModify *plan = &op->node->u.modify;
    const Physical *child = op->node->left;
    const uint32_t own = plan->relation->n_columns, n = own + child->n_columns;
    ValueType *types = ARENA_ARRAY(op_arena(op), ValueType, n + 1);
    if (types == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *types);
    }
    for (uint32_t i = 0; i < n; i++) {
        types[i] = i < own ? plan->relation->columns[i].value_type : child->types[i - own];
    }
    op->capacity = op->child[0]->capacity;
    TRY(op_new_view(op, types, n, &s->row));
    TRY(op_exprs_open(op, &plan->returning, op->capacity, &s->returning));
    return op_new_view(op, op->node->types, op->node->n_columns, &s->out);
}

static Status give(Op *op, Direct *s, const Chunk *in)
{
    const uint32_t own = s->row->ncolumns - in->ncolumns;
    for (uint32_t i = 0; i < in->ncolumns; i++) {
        vec_ref(&s->row->columns[own + i], &in->columns[i]);
    }
    s->row->count = s->out->count = in->count;
    s->out->sel = in->sel;
    s->out->sel_count = in->sel_count;
    TRY(op_exprs_eval(&s->returning, s->row, in->sel, chunk_rows(in)));
    for (uint32_t i = 0; i < s->out->ncolumns; i++) {
        vec_ref(&s->out->columns[i], s->returning.values[i]);
    }
    op->out = s->out;
    return ST_OK;
}

static Status direct_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    Direct *s = op->state;
    const bool has_triggers = write_has_statement_hooks(op->exec->env, op->node->u.modify.relation);
    if (has_triggers && !s->has_begun) {
        TRY(write_statement_begins(op));
    }
    s->has_begun = true;
    if (in != NULL) {
        *out_answer = EXEC_OUTPUT;
        return give(op, s, in);
    }
    *out_answer = op->ended[0] ? EXEC_DONE : EXEC_INPUT;
    if (op->ended[0] && op == op->exec->root) {
        op->exec->rows_changed += foreign_scan_rows_changed(op->child[0]);
    }
    return has_triggers && op->ended[0] ? write_statement_ends(op) : ST_OK;
}

static void direct_end(Op *op)
{
    op_exprs_end(&((Direct *)op->state)->returning);
}

const OpClass op_foreign_direct = {
    .state_bytes = sizeof(Direct),
    .open = direct_open,
    .step = direct_step,
    .end = direct_end,
};
