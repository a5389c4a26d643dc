/*
 * plan/joint.h: estimates from extended statistics (CREATE STATISTICS), which describe several columns together.
 * Private.
 */
#ifndef RDB_PLAN_JOINT_H
#define RDB_PLAN_JOINT_H

#include "plan/facts.h"

enum { JOINT_TERMS_MAX = 64 }; /* further conditions or keys are taken to be independent */

/*
 * Returns the combined selectivity of those conditions that extended statistics cover, or 1 if they cover none. Bit i
 * of *out_covered says whether conds->v[i] is among them.
 */
double joint_conditions(const Planner *p, const Exprs *conds, double rows, uint64_t *out_covered);
/*
 * Returns the number of distinct combinations of the largest set of `keys` that extended statistics cover, or 0 if
 * there is none. Keys whose bits are set in *io_covered are ignored. Sets the bits of the keys that it has used.
 */
double joint_groups(const Planner *p, const Expr *const *keys, uint32_t n, uint64_t *io_covered);

/*
 * Returns `e` without casts and COLLATE if that has statistics of its own, as a column or an indexed expression does.
 * Otherwise returns NULL. Defined in selectivity.c, like the next four.
 */
const Expr *cost_subject(const Planner *p, const Expr *e);
/* Returns the first of the first two arguments of `e` that is a table's column, or NULL. */
const Expr *cost_compared_column(const Planner *p, const Expr *e);
/* Returns whether the condition `e` bounds a table's column, as `a < 5` does, and if so describes the bound in *out. */
bool cost_find_bound(const Planner *p, const Expr *e, ExprBound *out);
/*
 * Returns the selectivity of a range from the selectivities of its two bounds and the column's fraction of NULLs.
 * Returns a default if either is a default or they contradict each other.
 */
double cost_range(const double sides[2], double nulls);
/*
 * Returns the selectivity of the conditions as cost_conditions does, but without extended statistics. Condition i is
 * skipped if bit i of `left_out` is set.
 */
double cost_independent(const Planner *p, const Exprs *conds, uint64_t left_out, double rows);

/* Returns whether bit `i` of `set` is set. It is false from JOINT_TERMS_MAX on. */
static inline bool joint_has(uint64_t set, uint32_t i)
{
    return i < JOINT_TERMS_MAX && (set >> i & 1) != 0;
}

#endif
