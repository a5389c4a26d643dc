/*
 * plan/subplan/decorrelate.h: takes the conditions that name outer columns out of a subquery. Private.
 *
 * A condition can move up through filters, inner joins, and the side of another join that keeps its rows. If no outer
 * column is left then, the subquery can run once for all outer rows, as a side of a join or as a hash table. Otherwise
 * it stays as it was written, and runs for each outer row with all its conditions.
 */
#ifndef RDB_PLAN_SUBPLAN_DECORRELATE_H
#define RDB_PLAN_SUBPLAN_DECORRELATE_H

#include "plan/plan_int.h"

typedef enum DecorrelateGoal {
    DECORRELATE_ROWS, /* the same rows, by conditions without subqueries */
    DECORRELATE_JOIN, /* the same, but conditions with subqueries move too, and so do nested semi and anti joins */
    DECORRELATE_KEYS, /* as ROWS, but rows may come several times: a nested EXISTS becomes an inner join */
} DecorrelateGoal;

typedef struct Decorrelated {
    Rel *rel;     /* names no outer column; NULL: the subquery has no such form */
    Exprs conds;  /* over the columns of `rel` and the outer ones */
    bool is_deep; /* some stood in a join or below one, so `rel` may have far more rows than all runs together */
    bool
        has_nested_semi_join; /* it has become one of `conds`, and can no longer select the rows of `rel` by an index */
} Decorrelated;

/*
 * Rewrites the subquery `r`, which is not changed. The outer columns are those of `outer`, or all that `r` does not
 * produce if that is NULL. Rows that no outer row would have met now meet the remaining conditions, so the result is
 * deep only if none of those can fail.
 */
STATUS decorrelate(Planner *p, Rel *r, const Rel *outer, DecorrelateGoal goal, Decorrelated *out);

#endif
