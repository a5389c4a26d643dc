/*
 * plan/build.h: what the files of the second pass share. Private.
 *
 * A builder makes the node of one Rel. Those that are given `conds`, what the rows must satisfy, take out what they have passed on or
 * tested; build.c tests the rest on the node's rows. `order` is what those above wish (order.h), or NULL.
 */
#ifndef RDB_PLAN_BUILD_H
#define RDB_PLAN_BUILD_H

#include "plan/plan_int.h"

STATUS build_unsupported(const Planner *p, const char *what); /* "%s not supported yet" */

/* The node delivers these columns, of `types` (NULL: as the columns say); another representation than theirs is noted. */
STATUS build_delivers(Planner *p, Physical *n, const LogicalColumns *columns, const ValueType *types);
STATUS build_delivers_exprs(Planner *p, Physical *n, const LogicalColumns *columns, const PhysicalExprs *e);
STATUS build_all_columns(Planner *p, const LogicalColumns *columns, PhysicalExprs *out);
/* The column with a row's address, which is always a plain one. */
STATUS build_row_column(Planner *p, ColumnId id, const Expr **out);
uint32_t build_range_of(const Planner *p, const Expr *column); /* the FROM item whose scan produces it */
/* partners.c: makes `rows` deliver what identifies the partners of the FROM items `ranges`. layout.c turns their columns into positions. */
STATUS build_partners(Planner *p, Physical *rows, const uint32_t *ranges, uint32_t n_ranges, PhysicalPartners *out);
/* Appends to `io` a column expression for each column that the node can deliver. The node has not been laid out yet. */
STATUS build_possible_columns(Planner *p, const Physical *n, Exprs *io);

/* An expression over the columns of `l` in terms of its input, by the definitions v[0..n-1] of the columns; *out NULL: it has no such form. */
STATUS build_rewrite_below(Planner *p, const Logical *l, const Expr *const *v, uint32_t n, const Expr *e, const Expr **out);
/*
 * Conditions on the columns of `l` that say the same of its input, rewritten by the definitions v[0..n-1] of the columns, go to `below`;
 * the rest stays in `conds`.
 */
STATUS build_push_through(Planner *p, const Logical *l, const Expr *const *v, uint32_t n, Exprs *conds, Exprs *below);

/* Moves the conditions that neither fail nor have effects, whatever rows they see, from `conds` to `taken`. */
STATUS build_take_leakproof(Planner *p, Exprs *conds, Exprs *taken);

/* build_source.c */
STATUS build_values(Planner *p, const Rel *r, Physical **out);
STATUS build_functions(Planner *p, const Rel *r, Physical **out);
/* Does a call have effects, or cost much more than reading its rows again? Routines do, and functions that read the database. */
bool build_calls_matter(const PhysicalFunctions *functions);
STATUS build_function(Planner *p, const Expr *call, uint32_t n_columns, Exprs *args, PhysicalFunction *out);
STATUS build_cte_scan(Planner *p, const Rel *r, Physical **out);
STATUS build_input(Planner *p, const Rel *r, Physical **out);

/* scan/source_scan.c */
STATUS build_source_scan(Planner *p, const Rel *r, const Exprs *conds, Physical **out);

/* build_select.c */
STATUS build_project(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out);
STATUS build_set_project(Planner *p, const Rel *r, Exprs *conds, Physical **out);
STATUS build_aggregate(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out);
STATUS build_distinct(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out);
STATUS build_sort(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out);
/* An expression that a node evaluates over its child's rows: placed, and in the representation of `to` (NULL: any). */
STATUS build_input_expr(Planner *p, const Expr *e, const ValueType *to, Exprs *inputs);
/* An EXPR_AGGREGATE or EXPR_WINDOW of an aggregate function, and its inputs. */
STATUS build_aggregate_call(Planner *p, const Expr *e, Exprs *inputs, PhysicalAggregateCall *out);
STATUS build_limit(Planner *p, const Rel *r, Physical **out);
STATUS build_lock(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out);

/* The keys of a LOGICAL_SORT. */
STATUS build_order_of(Planner *p, const Logical *sort, PlanOrder *out);
/* build_nearest.c: fits the scans by distance below *io to that LIMIT, and may put a sort above it. */
STATUS build_nearest(Planner *p, const Rel *limit, Physical **io);
/* Makes the scans by distance exact whose order a GROUP BY takes. */
STATUS build_nearest_grouped(Planner *p, Physical *input);

/* build_window.c */
PhysicalWindowFn build_window_function(const FnRow *fn);
/* Moves the conditions that say the same of all rows of `r` with equal keys `by` from `conds` to `below`. */
STATUS build_push_by_keys(Planner *p, const Rel *r, const LogicalExprs *by, Exprs *conds, Exprs *below);
/* An upper bound on the numbers of a window's rows ends the scan below it: `io` is the filter with all of the conditions. */
STATUS build_window_end(Planner *p, const Rel *r, const Exprs *conds, Physical *io);
STATUS build_window(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out);

/* build_set.c */
STATUS build_set_operation(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out);
STATUS build_recursive(Planner *p, const Rel *r, Physical **out);

/* build_modify.c */
STATUS build_modify(Planner *p, const Rel *r, Physical **out);

/* Puts a filter above *io that tests `conds`, which name none of its columns, once before the first row. */
STATUS build_gate(Planner *p, Exprs *conds, Physical **io);

#endif
