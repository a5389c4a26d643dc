/*
 * plan/walk.h: the children and the expressions of a physical node of any kind.
 */
#ifndef RDB_PLAN_WALK_H
#define RDB_PLAN_WALK_H

#include "plan/physical.h"

/*
 * Returns child `i` of the node, or NULL if there is none. The children of a MEMBER_SCAN are its members' scans. Those
 * of other nodes are left, right and the scan of a fallback join.
 */
Physical *physical_child(const Physical *n, uint32_t i);

typedef void PhysicalExprsFn(void *arg, PhysicalExprs *exprs);
/* Calls `visit` for each list of expressions that the node itself evaluates, including empty lists. */
void physical_each_exprs(Physical *n, PhysicalExprsFn *visit, void *arg);

#endif
