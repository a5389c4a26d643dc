/*
 * plan/short_plan.h: whether a plan is expected to meet few rows (PhysicalPlan.is_short).
 */
#ifndef RDB_PLAN_SHORT_PLAN_H
#define RDB_PLAN_SHORT_PLAN_H

#include "plan/plan_int.h"

/*
 * Returns whether the plan, with its WITH queries and subplans, is expected to handle so few rows that it can run with
 * short vectors. The plan must be laid out.
 */
bool plan_is_short(const Planner *p);

#endif
