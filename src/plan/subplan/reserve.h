/*
 * plan/subplan/reserve.h: the fallback plan of a correlated EXISTS: a hashed subplan to which it switches when it runs
 * so often that its runs have cost as much. Identifiers call it the *reserve*.
 *
 * No node refers to the fallback. The EXISTS has the fallback's EXPR_SUBPLAN as its `test`, over a chunk of its own
 * parameters.
 */
#ifndef RDB_PLAN_SUBPLAN_RESERVE_H
#define RDB_PLAN_SUBPLAN_RESERVE_H

#include "plan/physical.h"

/* Returns the EXPR_SUBPLAN of the fallback plan of `s`, or NULL if it has none. */
static inline const Expr *subplan_reserve(const PhysicalSubplan *s)
{
    return s->kind == EXPR_SUBLINK_EXISTS && s->test.n > 0 ? s->test.exprs[0] : NULL;
}

#endif
