/*
 * plan/order.h: requests ("wishes") for a sort order and for the first rows only, on their way down to the indexes.
 * Private.
 *
 * Key idea: LIMIT and ORDER BY hand a PlanOrder to build_rel. An operator that keeps the order of its input hands it on, in the terms
 * of that input. Each node that is built states the order of its rows (Physical.order). The operator that asked compares that with its
 * wish, and adds a sort for the rest. So a wish may always be ignored.
 */
#ifndef RDB_PLAN_ORDER_H
#define RDB_PLAN_ORDER_H

#include "plan/plan_int.h"

/* Are only the first rows wanted? Otherwise a wish goes to tables and windows only. */
static inline bool order_is_limited(const PlanOrder *o)
{
    return o != NULL && o->limit >= 0;
}

/* Does a node of this kind always give its rows in the order of its child? */
static inline bool order_is_kept_by(PhysicalKind kind)
{
    return kind == PHYSICAL_FILTER || kind == PHYSICAL_PROJECT || kind == PHYSICAL_LIMIT || kind == PHYSICAL_DISTINCT ||
           kind == PHYSICAL_WINDOW;
}

/* The same wish for the first `n` keys. */
PlanOrder order_prefix(const PlanOrder *o, uint32_t n);
/* States that the node's rows come in the order of the first `n` keys of `o`, which may be NULL if n is 0. */
void order_promise(Physical *node, const PlanOrder *o, uint32_t n);
/* In the order of how many keys of `o` do the node's rows come? All or none, unless the wish is `partial`. */
uint32_t order_served_keys(const PlanOrder *o, const Physical *node);
static inline bool order_is_served(const PlanOrder *o, const Physical *node)
{
    return order_served_keys(o, node) == o->n;
}
/* Are rows in the order `given` also in the order `wanted`? */
bool order_is_prefix(const PlanOrder *wanted, const PlanOrder *given);
/* The wish for the input of `l`, whose first n columns are defined by v, as far as its keys can be said in those terms. */
STATUS order_through(Planner *p, const Logical *l, const Expr *const *v, uint32_t n, const PlanOrder *o,
                     PlanOrder *out);
/* Sorts the rows of *io as far as `o` was not served. */
STATUS order_complete(Planner *p, const PlanOrder *o, Physical **io);
/* Sets order.checked of a node that is laid out. */
STATUS order_find_checked(Planner *p, Physical *node);
/* Tells the sorts that feed `n` row for row that `top` (count and offset) rows are enough. */
STATUS order_bound_sorts(Planner *p, Physical *n, const PhysicalExprs *top);

/* ---- trial.c ---- */

/* Makes *out_copy a planner whose work is thrown away with `scratch`. Nothing that it makes or notes of columns reaches `p`. */
STATUS trial_planner(const Planner *p, Arena *scratch, Planner *out_copy);

/* A subtree that wins a trial is built again. So that nested views do not multiply the work, trials do not nest and their number is bounded. */
static inline bool trial_is_allowed(const Planner *p)
{
    enum { TRIALS_MAX = 200 };
    return !p->in_trial && p->n_trials < TRIALS_MAX;
}
/* Can it be run any number of times, in part or whole, with the same rows and no effects? */
bool trial_is_repeatable(const Rel *r);
/*
 * What build_rel would make of a repeatable `r` costs, and how many keys of `order` (NULL: none) it would serve. Columns from outside count as parameters.
 * Nothing is kept. Only if trial_is_allowed.
 */
STATUS trial_price(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, PhysicalCost *out,
                   uint32_t *out_served);

/* ---- build_groups.c ---- */

/* Builds the input of the AGGREGATE `node`, and sets its `sorted` and its order. `order` (or NULL) is the wish for the groups. */
STATUS build_groups_input(Planner *p, const Rel *r, Exprs conds, const PlanOrder *order, Physical *node);

#endif
