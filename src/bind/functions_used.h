/*
 * bind/functions_used.h: a question about all functions that a bound statement calls.
 */
#ifndef RDB_BIND_FUNCTIONS_USED_H
#define RDB_BIND_FUNCTIONS_USED_H

#include "bind/logical.h"

/*
 * Does `accepts` hold for every function and aggregate, also of operators, casts and subqueries? False as well for a statement that is
 * volatile, or too large to be searched.
 */
bool logical_calls_only(const LogicalStatement *s, bool (*accepts)(const FnRow *fn));

#endif
