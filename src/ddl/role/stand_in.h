/*
 * ddl/role/stand_in.h: keeps the labels of authors (catalog/rights/authorship.h) with their role when it is renamed or
 * dropped.
 *
 * A *stand-in* is an ordinary role without LOGIN, named "NAME (former role OID)". It becomes the author of the kept
 * code of one role that goes away, and gets that role's privileges. So the code neither loses a right nor shares one
 * with other code.
 *
 * Invariant: every label names a role that exists, so no role becomes an author by getting a name.
 */
#ifndef RDB_DDL_ROLE_STAND_IN_H
#define RDB_DDL_ROLE_STAND_IN_H

#include "ddl/ddl_int.h"

/*
 * Moves the role's author labels in this database to a stand-in, before DROP OWNED. *out_heir is the stand-in that is
 * to get the role's privileges here, or 0.
 */
STATUS stand_in_before_drop_owned(Ddl *d, Oid role, Oid *out_heir);

/*
 * Updates the labels that name the role, in all databases: to `new_name` before a rename, or to a stand-in before DROP
 * ROLE, where `new_name` is NULL.
 */
STATUS stand_in_release_name(Ddl *d, const CatObject *role, const char *new_name);

/* Finds or creates the stand-in for a name that no role has, as in a dump from another server. */
STATUS stand_in_for_name(Ddl *d, const char *name, CatObject *out_role);

/* Runs SHARED_STEP_STAND_IN of distributed/define/shared_objects.h in this group. */
STATUS stand_in_step(Ddl *d, const uint32_t *args, uint32_t n_args);

#endif
