/*
 * session/planning.h: plans for statements that are bound already, such as those that a rewrite has made.
 */
#ifndef RDB_SESSION_PLANNING_H
#define RDB_SESSION_PLANNING_H

#include "session/services.h"

/*
 * plan_statement with the session's settings and statistics. `params` are the values of one execution; NULL = any. The
 * caller releases *out_plan, also after a failure.
 */
STATUS session_plan_logical(Session *s, const LogicalStatement *l, const ExprParam *params, PhysicalPlan **out_plan);

#endif
