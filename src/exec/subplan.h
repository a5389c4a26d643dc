/*
 * exec/subplan.h: the answers of uncorrelated subqueries as constants. Private.
 */
#ifndef RDB_EXEC_SUBPLAN_H
#define RDB_EXEC_SUBPLAN_H

#include "expr/expr.h"

/*
 * Replaces an uncorrelated subplan that has already run by a constant with its result, and leaves other nodes alone. It
 * is an ExprRewriteFn whose argument is the Exec.
 */
STATUS subplan_put_answer(void *exec, const ExprBuilder *b, const Expr *e, const Expr **out);

#endif
