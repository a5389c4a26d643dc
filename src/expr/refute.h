/*
 * expr/refute.h: reasoning about CHECK constraints. Unlike expr_implies it takes expressions that are not folded, and runs
 * no function of a user.
 */
#ifndef RDB_EXPR_REFUTE_H
#define RDB_EXPR_REFUTE_H

#include "expr/expr.h"

/* Sets *out to true if it can prove that one of the n checks is false (not merely NULL) whenever `condition` is true.
 * False means only that no proof was found. */
STATUS expr_refutes(const ExprBuilder *b, const Expr *condition, const Expr *const *checks, uint32_t n, bool *out);
/* Returns true if `e` uses the column only in NULL tests or, with `may_compare`, also in built-in comparisons with
 * values of its own type (of an integer with any integers). Then `e` keeps its value when the column gets a wider type.
 * Returns false when in doubt. */
bool expr_only_tests(const Expr *e, ColumnId column, bool may_compare);

#endif
