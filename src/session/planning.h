/*
 * session/planning.h: plans for statements that are bound already, such as those that a rewrite has made.
 */
#ifndef RDB_SESSION_PLANNING_H
#define RDB_SESSION_PLANNING_H

#include "session/services.h"

/*
 * plan_statement with the session's settings and statistics. `params` are the values of one execution; NULL = any. The
 * caller releases *out_plan, also after a failure. A statement over rows of other groups is cut into fragments, as far as the
 * frame's options allow.
 */
STATUS session_plan_logical(Session *s, const LogicalStatement *l, const ExprParam *params, PhysicalPlan **out_plan);
/* The same for a fragment, whose scans read the rows that this group owns. */
STATUS session_plan_fragment(Session *s, const LogicalStatement *l, const ExprParam *params, PhysicalPlan **out_plan);
/* As session_plan_fragment, but the estimates do not depend on which values the tables hold, only on how many. */
STATUS session_plan_without_values(Session *s, const LogicalStatement *l, PhysicalPlan **out_plan);

/* Makes a bound statement in s->cx.arena, as bind_statement does. */
typedef Status PlanBinder(void *arg, Session *s, LogicalStatement **out);
/* Locks the relations of *io_plan, a fragment's. If it is NULL or out of date, a new one takes its place. */
STATUS plan_refresh_bound(Session *s, PlanBinder *bind, void *arg, Plan **io_plan);
/* The same for a whole statement, which means the rows of all groups. */
STATUS plan_refresh_bound_whole(Session *s, PlanBinder *bind, void *arg, Plan **io_plan);

#endif
