/*
 * expr/failure.h: whether an evaluation that has failed may be tried again, or forgotten.
 *
 * Only a rollback takes back what a routine or subquery has done before it failed, such as a row that its unique index has
 * refused. So whoever would go on after an error asks here first.
 */
#ifndef RDB_EXPR_FAILURE_H
#define RDB_EXPR_FAILURE_H

#include "expr/eval.h"

/* After a failure: has the call or subquery that failed written rows, or is it a volatile subquery? */
bool expr_failure_has_effects(const ExprState *s);
/* Rows that the session has written in this group. */
uint64_t expr_rows_written(const Ctx *cx);

#endif
