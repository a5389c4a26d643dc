/*
 * plan/nearest.h: what the other parts of the planner ask about orders by distance. Private.
 */
#ifndef RDB_PLAN_NEAREST_H
#define RDB_PLAN_NEAREST_H

#include "plan/plan_int.h"

/* ---- scan/scan_nearest.c ---- */

/* Is the sort key a function of a distance, whose subqueries run once? An index may then give its order. */
bool nearest_may_order(const Expr *key);
/* Is it one of vectors, which fails for all rows or for none? It may then be computed for rows that are hidden. */
STATUS nearest_is_harmless(Planner *p, const Expr *key, bool *out);
/* Tells a scan by distance of a placed condition, which is tested further up. The scan only takes its operands. */
STATUS nearest_add_threshold(Planner *p, const Expr *cond, PhysicalScan *io);

/* ---- build_nearest.c ---- */

/* Gives the thresholds of a FILTER above a security barrier to the scans by distance below it. */
STATUS nearest_pass_thresholds(Planner *p, Physical *filter);
/* The LIMIT to plan for. All pages by a distance of vectors must have the same plan, so for them it is the first page's. */
STATUS nearest_first_page(Planner *p, const Rel *limit, Rel *out_page);

#endif
