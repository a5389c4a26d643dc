/*
 * expr/require.h: a condition that must hold.
 */
#ifndef RDB_EXPR_REQUIRE_H
#define RDB_EXPR_REQUIRE_H

#include "expr/expr.h"

/* A boolean that is true where `condition` is. For any other row it fails with 42501 and the message, which is copied. */
STATUS expr_require(const ExprBuilder *b, const Expr *condition, const char *message, const Expr **out);
/* Its call. The function has the OID 0. */
const FnCall *expr_require_call(void);
/*
 * Makes a call of a boolean function of the condition and a text, which is copied. expr_require is one such
 * function.
 */
STATUS expr_judge(const ExprBuilder *b, const FnCall *function, const Expr *condition, const char *message,
                  const Expr **out);

#endif
