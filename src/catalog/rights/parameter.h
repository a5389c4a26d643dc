/*
 * catalog/rights/parameter.h: privileges on configuration parameters and on languages.
 */
#ifndef RDB_CATALOG_RIGHTS_PARAMETER_H
#define RDB_CATALOG_RIGHTS_PARAMETER_H

#include "catalog/catalog.h"

/* Returns a parameter's name in lower case, as pg_parameter_acl has it, in cx->arena. */
STATUS parameter_acl_name(Ctx *cx, Str name, Str *out_name);
/* Finds which of ACL_SET and ACL_ALTER_SYSTEM the role has on the parameter, and which of them it may grant. */
STATUS catalog_parameter_rights(Ctx *cx, CatView *v, Str name, Oid role, AclMode *out_allowed, AclMode *out_grantable);
/* Fails with 42501 unless v->role has USAGE on the language, which must exist. */
STATUS catalog_may_use_language(Ctx *cx, CatView *v, Str name);

#endif
