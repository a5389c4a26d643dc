/*
 * ddl/type/domain_not_null.h: the name of a domain's NOT NULL constraint. Private to ddl.
 *
 * Key idea: pg_type.typnotnull stays the only fact that is checked. A row of type 'n' in pg_constraint holds a name that
 * was given, and the catalogs show it from postgres_version 17 on. Without a row the name is DOMAIN_not_null.
 */
#ifndef RDB_DDL_TYPE_DOMAIN_NOT_NULL_H
#define RDB_DDL_TYPE_DOMAIN_NOT_NULL_H

#include "ddl/ddl_int.h"

/*
 * Names the constraint of a domain that is NOT NULL, unless it has a row or the name is taken. With name.p NULL it gets
 * the usual name, but only from postgres_version 17 on.
 */
STATUS domain_not_null_name(Ddl *d, const CatObject *domain, Str name);
/* Gives the constraint its row if `name` is the one that it has without. Call it before a constraint is looked up. */
STATUS domain_not_null_store(Ddl *d, const CatObject *domain, Str name);
/* Deletes the row, if there is one. With name.p set, it does so only if the row has that name. */
STATUS domain_not_null_forget(Ddl *d, Oid domain, Str name);

#endif
