/*
 * plan/join/join_risk.c: what an order of joins costs if its estimates are too low.
 *
 * Errors multiply with each join, and once an estimate has fallen to one row, all orders of the remaining joins look free. So each set of
 * leaves has a second, *cautious* number of rows. It takes a filter to remove far less than estimated, unless a unique index proves one row,
 * and it takes each value of a join's key to be found in the smaller table. The rows by which it exceeds the estimate are the *risk*, and
 * have a small price. Among orders of about the same cost, that prefers the one that filters early and multiplies rows late.
 */
#include <math.h>

#include "base/minmax.h"
#include "bind/range/source.h"
#include "plan/join/join.h"

enum {
    WORTH_ROWS = 10000, /* of the largest leaf */
    ERROR_MAX = 1000,   /* of one leaf's estimate */
};

double join_unfiltered_rows(const Planner *p, const Leaf *leaf)
{
    const Rel *r = leaf->rel->kind == LOGICAL_FILTER ? leaf->rel->left : leaf->rel;
    const Physical *n = leaf->plan;
    while (n->kind == PHYSICAL_FILTER || n->kind == PHYSICAL_PROJECT) {
        n = n->left;
    }
    double pages, rows = r->kind == LOGICAL_SOURCE ? (double)r->l->u.source->table->n_rows : n->cost.rows;
    if (r->kind == LOGICAL_SCAN) {
        plan_table_size(p, r->l->u.scan.relation, &pages, &rows);
    }
    return fmax(1, fmax(rows, leaf->plan->cost.rows));
}

void join_weigh_leaves(Group *g)
{
    for (uint32_t i = 0; i < g->n && g->n > 2; i++) {
        g->v[i].unfiltered = join_unfiltered_rows(g->p, &g->v[i]);
        g->weighs_risk |= g->v[i].unfiltered >= plan_threshold(g->p, WORTH_ROWS);
    }
}

/* The geometric mean of the estimate and its upper bound keeps a stronger filter the stronger one. */
double join_cautious_leaf(const Group *g, const Leaf *leaf)
{
    const double rows = leaf->plan->cost.rows;
    if (!g->weighs_risk || join_leaf_restarts(leaf) || join_is_single_row(leaf->plan)) {
        return rows;
    }
    return fmin(sqrt(rows * leaf->unfiltered), rows * ERROR_MAX);
}

static double key_values(const Group *g, const Edge *e, uint64_t unique)
{
    const double a = g->v[join_first(e->sides[0])].unfiltered, b = g->v[join_first(e->sides[1])].unfiltered;
    return unique == 0 ? fmin(a, b) : fmax(unique & e->sides[0] ? a : 1, unique & e->sides[1] ? b : 1);
}

/* Two columns that both equal a third one have no more values in common than that has. */
double join_key_values(const Group *g, const Edge *e)
{
    double values = key_values(g, e, e->unique);
    for (uint32_t i = 0; i < g->edges.n && e->equal != 0 && e->unique == 0; i++) {
        const Edge *other = &g->edges.v[i];
        if (other->equal == e->equal && other->sides[0] != 0) {
            values = fmin(values, key_values(g, other, 0));
        }
    }
    return values;
}

static double price_of_excess(const Group *g, double cautious, double rows)
{
    return cautious > rows ? (cautious - rows) * COST_RISKED_ROW * g->p->settings->cpu_tuple_cost : 0;
}

double join_risk(const Group *g, const JoinTree *side)
{
    return side->risk + (side->method == JOIN_LEAF ? 0 : price_of_excess(g, side->cautious, side->cost.rows));
}

/*
 * Look-ups are the right choice for a short statement, so their risk is at most a small part of what has been spent before them. That limit
 * does not hold for rows that only several errors together explain.
 */
static double risk_of_lookups(const Group *g, const JoinTree *keys)
{
    enum { SPENT_PARTS = 50 };
    const double risk = COST_RISKED_LOOKUP * price_of_excess(g, keys->cautious, keys->cost.rows);
    const double limit = keys->cost.total / SPENT_PARTS;
    return MIN(risk, limit) + COST_UNLIKELY_LOOKUP * price_of_excess(g, keys->cautious, ERROR_MAX * keys->cost.rows);
}

/* A hash table copies its rows. */
static double risk_of_table(const Group *g, const JoinTree *built)
{
    enum { ROW_BYTES = 64 };
    return price_of_excess(g, built->cautious, built->cost.rows) * (1 + built->cost.width / ROW_BYTES);
}

double join_method_risk(const Group *g, JoinMethod method, const JoinTree *left, const JoinTree *right)
{
    switch (method) {
    case JOIN_HASH: return risk_of_table(g, right);
    case JOIN_HASH_TURNED: return risk_of_table(g, left);
    case JOIN_LOOKUP: return risk_of_lookups(g, left);
    case JOIN_VALUES: return risk_of_lookups(g, right);
    case JOIN_LOOP: return price_of_excess(g, left->cautious * right->cautious, left->cost.rows * right->cost.rows);
    default: return price_of_excess(g, left->cautious + right->cautious, left->cost.rows + right->cost.rows);
    }
}
