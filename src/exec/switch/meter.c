/*
 * exec/switch/meter.c: see meter.h.
 */
#include "exec/switch/meter.h"

#include "base/minmax.h"
#include "base/try.h"
#include "plan/cost/cost_model.h"
#include "plan/walk.h"
#include "types/user_fn.h"

double meter_read(const Exec *e)
{
    const PageMark pages = page_mark(e->cx);
    return e->work + (double)(pages.hit + pages.read) * WORK_OF_PAGE;
}

/* Adds the work of the calls that are made for each row. A subquery's operators count their own work. */
static ExprVisit add_call(void *sum, const Expr *e)
{
    if (expr_is_leakproof(e) || (e->facts & EXPR_HAS_COLUMN) == 0) {
        return EXPR_SKIP;
    }
    if (e->kind == EXPR_CALL) {
        const UserFn *routine = user_fn(e->u.call->call.fn);
        if (routine != NULL && user_fn_has_body(routine)) {
            *(double *)sum += WORK_OF_ROUTINE;
        } else if (e->nargs > 0 && e->args[0]->type.phys == P_STR) {
            *(double *)sum += WORK_OF_CALL;
        }
    }
    return EXPR_DESCEND;
}

/* An expression that is too deep to walk counts in part. */
static void add_calls(void *sum, PhysicalExprs *exprs)
{
    for (uint32_t i = 0; i < exprs->n; i++) {
        if (expr_walk(exprs->exprs[i], add_call, sum, NULL) != ST_OK) {
            return;
        }
    }
}

/* Returns the work of one row that the operator handles, apart from the pages that it touches. */
static double work_of_row(const Op *op)
{
    double work = WORK_OF_PASSED_ROW;
    switch (op->node->kind) {
    case PHYSICAL_INDEX_SCAN:
    case PHYSICAL_BITMAP_SCAN: work = WORK_OF_FETCHED_ROW; break;
    case PHYSICAL_HASH_JOIN:
    case PHYSICAL_AGGREGATE:
    case PHYSICAL_DISTINCT:
    case PHYSICAL_WINDOW:
    case PHYSICAL_SORT: work = WORK_OF_COLLECTED_ROW; break;
    default: break;
    }
    physical_each_exprs((Physical *)(uintptr_t)op->node, add_calls, &work);
    return work;
}

Status meter_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    const uint64_t removed = op->stats.rows_removed + op->stats.rows_failed_recheck, rejected = op->stats.rows_rejected;
    const uint32_t n_in = in != NULL ? chunk_rows(in) : 0;
    TRY(op->class->step(op, in, out_answer));
    if (op->row_work == 0) {
        op->row_work = (float)work_of_row(op);
    }
    const uint32_t n_out = *out_answer == EXEC_OUTPUT ? chunk_rows(op->out) : 0;
    const uint64_t n_tested = n_out + op->stats.rows_removed + op->stats.rows_failed_recheck - removed;
    op->exec->work += WORK_OF_STEP + (double)MAX(n_in, n_tested) * (double)op->row_work +
                      (double)(op->stats.rows_rejected - rejected) * WORK_OF_PASSED_ROW;
    return ST_OK;
}

Status meter_run_turn(Op *root, double work_max, double *io_work, Chunk **out_chunk, ExecAnswer *out_answer)
{
    ASSERT(work_max > 0);
    Exec *e = root->exec;
    const double outer_end = e->turn_end, start = meter_read(e);
    root->may_pause = true;
    e->turn_end = outer_end > 0 ? MIN(start + work_max, outer_end) : start + work_max;
    const Status st = op_next_of_query(root, out_chunk, out_answer);
    *io_work += meter_read(e) - start;
    root->may_pause = false;
    e->turn_end = outer_end;
    return st;
}

/* ---- a limit for a whole execution ---- */

void exec_limit_work(Exec *e, double work_max)
{
    ASSERT(work_max > 0 && e->work_max == 0);
    e->work_max = work_max;
    e->work_done = e->work = 0;
}

double exec_end_work_limit(Exec *e)
{
    e->work_max = 0;
    return e->work_done;
}

bool exec_has_failed(const Exec *e)
{
    return e->root->failure != NULL;
}

Status meter_run_limited(Exec *e, Chunk **out_chunk, ExecAnswer *out_answer)
{
    return meter_run_turn(e->root, MAX(e->work_max - e->work_done, WORK_OF_STEP), &e->work_done, out_chunk, out_answer);
}
