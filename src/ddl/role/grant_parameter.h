/*
 * ddl/role/grant_parameter.h: privileges on configuration parameters, and languages as a class of objects. Private to ddl.
 */
#ifndef RDB_DDL_ROLE_GRANT_PARAMETER_H
#define RDB_DDL_ROLE_GRANT_PARAMETER_H

#include "ddl/object_class.h"

extern const ObjectClass LANGUAGE_CLASS;

STATUS grant_on_parameters(Ddl *d, const AstGrantStmt *q);
/* For DROP OWNED. */
STATUS parameters_forget_role(Ddl *d, Oid role, Oid heir);
/* For DROP ROLE: counts the parameters whose privileges name the role, and lists them in `text`. */
STATUS parameters_of_role(Ddl *d, Oid role, StrBuf *text, uint32_t *io_n);

#endif
