/*
 * plan/place.c: expressions where they are to be evaluated: aliases replaced by what they stand for, columns made elsewhere by exec
 * parameters, sublinks by subplans.
 */
#include "plan/plan_int.h"

static Status place_node(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out);

static bool needs_placing(const Planner *p, const Expr *e)
{
    return (e->facts & EXPR_HAS_SUBLINK) || ((e->facts & EXPR_HAS_COLUMN) && (p->aliases || p->outer != NULL));
}

Status place_expr(Planner *p, const Expr *e, const Expr **out)
{
    if (!needs_placing(p, e)) {
        *out = e;
        return ST_OK;
    }
    TRY(plan_deeper(p));
    return expr_rewrite(&p->b, e, place_node, p, out);
}

Status place_exprs(Planner *p, const Expr *const *v, uint32_t n, PhysicalExprs *out)
{
    const Expr **placed = ARENA_ARRAY(p->b.arena, const Expr *, n);
    if (placed == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(place_expr(p, v[i], &placed[i]));
    }
    *out = (PhysicalExprs){.exprs = placed, .n = n};
    return ST_OK;
}

Status place_retype(Planner *p, ColumnId id, const ValueType *was, const ValueType *now)
{
    if (rep_same(was, now)) {
        return ST_OK;
    }
    p->aliases = true;
    return expr_column(&p->b, id, now, -1, &plan_column(p, id)->alias);
}

Status place_column(Planner *p, const LogicalColumn *c, const Expr **out)
{
    const Expr *e;
    TRY(expr_column(&p->b, c->id, &c->type, -1, &e));
    return place_expr(p, e, out);
}

static Status replace_alias(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    const Planner *p = arg;
    const Expr *alias = e->kind == EXPR_COLUMN ? plan_column(p, e->u.column)->alias : NULL;
    (void)b;
    *out = alias != NULL ? alias : e;
    return alias == NULL || (alias->kind == EXPR_COLUMN && alias->u.column == e->u.column)
               ? ST_OK
               : place_aliases(p, alias, out);
}

Status place_aliases(const Planner *p, const Expr *e, const Expr **out)
{
    *out = e;
    if (!p->aliases || !(e->facts & EXPR_HAS_COLUMN)) {
        return ST_OK;
    }
    TRY(plan_deeper(p));
    return expr_rewrite(&p->b, e, replace_alias, (void *)(uintptr_t)p, out);
}

/* ---- columns from outside ---- */

void place_begin(Planner *p, Outer *o, uint32_t first, uint32_t end, bool subplan)
{
    *o = (Outer){.up = p->outer, .serial = ++p->n_outers, .first = first, .end = end, .subplan = subplan};
    p->outer = o;
}

void place_end(Planner *p, const Outer *o)
{
    ASSERT(p->outer == o);
    p->outer = o->up;
}

Status place_param(Planner *p, const ValueType *type, ColumnId column, uint32_t *out_number)
{
    *out_number = p->params.n;
    TRY(PUSH(p, &p->param_columns, column));
    return PUSH(p, &p->params, *type);
}

static bool is_inside(const Outer *o, const Column *c)
{
    return c->place == 0 || (c->place >= o->first && c->place < o->end);
}

Status place_outer(Planner *p, Outer *o, const Expr *e, const Expr **out)
{
    Column *c = plan_column(p, e->u.column);
    *out = e;
    if (o == NULL || is_inside(o, c)) {
        return ST_OK;
    }
    if (!o->subplan && o->up != NULL && !is_inside(o->up, c)) {
        o->hands_on = true;
        return place_outer(p, o->up, e, out); /* not from this join's left side: from further out */
    }
    if (c->outer != o->serial) {
        OuterParam param = {.column = e->u.column, .expr = e};
        TRY(place_param(p, &e->type, e->u.column, &param.number));
        TRY(PUSH(p, &o->params, param));
        c->outer = o->serial;
        c->param = param.number;
    }
    return expr_param(&p->b, EXPR_PARAM_EXEC, c->param, &e->type, e->location, out);
}

static Status column(Planner *p, const Expr *e, const Expr **out)
{
    const Expr *alias = plan_column(p, e->u.column)->alias;
    if (alias != NULL && (alias->kind != EXPR_COLUMN || alias->u.column != e->u.column)) {
        return place_expr(p, alias, out);
    }
    return place_outer(p, p->outer, alias != NULL ? alias : e, out);
}

/* Children have been placed already. */
static Status place_node(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    (void)b;
    switch (e->kind) {
    case EXPR_COLUMN: return column(arg, e, out);
    case EXPR_SUBLINK: return place_subplan(arg, e, out);
    default: *out = e; return ST_OK;
    }
}

/* ---- comparisons across types ---- */

/* The type in which values of both can be compared without losing anything; 0 = none. */
Oid place_common_type(Oid a, Oid b)
{
    const TypeRow *x = type_by_oid(a);
    const TypeRow *y = type_by_oid(b);
    if (a == b) {
        return a;
    }
    if ((a == OID_NAME && b == OID_TEXT) || (a == OID_TEXT && b == OID_NAME)) {
        return OID_TEXT;
    }
    bool numbers = x->category == 'N' && y->category == 'N' && x->len > 0 && y->len > 0;
    return !numbers ? 0 : x->len > y->len ? a : b;
}

Status place_one_type(Planner *p, const Expr **a, const Expr **b, bool *out_ok)
{
    const Oid oid = place_common_type((*a)->type.oid, (*b)->type.oid);
    const Expr **both[2] = {a, b};
    *out_ok = oid != 0;
    for (uint32_t i = 0; i < 2 && oid != 0; i++) {
        ValueType to = value_type_of(oid);
        if ((*both[i])->type.oid != oid) {
            TRY(expr_cast(&p->b, *both[i], &to, EXPR_FORM_CAST_IMPLICIT, false, -1, both[i]));
        }
    }
    if (oid != 0 && !rep_same(&(*a)->type, &(*b)->type)) {
        ValueType t = expr_common_rep(&(*a)->type, &(*b)->type);
        TRY(expr_rep(&p->b, *a, &t, a));
        TRY(expr_rep(&p->b, *b, &t, b));
    }
    /* An equality leaves deterministic collations as they differ, but a merge join needs one order. */
    return oid != 0 ? expr_order_as(&p->b, *b, &(*a)->type, b) : ST_OK;
}
