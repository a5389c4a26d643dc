/*
 * plan/planner.h: the two steps of plan_statement, for a caller that rewrites a statement in the plan's arena first.
 * Private.
 */
#ifndef RDB_PLAN_PLANNER_H
#define RDB_PLAN_PLANNER_H

#include "plan/physical.h"

STATUS plan_allocate(Ctx *cx, PhysicalPlan **out_plan); /* empty, with one reference */
/* Plans in b->arena. `plan` is zeroed but for its arena and references, which are not used. */
STATUS plan_fill(const ExprBuilder *b, const LogicalStatement *s, const PlanSettings *settings,
                 const PlanStatistics *statistics, PhysicalPlan *plan);

#endif
