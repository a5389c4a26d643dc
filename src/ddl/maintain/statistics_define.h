/*
 * ddl/maintain/statistics_define.h: CREATE and ALTER STATISTICS. Private to ddl.
 */
#ifndef RDB_DDL_STATISTICS_DEFINE_H
#define RDB_DDL_STATISTICS_DEFINE_H

#include "ddl/object_class.h"

extern const ObjectClass STATISTICS_CLASS;

STATUS ddl_create_statistics(Ddl *d, const AstCreateStatsStmt *q);
STATUS ddl_alter_statistics(Ddl *d, const AstAlterStatsStmt *q);
/* Binds the expressions of the table's objects again, after a column has changed. `edit`, or NULL, gets their syntax trees first. */
STATUS ddl_reword_statistics(Ddl *d, Oid table, Status (*edit)(void *arg, AstNode *node), void *arg);
/* For LIKE ... INCLUDING STATISTICS. */
STATUS ddl_copy_statistics(Ddl *d, const DdlLike *like);

#endif
