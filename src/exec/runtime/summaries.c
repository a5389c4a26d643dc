/*
 * exec/runtime/summaries.c: finds the scans of which only the extreme values or the number of rows are asked (see filter.h).
 */
#include "exec/parallel/gather.h"
#include "exec/runtime/filter.h"
#include "expr/pred.h"

/* Not numeric, whose NaN is the greatest value but the least integer. */
static bool is_signed_integer(const ValueType *t)
{
    HeapOrder order = HEAP_BYTES;
    return t->oid != OID_NUMERIC && expr_heap_order(t, &order) && order == HEAP_SIGNED;
}

static bool is_extreme_of_column(const PhysicalAggregate *a, const PhysicalAggregateCall *call)
{
    const ExprAggregate *x = call->expr->u.aggregate;
    if (x->agg == NULL || x->agg->sort_operator == 0 || x->fn->oid >= OID_FIRST_NORMAL || x->nargs != 1 ||
        call->filter >= 0 || call->n_order > 0) {
        return false;
    }
    const Expr *argument = a->inputs.exprs[call->first_arg];
    return argument->kind == EXPR_COLUMN && is_signed_integer(&argument->type);
}

/* The operator that takes the scan's rows as they are; NULL if there is none. */
static const Op *consumer_of(const Op *scan)
{
    const Op *leader = scan->exec->env->shared_pipeline;
    const Op *op = leader != NULL && leader->node == scan->node ? leader->parent : scan->parent;
    return op != NULL && op->class == &op_gather ? op->parent : op;
}

bool scan_wants_extremes(const Op *scan)
{
    const Op *consumer = consumer_of(scan);
    if (consumer == NULL || consumer->node->kind != PHYSICAL_AGGREGATE || scan->node->u.scan.filter.n > 0) {
        return false;
    }
    const PhysicalAggregate *a = &consumer->node->u.aggregate;
    bool wants = a->n_keys == 0 && a->n_calls > 0;
    for (uint32_t i = 0; wants && i < a->n_calls; i++) {
        wants = is_extreme_of_column(a, &a->calls[i]);
    }
    return wants;
}

static bool counts_all_rows(const PhysicalAggregateCall *call)
{
    return call->call.nargs == 0 && call->call.fn->oid < OID_FIRST_NORMAL; /* count(*) is the only such function */
}

/* A worker without a copy of the aggregate keeps its rows for the leader, so only the scan's own execution is asked. */
bool scan_wants_count(const Op *scan)
{
    const Op *consumer =
        scan->parent != NULL && scan->parent->class == &op_gather ? scan->parent->parent : scan->parent;
    if (consumer == NULL || consumer->class != &op_aggregate) {
        return false;
    }
    const PhysicalAggregate *a = &consumer->node->u.aggregate;
    bool wants = a->inputs.n == 0 && a->grouping_sets == NULL;
    for (uint32_t i = 0; wants && i < a->n_calls; i++) {
        wants = counts_all_rows(&a->calls[i]);
    }
    return wants;
}
