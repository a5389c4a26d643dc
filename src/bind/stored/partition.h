/*
 * bind/stored/partition.h: the expressions of PARTITION BY and FOR VALUES. In definition.c.
 */
#ifndef RDB_BIND_STORED_PARTITION_H
#define RDB_BIND_STORED_PARTITION_H

#include "bind/bind.h"

/* Binds an expression of PARTITION BY over `rel`, as bind_index_part does. It must be immutable. */
STATUS bind_partition_key(Ctx *cx, const BindEnv *env, const CatRelation *rel, AstNode *node, BindDefinition *out);

/* Binds a value of FOR VALUES, and coerces it by assignment to the key column with this name and type. */
STATUS bind_partition_value(Ctx *cx, const BindEnv *env, const char *name, const ValueType *type, AstNode *node,
                            const Expr **out_value);

#endif
