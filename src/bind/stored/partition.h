/*
 * bind/stored/partition.h: the expressions of PARTITION BY and FOR VALUES. In definition.c.
 */
#ifndef RDB_BIND_STORED_PARTITION_H
#define RDB_BIND_STORED_PARTITION_H

#include "bind/bind.h"

/* As bind_index_part. */
STATUS bind_partition_key(Ctx *cx, const BindEnv *env, const CatRelation *rel, AstNode *node, BindDefinition *out);
/* As a value that is assigned to the key, which has this name and type. */
STATUS bind_partition_value(Ctx *cx, const BindEnv *env, const char *name, const ValueType *type, AstNode *node,
                            const Expr **out_value);

#endif
