/*
 * exec/scan/scan_reads.c: telling a SERIALIZABLE transaction what a scan of a whole table asks for.
 *
 * Key idea: with the values of its parameters put in, the scan's condition is taken apart as for a table page. What is no such predicate is left
 * out, so more rows count as read than the condition lets through, and never fewer.
 */
#include "exec/scan/scan_reads.h"

#include "base/try.h"
#include "exec/scan/scan.h"
#include "expr/computed.h"
#include "expr/fold.h"
#include "expr/pred.h"

Status scan_put_parameter(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    const ExprEnv *env = arg;
    if (e->kind != EXPR_PARAM) {
        *out = e;
        return ST_OK;
    }
    const ExprParam *param = e->op == EXPR_PARAM_EXTERN ? &env->params[e->u.number - 1] : &env->exec[e->u.number];
    return expr_const(b, &e->type, param->is_null ? NULL : &param->value, -1, out);
}

/* A scan that stands in for a projection, as in SELECT *, has that one's ids. Its conditions keep the original ones. */
static uint32_t position_of(const Physical *node, ColumnId id)
{
    for (uint32_t i = 0; i < node->n_columns; i++) {
        if (node->ids[i] == id) {
            return i;
        }
    }
    const uint32_t in_filter = expr_column_position(node->u.scan.filter.program, id);
    return in_filter != UINT32_MAX ? in_filter : expr_column_position(node->u.scan.recheck.program, id);
}

static bool physical_column(void *arg, ColumnId id, uint16_t *out_column)
{
    const Physical *node = ((const Op *)arg)->node;
    const uint32_t i = position_of(node, id);
    if (i >= node->n_columns || node->u.scan.attributes[i] <= 0) {
        return false;
    }
    *out_column = node->u.scan.relation->columns[node->u.scan.attributes[i] - 1].physical;
    return true;
}

Status scan_predicates_now(Op *op, const Expr *condition, Arena *arena, HeapPredicate **out_preds, uint32_t *out_n,
                           const Expr **out_rest)
{
    Exec *e = op->exec;
    const ExprBuilder b = {e->cx, arena, e->env->registry};
    TRY(expr_rewrite(&b, condition, scan_put_parameter, &e->expr, &condition));
    TRY(expr_fold(&b, NULL, condition, &condition));
    return expr_heap_predicates(&b, condition, &(ExprHeapColumns){physical_column, op}, out_preds, out_n, out_rest);
}

Status scan_record_table(Op *op, const ScanMap *map, Arena *scratch)
{
    Exec *e = op->exec;
    const PhysicalScan *scan = &op->node->u.scan;
    const HeapPredicate *preds = scan->page;
    uint32_t n_preds = scan->n_page;
    if (scan->condition != NULL &&
        (scan->nearest != NULL || (scan->condition->facts & (EXPR_HAS_PARAM | EXPR_HAS_EXEC_PARAM)) != 0)) {
        const Expr *rest = NULL;
        HeapPredicate *made = NULL;
        TRY(scan_predicates_now(op, scan->condition, scratch, &made, &n_preds, &rest));
        preds = made;
    }
    txn_read_table(e->env->txn, scan->relation->table, &scan->relation->shape, preds, n_preds, map->read);
    return ST_OK;
}
