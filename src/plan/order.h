/*
 * plan/order.h: requests for a sort order (PostgreSQL's pathkeys) and for the first rows only, which travel down to the
 * indexes. Older comments call a request a *wish*. Private.
 *
 * Key idea: LIMIT and ORDER BY pass a PlanOrder to build_rel. An operator that preserves the order of its input passes
 * it on, rewritten over that input. Each node that is built states the order of its rows (Physical.order). The operator
 * that asked compares that with its request, and adds a sort for the rest. So a request may always be ignored.
 */
#ifndef RDB_PLAN_ORDER_H
#define RDB_PLAN_ORDER_H

#include "plan/plan_int.h"

/* How scans and joins choose between a plan that stops early under a LIMIT and one that finds all rows. */
typedef enum EarlyStopPolicy { EARLY_STOP_BY_COST, EARLY_STOP_ALWAYS, EARLY_STOP_NEVER } EarlyStopPolicy;

/* What a LIMIT tells the planning of its input, and what it learns from it (switch/build_switch.h). */
typedef struct EarlyStop {
    EarlyStopPolicy policy;
    bool was_chosen;     /* a scan or a join was chosen because it can stop early */
    bool was_rejected;   /* such a scan or join was possible, but was estimated to cost more */
    bool is_by_distance; /* a scan by distance was chosen */
    bool has_risky_sort; /* a table is sorted before look-ups that are cheap only if its first rows find partners */
    /* With row locks or volatile calls below the LIMIT: the sort that is planned twice, and the LIMIT. NULL otherwise. */
    const Rel *sort, *limit;
} EarlyStop;

/* Returns whether the request, which may be NULL, must be served by a plan that stops early wherever there is one. */
static inline bool order_must_stop_early(const PlanOrder *o)
{
    return o != NULL && o->limit >= 0 && o->stop != NULL && o->stop->policy == EARLY_STOP_ALWAYS;
}

/* Tells the LIMIT behind the request `o`, if there is one, that a plan which stops early was possible, and whether it was chosen. */
void order_note_early_stop(const Planner *p, const PlanOrder *o, bool was_chosen);

/*
 * Returns whether the request, which may be NULL, is for the first rows only. Other requests go only to tables and
 * windows.
 */
static inline bool order_is_limited(const PlanOrder *o)
{
    return o != NULL && o->limit >= 0;
}

/* Returns whether a node of this kind always preserves the order of its child's rows. */
static inline bool order_is_kept_by(PhysicalKind kind)
{
    return kind == PHYSICAL_FILTER || kind == PHYSICAL_PROJECT || kind == PHYSICAL_LIMIT || kind == PHYSICAL_DISTINCT ||
           kind == PHYSICAL_WINDOW || kind == PHYSICAL_SWITCH;
}

/*
 * Returns the request `o` reduced to its first `n` keys. If keys are lost and `o` is not `partial`, the result has no
 * keys. If it loses all keys it loses its limit too, since all rows must then be sorted.
 */
PlanOrder order_prefix(const PlanOrder *o, uint32_t n);
/* Records in node->order that the node's rows are sorted by the first `n` keys of `o`. `o` may be NULL if `n` is 0. */
void order_promise(Physical *node, const PlanOrder *o, uint32_t n);
/* Returns by how many leading keys of `o` the node's rows are sorted. That is all or none, unless `o` is `partial`. */
uint32_t order_served_keys(const PlanOrder *o, const Physical *node);
/* Returns whether the node's rows are sorted by all keys of `o`. */
static inline bool order_is_served(const PlanOrder *o, const Physical *node)
{
    return order_served_keys(o, node) == o->n;
}
/* Returns how many leading keys the two orders have in common. */
uint32_t order_common_keys(const PhysicalOrder *a, const PhysicalOrder *b);
/* Returns whether `wanted` is a prefix of `given`, so that rows in the order `given` are also in the order `wanted`. */
bool order_is_prefix(const PlanOrder *wanted, const PlanOrder *given);
/*
 * Rewrites the request `o` for the input of `l`, whose first `n` columns are defined by the expressions `v`. *out has
 * as many leading keys as can be expressed over that input, subject to order_prefix.
 */
STATUS order_through(Planner *p, const Logical *l, const Expr *const *v, uint32_t n, const PlanOrder *o,
                     PlanOrder *out);
/*
 * Puts a sort above *io unless its rows already have the order `o`. The sort is incremental if they are sorted by some
 * leading keys.
 */
STATUS order_complete(Planner *p, const PlanOrder *o, Physical **io);
/*
 * Sets node->order.checked to the positions of the leading sort keys among the node's columns, so that the executor can
 * verify the order. The node must be laid out.
 */
STATUS order_find_checked(Planner *p, Physical *node);
/* Makes top-N sorts of the sorts each of whose rows gives at least one row of `n`, in order. `top` holds the count and the offset. */
STATUS order_bound_sorts(Planner *p, Physical *n, const PhysicalExprs *top);

/* ---- trial.c ---- */

/*
 * Copies the planner for a *trial*, which builds a subtree only to learn its cost. The copy allocates from `scratch`.
 * Nothing that it builds or records about columns affects `p`.
 */
STATUS trial_planner(const Planner *p, Arena *scratch, Planner *out_copy);

/* Returns whether another trial may start, perhaps as a part of one other. Their number is bounded. */
static inline bool trial_may_nest(const Planner *p)
{
    enum { TRIALS_MAX = 200 };
    return !p->in_inner_trial && p->n_trials < TRIALS_MAX;
}
/*
 * Returns whether another trial may start. A subtree that wins a trial is built again. So that nested views do not
 * multiply the work, trials do not nest as a rule.
 */
static inline bool trial_is_allowed(const Planner *p)
{
    return !p->in_trial && trial_may_nest(p);
}
/* Returns whether `r` can be run any number of times, in part or whole, with the same rows and without side effects. */
bool trial_is_repeatable(const Rel *r);
/* Returns the same for the operator at the top of `r`, whatever its inputs are. */
bool trial_node_is_repeatable(const Rel *r);
/*
 * Builds `r` in a trial and discards the result. Sets *out to its cost, and *out_served to the number of keys of
 * `order` (which may be NULL) by which its rows would be sorted. Outer columns count as parameters. `r` must be
 * repeatable, and trial_may_nest must hold.
 */
STATUS trial_price(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, PhysicalCost *out,
                   uint32_t *out_served);

/* ---- build_groups.c ---- */

/*
 * Builds the input of the AGGREGATE `node`, and sets the node's `sorted` and its order. `order`, which may be NULL, is
 * the order requested of the groups. Where indexes allow it, the input of min and max is only the first row in each
 * one's order.
 */
STATUS build_groups_input(Planner *p, const Rel *r, Exprs conds, const PlanOrder *order, Physical *node);

#endif
