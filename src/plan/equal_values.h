/*
 * plan/equal_values.h: conditions that tell equal values apart.
 *
 * 1.0 equals 1.00, and 'a' equals 'A' as a citext, but their texts differ. Below an operator that takes such values as
 * one key, a condition on the text would remove a part of a group.
 */
#ifndef RDB_PLAN_EQUAL_VALUES_H
#define RDB_PLAN_EQUAL_VALUES_H

#include "plan/plan_int.h"

/* Are equal values of the type alike in every respect? */
bool equal_values_are_same(const ValueType *t);

/* May `e` have different results for equal values of the `n` expressions `keys`? Aliases are not looked into. */
bool equal_values_differ_in(const Expr *e, const Expr *const *keys, uint32_t n);

/*
 * Appends to `held` the conditions that must stay above `r` for that reason, and leaves the others in `conds`. As in
 * PostgreSQL, one on the rows of `r` alone may still go below GROUP BY, DISTINCT, UNION and INTERSECT.
 */
STATUS equal_values_hold_back(Planner *p, const Rel *r, Exprs *conds, Exprs *held);

#endif
