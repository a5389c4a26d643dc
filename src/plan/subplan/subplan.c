/*
 * plan/subplan/subplan.c: subqueries that stay what they are: plans of their own, run for EXPR_SUBPLAN nodes.
 */
#include "plan/subplan/subplan.h"

#include "base/code_paths.h"

bool subplan_may_hash(const Physical *root, const Expr *link)
{
    for (uint32_t i = 0; i < link->nargs; i++) {
        const OperRow *op = link->u.sublink->opers[i];
        Oid type = place_common_type(link->args[i]->type.oid, root->u.project.exprs[i]->type.oid);
        if (strcmp(op->name, "=") != 0 || !op->can_hash || type == 0 || !type_is_hashable(type)) {
            return false;
        }
    }
    return link->nargs > 0;
}

/* Equality of a type with itself. */
static const OperRow *equality_of(Oid type)
{
    type = opclass_type(type);
    const OpclassRow *c = opclass_default(type, METHOD_BTREE);
    return c != NULL ? oper_by_oid(amop_operator(c->family, type, type, 3)) : NULL;
}

/* Rows and operands (`args`) are brought to common types: root's columns change. */
static Status make_hashed(Planner *p, uint32_t n, const Expr **args, const uint32_t *operands, PhysicalSubplan *io)
{
    Physical *root = io->root;
    const Expr **columns = (const Expr **)(uintptr_t)root->u.project.exprs;
    ValueType *types = (ValueType *)(uintptr_t)root->types;
    const Expr **probe = ARENA_ARRAY(p->b.arena, const Expr *, n);
    if (probe == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n; i++) {
        bool ok;
        TRY(place_one_type(p, &args[i], &columns[i], &ok));
        ASSERT(ok); /* subplan_may_hash */
        types[i] = columns[i]->type;
        p->params.v[operands[i]] = args[i]->type;
        TRY(expr_param(&p->b, EXPR_PARAM_EXEC, operands[i], &args[i]->type, -1, &probe[i]));
    }
    io->hashed = true;
    io->probe = (PhysicalExprs){.exprs = probe, .n = n};
    return ST_OK;
}

/* Rows are equal when all fields are, differ when one does; others are ordered by the first that differs. */
static Status test_of_row(Planner *p, const char *name, const Expr *const *left, const Expr *const *right,
                          const Expr *const *pairs, uint32_t n, const Expr **out)
{
    ExprRowOp order;
    if (n > 1 && expr_row_op(name, &order)) {
        return expr_row_compare(&p->b, order, left, right, n, -1, out);
    }
    return n > 1 && strcmp(name, "<>") == 0 ? expr_or(&p->b, pairs, n, out) : expr_and(&p->b, pairs, n, out);
}

Status subplan_row_test(Planner *p, const Expr *link, const Expr *const *right, const Expr **out)
{
    const Expr **pairs = ARENA_ARRAY(p->b.arena, const Expr *, link->nargs);
    if (pairs == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < link->nargs; i++) {
        TRY(expr_operator(&p->b, link->u.sublink->opers[i], link->args[i], right[i], OID_BOOL, 0, -1, &pairs[i]));
    }
    return test_of_row(p, link->u.sublink->opers[0]->name, link->args, right, pairs, link->nargs, out);
}

/* operand op column, for all pairs: one boolean over the rows of the subquery. */
static Status make_test(Planner *p, const Expr *link, const PhysicalSubplan *s, const uint32_t *operands,
                        PhysicalExprs *out)
{
    const Physical *root = s->root;
    const uint32_t n = link->nargs;
    const Expr **pairs = ARENA_ARRAY(p->b.arena, const Expr *, 3 * (size_t)n);
    const Expr **one = ARENA_ARRAY(p->b.arena, const Expr *, 1);
    if (pairs == NULL || one == NULL) {
        return plan_nomem(p);
    }
    const Expr **left = pairs + n;
    const Expr **right = left + n;
    for (uint32_t i = 0; i < n; i++) {
        const OperRow *op = link->u.sublink->opers[i];
        TRY(expr_param(&p->b, EXPR_PARAM_EXEC, operands[i], &p->params.v[operands[i]], -1, &left[i]));
        if (s->hashed && equality_of(left[i]->type.oid) != NULL) { /* both sides may have changed */
            op = equality_of(left[i]->type.oid);
        }
        TRY(expr_column(&p->b, root->ids[i], &root->u.project.exprs[i]->type, -1, &right[i]));
        TRY(expr_operator(&p->b, op, left[i], right[i], OID_BOOL, 0, -1, &pairs[i]));
    }
    TRY(test_of_row(p, link->u.sublink->opers[0]->name, left, right, pairs, n, one));
    *out = (PhysicalExprs){.exprs = one, .n = 1};
    return ST_OK;
}

Status subplan_of(Planner *p, const Expr *e, Physical *root, const Outer *outer, const Expr **out)
{
    PhysicalSubplan s = {.root = root, .kind = (ExprSublinkKind)e->op, .n_operands = e->nargs};
    uint32_t *operands = ARENA_ARRAY(p->b.arena, uint32_t, e->nargs);
    if (operands == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < e->nargs; i++) {
        TRY(place_param(p, &e->args[i]->type, NO_COLUMN, &operands[i]));
    }
    uint32_t n = outer->params.n;
    uint32_t *params = ARENA_ARRAY(p->b.arena, uint32_t, n);
    const Expr **inputs = ARENA_ARRAY(p->b.arena, const Expr *, n + e->nargs);
    if (params == NULL || inputs == NULL) {
        return plan_nomem(p);
    }
    s.varies = n > 0 && e->u.sublink->is_volatile;
    for (uint32_t i = 0; i < n; i++) {
        params[i] = outer->params.v[i].number;
        TRY(place_outer(p, p->outer, outer->params.v[i].expr, &inputs[i]));
        s.each_row |= s.varies && inputs[i]->kind == EXPR_COLUMN;
    }
    if (e->nargs > 0) {
        memcpy(inputs + n, e->args, e->nargs * sizeof *inputs);
        if (s.kind == EXPR_SUBLINK_ANY && n == 0 && subplan_may_hash(s.root, e)) {
            TRY(make_hashed(p, e->nargs, inputs + n, operands, &s));
        }
        TRY(make_test(p, e, &s, operands, &s.test));
    }
    s.params = params;
    s.n_params = n;
    s.operands = operands;
    uint32_t number = p->subplans.n;
    TRY(PUSH(p, &p->subplans, s));
    /* An aggregate's values may come in another representation than the binder took them to have. */
    const ValueType *type = s.kind == EXPR_SUBLINK_SCALAR ? &s.root->types[0] : &e->type;
    bool repeats = n + e->nargs > 0; /* otherwise it is computed once, whoever asks */
    return expr_subplan(&p->b, repeats && e->u.sublink->is_volatile, number, inputs, n + e->nargs, type, e->location,
                        out);
}

static Status keep_in_reserve(Planner *p, const Expr *exists, const Expr *reserve)
{
    COUNT_PATH(plan_exists_in_reserve);
    const Expr **test = arena_copy(p->b.arena, (const void *)&reserve, sizeof *test);
    p->subplans.v[exists->u.number].test = (PhysicalExprs){.exprs = test, .n = 1};
    return test != NULL ? ST_OK : plan_nomem(p);
}

static Status make_subplan(Planner *p, const Expr *e, const Expr **out)
{
    const LogicalQuery *q = e->u.sublink->query;
    const double calls = p->calls;
    Outer outer = {0};
    Physical *root;
    const Expr *reserve = NULL;
    TRY(subplan_by_fields(p, e, out));
    if (*out == NULL) {
        TRY(build_query(p, q, &outer, e->op == EXPR_SUBLINK_EXISTS ? NULL : &q->output, &root));
        p->calls = calls;
        TRY(subplan_hashed_exists(p, e, &root->cost, &outer, out, &reserve));
        TRY(*out == NULL ? subplan_over_kept_input(p, e, &root->cost, out) : ST_OK);
        TRY(*out == NULL ? subplan_of(p, e, root, &outer, out) : ST_OK);
        TRY(reserve != NULL ? keep_in_reserve(p, *out, reserve) : ST_OK);
    }
    p->calls = calls;
    return ST_OK;
}

/* Without inputs a volatile subquery has one value, even if it is placed twice, as the ON of MERGE is. */
Status place_subplan(Planner *p, const Expr *e, const Expr **out)
{
    for (uint32_t i = 0; i < p->placed.n; i++) {
        if (p->placed.v[i].query == e->u.sublink->query) {
            *out = p->placed.v[i].subplan;
            return ST_OK;
        }
    }
    TRY(make_subplan(p, e, out));
    const PlacedQuery placed = {e->u.sublink->query, *out};
    return e->u.sublink->is_volatile && (*out)->nargs == 0 ? PUSH(p, &p->placed, placed) : ST_OK;
}
