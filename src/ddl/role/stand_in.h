/*
 * ddl/role/stand_in.h: keeps the labels of authors (catalog/rights/authorship.h) with their role when it is renamed or dropped.
 *
 * A *stand-in* is an ordinary role without LOGIN, named "NAME (former role OID)". It becomes the author of the kept code of
 * one role that goes away, and gets that role's privileges. So the code neither loses a right nor shares one with other code.
 *
 * Invariant: every label names a role that exists, so no role becomes an author by getting a name.
 */
#ifndef RDB_DDL_ROLE_STAND_IN_H
#define RDB_DDL_ROLE_STAND_IN_H

#include "ddl/ddl_int.h"

/* Before DROP OWNED. *out_heir is the stand-in that is to get the role's privileges in this database, or 0. */
STATUS stand_in_before_drop_owned(Ddl *d, Oid role, Oid *out_heir);
/* Before DROP ROLE, with `new_name` NULL, and before a rename. It changes the labels of all databases. */
STATUS stand_in_release_name(Ddl *d, const CatObject *role, const char *new_name);
/* The stand-in for a name that no role has, as in a dump from another server. It is created if need be. */
STATUS stand_in_for_name(Ddl *d, const char *name, CatObject *out_role);

#endif
