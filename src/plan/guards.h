/*
 * plan/guards.h: telling whether a kept plan's estimates hold for the values of one execution.
 *
 * Key idea: wherever an estimate depends much on a parameter or a stable function, the plan keeps a guard with the statistics
 * that it needs to estimate again. The results are rounded to powers of four, and together name a variant. Its plan is made with
 * PlanStatistics.typical, and serves all values of that variant.
 *
 * V1  Typical values reach only estimates. So any variant's plan gives the right rows for any values.
 */
#ifndef RDB_PLAN_GUARDS_H
#define RDB_PLAN_GUARDS_H

#include "plan/physical.h"

/* *out_variant 0: the plan itself suits these values. It allocates from b->arena. Statuses as expr_fold. */
STATUS plan_find_variant(const ExprBuilder *b, const PhysicalPlan *plan, const SessionFacts *facts,
                         const ExprParam *params, uint64_t *out_variant);

/* ---- for the planner ---- */

struct Planner;
struct Facts;
struct ExprBound;

/* Guards the bound if that pays. Returns the value to estimate it by. */
const Expr *guard_bound(const struct Planner *p, const struct Facts *f, const struct ExprBound *bound);
/* The same for a count or an offset that is no constant. Returns `guess` unless the typical value is far above it. */
double guard_count(const struct Planner *p, const Expr *count, double guess);
bool guards_cover(const struct Planner *p, const Expr *condition);

#endif
