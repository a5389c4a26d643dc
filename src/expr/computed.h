/*
 * expr/computed.h: what a compiled expression knows: the positions of its columns, and values such as now().
 */
#ifndef RDB_EXPR_COMPUTED_H
#define RDB_EXPR_COMPUTED_H

#include "expr/eval.h"

/* Rewrites `e`, an expression of the state's program, replacing by constants those stable, row-independent parts whose
 * values the state has already computed. Nothing is evaluated. The result is valid until the parameters or settings
 * change. */
STATUS expr_put_computed(const ExprBuilder *b, const ExprState *s, const Expr *e, const Expr **out);

/* Returns the position in the chunk from which the program reads the column, or UINT32_MAX if it does not or `p` is
 * NULL. */
uint32_t expr_column_position(const ExprProgram *p, ColumnId id);

#endif
