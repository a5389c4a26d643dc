/*
 * bind/record_values.h: built-in functions such as jsonb_each in a select list, where a join cannot stand for them.
 * Private.
 *
 * record.c binds such a call as columns, and joins it to the rows of FROM. That is wrong beside grouping, windows or
 * other set-returning functions. There the columns become fields of the call, which then runs as any other set does.
 */
#ifndef RDB_BIND_RECORD_VALUES_H
#define RDB_BIND_RECORD_VALUES_H

#include "bind/bind_int.h"

/*
 * Decides whether such calls must run as values instead of joins, and sets Scope.records_are_values. Call it once all
 * clauses but GROUP BY are bound. `grouped` is also true for a query with windows.
 */
STATUS record_values_choose(Binder *b, Scope *s, bool grouped);

/*
 * If Scope.records_are_values is set, replaces the columns of such calls by fields of the calls, in the targets and the
 * GROUP BY keys. The notes for the query's text keep the columns.
 */
STATUS record_values_apply(Binder *b, Scope *s, Targets *io_targets, ExprVec *io_keys);

#endif
