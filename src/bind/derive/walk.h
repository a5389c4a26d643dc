/*
 * bind/derive/walk.h: visiting the expressions of a logical tree, for modules above the binder.
 */
#ifndef RDB_BIND_DERIVE_WALK_H
#define RDB_BIND_DERIVE_WALK_H

#include "bind/logical.h"

/* Applies expr_walk to every expression of the query, of its WITH queries and of its sublinks. `visit` must descend. */
STATUS logical_walk_exprs(const LogicalQuery *q, ExprVisit (*visit)(void *arg, const Expr *e), void *arg, Error *err);

/* Calls `fn` with the address of each expression of this operator, but not of its children. `fn` may replace it. */
STATUS logical_own_exprs(Logical *l, Status (*fn)(void *arg, const Expr **io), void *arg);

#endif
