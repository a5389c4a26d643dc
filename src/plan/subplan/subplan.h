/* plan/subplan/subplan.h: turns sublinks into subplans, and into other forms that are cheaper to run. Private. */
#ifndef RDB_PLAN_SUBPLAN_H
#define RDB_PLAN_SUBPLAN_H

#include "plan/plan_int.h"

/* ---- subplan.c ---- */

/*
 * Adds a subplan for the sublink `link` to the plan, and sets *out to the EXPR_SUBPLAN that runs it. `root` is the
 * subquery's plan, and `outer` has the parameters that were collected while it was built.
 */
STATUS subplan_of(Planner *p, const Expr *link, Physical *root, const Outer *outer, const Expr **out);
/*
 * Returns whether the sublink can be a hashed subplan: each of its operands is compared with a column of `root` by a
 * hashable equality.
 */
bool subplan_may_hash(const Physical *root, const Expr *link);
/* Builds the condition that a ROW or ANY sublink tests on one row of its subquery. `right` has that row's columns. */
STATUS subplan_row_test(Planner *p, const Expr *link, const Expr *const *right, const Expr **out);

/* ---- subplan_forms.c; *out is NULL where the form does not apply ---- */

/*
 * Returns whether the subquery may be planned a second time, in another form. It must not be volatile, and the number
 * of subplans is limited.
 */
bool subplan_may_plan_again(const Planner *p, const Expr *link);
/*
 * Rewrites an uncorrelated (a, b) > (SELECT x, y ...) as (a, b) > ((SELECT x ...), (SELECT y ...)), which can bound an
 * index. The operands must be placed (place.c).
 */
STATUS subplan_by_fields(Planner *p, const Expr *link, const Expr **out);
/*
 * Plans EXISTS (SELECT ... WHERE x = outer) as a look-up in a hash table of all x. It sets *out if that costs less than
 * running the subquery for each of p->calls rows, and if it costs only a few runs or cannot wait. Otherwise it may set
 * *out_reserve to that form as a fallback plan (reserve.h). `each` is the cost of one run as written, and `written` has
 * the parameters of that form.
 */
STATUS subplan_hashed_exists(Planner *p, const Expr *link, const PhysicalCost *each, const Outer *written,
                             const Expr **out, const Expr **out_reserve);
/*
 * Rewrites each a IN (SELECT ...) in the arms of the OR `either` as a = ANY (ARRAY(SELECT ...)), which can bound an
 * index. `either` must not be placed yet; *out is placed.
 */
STATUS subplan_as_lists(Planner *p, const Expr *either, const Expr **out);

/* ---- not_in.c ---- */

/* operand NOT IN (rows) */
typedef struct NotIn {
    const Expr *operand; /* not placed yet */
    Physical *rows;
} NotIn;

/*
 * Plans the subquery of `cond` if that is a NOT IN whose rows may exceed work_mem, so that not_in_join can test it.
 * Otherwise sets out->rows to NULL.
 */
STATUS not_in_plan(Planner *p, const Expr *cond, NotIn *out);
/* Puts a null-aware hash anti join above *io, which keeps the rows that pass the NOT IN. Their order is lost. */
STATUS not_in_join(Planner *p, const NotIn *test, Physical **io);

/* ---- subplan_cost.c ---- */

/* Sets *out_cost to what the correlated subplans in `conds` cost. These are all conditions of a table's scan, placed. */
STATUS subplan_cost_in_scan(Planner *p, const Exprs *conds, double table_rows, double *out_cost);

/* ---- subplan_input.c ---- */

/*
 * Plans a correlated aggregate subquery over a join so that the join is materialized once for all outer rows. It does
 * so only if that costs little more than `each`, the cost of one run as written. Otherwise *out is NULL.
 */
STATUS subplan_over_kept_input(Planner *p, const Expr *link, const PhysicalCost *each, const Expr **out);

/* Returns whether subplan `number` is the fallback plan of another subplan (reserve.h). */
bool subplan_is_reserve(const Planner *p, uint32_t number);

#endif
