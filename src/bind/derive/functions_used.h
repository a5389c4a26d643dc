/*
 * bind/derive/functions_used.h: questions about all functions and constants of a bound statement.
 */
#ifndef RDB_BIND_DERIVE_FUNCTIONS_USED_H
#define RDB_BIND_DERIVE_FUNCTIONS_USED_H

#include "bind/logical.h"

/*
 * Does `accepts` hold for every function and aggregate, also of operators, casts and subqueries? False as well for a statement that is
 * volatile, or too large to be searched.
 */
bool logical_calls_only(const LogicalStatement *s, bool (*accepts)(const FnRow *fn));
/* The properties of its stable calls, united; all bits if it is volatile or too large to search. */
uint32_t logical_properties(const LogicalStatement *s);
/*
 * A hash of its relations, functions and constants. It tells whether two bindings of one text have read its names and literals alike.
 * 0: the statement is volatile, or too large to be searched.
 */
uint64_t logical_meaning(const LogicalStatement *s);

#endif
