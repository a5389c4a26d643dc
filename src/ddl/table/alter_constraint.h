/*
 * ddl/table/alter_constraint.h: ALTER TABLE ... ALTER CONSTRAINT. Private to ddl.
 */
#ifndef RDB_DDL_TABLE_ALTER_CONSTRAINT_H
#define RDB_DDL_TABLE_ALTER_CONSTRAINT_H

#include "ddl/ddl_int.h"

/*
 * Changes when and whether a foreign key is checked, in all partitions too, or whether a NOT NULL constraint is
 * inherited. The caller holds ACCESS EXCLUSIVE on `rel`.
 */
STATUS ddl_alter_constraint(Ddl *d, const CatRelation *rel, const AstConstraint *clauses);

#endif
