/*
 * plan/subplan/subplan.c: subqueries that stay what they are: plans of their own, run for EXPR_SUBPLAN nodes.
 */
#include "plan/subplan/subplan.h"

#include "base/testing/code_paths.h"
#include "plan/subplan/reserve.h"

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

/* The inputs of an EXPR_SUBPLAN, and the exec parameters of those that are operands. */
typedef struct Inputs {
    Planner *p;
    Exprs values;
    PLAN_VEC(uint32_t) operands;
} Inputs;

static Status add_operand(Inputs *io, const Expr *value, const Expr **out_param)
{
    uint32_t number;
    TRY(place_param(io->p, &value->type, NO_COLUMN, &number));
    TRY(PUSH(io->p, &io->values, value));
    TRY(PUSH(io->p, &io->operands, number));
    return expr_param(&io->p->b, EXPR_PARAM_EXEC, number, &value->type, -1, out_param);
}

static Status pass_leaf(void *inputs, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    (void)b;
    *out = e;
    return e->kind == EXPR_COLUMN || (e->kind == EXPR_PARAM && e->op == EXPR_PARAM_EXEC) ? add_operand(inputs, e, out) : ST_OK;
}

/* An operand that may fail is computed by the test, from its columns: so only if there is a row, and earlier fields leave the answer open. */
static Status pass_operand(Inputs *io, const Expr *operand, const Expr **out)
{
    const unsigned never = EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK | EXPR_HAS_CASE_VALUE | EXPR_HAS_DOMAIN_VALUE | EXPR_HAS_SET;
    return !(operand->facts & never) && build_may_fail(operand) ? expr_rewrite(&io->p->b, operand, pass_leaf, io, out)
                                                               : add_operand(io, operand, out);
}

/* Rows and operands are brought to common types: root's columns change. */
static Status pass_hashed_operand(Inputs *io, Physical *root, uint32_t i, const Expr *operand, const Expr **out)
{
    const Expr **column = (const Expr **)(uintptr_t)&root->u.project.exprs[i];
    bool ok;
    TRY(place_one_type(io->p, &operand, column, &ok));
    ASSERT(ok); /* subplan_may_hash */
    ((ValueType *)(uintptr_t)root->types)[i] = (*column)->type;
    return add_operand(io, operand, out);
}

/* operand op column, for all pairs: one boolean over the rows of the subquery. */
static Status make_test(Planner *p, const Expr *link, Inputs *inputs, PhysicalSubplan *s)
{
    Physical *root = s->root;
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
        TRY(s->hashed ? pass_hashed_operand(inputs, root, i, link->args[i], &left[i])
                      : pass_operand(inputs, link->args[i], &left[i]));
        if (s->hashed && equality_of(left[i]->type.oid) != NULL) { /* both sides may have changed */
            op = equality_of(left[i]->type.oid);
        }
        TRY(expr_column(&p->b, root->ids[i], &root->u.project.exprs[i]->type, -1, &right[i]));
        TRY(expr_operator(&p->b, op, left[i], right[i], OID_BOOL, 0, -1, &pairs[i]));
    }
    TRY(test_of_row(p, link->u.sublink->opers[0]->name, left, right, pairs, n, one));
    s->test = (PhysicalExprs){.exprs = one, .n = 1};
    s->probe = (PhysicalExprs){.exprs = left, .n = s->hashed ? n : 0};
    return ST_OK;
}

Status subplan_of(Planner *p, const Expr *e, Physical *root, const Outer *outer, const Expr **out)
{
    PhysicalSubplan s = {.root = root, .kind = (ExprSublinkKind)e->op};
    Inputs inputs = {.p = p};
    uint32_t n = outer->params.n;
    uint32_t *params = ARENA_ARRAY(p->b.arena, uint32_t, n);
    if (params == NULL) {
        return plan_nomem(p);
    }
    s.varies = n > 0 && e->u.sublink->is_volatile;
    s.may_memoize = n > 0 && p->settings->enable_memoize;
    for (uint32_t i = 0; i < n; i++) {
        const Expr *input;
        params[i] = outer->params.v[i].number;
        TRY(place_outer(p, p->outer, outer->params.v[i].expr, &input));
        TRY(PUSH(p, &inputs.values, input));
        s.each_row |= s.varies && input->kind == EXPR_COLUMN;
    }
    s.hashed = s.kind == EXPR_SUBLINK_ANY && n == 0 && subplan_may_hash(s.root, e);
    TRY(e->nargs > 0 ? make_test(p, e, &inputs, &s) : ST_OK);
    s.params = params;
    s.n_params = n;
    s.operands = inputs.operands.v;
    s.n_operands = inputs.operands.n;
    uint32_t number = p->subplans.n;
    TRY(PUSH(p, &p->subplans, s));
    /* An aggregate's values may come in another representation than the binder took them to have. */
    const ValueType *type = s.kind == EXPR_SUBLINK_SCALAR ? &s.root->types[0] : &e->type;
    return expr_subplan(&p->b, e->u.sublink->is_volatile, number, inputs.values.v, inputs.values.n, type, e->location,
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

static uint32_t outer_serial(const Planner *p)
{
    return p->outer != NULL ? p->outer->serial : 0;
}

/* A volatile subquery without inputs must be found, so that it has one value. For others it only saves work. */
static const Expr *placed_before(const Planner *p, const Expr *link)
{
    enum { SEARCHED_MAX = 64 };
    const uint32_t n = p->placed.n, first = link->u.sublink->is_volatile || n < SEARCHED_MAX ? 0 : n - SEARCHED_MAX;
    for (uint32_t i = n; i-- > first;) {
        const PlacedQuery *q = &p->placed.v[i];
        if (q->sublink->u.sublink->query == link->u.sublink->query && q->sublink->op == link->op &&
            (q->subplan->nargs == 0 || q->outer == outer_serial(p))) {
            return q->subplan;
        }
    }
    return NULL;
}

/* One sublink is placed many times: as a view's column, on both sides of a union, in the ON of MERGE. All those name one subplan. */
Status place_subplan(Planner *p, const Expr *e, const Expr **out)
{
    *out = e->nargs == 0 ? placed_before(p, e) : NULL;
    if (*out != NULL) {
        return ST_OK;
    }
    TRY(make_subplan(p, e, out));
    const PlacedQuery placed = {e, *out, outer_serial(p)};
    const bool is_for_its_place = e->op == EXPR_SUBLINK_EXISTS && (*out)->nargs > 0; /* its form depends on p->calls */
    return e->nargs == 0 && !is_for_its_place ? PUSH(p, &p->placed, placed) : ST_OK;
}

bool subplan_is_reserve(const Planner *p, uint32_t number)
{
    for (uint32_t i = number + 1; p->subplans.v[number].null_is_false && i < p->subplans.n; i++) {
        const Expr *reserve = subplan_reserve(&p->subplans.v[i]);
        if (reserve != NULL && reserve->u.number == number) {
            return true;
        }
    }
    return false;
}
