/*
 * plan/join/join_first.c: joins of which only the first rows are wanted, perhaps in an order.
 *
 * Key idea: nested loops give their rows in the order of their left side, and the first ones early. So each leaf that can give the order leads
 * once, and the others follow it by loops. The best of these orders replaces the one that is cheapest for all rows, if the part of it
 * that will be run costs less than that one with its sort.
 *
 * An order by distance may take its value from another leaf, the *giver*. If that has one row at most, it stands before the leading leaf.
 */
#include <math.h>

#include "base/testing/code_paths.h"
#include "plan/join/join.h"
#include "plan/nearest.h"
#include "plan/order.h"

enum {
    LEADERS_MAX = 6, /* tried when no order tells which leaf must lead */
    CAUTION = 2,     /* rows that pass are rarely spread evenly, so more are read than the estimates say */
};

typedef struct Lead {
    uint32_t leaf;
    uint64_t giver;  /* as a set; 0: none */
    Exprs conds;     /* the leaf's own, and those that tie it to the giver */
    PlanOrder order; /* for the leaf */
    const JoinTree *tree;
    double price;
    double first_part; /* of the rows, that will be read */
} Lead;

static bool finds_one_row(const Physical *n)
{
    bool is_one = join_is_single_row(n) && n->u.scan.relation->indexes[n->u.scan.index].immediate;
    for (uint32_t k = 0; k < n->u.scan.n_equal; k++) {
        is_one &= n->u.scan.equal[k] >= 0; /* not IS NULL */
    }
    return is_one;
}

bool join_has_one_row_at_most(const Planner *p, const Physical *n)
{
    for (double count = 0; n != NULL; n = n->kind == PHYSICAL_CTE_SCAN ? p->ctes.v[n->u.cte.number].root : n->left) {
        switch (n->kind) {
        case PHYSICAL_RESULT: return n->u.result.n_rows <= 1;
        case PHYSICAL_INDEX_SCAN: return finds_one_row(n);
        case PHYSICAL_FUNCTION_SCAN: return n->u.functions.n == 1 && n->u.functions.v[0].call->kind != EXPR_SET;
        case PHYSICAL_AGGREGATE: return n->u.aggregate.n_keys == 0 && n->u.aggregate.grouping_sets == NULL;
        case PHYSICAL_LIMIT:
            return n->u.limit.count.n > 0 && n->u.limit.ties.n == 0 &&
                   cost_integer(n->u.limit.count.exprs[0], &count) && count <= 1;
        case PHYSICAL_CTE_SCAN:
        case PHYSICAL_FILTER:
        case PHYSICAL_PROJECT: break;
        default: return false;
        }
    }
    return false;
}

static bool stands_alone(const Leaf *l)
{
    return l->needs == 0 && l->kind == LOGICAL_INNER && l->outer.params.n == 0;
}

/*
 * Finds the leaf of at most one row that gives the value from which the sort key measures a distance, and adds the
 * conditions between the two leaves to io->conds. The loop tests those once more.
 */
static Status find_giver(const Group *g, const Expr *key, Lead *io)
{
    uint64_t leaves = 0;
    Exprs between = {0};
    TRY(join_leaves_of(g, key, &leaves));
    const uint64_t others = leaves & ~join_bit(io->leaf);
    const Leaf *giver = others != 0 && others != leaves && join_is_lone(others) ? &g->v[join_first(others)] : NULL;
    if (giver == NULL || !stands_alone(giver) || !join_has_one_row_at_most(g->p, giver->plan)) {
        return ST_OK;
    }
    io->giver = others;
    TRY(join_conditions(g, others, join_bit(io->leaf), &between, &between));
    for (uint32_t i = 0; i < between.n; i++) {
        TRY(build_is_movable(between.v[i]) ? PUSH(g->p, &io->conds, between.v[i]) : ST_OK);
    }
    return ST_OK;
}

/* Counts the leading sort keys that use only this leaf, or are its distance from the giver's value. */
static Status keys_of_leaf(const Group *g, const PlanOrder *o, Lead *io, uint32_t *out)
{
    const bool is_by_distance = o->n > 0 && !g->p->settings->only_plain_nearest && nearest_may_order(o->keys[0]);
    TRY(is_by_distance ? find_giver(g, o->keys[0], io) : ST_OK);
    for (*out = 0; *out < o->n; ++*out) {
        const unsigned obstacles = is_by_distance && *out == 0 ? 0 : EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK;
        uint64_t leaves;
        TRY(join_leaves_of(g, o->keys[*out], &leaves));
        if ((o->keys[*out]->facts & obstacles) || (leaves & ~io->giver) != join_bit(io->leaf)) {
            break;
        }
    }
    return ST_OK;
}

/*
 * Costs the join order that begins with `leaf` and delivers the first rows in the order `o`. `all` is the cheapest plan
 * for all rows. out->tree is NULL if the leaf cannot come first.
 */
static Status try_lead(Group *g, const PlanOrder *o, const JoinTree *all, uint32_t leaf, Lead *out)
{
    const Leaf *l = &g->v[leaf];
    PhysicalCost cost = l->plan->cost;
    uint32_t n_keys, n_served = 0;
    *out = (Lead){.leaf = leaf};
    TRY(plan_append(g->p, &out->conds, &l->conds));
    TRY(keys_of_leaf(g, o, out, &n_keys));
    out->order = order_prefix(o, n_keys);
    if (!stands_alone(l) || !order_is_limited(&out->order)) {
        return ST_OK;
    }
    g->first_part = fmin(1, CAUTION * o->limit / all->cost.rows);
    out->first_part = g->first_part;
    out->order.limit = fmax(1, g->first_part * cost.rows);
    if (o->n > 0) {
        if (!trial_is_allowed(g->p) || !trial_is_repeatable(l->rel)) {
            return ST_OK;
        }
        TRY(trial_price(g->p, l->rel, &out->conds, &out->order, &cost, &n_served));
        if (n_served == 0) {
            return ST_OK;
        }
    }
    TRY(join_order_from(g, out->giver, leaf, &cost, &out->tree));
    PlanOrder cautious = *o;
    cautious.limit *= CAUTION;
    cost = out->tree->cost;
    cost.rows = all->cost.rows;
    out->price = cost_in_order(g->p, &cautious, n_served, &cost);
    return ST_OK;
}

static Status build_lead(Group *g, const Lead *lead)
{
    Leaf *l = &g->v[lead->leaf];
    if (lead->giver == 0) {
        return build_rel(g->p, l->rel, lead->conds, &lead->order, &l->plan);
    }
    place_begin(g->p, &l->outer, l->rel->first, l->rel->end, false);
    const Status st = build_rel(g->p, l->rel, lead->conds, &lead->order, &l->plan);
    place_end(g->p, &l->outer);
    return st;
}

Status join_for_first_rows(Group *g, const PlanOrder *o, const JoinTree **io)
{
    const JoinTree *all = *io;
    if (!order_is_limited(o) || g->p->in_trial || !g->p->settings->enable_nestloop ||
        all->cost.total < plan_threshold(g->p, WORTH_FIRST_ROWS)) {
        return ST_OK;
    }
    Lead best = {.price = cost_in_order(g->p, o, 0, &all->cost), .first_part = 1};
    g->keeps_order = o->n > 0;
    for (uint32_t i = 0; i < g->n && (o->n > 0 || i < LEADERS_MAX); i++) {
        Lead lead;
        TRY(try_lead(g, o, all, i, &lead));
        if (lead.tree != NULL && lead.price < best.price) {
            best = lead;
        }
    }
    g->first_part = best.first_part;
    g->keeps_order &= best.tree != NULL;
    if (best.tree == NULL) {
        return ST_OK;
    }
    COUNT_PATH(plan_join_for_first_rows);
    *io = best.tree;
    return g->keeps_order ? build_lead(g, &best) : ST_OK;
}
