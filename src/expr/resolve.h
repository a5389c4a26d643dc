/*
 * expr/resolve.h: finding the kernel of a call again, from what the call says of itself.
 */
#ifndef RDB_EXPR_RESOLVE_H
#define RDB_EXPR_RESOLVE_H

#include "expr/expr.h"

/*
 * Completes a call of which fn, nargs, args, result, variadic and locale are given, as a constructor had left them. False if
 * no kernel takes and gives these representations.
 */
bool expr_resolve_fn_call(const Registry *registry, FnCall *io_call);
/* The same for the payload of a node of this kind and op. The fields of the ExprCall itself are given too. */
bool expr_resolve_call(const Registry *registry, ExprKind kind, unsigned op, ExprCall *io_call);

#endif
