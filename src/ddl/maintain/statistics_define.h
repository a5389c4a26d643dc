/*
 * ddl/maintain/statistics_define.h: CREATE and ALTER STATISTICS. Private to ddl.
 */
#ifndef RDB_DDL_STATISTICS_DEFINE_H
#define RDB_DDL_STATISTICS_DEFINE_H

#include "ddl/object_class.h"

extern const ObjectClass STATISTICS_CLASS;

STATUS ddl_create_statistics(Ddl *d, const AstCreateStatsStmt *q);
STATUS ddl_alter_statistics(Ddl *d, const AstAlterStatsStmt *q);
/* For LIKE ... INCLUDING STATISTICS. */
STATUS ddl_copy_statistics(Ddl *d, const DdlLike *like);

#endif
