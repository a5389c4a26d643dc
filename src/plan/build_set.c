/*
 * plan/build_set.c: UNION, INTERSECT, EXCEPT and WITH RECURSIVE: two inputs with equal columns by position.
 */
#include "plan/build.h"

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

static Status build_side(Planner *p, const Rel *r, const Rel *from, const Logical *side, Exprs *conds, Physical **out)
{
    const LogicalColumns columns = {side->columns.v, r->l->columns.n};
    const Expr *const *v;
    Exprs below = {0};
    TRY(side_columns(p, r->l, side, &v));
    TRY(build_push_through(p, r->l, v, columns.n, conds, &below));
    TRY(build_rel(p, from, below, out));
    return build_columns(p, &columns, &r->l->columns, out);
}

static Status build_both_sides(Planner *p, const Rel *r, Exprs *conds, Physical **out)
{
    const Logical *l = r->l;
    LogicalSetKind kind = l->u.set_operation.kind;
    bool is_union = kind == LOGICAL_UNION || kind == LOGICAL_UNION_ALL;
    Exprs again = *conds;
    Physical *left;
    Physical *right;
    TRY(build_side(p, r, r->left, l->left, &again, &left));
    TRY(build_side(p, r, r->right, l->right, conds, &right));
    TRY(build_node(p, is_union ? PHYSICAL_APPEND : PHYSICAL_SET_OPERATION, left, right, out));
    TRY(build_delivers(p, *out, &l->columns, NULL));
    if (!is_union) {
        (*out)->u.set_operation.kind = kind;
    }
    if (kind == LOGICAL_UNION) {
        cost_node(p, *out);
        TRY(build_node(p, PHYSICAL_DISTINCT, *out, NULL, out));
        return build_all_columns(p, &l->columns, &(*out)->u.distinct.keys);
    }
    return ST_OK;
}

/*
 * The rows that EXCEPT removes must not be shown to a condition that may fail, or that tells equal values apart: x::text = '1.0' would take
 * 1.00 from the right side, and so let 1.0 of the left one through. Leakproof functions do neither.
 */
Status build_set_operation(Planner *p, const Rel *r, Exprs *conds, Physical **out)
{
    LogicalSetKind kind = r->l->u.set_operation.kind;
    if (kind != LOGICAL_EXCEPT && kind != LOGICAL_EXCEPT_ALL) {
        return build_both_sides(p, r, conds, out);
    }
    Exprs leakproof = {0};
    TRY(build_take_leakproof(p, conds, &leakproof));
    TRY(build_both_sides(p, r, &leakproof, out));
    return plan_append(p, conds, &leakproof);
}

Status build_recursive(Planner *p, const Rel *r, Physical **out)
{
    const Logical *l = r->l;
    const LogicalColumns base = {l->left->columns.v, l->columns.n};
    const LogicalColumns step = {l->right->columns.v, l->columns.n};
    Physical *left;
    Physical *right;
    TRY(build_rel(p, r->left, (Exprs){0}, &left));
    TRY(build_columns(p, &base, &l->columns, &left));
    p->cte_names.v[l->u.recursive.cte].rows = left->cost.rows;
    TRY(build_rel(p, r->right, (Exprs){0}, &right));
    TRY(build_columns(p, &step, &l->columns, &right));
    TRY(build_node(p, PHYSICAL_RECURSIVE, left, right, out));
    (*out)->u.cte.number = p->cte_names.v[l->u.recursive.cte].number;
    (*out)->u.cte.distinct = l->u.recursive.distinct;
    return build_delivers(p, *out, &l->columns, NULL);
}
