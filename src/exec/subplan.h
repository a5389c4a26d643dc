/*
 * exec/subplan.h: the answers of uncorrelated subqueries as constants. Private.
 */
#ifndef RDB_EXEC_SUBPLAN_H
#define RDB_EXEC_SUBPLAN_H

#include "expr/expr.h"

/* An ExprRewriteFn, whose argument is the Exec. It replaces the subplans that have one answer and have run already. */
STATUS subplan_put_answer(void *exec, const ExprBuilder *b, const Expr *e, const Expr **out);

#endif
