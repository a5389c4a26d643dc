/* expr/resolve.h: looks up the kernel of a function call again from the call's function and types. */
#ifndef RDB_EXPR_RESOLVE_H
#define RDB_EXPR_RESOLVE_H

#include "expr/expr.h"

/* Finds the kernel of a call whose fn, nargs, args, result, variadic and locale are set as a constructor left them, and
 * completes the call. Returns false if no kernel takes and returns these representations. */
bool expr_resolve_fn_call(const Registry *registry, FnCall *io_call);
/* Finds the kernel for the ExprCall of a node of this kind and op, whose own fields must be set too, and completes it.
 * Returns false if there is none. */
bool expr_resolve_call(const Registry *registry, ExprKind kind, unsigned op, ExprCall *io_call);

#endif
