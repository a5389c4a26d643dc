/* expr/require.h: builds expressions that raise an error for a row that does not satisfy a condition. */
#ifndef RDB_EXPR_REQUIRE_H
#define RDB_EXPR_REQUIRE_H

#include "expr/expr.h"

/* Builds a boolean expression that is true where `condition` is, and for any other row fails with 42501 and `message`,
 * which is copied. */
STATUS expr_require(const ExprBuilder *b, const Expr *condition, const char *message, const Expr **out);
/* Returns the call descriptor that expr_require uses. Its function has the OID 0. */
const FnCall *expr_require_call(void);
/* Builds the boolean call function(condition, message), copying the message. expr_require is a special case. */
STATUS expr_judge(const ExprBuilder *b, const FnCall *function, const Expr *condition, const char *message,
                  const Expr **out);

#endif
