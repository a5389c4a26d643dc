/*
 * plan/cte_conditions.h: conditions that the readers of a WITH query put on its rows. Private.
 */
#ifndef RDB_PLAN_CTE_CONDITIONS_H
#define RDB_PLAN_CTE_CONDITIONS_H

#include "plan/plan_int.h"

/* Appends conditions on the output of `cte`, a WITH query of `owner` that has become `rel`, which hold for every row that a reader uses. */
STATUS cte_conditions(Planner *p, const LogicalQuery *owner, const LogicalCte *cte, const Rel *rel, Exprs *to);

#endif
