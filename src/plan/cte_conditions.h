/* plan/cte_conditions.h: pushes the conditions that all readers of a WITH query share into that query. Private. */
#ifndef RDB_PLAN_CTE_CONDITIONS_H
#define RDB_PLAN_CTE_CONDITIONS_H

#include "plan/plan_int.h"

/*
 * Appends to `to` conditions on the output of `cte` that hold for every row that any of its readers uses. `cte` is a
 * WITH query of `owner`, and `rel` is its result of the first pass. Appends nothing if the query is recursive, is not
 * repeatable or has only one reader, or if the statement is not read-only.
 */
STATUS cte_conditions(Planner *p, const LogicalQuery *owner, const LogicalCte *cte, const Rel *rel, Exprs *to);

#endif
