/*
 * ddl/index/operator_class.h: operator classes and families of btree and hash that users make. Private to ddl.
 *
 * Partition keys use them (partition/key.c). Indexes, sorts and joins go by the rules of the type, so an index refuses
 * such a class, and none can be a type's default.
 */
#ifndef RDB_DDL_INDEX_OPERATOR_CLASS_H
#define RDB_DDL_INDEX_OPERATOR_CLASS_H

#include "ddl/ddl_int.h"

/*
 * Executes CREATE OPERATOR CLASS, and creates its family if none is named. It needs a superuser, and refuses DEFAULT.
 */
STATUS ddl_create_opclass(Ddl *d, const AstCreateOpClassStmt *q);

/* Executes CREATE OPERATOR FAMILY. It needs a superuser. */
STATUS ddl_create_family(Ddl *d, const AstCreateOpFamilyStmt *q);

/* Executes ALTER OPERATOR FAMILY ... ADD. It needs a superuser. DROP fails with 0A000. */
STATUS ddl_alter_family(Ddl *d, const AstAlterOpFamilyStmt *q);

#endif
