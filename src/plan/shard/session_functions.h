/*
 * plan/shard/session_functions.h: the built-in functions that only a client's own session can run, because they use
 * state of the session or the node that a participant does not take over.
 */
#ifndef RDB_PLAN_SHARD_SESSION_FUNCTIONS_H
#define RDB_PLAN_SHARD_SESSION_FUNCTIONS_H

#include "expr/expr.h"

bool function_needs_client(const Registry *registry, const FnRow *fn); /* NULL is allowed */
bool expr_needs_client(const Registry *registry, const Expr *e);       /* which has no subquery */

#endif
