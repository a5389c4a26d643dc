/*
 * plan/order.h: requests ("wishes") for a sort order and for the first rows only, on their way down to the indexes.
 * Private.
 *
 * Key idea: LIMIT and ORDER BY hand a PlanOrder to the next build_rel. An operator that keeps the order of its input hands it on, in the
 * terms of that input, and reports back how much of it was served. The operator that asked adds a sort for the rest. So
 * a wish may always be ignored.
 */
#ifndef RDB_PLAN_ORDER_H
#define RDB_PLAN_ORDER_H

#include "plan/plan_int.h"

/* Are only the first rows wanted? Otherwise a wish goes to tables and windows only. */
static inline bool order_is_limited(const PlanOrder *o)
{
    return o != NULL && o->limit >= 0;
}

/* In the order of how many keys do the rows come? */
static inline uint32_t order_served_keys(const PlanOrder *o)
{
    return o->served ? o->n : o->partial ? o->n_served : 0;
}

/* The same wish for the first `n` keys, with nothing served yet. */
PlanOrder order_prefix(const PlanOrder *o, uint32_t n);
/* Tells `o` that the rows come in the order of `n` of its keys. */
void order_report(PlanOrder *o, uint32_t n);
/* Are rows in the order `given` also in the order `wanted`? */
STATUS order_is_prefix(const Planner *p, const PlanOrder *wanted, const PlanOrder *given, bool *out);
/* The wish for the input of `l`, whose first n columns are defined by v, as far as its keys can be said in those terms. */
STATUS order_through(Planner *p, const Logical *l, const Expr *const *v, uint32_t n, const PlanOrder *o,
                     PlanOrder *out);
/* Sorts the rows of *io as far as `o` was not served. */
STATUS order_complete(Planner *p, const PlanOrder *o, Physical **io);
/* Tells the sorts that feed `n` row for row that `top` (count and offset) rows are enough. */
STATUS order_bound_sorts(Planner *p, Physical *n, const PhysicalExprs *top);

/* ---- trial.c ---- */

/* A subtree that wins a trial is built again. So that nested views do not multiply the work, trials do not nest and their number is bounded. */
static inline bool trial_is_allowed(const Planner *p)
{
    enum { TRIALS_MAX = 200 };
    return !p->in_trial && p->n_trials < TRIALS_MAX;
}
/* Can it be run any number of times, in part or whole, with the same rows and no effects? */
bool trial_is_repeatable(const Rel *r);
/*
 * What build_rel would make of a repeatable `r` costs, and how it would serve `order` (NULL: none). Columns from outside count as parameters.
 * Nothing is kept. Only if trial_is_allowed.
 */
STATUS trial_price(Planner *p, const Rel *r, const Exprs *conds, PlanOrder *order, PhysicalCost *out);

/* ---- build_groups.c ---- */

/* The input of an aggregate. *out_sorted: rows with equal keys come one after the other. `order` (or NULL) is the wish for the groups. */
STATUS build_groups_input(Planner *p, const Rel *r, Exprs conds, PlanOrder *order, Physical **out, bool *out_sorted);

#endif
