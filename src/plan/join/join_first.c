/*
 * plan/join/join_first.c: joins of which only the first rows are wanted, perhaps in an order.
 *
 * Key idea: nested loops give their rows in the order of their left side, and the first ones early. So each leaf that can give the order leads
 * once, and the others follow it by loops. The best of these orders replaces the one that is cheapest for all rows, if the part of it
 * that will be run costs less than that one with its sort.
 */
#include <math.h>

#include "base/code_paths.h"
#include "plan/join/join.h"
#include "plan/order.h"

enum {
    WORTH_COST = 30, /* a join that costs less for all of its rows is left as it is */
    LEADERS_MAX = 6, /* tried when no order tells which leaf must lead */
    CAUTION = 2,     /* rows that pass are rarely spread evenly, so more are read than the estimates say */
};

typedef struct Lead {
    uint32_t leaf;
    PlanOrder order; /* for the leaf */
    const JoinTree *tree;
    double price;
    double first_part; /* of the rows, that will be read */
} Lead;

/* How many of the leading keys are of this leaf alone? */
static Status keys_of_leaf(const Group *g, const PlanOrder *o, uint32_t leaf, uint32_t *out)
{
    for (*out = 0; *out < o->n && !(o->keys[*out]->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)); ++*out) {
        uint64_t leaves;
        TRY(join_leaves_of(g, o->keys[*out], &leaves));
        if (leaves != join_bit(leaf)) {
            break;
        }
    }
    return ST_OK;
}

/* `all` is the cheapest way to all rows. out->tree is NULL if the leaf cannot lead. */
static Status try_lead(Group *g, const PlanOrder *o, const JoinTree *all, uint32_t leaf, Lead *out)
{
    const Leaf *l = &g->v[leaf];
    PhysicalCost cost = l->plan->cost;
    uint32_t n_keys, n_served = 0;
    *out = (Lead){.leaf = leaf};
    TRY(keys_of_leaf(g, o, leaf, &n_keys));
    out->order = order_prefix(o, n_keys);
    if (l->needs != 0 || l->kind != LOGICAL_INNER || l->outer.params.n > 0 || !order_is_limited(&out->order)) {
        return ST_OK;
    }
    g->first_part = fmin(1, CAUTION * o->limit / all->cost.rows);
    out->first_part = g->first_part;
    out->order.limit = fmax(1, g->first_part * cost.rows);
    if (o->n > 0) {
        if (!trial_is_allowed(g->p) || !trial_is_repeatable(l->rel)) {
            return ST_OK;
        }
        TRY(trial_price(g->p, l->rel, &l->conds, &out->order, &cost, &n_served));
        if (n_served == 0) {
            return ST_OK;
        }
    }
    TRY(join_order_from(g, leaf, &cost, &out->tree));
    PlanOrder cautious = *o;
    cautious.limit *= CAUTION;
    cost = out->tree->cost;
    cost.rows = all->cost.rows;
    out->price = cost_in_order(g->p, &cautious, n_served, &cost);
    return ST_OK;
}

Status join_for_first_rows(Group *g, const PlanOrder *o, const JoinTree **io)
{
    const JoinTree *all = *io;
    if (!order_is_limited(o) || g->p->in_trial || !g->p->settings->enable_nestloop ||
        all->cost.total < plan_threshold(g->p, WORTH_COST)) {
        return ST_OK;
    }
    Lead best = {.price = cost_in_order(g->p, o, 0, &all->cost), .first_part = 1};
    g->keeps_order = o->n > 0;
    for (uint32_t i = 0; i < g->n && (o->n > 0 || i < LEADERS_MAX); i++) {
        Lead lead;
        TRY(try_lead(g, o, all, i, &lead));
        best = lead.tree != NULL && lead.price < best.price ? lead : best;
    }
    g->first_part = best.first_part;
    g->keeps_order &= best.tree != NULL;
    if (best.tree == NULL) {
        return ST_OK;
    }
    COUNT_PATH(plan_join_for_first_rows);
    *io = best.tree;
    Leaf *first = &g->v[best.leaf];
    return g->keeps_order ? build_rel(g->p, first->rel, first->conds, &best.order, &first->plan) : ST_OK;
}
