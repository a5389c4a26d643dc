/*
 * plan/delta/repeatable.c: whether the rows of a query depend on its tables alone (delta.h).
 */
#include "bind/derive/walk.h"
#include "os/thread.h"
#include "plan/delta/delta.h"
#include "plan/equal_values.h"
#include "types/agg/agg.h"
#include "types/ops.h"

/* Where equal values may look different, the order of rows decides which of them is shown. */
static bool columns_repeat(const LogicalColumns *columns, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        if (!equal_values_are_same(&columns->v[i].type)) {
            return false;
        }
    }
    return true;
}

static bool operator_repeats(const Logical *l)
{
    switch (l->kind) {
    case LOGICAL_LIMIT: return l->u.limit.barrier;
    case LOGICAL_SOURCE:
    case LOGICAL_WINDOW: return false;
    case LOGICAL_AGGREGATE: return columns_repeat(&l->columns, l->u.aggregate.keys.n);
    case LOGICAL_DISTINCT: return l->u.distinct.on.n == 0 && columns_repeat(&l->columns, l->columns.n);
    case LOGICAL_RECURSIVE: return !l->u.recursive.distinct || columns_repeat(&l->columns, l->columns.n);
    case LOGICAL_SET_OPERATION:
        return l->u.set_operation.kind == LOGICAL_UNION_ALL || columns_repeat(&l->columns, l->columns.n);
    case LOGICAL_SCAN:
        for (uint32_t i = 0; i < l->columns.n; i++) {
            if (l->u.scan.attributes[i] < 0) {
                return false;
            }
        }
        return delta_unfollowed_table(l) == NULL;
    default: return true;
    }
}

static bool tree_repeats(const Logical *l)
{
    return l == NULL ||
           (os_stack_ok(OS_STACK_RESERVE) && operator_repeats(l) && tree_repeats(l->left) && tree_repeats(l->right));
}

static bool operators_repeat(const LogicalQuery *q)
{
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        if (!operators_repeat(q->ctes[i].query)) {
            return false;
        }
    }
    return tree_repeats(q->root);
}

static bool aggregate_repeats(const Expr *e)
{
    const FnRow *fn = e->u.aggregate->fn;
    if ((fn->flags & FN_USER) != 0) {
        return false;
    }
    if (agg_kind(fn) == AGG_KIND_SUM || agg_kind(fn) == AGG_KIND_AVG) {
        return e->type.phys != P_F32 && e->type.phys != P_F64 && !type_traits(e->type.oid)->is_float_vector &&
               (!e->u.aggregate->distinct || equal_values_are_same(&e->args[0]->type));
    }
    const bool is_extreme = e->u.aggregate->agg != NULL && e->u.aggregate->agg->sort_operator != 0;
    return agg_kind(fn) == AGG_KIND_COUNT || (is_extreme && equal_values_are_same(&e->type));
}

static ExprVisit check_expr(void *arg, const Expr *e)
{
    bool *repeats = arg;
    *repeats &= expr_volatility(e) == 'i' && (e->kind != EXPR_AGGREGATE || aggregate_repeats(e)) &&
                (e->kind != EXPR_SUBLINK || (e->op != EXPR_SUBLINK_ARRAY && operators_repeat(e->u.sublink->query)));
    return EXPR_DESCEND;
}

Status delta_is_repeatable(Ctx *cx, const LogicalQuery *q, bool *out_is)
{
    *out_is = operators_repeat(q);
    return logical_walk_exprs(q, check_expr, out_is, cx->err);
}
