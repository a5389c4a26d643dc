/*
 * plan/short_plan.h: whether a plan is expected to meet few rows (PhysicalPlan.is_short).
 */
#ifndef RDB_PLAN_SHORT_PLAN_H
#define RDB_PLAN_SHORT_PLAN_H

#include "plan/plan_int.h"

/* For a plan that is laid out. */
bool plan_is_short(const Planner *p);

#endif
