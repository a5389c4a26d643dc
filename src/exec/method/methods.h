/*
 * exec/method/methods.h: the built-in index methods, for `boot` to register.
 */
#ifndef RDB_EXEC_METHOD_METHODS_H
#define RDB_EXEC_METHOD_METHODS_H

#include "catalog/method/method.h"

extern const IndexMethod BTREE_METHOD, HASH_METHOD, GIST_METHOD, GIN_METHOD, BRIN_METHOD, SPGIST_METHOD;
extern const IndexOps INVERTED_OPS; /* for any method whose operator classes give keys */

#endif
