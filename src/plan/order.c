/*
 * plan/order.c: wishes for an order (see order.h).
 */
#include "plan/order.h"

#include "plan/build.h"

PlanOrder order_prefix(const PlanOrder *o, uint32_t n)
{
    PlanOrder prefix = *o;
    ASSERT(n <= o->n);
    prefix.n = o->partial || n == o->n ? n : 0;
    prefix.limit = prefix.n > 0 || o->n == 0 ? o->limit : -1; /* all rows are sorted */
    prefix.served = false;
    prefix.n_served = 0;
    return prefix;
}

void order_report(PlanOrder *o, uint32_t n)
{
    if (o != NULL) {
        o->served = n == o->n;
        o->n_served = n;
    }
}

Status order_is_prefix(const Planner *p, const PlanOrder *wanted, const PlanOrder *given, bool *out)
{
    *out = wanted->n <= given->n;
    for (uint32_t i = 0; i < wanted->n && *out; i++) {
        const PhysicalSortKey *a = &wanted->order[i];
        const PhysicalSortKey *b = &given->order[i];
        TRY(expr_equal(wanted->keys[i], given->keys[i], p->cx->err, out));
        *out &= a->descending == b->descending && a->nulls_first == b->nulls_first;
    }
    return ST_OK;
}

static ExprVisit find_correlated(void *arg, const Expr *e)
{
    *(bool *)arg |= e->kind == EXPR_SUBLINK && ((const LogicalQuery *)e->u.sublink->query)->n_outer > 0;
    return EXPR_DESCEND;
}

/*
 * A select list that computes the distance from the value of a subquery: an index may give that order.
 * *out stays as it is unless the key is such a column of `l`, and its subqueries run once.
 */
static Status distance_below(Planner *p, const Logical *l, const Expr *key, const Expr **out)
{
    for (uint32_t i = 0; l->kind == LOGICAL_PROJECT && key->kind == EXPR_COLUMN && i < l->columns.n; i++) {
        const Expr *e = l->u.project.v[i];
        bool varies = (e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SET)) != 0;
        if (l->columns.v[i].id == key->u.column && e->kind == EXPR_CALL &&
            (e->type.phys == P_F32 || e->type.phys == P_F64)) {
            TRY(expr_walk(e, find_correlated, &varies, p->cx->err));
            return varies ? ST_OK : place_aliases(p, e, out);
        }
    }
    return ST_OK;
}

Status order_through(Planner *p, const Logical *l, const Expr *const *v, uint32_t n, const PlanOrder *o, PlanOrder *out)
{
    Exprs keys = {0};
    for (uint32_t i = 0; i < o->n && keys.n == i; i++) {
        const Expr *key;
        TRY(build_rewrite_below(p, l, v, n, o->keys[i], &key));
        TRY(key != NULL ? place_aliases(p, key, &key) : ST_OK);
        const bool same = key != NULL && key->type.collation == o->keys[i]->type.collation &&
                          !(key->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK));
        key = same ? key : NULL;
        TRY(same ? ST_OK : distance_below(p, l, o->keys[i], &key));
        TRY(key != NULL ? PUSH(p, &keys, key) : ST_OK);
    }
    *out = order_prefix(o, keys.n);
    out->keys = keys.v;
    return ST_OK;
}

Status order_complete(Planner *p, const PlanOrder *o, Physical **io)
{
    if (order_served_keys(o) == o->n) {
        return ST_OK;
    }
    TRY(build_node(p, PHYSICAL_SORT, *io, NULL, io));
    PhysicalSort *sort = &(*io)->u.sort;
    sort->order = o->order;
    sort->n_presorted = order_served_keys(o);
    TRY(place_exprs(p, o->keys, o->n, &sort->keys));
    cost_node(p, *io);
    return ST_OK;
}

Status order_bound_sorts(Planner *p, Physical *n, const PhysicalExprs *top)
{
    TRY(plan_deeper(p));
    if (n->kind == PHYSICAL_SORT) {
        n->u.sort.top = *top;
    } else if (n->kind == PHYSICAL_PROJECT || n->kind == PHYSICAL_MERGE_APPEND) {
        TRY(order_bound_sorts(p, n->left, top));
        TRY(n->right != NULL ? order_bound_sorts(p, n->right, top) : ST_OK);
    }
    return ST_OK;
}
