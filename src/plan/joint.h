/*
 * plan/joint.h: estimates from statistics about several columns together (CREATE STATISTICS). Private.
 */
#ifndef RDB_PLAN_JOINT_H
#define RDB_PLAN_JOINT_H

#include "plan/facts.h"

enum { JOINT_TERMS_MAX = 64 }; /* further conditions or keys are taken to be independent */

/* The part of the rows for which some of the conditions hold together. Bit i of *out_covered says whether conds->v[i] is among them. */
double joint_conditions(const Planner *p, const Exprs *conds, double rows, uint64_t *out_covered);
/* The combinations of some further keys in their table; 0 = nothing is known. Sets the bits of those keys. */
double joint_groups(const Planner *p, const Expr *const *keys, uint32_t n, uint64_t *io_covered);

/* selectivity.c: the column of a table that is one of the condition's first two arguments; NULL = none. */
const Expr *cost_compared_column(const Planner *p, const Expr *e);
/* selectivity.c: what the condition says about a column of a table; false: nothing. */
bool cost_find_bound(const Planner *p, const Expr *e, ExprBound *out);
double cost_range(const double sides[2],
                  double nulls); /* the part of the rows within both, from the part within each */
/* selectivity.c: cost_conditions without these statistics, and without the first conditions whose bits are in `left_out`. */
double cost_independent(const Planner *p, const Exprs *conds, uint64_t left_out, double rows);

static inline bool joint_has(uint64_t set, uint32_t i)
{
    return i < JOINT_TERMS_MAX && (set >> i & 1) != 0;
}

#endif
