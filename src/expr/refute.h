/*
 * expr/refute.h: reasoning about CHECK constraints. Unlike expr_implies it takes expressions that are not folded, and runs
 * no function of a user.
 */
#ifndef RDB_EXPR_REFUTE_H
#define RDB_EXPR_REFUTE_H

#include "expr/expr.h"

/* Is one of the checks false (and not only NULL) whenever the condition is true? Sound, not complete. */
STATUS expr_refutes(const ExprBuilder *b, const Expr *condition, const Expr *const *checks, uint32_t n, bool *out);
/*
 * Does `e` only test the column for NULL? With `may_compare` it may also compare it by built-in operators with values of its own
 * type, or an integer with integers: then it keeps its value when the column gets a wider type. false is the careful answer.
 */
bool expr_only_tests(const Expr *e, ColumnId column, bool may_compare);

#endif
