/*
 * plan/shard/session_functions.h: the built-in functions that only a client's own session can run, because they use
 * state of the session or the node that a participant does not take over.
 */
#ifndef RDB_PLAN_SHARD_SESSION_FUNCTIONS_H
#define RDB_PLAN_SHARD_SESSION_FUNCTIONS_H

#include "expr/expr.h"

/* Returns whether `fn` is a function that only the client's own session can run. Returns false for NULL. */
bool function_needs_client(const Registry *registry, const FnRow *fn);
/* Returns whether `e` calls such a function, or is too deep to tell. `e` must have no subquery. */
bool expr_needs_client(const Registry *registry, const Expr *e);

#endif
