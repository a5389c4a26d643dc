/*
 * plan/scan/members.h: planning over the partitions or children of a table. Private.
 */
#ifndef RDB_PLAN_MEMBERS_H
#define RDB_PLAN_MEMBERS_H

#include "plan/scan/member_scan.h"
#include "plan/plan_int.h"

/* member_steps.c: sets steps, values and prunes_when_run from conditions that are placed. */
STATUS members_read_steps(Planner *p, const Logical *scan, const Exprs *conds, PhysicalMembers *io);

/* member_scan.c: build_scan and scan_price for a scan that has a hierarchy. */
STATUS members_build_scan(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, Physical **out);
STATUS members_scan_price(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, PhysicalCost *out,
                          bool *out_by_index);
/* The sizes of all members together. */
void members_size(const Planner *p, const Hierarchy *h, double *out_pages, double *out_rows);
/* The statistics of the largest member stand for those of the whole; NULL = none. */
const CatStatistics *members_statistics(const Planner *p, const Hierarchy *h, int16_t attribute);

/* Unknown unless the expression is a constant. */
PruneValue members_value_of(const Expr *e);
/* Puts the values of $1.. in, unless `params` is NULL, and folds what is immutable. */
STATUS members_with_params(const ExprBuilder *b, const ExprParam *params, const Expr **io);

#endif
