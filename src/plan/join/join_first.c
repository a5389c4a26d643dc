/*
 * plan/join/join_first.c: joins of which only the first rows are wanted, perhaps in an order.
 *
 * Key idea: nested loops give their rows in the order of their left side, and the first ones early. So each leaf that can give the order leads
 * once, and the others follow it by loops. The best of these orders replaces the one that is cheapest for all rows, if the part of it
 * that will be run costs less than that one with its sort.
 *
 * A leaf may give the order by a column that the joins make equal to a sort key (join_sort_keys.c). So may the right side of a semi join.
 * A leaf without an index for the order can be sorted before the joins, which then still run only for the first rows.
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

#define SORT_FIRST_MARGIN 0.5
#define SORT_FIRST_RISK 2.0 /* look-ups for all rows that cost so many times the best plan for all rows */

typedef struct Lead {
    uint32_t leaf;
    uint64_t giver;      /* as a set; 0: none */
    Exprs conds;         /* the leaf's own, and those that tie it to the giver */
    PlanOrder order;     /* for the leaf */
    bool has_equal_keys; /* columns of the leaf stand for keys of other leaves in it */
    bool is_sorted;      /* all rows of the leaf are sorted, since no index has the order */
    bool is_risky;       /* it is sorted, and far worse than the plan for all rows if few rows find partners */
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
        case PHYSICAL_SWITCH:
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

/* Returns whether the leaf can come first: as an inner leaf, or as the right side of a semi join whose values are looked up in one. */
static bool may_lead(const Group *g, const Leaf *l, const PlanOrder *o)
{
    if (l->kind != LOGICAL_SEMI || o->n == 0) {
        return stands_alone(l);
    }
    return join_is_lone(l->needs) && !join_leaf_restarts(l) && stands_alone(&g->v[join_first(l->needs)]);
}

/*
 * Makes the leaf drop its rows in which `column` is NULL. The join would drop them too, but a request with `no_nulls`
 * counts on their absence already where the leaf merges its partitions.
 */
static Status exclude_nulls(const Group *g, const Expr *column, Lead *io)
{
    const Expr *not_null;
    TRY(expr_null_test(&g->p->b, column, true, &not_null));
    return PUSH(g->p, &io->conds, not_null);
}

/*
 * Sets io->order to the leading sort keys that the leaf can deliver: those that use only this leaf, that are equal to a column of it, or
 * that are its distance from the giver's value.
 */
static Status find_keys_of_leaf(const Group *g, const PlanOrder *o, Lead *io)
{
    const bool is_inner = g->v[io->leaf].kind == LOGICAL_INNER;
    const bool is_by_distance =
        is_inner && o->n > 0 && !g->p->settings->only_plain_nearest && nearest_may_order(o->keys[0]);
    Exprs keys = {0};
    TRY(is_by_distance ? find_giver(g, o->keys[0], io) : ST_OK);
    for (uint32_t i = 0; i < o->n; i++) {
        const unsigned obstacles = is_by_distance && i == 0 ? 0 : EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK;
        const Expr *key = o->keys[i];
        uint64_t leaves;
        TRY(join_leaves_of(g, key, &leaves));
        const bool is_own = (leaves & ~io->giver) == join_bit(io->leaf);
        if (!is_own) {
            TRY(join_equal_sort_key(g, key, io->leaf, &key));
        }
        if (key == NULL || (key->facts & obstacles) || (!is_own && is_by_distance)) {
            break;
        }
        if (i == 0 && !is_own) {
            TRY(join_copy_range(g, o->keys[0], key, &io->conds));
        }
        io->has_equal_keys |= key != o->keys[i];
        if (o->no_nulls && key != o->keys[i]) {
            TRY(exclude_nulls(g, key, io));
        }
        TRY(PUSH(g->p, &keys, key));
    }
    io->order = order_prefix(o, keys.n);
    io->order.keys = io->has_equal_keys ? keys.v : o->keys;
    return ST_OK;
}

/* Returns whether the leaf may be sorted before the joins. The keys are then computed for rows that a join would have removed. */
static bool may_sort_first(const Leaf *l, const Lead *lead)
{
    bool may = l->kind == LOGICAL_INNER && lead->giver == 0 && !order_must_stop_early(&lead->order);
    for (uint32_t i = 0; may && i < lead->order.n; i++) {
        may = !build_may_fail(lead->order.keys[i]);
    }
    return may;
}

static PhysicalCost cost_after_sort(const Planner *p, const PlanOrder *o, const PhysicalCost *leaf)
{
    PlanOrder whole = *o;
    PhysicalCost sorted = *leaf;
    whole.limit = -1;
    sorted.startup = sorted.total = cost_in_order(p, &whole, 0, leaf);
    return sorted;
}

static bool may_lose_rows(const Group *g, uint32_t leader)
{
    for (uint32_t i = 0; i < g->n; i++) {
        if (i != leader && g->v[i].kind != LOGICAL_LEFT) {
            return true;
        }
    }
    return false;
}

/*
 * Costs the join order that begins with `leaf` and delivers the first rows in the order `o`. `all` is the cheapest plan
 * for all rows. out->tree is NULL if the leaf cannot come first.
 */
static Status try_lead(Group *g, const PlanOrder *o, const JoinTree *all, uint32_t leaf, Lead *out)
{
    const Leaf *l = &g->v[leaf];
    PhysicalCost cost = l->plan->cost;
    uint32_t n_served = 0;
    *out = (Lead){.leaf = leaf};
    if (!may_lead(g, l, o)) {
        return ST_OK;
    }
    TRY(plan_append(g->p, &out->conds, &l->conds));
    TRY(find_keys_of_leaf(g, o, out));
    if (!order_is_limited(&out->order)) {
        return ST_OK;
    }
    g->first_part = fmin(1, CAUTION * o->limit / all->cost.rows);
    out->first_part = g->first_part;
    out->order.limit = fmax(1, g->first_part * cost.rows);
    if (o->n > 0) {
        if (!join_may_try(g) || !trial_is_repeatable(l->rel)) {
            return ST_OK;
        }
        TRY(trial_price(g->p, l->rel, &out->conds, &out->order, &cost, &n_served));
    }
    if (o->n > 0 && n_served == 0) {
        if (!may_sort_first(l, out)) {
            return ST_OK;
        }
        out->is_sorted = true;
        n_served = out->order.n;
        cost = cost_after_sort(g->p, &out->order, &l->plan->cost);
    }
    TRY(join_order_from(g, out->giver, leaf, &cost, &out->tree));
    if (out->tree == NULL) {
        return ST_OK;
    }
    PlanOrder cautious = *o;
    cautious.limit *= CAUTION;
    cost = out->tree->cost;
    cost.rows = all->cost.rows;
    out->price = cost_in_order(g->p, &cautious, n_served, &cost);
    /* The sort is paid for even if a later join has no rows at all, so a small gain is not worth it. */
    out->price += out->is_sorted ? SORT_FIRST_MARGIN * cost.startup : 0;
    out->is_risky = out->is_sorted && cost.total > SORT_FIRST_RISK * all->cost.total && may_lose_rows(g, leaf);
    if (out->is_risky) { /* It may spend only the share of the other plan's cost that a switch grants to a guess. */
        out->price /= SWITCH_GUESS_SHARE;
    }
    return ST_OK;
}

static Status build_lead(Group *g, const Lead *lead)
{
    Leaf *l = &g->v[lead->leaf];
    if (lead->is_sorted) {
        PlanOrder whole = lead->order;
        whole.limit = -1;
        return order_complete(g->p, &whole, &l->plan);
    }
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
    if (!order_is_limited(o) || (g->p->in_trial && !join_may_try(g)) || !g->p->settings->enable_nestloop) {
        return ST_OK;
    }
    if (all->cost.total < plan_threshold(g->p, WORTH_FIRST_ROWS) && !order_must_stop_early(o)) {
        return ST_OK;
    }
    Lead best = {.price = order_must_stop_early(o) ? HUGE_VAL : cost_in_order(g->p, o, 0, &all->cost), .first_part = 1};
    bool has_lead = false;
    g->keeps_order = o->n > 0;
    g->must_stop_early = order_must_stop_early(o);
    for (uint32_t i = 0; i < g->n && (o->n > 0 || i < LEADERS_MAX); i++) {
        Lead lead;
        TRY(try_lead(g, o, all, i, &lead));
        has_lead |= lead.tree != NULL && !lead.is_sorted;
        if (lead.tree != NULL && lead.price < best.price) {
            best = lead;
        }
    }
    g->must_stop_early = false;
    g->first_part = best.first_part;
    g->keeps_order &= best.tree != NULL;
    if (has_lead && (o->n > 0 || best.tree != NULL)) {
        order_note_early_stop(g->p, o, best.tree != NULL && !best.is_sorted);
    }
    if (best.tree == NULL) {
        return ST_OK;
    }
    if (best.is_risky && o->stop != NULL && !g->p->in_trial) {
        o->stop->has_risky_sort = true;
    }
    COUNT_PATH(plan_join_for_first_rows);
    *io = best.tree;
    if (!g->keeps_order) {
        return ST_OK;
    }
    TRY(build_lead(g, &best));
    COUNT_PATH_IF(plan_sort_before_join, best.is_sorted);
    COUNT_PATH_IF(plan_order_by_equal_column, best.has_equal_keys);
    COUNT_PATH_IF(plan_order_from_semi_join, g->v[best.leaf].kind == LOGICAL_SEMI);
    g->n_sorted = best.has_equal_keys ? order_served_keys(&best.order, g->v[best.leaf].plan) : 0;
    return ST_OK;
}
