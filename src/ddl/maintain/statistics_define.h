/*
 * ddl/maintain/statistics_define.h: CREATE and ALTER STATISTICS. Private to ddl.
 */
#ifndef RDB_DDL_STATISTICS_DEFINE_H
#define RDB_DDL_STATISTICS_DEFINE_H

#include "ddl/object_class.h"

extern const ObjectClass STATISTICS_CLASS;

/* Executes CREATE STATISTICS. */
STATUS ddl_create_statistics(Ddl *d, const AstCreateStatsStmt *q);

/* Executes ALTER STATISTICS ... SET STATISTICS. */
STATUS ddl_alter_statistics(Ddl *d, const AstAlterStatsStmt *q);

/*
 * Binds and stores the expressions of the table's statistics objects again, after a column has changed. `edit`, unless
 * it is NULL, may first change their syntax trees.
 */
STATUS ddl_reword_statistics(Ddl *d, Oid table, Status (*edit)(void *arg, AstNode *node), void *arg);

/* Copies the source table's statistics objects to the new table, for LIKE ... INCLUDING STATISTICS. */
STATUS ddl_copy_statistics(Ddl *d, const DdlLike *like);

#endif
