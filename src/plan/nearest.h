/*
 * plan/nearest.h: what the rest of the planner needs to know about nearest-neighbor scans, which return rows by
 * distance. Private.
 *
 * A *threshold* is a condition that limits the distance, such as e <=> q < 0.3.
 */
#ifndef RDB_PLAN_NEAREST_H
#define RDB_PLAN_NEAREST_H

#include "plan/plan_int.h"

/* ---- scan/scan_nearest.c ---- */

/*
 * Returns whether an index might deliver the order of the sort key: the key is a function of a distance and has no
 * correlated subquery.
 */
bool nearest_may_order(const Expr *key);
/*
 * Sets *out to whether the key is a function of a vector distance that fails either for all rows or for none. Such a
 * key leaks nothing, so it may be computed for rows that a security barrier or a policy hides.
 */
STATUS nearest_is_harmless(Planner *p, const Expr *key, bool *out);
/*
 * Gives the nearest-neighbor scan `io` the operands of `cond`, if that is a threshold, so that its search can end
 * early. The scan does not test the condition; a node above does. `cond` must be placed (place.c).
 */
STATUS nearest_add_threshold(Planner *p, const Expr *cond, PhysicalScan *io);

/* ---- build_nearest.c ---- */

/* Passes the thresholds of `filter`, a FILTER above a security barrier, to the nearest-neighbor scans below it. */
STATUS nearest_pass_thresholds(Planner *p, Physical *filter);
/*
 * Sets *out_page to the LIMIT to plan for. All pages of a query ordered by vector distance must get the same plan, so
 * there it is the first page's LIMIT, without OFFSET. Otherwise it is a copy of `limit`.
 */
STATUS nearest_first_page(Planner *p, const Rel *limit, Rel *out_page);

#endif
