/*
 * bind/derive/functions_used.h: questions about all functions and constants of a bound statement.
 */
#ifndef RDB_BIND_DERIVE_FUNCTIONS_USED_H
#define RDB_BIND_DERIVE_FUNCTIONS_USED_H

#include "bind/logical.h"

/*
 * Returns whether `accepts` holds for every function and aggregate of the statement, including those of operators,
 * casts and subqueries. Returns false for a statement that is volatile or too large to search.
 */
bool logical_calls_only(const LogicalStatement *s, bool (*accepts)(const FnRow *fn));

/*
 * Returns the union of the property bits of the statement's stable calls, or all bits if it is volatile or too large to
 * search.
 */
uint32_t logical_properties(const LogicalStatement *s);

/*
 * Returns a hash of the statement's relations, functions and constants, which tells whether two bindings of one text
 * resolved its names and literals alike. Returns 0 if the statement is volatile or too large to search.
 */
uint64_t logical_meaning(const LogicalStatement *s);

#endif
