/*
 * plan/subplan/subplan_cost.c: what the correlated subplans among a scan's conditions cost (see subplan.h).
 *
 * They are tested last, so they run for the rows that pass the other conditions. A run counts as little more than a few
 * look-ups, since scans that are repeated index themselves (exec/repeat).
 */
#include <math.h>

#include "plan/subplan/reserve.h"
#include "plan/subplan/subplan.h"

enum { LOOKUPS_MAX = 4 };

typedef struct Runs {
    const Planner *p;
    double rows; /* for which they are evaluated */
    double cost;
    uint32_t n_subplans;
} Runs;

static double cost_of_runs(const Planner *p, const Expr *call, double rows)
{
    const PhysicalSubplan *s = &p->subplans.v[call->u.number];
    const double runs = s->may_memoize && !s->varies ? cost_groups(p, call->args, call->nargs, rows) : rows;
    const double cost = runs * fmin(s->root->cost.total, LOOKUPS_MAX * COST_LOOKUP) + (rows - runs) * COST_MEMO_PROBE;
    if (subplan_reserve(s) == NULL) {
        return cost;
    }
    const PhysicalCost *whole = &p->subplans.v[subplan_reserve(s)->u.number].root->cost;
    return fmin(cost, 2 * (whole->total + whole->rows * COST_HASH_ROW) + rows * COST_HASH_ROW);
}

static ExprVisit add_runs(void *arg, const Expr *e)
{
    Runs *r = arg;
    if (e->kind == EXPR_SUBPLAN && (e->facts & EXPR_HAS_COLUMN) && r->p->subplans.v[e->u.number].n_params > 0) {
        r->n_subplans++;
        r->cost += r->rows > 0 ? cost_of_runs(r->p, e, r->rows) : 0;
    }
    return e->facts & EXPR_HAS_SUBLINK ? EXPR_DESCEND : EXPR_SKIP;
}

Status subplan_cost_in_scan(Planner *p, const Exprs *conds, double table_rows, double *out_cost)
{
    Exprs with_subplans = {0}, others = {0};
    unsigned facts = 0;
    *out_cost = 0;
    for (uint32_t i = 0; i < conds->n; i++) {
        facts |= conds->v[i]->facts;
    }
    for (uint32_t i = 0; (facts & EXPR_HAS_SUBLINK) && i < conds->n; i++) {
        Runs count = {.p = p};
        TRY(expr_walk(conds->v[i], add_runs, &count, p->cx->err));
        TRY(PUSH(p, count.n_subplans > 0 ? &with_subplans : &others, conds->v[i]));
    }
    if (with_subplans.n == 0) {
        return ST_OK;
    }
    const double part = others.n > 0 ? cost_scaled(p, cost_conditions(p, &others, table_rows)) : 1;
    Runs runs = {.p = p, .rows = fmax(1, table_rows * part)};
    for (uint32_t i = 0; i < with_subplans.n; i++) {
        TRY(expr_walk(with_subplans.v[i], add_runs, &runs, p->cx->err));
    }
    *out_cost = runs.cost;
    return ST_OK;
}
