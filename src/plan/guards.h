/*
 * plan/guards.h: tells whether the estimates of a cached plan hold for the parameter values of one execution.
 *
 * Key idea: wherever an estimate depends strongly on a parameter or a stable function, the plan stores a *guard*, which
 * has the statistics needed to estimate again. The ratios of new to planned estimates are rounded to powers of four,
 * and together identify a *variant*. A variant is planned with the values in PlanStatistics.typical, and serves all
 * values that map to it.
 *   V1  Typical values affect only estimates. So the plan of any variant gives the right rows for any values.
 */
#ifndef RDB_PLAN_GUARDS_H
#define RDB_PLAN_GUARDS_H

#include "plan/physical.h"

/*
 * Evaluates the plan's guards for `params`, and sets *out_variant to the number of the variant that suits them. 0 means
 * that `plan` itself does. Allocates from b->arena, and fails as expr_fold does.
 */
STATUS plan_find_variant(const ExprBuilder *b, const PhysicalPlan *plan, const SessionFacts *facts,
                         const ExprParam *params, uint64_t *out_variant);

/* ---- for the planner ---- */

struct Planner;
struct Facts;
struct ExprBound;

/*
 * Adds a guard for a column's bound to the plan, if that is worthwhile. Returns the expression from which to estimate
 * the bound's selectivity: its typical value if it is guarded and a variant is being planned, and otherwise
 * bound->value.
 */
const Expr *guard_bound(const struct Planner *p, const struct Facts *f, const struct ExprBound *bound);
/* Does the same for the negation of an equality or a list, as in `column <> $1`, whose estimate is that of the other rows. */
const Expr *guard_negated_bound(const struct Planner *p, const struct Facts *f, const struct ExprBound *bound);
/*
 * Adds a guard for a LIMIT count or an OFFSET that depends on a parameter. Returns the number of rows to assume, which
 * is `guess` unless the typical value is far above it.
 */
double guard_count(const struct Planner *p, const Expr *count, double guess);
/*
 * Returns whether the plan already has a guard for the bound in `condition`, so that variants can replace planning for
 * each value. A list never counts as covered.
 */
bool guards_cover(const struct Planner *p, const Expr *condition);
/*
 * Returns whether a custom plan might have a very different estimate for `condition`, although no guard would notice: it depends on a
 * parameter in a way that guards do not cover, as a pattern, a containment or an optional filter does.
 */
bool guards_miss(const struct Planner *p, const Expr *condition);
/* Drops the plan's guards if all its tables are small, because any plan is then about as cheap as another. */
void guards_drop_if_needless(struct Planner *p);

#endif
