/*
 * plan/scan/scan_skip.c: what a B+tree scan with tests of later keys costs (key_test.h).
 *
 * The executor decides by itself where it skips, so this is only a price: the lower one of testing all entries within
 * the bounds, and of a search in each *group*, which is a combination of the keys before a tested one.
 */
#include <math.h>

#include "plan/scan/scan.h"

enum { SKIP_ENTRIES_MIN = 400 }; /* in each group. A sequential scan tests as many rows in the same time. */

/* The different values of a key, which the query need not name. Infinite if they are not known. */
static double key_values(const Planner *p, const CatRelation *table, const CatKeyColumn *key, double rows)
{
    const PlanStatistics *known = p->statistics;
    if (key->type.oid == OID_BOOL) {
        return 2;
    }
    const bool may_know = key->attnum > 0 && table->stat_rows >= 0 && known != NULL && known->column != NULL;
    const CatStatistics *s = may_know ? known->column(known->arg, table, key->attnum) : NULL;
    if (s == NULL || (s->distinct == 0 && s->null_fraction < 1)) {
        return INFINITY;
    }
    return fmax(1, (s->distinct > 0 ? s->distinct : -(double)s->distinct * rows) + (s->null_fraction > 0));
}

bool scan_may_skip(const Planner *p, const CatRelation *table, const CatIndex *x, uint32_t keys)
{
    double pages, rows, needed = plan_threshold(p, SKIP_ENTRIES_MIN);
    plan_table_size(p, table, &pages, &rows);
    for (uint32_t k = 0; k < x->n_keys && needed <= rows; k++) {
        needed *= keys >> k & 1 ? key_values(p, table, &x->columns[k], rows) : 1;
    }
    return x->sections == NULL && needed <= rows;
}

/* The part of the entries that pass the tests up to this one. */
static double part_passing(const Scan *s, const Match *m, const TestedKey *test)
{
    const Exprs conds = {m->tested_conds.v, test->n_conds, test->n_conds};
    return cost_scaled(s->p, cost_conditions(s->p, &conds, s->rows));
}

/* Each group begins on a leaf of its own. The further values of a list need a descent each. */
static double cost_with_searches(const Scan *s, double groups, double n_ranges, double entries)
{
    const PhysicalCost one = scan_tree_cost(s, 1);
    return groups * (fmax(one.total, COST_LOOKUP) + (n_ranges - 1) * one.startup) +
           scan_tree_cost(s, fmax(1, entries)).total;
}

void scan_cost_tests(const Scan *s, Match *m)
{
    ASSERT(m->tested.n > 0);
    const double entries = m->tree_cost.rows, groups_max = entries / plan_threshold(s->p, SKIP_ENTRIES_MIN);
    double groups = 1, passing = 1;
    uint32_t k = m->n_equal;
    m->tree_cost.total += entries * s->p->settings->cpu_operator_cost;
    for (const TestedKey *test = m->tested.v; test < m->tested.v + m->tested.n; test++) {
        for (; k < test->key && groups <= groups_max; k++) {
            const double values = m->fixed >> k & 1 ? 1 : key_values(s->p, s->relation, &m->index->columns[k], s->rows);
            groups *= k == 0 && m->n_used > 0 ? fmax(1, values * entries / s->rows) : values; /* those in its range */
        }
        passing = part_passing(s, m, test);
        if (groups <= groups_max && passing < 0.5) {
            m->skips = true;
            m->tree_cost.total =
                fmin(m->tree_cost.total, cost_with_searches(s, groups, test->n_ranges, entries * passing));
        }
    }
    m->tree_cost.rows = fmax(1, entries * passing);
}
