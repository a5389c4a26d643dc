/*
 * plan/planner.h: the two steps of plan_statement, for a caller that rewrites a statement in the plan's arena first.
 * Private.
 */
#ifndef RDB_PLAN_PLANNER_H
#define RDB_PLAN_PLANNER_H

#include "plan/physical.h"

/* Allocates an empty plan in an arena of its own, with one reference. plan_release frees it. */
STATUS plan_allocate(Ctx *cx, PhysicalPlan **out_plan);
/*
 * Plans the statement `s` into `plan`, allocating from b->arena. `plan` must be zeroed, except for its arena and its
 * reference count, which are not used.
 */
STATUS plan_fill(const ExprBuilder *b, const LogicalStatement *s, const PlanSettings *settings,
                 const PlanStatistics *statistics, PhysicalPlan *plan);

#endif
