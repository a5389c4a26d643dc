/*
 * plan/subplan/subplan.h: other forms of a subquery that serve its readers better. Private.
 */
#ifndef RDB_PLAN_SUBPLAN_H
#define RDB_PLAN_SUBPLAN_H

#include "plan/plan_int.h"

/* ---- subplan.c ---- */

/* The EXPR_SUBPLAN of a sublink whose rows come from `root`, which was built inside of `outer`. */
STATUS subplan_of(Planner *p, const Expr *link, Physical *root, const Outer *outer, const Expr **out);
/* Can equality of all pairs of the link's operands and the root's columns be looked up by hash? */
bool subplan_may_hash(const Physical *root, const Expr *link);
/* What a sublink of kind ROW or ANY asks of one row, whose columns are `right`. */
STATUS subplan_row_test(Planner *p, const Expr *link, const Expr *const *right, const Expr **out);

/* ---- subplan_forms.c; *out is NULL where the form does not apply ---- */

/* May the subquery be planned once more, in another form? */
bool subplan_may_plan_again(const Planner *p, const Expr *link);
/* (a, b) > (SELECT x, y ...) as (a, b) > ((SELECT x ...), (SELECT y ...)), which can bound an index. The operands are placed. */
STATUS subplan_by_fields(Planner *p, const Expr *link, const Expr **out);
/*
 * EXISTS (SELECT ... WHERE x = outer) as a look-up in a hash table of all x, if that costs less than `each` for each of p->calls rows.
 * Otherwise that may be *out_reserve (reserve.h). `each` is of the form as written, which was built inside of `written`.
 */
STATUS subplan_hashed_exists(Planner *p, const Expr *link, const PhysicalCost *each, const Outer *written,
                             const Expr **out, const Expr **out_reserve);
/* An OR, not placed yet, with a IN (SELECT ...) in its arms as a = ANY (ARRAY(SELECT ...)), which can bound an index. It comes placed. */
STATUS subplan_as_lists(Planner *p, const Expr *either, const Expr **out);

/* ---- not_in.c ---- */

/* operand NOT IN (rows) */
typedef struct NotIn {
    const Expr *operand; /* not placed yet */
    Physical *rows;
} NotIn;

/* Plans the subquery of a condition that is better tested by a join, because its rows may exceed work_mem; else out->rows is NULL. */
STATUS not_in_plan(Planner *p, const Expr *cond, NotIn *out);
/* The rows of *io that pass the test, in any order. */
STATUS not_in_join(Planner *p, const NotIn *test, Physical **io);

/* ---- subplan_input.c ---- */

/* A correlated aggregate whose join is computed once for all outer rows, if that costs little more than `each`; else *out is NULL. */
STATUS subplan_over_kept_input(Planner *p, const Expr *link, const PhysicalCost *each, const Expr **out);

/* Is it the hashed form that another subplan keeps in reserve (reserve.h)? */
bool subplan_is_reserve(const Planner *p, uint32_t number);

#endif
