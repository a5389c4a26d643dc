/*
 * session/planning.h: plans statements that are already bound, such as those that a rewrite has produced.
 */
#ifndef RDB_SESSION_PLANNING_H
#define RDB_SESSION_PLANNING_H

#include "session/services.h"

/*
 * Plans a bound statement with the session's settings and statistics (plan_statement). `params` are the values of one
 * execution, or NULL for a generic plan. A statement over rows of other groups is split into fragments, as far as the
 * frame's options allow. The caller releases *out_plan, even after a failure.
 */
STATUS session_plan_logical(Session *s, const LogicalStatement *l, const ExprParam *params, PhysicalPlan **out_plan);

/* Plans a fragment, whose scans read only the rows that this group owns. Otherwise it acts as session_plan_logical. */
STATUS session_plan_fragment(Session *s, const LogicalStatement *l, const ExprParam *params, PhysicalPlan **out_plan);

/* Plans a fragment with estimates that depend only on the sizes of the tables, and not on the values in them. */
STATUS session_plan_without_values(Session *s, const LogicalStatement *l, PhysicalPlan **out_plan);

/* Makes a bound statement in s->cx.arena, as bind_statement does. */
typedef Status PlanBinder(void *arg, Session *s, LogicalStatement **out);

/*
 * Locks the relations of *io_plan, the cached plan of a fragment. If it is NULL or out of date, it is replaced by a new
 * plan of the statement that `bind` makes.
 */
STATUS plan_refresh_bound(Session *s, PlanBinder *bind, void *arg, Plan **io_plan);

/*
 * Locks or replaces *io_plan as plan_refresh_bound does, but for a whole statement, which covers the rows of all
 * groups.
 */
STATUS plan_refresh_bound_whole(Session *s, PlanBinder *bind, void *arg, Plan **io_plan);

#endif
