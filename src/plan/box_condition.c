/*
 * plan/box_condition.c: see box_condition.h.
 */
#include "plan/box_condition.h"

#include "catalog/method/method.h"

/* A call of an extension's function by its name has a row of its own, and the function may have been replaced. */
const IndexOperator *box_condition_in(const IndexClass *class, const Expr *call, unsigned arg)
{
    const FnRow *fn = call->u.call->call.fn, *known = fn != NULL ? fn_by_oid(fn->oid) : NULL;
    const IndexOperator *op =
        known != NULL && strcmp(fn->src, known->src) == 0 ? index_class_operator(class, known, arg) : NULL;
    ASSERT(op == NULL || (op->strategy == BOX_NEAR) == (call->nargs > 2));
    return op;
}

bool box_condition_meets(const Expr *e)
{
    const IndexClass *class = e->kind == EXPR_CALL && e->nargs >= 2 ? box_class_of(e->args[0]->type.oid) : NULL;
    const IndexOperator *op = class != NULL ? box_condition_in(class, e, 0) : NULL;
    return op != NULL && op->strategy <= BOX_NEAR && box_class_of(e->args[1]->type.oid) != NULL;
}
