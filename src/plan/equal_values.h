/*
 * plan/equal_values.h: keeps conditions that can distinguish equal values from being pushed below a grouping.
 *
 * 1.0 equals 1.00, and 'a' equals 'A' as a citext, but their texts differ. Below an operator that treats such values as
 * one key, a condition on the text would remove a part of a group.
 */
#ifndef RDB_PLAN_EQUAL_VALUES_H
#define RDB_PLAN_EQUAL_VALUES_H

#include "plan/plan_int.h"

/* Returns whether equal values of the type are indistinguishable, as integers are and numerics are not. */
bool equal_values_are_same(const ValueType *t);

/*
 * Returns whether `e` may give different results for equal values of one of the `n` expressions `keys`. Columns that
 * are aliases are not expanded.
 */
bool equal_values_differ_in(const Expr *e, const Expr *const *keys, uint32_t n);

/*
 * Moves from `conds` to `held` the conditions that can distinguish equal keys of `r`, and so must stay above it. As in
 * PostgreSQL, a condition on a jsonb key still goes below GROUP BY, DISTINCT, UNION and INTERSECT: queries rely on it to
 * guard an aggregate's argument, and equal documents differ only in the trailing zeros of their numbers.
 */
STATUS equal_values_hold_back(Planner *p, const Rel *r, Exprs *conds, Exprs *held);

#endif
