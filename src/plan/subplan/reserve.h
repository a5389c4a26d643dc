/*
 * plan/subplan/reserve.h: the hashed form that a correlated EXISTS changes to when it runs far more often than planned.
 *
 * The *reserve* is a hashed subplan that no node names. The EXISTS has its EXPR_SUBPLAN as `test`, over a chunk of its own parameters.
 */
#ifndef RDB_PLAN_SUBPLAN_RESERVE_H
#define RDB_PLAN_SUBPLAN_RESERVE_H

#include "plan/physical.h"

/* The EXPR_SUBPLAN of the reserve; NULL = there is none. */
static inline const Expr *subplan_reserve(const PhysicalSubplan *s)
{
    return s->kind == EXPR_SUBLINK_EXISTS && s->test.n > 0 ? s->test.exprs[0] : NULL;
}

#endif
