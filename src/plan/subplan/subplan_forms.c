/*
 * plan/subplan/subplan_forms.c: other forms of a subquery (see subplan.h). Each plans the subquery once more, so it must have no effects.
 */
#include "base/testing/code_paths.h"
#include "plan/subplan/decorrelate.h"
#include "plan/subplan/subplan.h"

#include <math.h>

/* Subqueries within subqueries double the work at each level. Beyond so many subplans they stay as they are written. */
enum { SUBPLANS_MAX = 200 };

bool subplan_may_plan_again(const Planner *p, const Expr *link)
{
    return !link->u.sublink->is_volatile && p->subplans.n < SUBPLANS_MAX;
}

static const LogicalQuery *query_of(const Expr *link)
{
    return link->u.sublink->query;
}

/* ---- rows ---- */

Status subplan_by_fields(Planner *p, const Expr *link, const Expr **out)
{
    const LogicalQuery *q = query_of(link);
    Exprs fields = {0};
    *out = NULL;
    if (link->op != EXPR_SUBLINK_ROW || q->n_outer > 0 || link->nargs > FN_ARGS_MAX ||
        !subplan_may_plan_again(p, link)) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < link->nargs; i++) {
        const LogicalColumns one = {&q->output.v[i], 1};
        const Expr *field;
        Outer outer;
        Physical *root;
        TRY(expr_sublink(&p->b, EXPR_SUBLINK_SCALAR, link->u.sublink, NULL, 0, &one.v->type, link->location, &field));
        TRY(build_query(p, q, &outer, &one, &root));
        TRY(subplan_of(p, field, root, &outer, &field));
        TRY(PUSH(p, &fields, field));
    }
    return subplan_row_test(p, link, fields.v, out);
}

/* ---- lists ---- */

static Status as_list(Planner *p, const Expr *e, const Expr **out)
{
    *out = e;
    if (e->kind != EXPR_SUBLINK || e->op != EXPR_SUBLINK_ANY || e->nargs != 1 || query_of(e)->n_outer > 0 ||
        !subplan_may_plan_again(p, e)) {
        return ST_OK;
    }
    const OperRow *op = e->u.sublink->opers[0];
    const ValueType *element = &query_of(e)->output.v[0].type;
    if (strcmp(op->name, "=") != 0 || element->oid != op->right || element->domain != 0 || type_array(op->right) == 0) {
        return ST_OK;
    }
    const ValueType array = value_type_of(type_array(op->right));
    TRY(expr_sublink(&p->b, EXPR_SUBLINK_ARRAY, e->u.sublink, NULL, 0, &array, e->location, out));
    return expr_any_all(&p->b, op, false, e->args[0], *out, e->location, out);
}

/* Applies as_list to the operands below AND and OR. It goes no deeper, since elsewhere false and NULL differ. */
static Status with_lists(Planner *p, const Expr *e, const Expr **out)
{
    if (e->kind != EXPR_AND && e->kind != EXPR_OR) {
        return as_list(p, e, out);
    }
    const Expr **args = ARENA_ARRAY(p->b.arena, const Expr *, e->nargs);
    if (args == NULL) {
        return plan_nomem(p);
    }
    TRY(plan_deeper(p));
    for (uint32_t i = 0; i < e->nargs; i++) {
        TRY(with_lists(p, e->args[i], &args[i]));
    }
    return expr_with_args(&p->b, e, args, out);
}

Status subplan_as_lists(Planner *p, const Expr *either, const Expr **out)
{
    const Expr *listed = either;
    *out = NULL;
    if (either->kind == EXPR_OR && (either->facts & (EXPR_HAS_SUBLINK | EXPR_HAS_VOLATILE)) == EXPR_HAS_SUBLINK) {
        TRY(with_lists(p, either, &listed));
    }
    return listed != either ? place_expr(p, listed, out) : ST_OK;
}

/* ---- EXISTS ---- */

typedef struct Whose {
    const Rel *r;
    bool own, outer; /* columns */
} Whose;

static void note_column(void *arg, const Column *c)
{
    Whose *w = arg;
    *(rel_has(w->r, c->place) ? &w->own : &w->outer) = true;
}

/* outer[i] opers[i] inner[i] */
typedef struct Pairs {
    Exprs outer, inner;
    PLAN_VEC(const OperRow *) opers;
} Pairs;

/* Appends the sides of the comparison `cond` to `io`. *out_ok says whether one is of `r` and the other from outside. */
static Status add_pair(Planner *p, const Rel *r, const Expr *cond, Pairs *io, bool *out_ok)
{
    const OperRow *op = cond->kind == EXPR_CALL && cond->nargs == 2 ? oper_by_oid(cond->u.call->oper) : NULL;
    Whose sides[2] = {{.r = r}, {.r = r}};
    *out_ok = false;
    if (op == NULL) {
        return ST_OK;
    }
    TRY(rel_columns(p, cond->args[0], note_column, &sides[0]));
    TRY(rel_columns(p, cond->args[1], note_column, &sides[1]));
    const bool turned = sides[0].own;
    if (turned) {
        op = oper_by_oid(op->commutator);
    }
    *out_ok = op != NULL && !sides[turned].own && !sides[!turned].outer;
    TRY(PUSH(p, &io->outer, cond->args[turned]));
    TRY(PUSH(p, &io->inner, cond->args[!turned]));
    return PUSH(p, &io->opers, op);
}

/* Builds a plan that gives the values of `keys` for all rows of `r`. */
static Status build_keys(Planner *p, const Rel *r, const Exprs *keys, Physical **out)
{
    LogicalColumn *columns = ARENA_ARRAY(p->b.arena, LogicalColumn, keys->n);
    if (columns == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < keys->n; i++) {
        TRY(plan_new_column(p, &columns[i].id));
        columns[i].type = keys->v[i]->type;
        plan_column(p, columns[i].id)->alias = keys->v[i];
    }
    p->aliases = true;
    TRY(build_rel(p, r, (Exprs){0}, NULL, out));
    return build_columns(p, &(LogicalColumns){columns, keys->n}, NULL, out);
}

static bool may_fall_back(const Planner *p)
{
    return !p->in_trial && !p->settings->narrow_reads;
}

/* A subquery remembers its answers, so it runs very often only for the values of a large table. */
static bool may_run_often(const Planner *p, const Outer *written)
{
    enum { OUTER_ROWS_MIN = 10000 };
    bool may = false;
    for (uint32_t i = 0; i < written->params.n && may_fall_back(p); i++) {
        may |= cost_base_rows(p, written->params.v[i].expr) >= plan_threshold(p, OUTER_ROWS_MIN);
    }
    return may;
}

/* A reserve computes them for rows that no look-up would have met, so they must not fail. */
static Status are_harmless(const Planner *p, const Exprs *exprs, bool *io)
{
    for (uint32_t i = 0; i < exprs->n && *io; i++) {
        const Expr *e;
        TRY(place_aliases(p, exprs->v[i], &e));
        *io = !(e->facts & EXPR_HAS_SUBLINK) && expr_leaks_no_column(e);
    }
    return ST_OK;
}

/* Only if it filters and joins tables: a reserve is hashed in parts, and its first rows must not cost as much as all. */
static Status may_be_reserve(const Planner *p, const Rel *r, bool *io)
{
    TRY(plan_deeper(p));
    const bool is_barrier = r->kind == LOGICAL_LIMIT && r->l->u.limit.barrier;
    *io &= r->kind == LOGICAL_SCAN ? !r->l->u.scan.past
                                   : is_barrier || r->kind == LOGICAL_FILTER || r->kind == LOGICAL_JOIN;
    TRY(are_harmless(p, &r->conds, io));
    if (*io && r->left != NULL) {
        TRY(may_be_reserve(p, r->left, io));
    }
    return *io && r->right != NULL ? may_be_reserve(p, r->right, io) : ST_OK;
}

static bool is_no_parameter(void *arg, ColumnId id)
{
    const Outer *written = *(const Outer **)arg;
    bool is_none = true;
    for (uint32_t i = 0; i < written->params.n; i++) {
        is_none &= written->params.v[i].column != id;
    }
    return is_none;
}

Status subplan_hashed_exists(Planner *p, const Expr *link, const PhysicalCost *each, const Outer *written,
                             const Expr **out, const Expr **out_reserve)
{
    enum { CALLS_MIN = 8, CALLS_IN_DOUBT = 3, RUNS_RISKED = 8 };
    const LogicalQuery *q = query_of(link);
    /* The rows of a join are the least certain estimate, and a dear subquery is worth a hash table that costs little more than one run. */
    const bool is_in_doubt = p->in_join && each->total >= plan_threshold(p, WORTH_HASHED_SUBQUERY);
    const double calls = fmax(p->calls * p->loops, is_in_doubt ? CALLS_IN_DOUBT : 0);
    Decorrelated d;
    Pairs pairs = {0};
    Rel *r;
    bool pays = calls * each->total >= plan_threshold(p, WORTH_HASHED_SUBQUERY) && (calls >= CALLS_MIN || is_in_doubt);
    *out = *out_reserve = NULL;
    if (link->op != EXPR_SUBLINK_EXISTS || q->n_outer == 0 || q->n_ctes > 0 || !subplan_may_plan_again(p, link) ||
        !(pays || may_run_often(p, written))) {
        return ST_OK;
    }
    TRY(rel_make(p, q->root, REL_ANY, &r));
    TRY(decorrelate(p, rel_without_trimmings(r), NULL, DECORRELATE_KEYS, &d));
    if (d.conds.n == 0) {
        return ST_OK;
    }
    r = d.rel;
    bool is_reserve = may_run_often(p, written) || (pays && may_fall_back(p)), ok = true;
    pays &= !d.is_deep;
    for (uint32_t i = 0; i < d.conds.n && ok; i++) {
        TRY(add_pair(p, r, d.conds.v[i], &pairs, &ok));
    }
    TRY(may_be_reserve(p, r, &is_reserve));
    TRY(are_harmless(p, &pairs.inner, &is_reserve));
    if (!ok || !(pays || is_reserve)) {
        return ST_OK;
    }
    Outer outer;
    Physical *root = NULL;
    const bool wanted_params = p->plan->wants_params;
    place_begin(p, &outer, r->first, r->end, true);
    const Status st = build_keys(p, r, &pairs.inner, &root);
    place_end(p, &outer);
    TRY(st);
    /* A run for one row ends at its first match, if it has one. */
    const double run = each->startup + (each->total - each->startup) * (each->rows > 1 ? 1 / each->rows + 0.1 : 1);
    if (!pays) {
        p->plan->wants_params = wanted_params;
    }
    pays &= root->cost.total + root->cost.rows * p->settings->cpu_tuple_cost <= calls * run / 2;
    /* The number of calls is a guess. Where the hash table costs many runs, it waits until they have been made. */
    pays &= !is_reserve || root->cost.total < RUNS_RISKED * each->total;
    if (outer.params.n > 0 || !(pays || is_reserve)) {
        return ST_OK;
    }
    const ExprSublink any = {.query = q, .opers = pairs.opers.v};
    PhysicalExprs operands;
    TRY(place_exprs(p, pairs.outer.v, pairs.outer.n, &operands));
    TRY(expr_sublink(&p->b, EXPR_SUBLINK_ANY, &any, operands.exprs, operands.n, &link->type, link->location, &link));
    bool lacks_column = false;
    for (uint32_t i = 0; i < operands.n && !pays && !lacks_column; i++) {
        TRY(expr_uses_columns(operands.exprs[i], is_no_parameter, (void *)&written, p->cx->err, &lacks_column));
    }
    if (lacks_column || !subplan_may_hash(root, link)) {
        return ST_OK;
    }
    COUNT_PATH_IF(plan_exists_hashed, pays);
    COUNT_PATH_IF(plan_decorrelated_below_join, d.is_deep);
    const Expr **hashed = pays ? out : out_reserve;
    TRY(subplan_of(p, link, root, &outer, hashed));
    p->subplans.v[(*hashed)->u.number].null_is_false = true;
    return ST_OK;
}
