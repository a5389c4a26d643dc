/*
 * expr/computed.h: what a compiled expression knows: the positions of its columns, and values such as now().
 */
#ifndef RDB_EXPR_COMPUTED_H
#define RDB_EXPR_COMPUTED_H

#include "expr/eval.h"

/*
 * `e` is an expression of the state's program. Its stable parts that depend on no row become constants, if the state
 * has their values. Nothing is evaluated. The result holds until the parameters or the settings change.
 */
STATUS expr_put_computed(const ExprBuilder *b, const ExprState *s, const Expr *e, const Expr **out);

/* The position in the chunk from which the program (or NULL) reads this column; UINT32_MAX if it does not read it. */
uint32_t expr_column_position(const ExprProgram *p, ColumnId id);

#endif
