/*
 * plan/build_set.c: UNION, INTERSECT, EXCEPT and WITH RECURSIVE: two inputs with equal columns by position.
 */
#include "plan/build.h"
#include "plan/nearest.h"
#include "plan/order.h"

/* What columns of a set operation are on one side. */
static Status side_columns(Planner *p, const Logical *l, const Logical *side, const Expr *const **out)
{
    const Expr **v = ARENA_ARRAY(p->b.arena, const Expr *, l->columns.n);
    if (v == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < l->columns.n; i++) {
        TRY(expr_column(&p->b, side->columns.v[i].id, &side->columns.v[i].type, -1, &v[i]));
    }
    *out = v;
    return ST_OK;
}

typedef struct Side {
    const Logical *l;
    PlanOrder order; /* in its own terms */
    Physical *node;
} Side;

/* `order` NULL: any, and all rows. */
static Status build_side(Planner *p, const Rel *r, const Rel *from, Exprs *conds, const PlanOrder *order, Side *io)
{
    const Expr *const *v;
    Exprs below = {0};
    TRY(side_columns(p, r->l, io->l, &v));
    TRY(build_push_through(p, r->l, v, r->l->columns.n, conds, &below));
    TRY(order != NULL ? order_through(p, r->l, v, r->l->columns.n, order, &io->order) : ST_OK);
    return build_rel(p, from, below, order != NULL ? &io->order : NULL, &io->node);
}

/* A merge evaluates its keys for rows that a join or filter above may yet remove, so they must neither fail nor tell their arguments. */
static Status leakproof_prefix(Planner *p, const PlanOrder *o, PlanOrder *out)
{
    bool is_distance = false;
    if (o->n > 0 && !p->settings->only_plain_nearest) {
        TRY(nearest_is_harmless(p, o->keys[0], &is_distance));
    }
    uint32_t n = is_distance;
    while (n < o->n && expr_is_leakproof(o->keys[n])) {
        n++;
    }
    *out = order_prefix(o, n);
    return ST_OK;
}

/* For how many keys the sides are merged. If one has the order, the other is sorted. */
static uint32_t merged_keys(const Side sides[2])
{
    const bool helps = order_served_keys(&sides[0].order, sides[0].node) > 0 ||
                       order_served_keys(&sides[1].order, sides[1].node) > 0;
    return helps && sides[0].order.n == sides[1].order.n ? sides[0].order.n : 0;
}

static Status build_both_sides(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out)
{
    const Logical *l = r->l;
    LogicalSetKind kind = l->u.set_operation.kind;
    bool is_union = kind == LOGICAL_UNION || kind == LOGICAL_UNION_ALL;
    Exprs again = *conds;
    Side sides[2] = {{.l = l->left}, {.l = l->right}};
    order = is_union && order_is_limited(order) ? order : NULL;
    PlanOrder safe = {0};
    TRY(order != NULL ? leakproof_prefix(p, order, &safe) : ST_OK);
    TRY(build_side(p, r, r->left, &again, order != NULL ? &safe : NULL, &sides[0]));
    TRY(build_side(p, r, r->right, conds, order != NULL ? &safe : NULL, &sides[1]));
    const uint32_t n_keys = merged_keys(sides);
    for (Side *s = sides; s < sides + 2; s++) {
        TRY(n_keys > 0 ? order_complete(p, &s->order, &s->node) : ST_OK);
        TRY(build_columns(p, &(LogicalColumns){s->l->columns.v, l->columns.n}, &l->columns, &s->node));
    }
    const PhysicalKind both = !is_union ? PHYSICAL_SET_OPERATION : n_keys > 0 ? PHYSICAL_MERGE_APPEND : PHYSICAL_APPEND;
    TRY(build_node(p, both, sides[0].node, sides[1].node, out));
    TRY(build_delivers(p, *out, &l->columns, NULL));
    if (!is_union) {
        (*out)->u.set_operation.kind = kind;
    } else if (order != NULL && n_keys > 0) {
        (*out)->u.sort.order = order->order;
        TRY(place_exprs(p, order->keys, n_keys, &(*out)->u.sort.keys));
        order_promise(*out, order, n_keys);
    }
    if (kind == LOGICAL_UNION) {
        cost_node(p, *out);
        TRY(build_node(p, PHYSICAL_DISTINCT, *out, NULL, out));
        return build_all_columns(p, &l->columns, &(*out)->u.distinct.keys);
    }
    return ST_OK;
}

/* The rows that EXCEPT removes must not be shown to a condition that may fail. */
Status build_set_operation(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out)
{
    LogicalSetKind kind = r->l->u.set_operation.kind;
    if (kind != LOGICAL_EXCEPT && kind != LOGICAL_EXCEPT_ALL) {
        return build_both_sides(p, r, conds, order, out);
    }
    Exprs leakproof = {0};
    TRY(build_take_leakproof(p, conds, &leakproof));
    TRY(build_both_sides(p, r, &leakproof, NULL, out));
    return plan_append(p, conds, &leakproof);
}

Status build_recursive(Planner *p, const Rel *r, Physical **out)
{
    const Logical *l = r->l;
    const LogicalColumns base = {l->left->columns.v, l->columns.n};
    const LogicalColumns step = {l->right->columns.v, l->columns.n};
    Physical *left;
    Physical *right;
    TRY(build_rel(p, r->left, (Exprs){0}, NULL, &left));
    TRY(build_columns(p, &base, &l->columns, &left));
    p->cte_names.v[l->u.recursive.cte].rows = left->cost.rows;
    TRY(build_rel(p, r->right, (Exprs){0}, NULL, &right));
    TRY(build_columns(p, &step, &l->columns, &right));
    TRY(build_node(p, PHYSICAL_RECURSIVE, left, right, out));
    (*out)->u.cte.number = p->cte_names.v[l->u.recursive.cte].number;
    (*out)->u.cte.distinct = l->u.recursive.distinct;
    return build_delivers(p, *out, &l->columns, NULL);
}
