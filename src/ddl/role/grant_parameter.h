/*
 * ddl/role/grant_parameter.h: privileges on configuration parameters, and languages as a class of objects. Private to
 * ddl.
 */
#ifndef RDB_DDL_ROLE_GRANT_PARAMETER_H
#define RDB_DDL_ROLE_GRANT_PARAMETER_H

#include "ddl/object_class.h"

extern const ObjectClass LANGUAGE_CLASS;

/* Executes GRANT or REVOKE ... ON PARAMETER. */
STATUS grant_on_parameters(Ddl *d, const AstGrantStmt *q);

/* Removes the role from the ACLs of all parameters, for DROP OWNED. `heir`, unless it is 0, gets its privileges. */
STATUS parameters_forget_role(Ddl *d, Oid role, Oid heir);

/*
 * Appends to `text` a line for each parameter whose ACL names the role, and adds their number to *io_n, for DROP ROLE.
 */
STATUS parameters_of_role(Ddl *d, Oid role, StrBuf *text, uint32_t *io_n);

#endif
