/*
 * expr/failure.h: whether an evaluation that has failed may be tried again, or forgotten.
 *
 * Only a rollback takes back what a routine or subquery has done before it failed, such as a row that its unique index has
 * refused. So whoever would go on after an error asks here first.
 */
#ifndef RDB_EXPR_FAILURE_H
#define RDB_EXPR_FAILURE_H

#include "expr/eval.h"

/* Is it an error that a row's values may have caused, also within a routine? One of resources, locks or a cancel is not. */
bool expr_error_may_wait(Status st);
/* After a failure: has the call or subquery that failed had effects? */
bool expr_failure_has_effects(const ExprState *s);
/*
 * Tells of an effect other than a row written in this group: a change that starts in another group, a utility statement, a setting or
 * a notification.
 */
void expr_note_effect(void);
/* Rises with each written row and each noted effect. Only counts that one thread takes around one call can be compared. */
uint64_t expr_count_effects(const Ctx *cx);

#endif
