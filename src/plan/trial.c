/*
 * plan/trial.c: what a subtree would cost with other conditions or in an order.
 *
 * Key idea: the subtree is built by a copy of the planner that has memory and columns of its own, and is thrown away. So the price is
 * that of the real plan, whatever operators it has.
 */
#include "os/thread.h"
#include "plan/order.h"

enum { SCRATCH_BYTES = 8192 };

static bool any_volatile(const Expr *const *v, uint32_t n)
{
    unsigned facts = 0;
    for (uint32_t i = 0; i < n; i++) {
        facts |= v[i]->facts;
    }
    return (facts & EXPR_HAS_VOLATILE) != 0;
}

bool trial_node_is_repeatable(const Rel *r)
{
    switch (r->kind) {
    case LOGICAL_SCAN: return r->l->u.scan.cursor == NULL;
    case LOGICAL_FILTER:
    case LOGICAL_JOIN: return !any_volatile(r->conds.v, r->conds.n);
    case LOGICAL_PROJECT: return !any_volatile(r->l->u.project.v, r->l->u.project.n);
    case LOGICAL_AGGREGATE:
        return !any_volatile(r->l->u.aggregate.keys.v, r->l->u.aggregate.keys.n) &&
               !any_volatile(r->l->u.aggregate.aggregates.v, r->l->u.aggregate.aggregates.n);
    case LOGICAL_WINDOW: return !any_volatile(r->l->u.window.calls.v, r->l->u.window.calls.n);
    case LOGICAL_LIMIT: return r->l->u.limit.barrier;
    case LOGICAL_DISTINCT: /* their keys are columns of a project */
    case LOGICAL_SORT:
    case LOGICAL_SOURCE:
    case LOGICAL_SET_OPERATION: return true;
    default: return false;
    }
}

bool trial_is_repeatable(const Rel *r)
{
    return r == NULL || (os_stack_ok(OS_STACK_RESERVE) && trial_node_is_repeatable(r) && trial_is_repeatable(r->left) &&
                         trial_is_repeatable(r->right));
}

/* The copy appends to the planner's other arrays behind their ends, or to copies of them. */
Status trial_planner(const Planner *p, Arena *scratch, Planner *out_copy)
{
    *out_copy = *p;
    out_copy->b.arena = scratch;
    out_copy->outer = NULL; /* whatever comes from outside is a parameter */
    out_copy->columns = arena_copy(scratch, p->columns, p->n_columns * sizeof *p->columns);
    out_copy->columns_cap = p->n_columns;
    out_copy->cte_names.v = arena_copy(scratch, p->cte_names.v, p->cte_names.n * sizeof *p->cte_names.v);
    out_copy->cte_names.cap = p->cte_names.n;
    return out_copy->columns != NULL && out_copy->cte_names.v != NULL ? ST_OK : plan_nomem(p);
}

static Status build_copy(Planner *p, Arena *scratch, const Rel *r, const Exprs *conds, const PlanOrder *order,
                         Physical **out)
{
    PhysicalPlan plan = {.statement = p->plan->statement};
    Planner copy;
    Exprs own = {0};
    Outer outer;
    TRY(trial_planner(p, scratch, &copy));
    copy.plan = &plan;
    copy.in_inner_trial = p->in_trial;
    copy.in_trial = true;
    TRY(plan_append(&copy, &own, conds));
    place_begin(&copy, &outer, r->first, r->end, true);
    TRY(build_rel(&copy, r, own, order, out));
    p->n_trials = copy.n_trials;
    return ST_OK;
}

Status trial_price(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, PhysicalCost *out,
                   uint32_t *out_served)
{
    ASSERT(trial_may_nest(p));
    p->n_trials++;
    Arena scratch;
    Physical *n = NULL;
    arena_init(&scratch, p->cx->budget, SCRATCH_BYTES);
    const Status st = build_copy(p, &scratch, r, conds, order, &n);
    if (st == ST_OK) {
        *out = n->cost;
        *out_served = order != NULL ? order_served_keys(order, n) : 0;
    }
    arena_done(&scratch);
    return st;
}
