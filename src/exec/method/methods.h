/*
 * exec/method/methods.h: the built-in index methods, for `boot` to register.
 */
#ifndef RDB_EXEC_METHOD_METHODS_H
#define RDB_EXEC_METHOD_METHODS_H

#include "catalog/method/method.h"

extern const IndexMethod BUILTIN_METHODS[];
extern const IndexOps BTREE_OPS;
extern const IndexOps INVERTED_OPS; /* for any method whose operator classes give keys */

#endif
