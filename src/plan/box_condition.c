/*
 * plan/box_condition.c: see box_condition.h.
 */
#include "plan/box_condition.h"

#include "catalog/method/method.h"

bool box_condition_meets(const Expr *e)
{
    const IndexClass *class = e->kind == EXPR_CALL && e->nargs >= 2 ? box_class_of(e->args[0]->type.oid) : NULL;
    const IndexOperator *op = class != NULL ? index_class_operator(class, e->u.call->call.fn, 0) : NULL;
    ASSERT(op == NULL || (op->strategy == BOX_NEAR) == (e->nargs > 2));
    return op != NULL && op->strategy <= BOX_NEAR && box_class_of(e->args[1]->type.oid) != NULL;
}
