/*
 * ddl/renew.h: binds a stored query of an earlier format again (maintenance/exact_dependencies.c). The object is a rule,
 * also that of a view, a routine, a policy or a trigger. One that is gone or still has named text is left alone.
 */
#ifndef RDB_DDL_RENEW_H
#define RDB_DDL_RENEW_H

#include "ddl/ddl_int.h"

/* Binds a statement of the stored body in this row of pg_proc. In routine/sql_body.c. */
STATUS routine_bind_again(Ddl *d, const HeapValue *row, AstNode *statement, BindView *out);

#endif
