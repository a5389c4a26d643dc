/*
 * plan/walk.h: the children and the expressions of a physical node of any kind.
 */
#ifndef RDB_PLAN_WALK_H
#define RDB_PLAN_WALK_H

#include "plan/physical.h"

/* Child i in the order of their numbers: members, left, right, the scan of a fallback. NULL behind the last one. */
Physical *physical_child(const Physical *n, uint32_t i);

/* Calls `visit` for each list of expressions that the node evaluates, also for empty ones. */
typedef void PhysicalExprsFn(void *arg, PhysicalExprs *exprs);
void physical_each_exprs(Physical *n, PhysicalExprsFn *visit, void *arg);

#endif
