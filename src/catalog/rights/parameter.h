/*
 * catalog/rights/parameter.h: what GRANT gives on configuration parameters and on languages.
 */
#ifndef RDB_CATALOG_RIGHTS_PARAMETER_H
#define RDB_CATALOG_RIGHTS_PARAMETER_H

#include "catalog/catalog.h"

/* The name as pg_parameter_acl has it, in cx->arena. */
STATUS parameter_acl_name(Ctx *cx, Str name, Str *out_name);
/* Which of ACL_SET and ACL_ALTER_SYSTEM the role has on the parameter, and which of them it may grant. */
STATUS catalog_parameter_rights(Ctx *cx, CatView *v, Str name, Oid role, AclMode *out_allowed, AclMode *out_grantable);
/* 42501 unless v->role has USAGE on the language, which exists. */
STATUS catalog_may_use_language(Ctx *cx, CatView *v, Str name);

#endif
