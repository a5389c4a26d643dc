/*
 * exec/long_values/computed.c: see computed.h.
 */
#include "exec/long_values/computed.h"

#include "base/minmax.h"
#include "base/try.h"
#include "exec/long_values/outlet.h"

Status op_exprs_take(OpExprs *x, Op *child, const Chunk **io_in)
{
    const Chunk *in = *io_in;
    uint32_t n = chunk_rows(in);
    TRY(op_exprs_eval_slice(x, in, in->sel, &n));
    return n < chunk_rows(in) ? outlet_hand_back(child, n, io_in) : ST_OK;
}

bool op_has_long_string(const Op *op, const Vector *v, const uint16_t *sel, uint32_t n)
{
    const StrView *values = v->data;
    const uint32_t bytes_max = op_threshold(op, COMPUTED_LONG_BYTES), mask = vec_mask(v);
    n = v->phys != P_STR ? 0 : v->kind == VEC_CONSTANT ? MIN(n, 1U) : n;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i) & mask;
        if (UNLIKELY(values[row].len > bytes_max) && !vec_is_null(v, row)) {
            return true;
        }
    }
    return false;
}

/* Returns whether the operator's rows become the result of the plan or of a subplan without being repeated or kept. */
static bool passes_straight_out(const Op *op)
{
    const PhysicalPlan *plan = op->exec->plan;
    while (op->parent != NULL) {
        op = op->parent;
        if (op->class != &op_project && op->class != &op_filter && op->class != &op_limit) {
            return false;
        }
    }
    for (uint32_t i = 0; i < plan->n_ctes; i++) {
        if (plan->ctes[i].root == op->node) {
            return false;
        }
    }
    return true;
}

/* Many requests build one document as their result. Their plans are spared the cost of outlets. */
void op_note_computed(const Op *op, uint32_t column)
{
    const Chunk *c = op->out;
    if (!exec_met_long_values(op->exec) && op_has_long_string(op, &c->columns[column], c->sel, chunk_rows(c)) &&
        (chunk_rows(c) > 1 || !passes_straight_out(op))) {
        exec_note_long_values(op->exec);
    }
}
