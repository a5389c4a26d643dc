/* plan/scan/members.h: plans scans over the partitions or children (the *members*) of a table. Private. */
#ifndef RDB_PLAN_MEMBERS_H
#define RDB_PLAN_MEMBERS_H

#include "plan/scan/member_scan.h"
#include "plan/plan_int.h"

/*
 * Derives the partition pruning steps from `conds`, which must be placed (place.c). Sets `steps`, `values` and
 * `prunes_when_run` of `io`. Does nothing for an inheritance parent.
 */
STATUS members_read_steps(Planner *p, const Logical *scan, const Exprs *conds, PhysicalMembers *io);

/*
 * Builds the scan of a table with a hierarchy, as build_scan does for a plain table. The result is a MEMBER_SCAN over
 * the members that pruning leaves, or an ordinary scan if only one is left.
 */
STATUS members_build_scan(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, Physical **out);
/*
 * Estimates the cost of members_build_scan from a sample of the members, without building a node. With an `order`,
 * *out_by_index says whether indexes deliver it. Without one, it says whether an index or pruning narrows the scan.
 */
STATUS members_scan_price(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, PhysicalCost *out,
                          bool *out_by_index);
/* Estimates the total pages and rows of all members, from a sample of them if there are many. */
void members_size(const Planner *p, const Hierarchy *h, double *out_pages, double *out_rows);
/* Returns the member that had the most rows at its last ANALYZE. */
const Member *members_largest(const Hierarchy *h);
/* Returns the statistics of `attribute` in the largest member, which stand for those of the whole table, or NULL. */
const CatStatistics *members_statistics(const Planner *p, const Hierarchy *h, int16_t attribute);

/* Returns `e` as a value for pruning. The value is `known` only if `e` is a constant. */
PruneValue members_value_of(const Expr *e);
/* Replaces $1, $2, ... in *io by their values, and folds what is immutable. Does nothing if `params` is NULL. */
STATUS members_with_params(const ExprBuilder *b, const ExprParam *params, const Expr **io);

#endif
