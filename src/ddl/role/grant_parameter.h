/*
 * ddl/role/grant_parameter.h: privileges on configuration parameters. Private to ddl.
 */
#ifndef RDB_DDL_ROLE_GRANT_PARAMETER_H
#define RDB_DDL_ROLE_GRANT_PARAMETER_H

#include "ddl/object_class.h"

/* Executes GRANT or REVOKE ... ON PARAMETER. */
STATUS grant_on_parameters(Ddl *d, const AstGrantStmt *q);

/*
 * Removes the role from a row of pg_parameter_acl, which may be gone, for DROP OWNED. `heir`, unless it is 0, gets its
 * privileges.
 */
STATUS parameter_forget_role(Ddl *d, Oid oid, Oid role, Oid heir);

#endif
