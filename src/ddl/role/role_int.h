/*
 * ddl/role/role_int.h: what the files of role statements share. Private.
 */
#ifndef RDB_SESSION_ROLE_INT_H
#define RDB_SESSION_ROLE_INT_H

#include "catalog/rights/role_rights.h"
#include "ddl/ddl_int.h"

/* Sets *out to whether the current role manages `role`, as role.c defines that. 0 is a role that is yet to be created. */
STATUS role_may_manage(Ddl *d, Oid role, bool *out);
Status role_refuse(Ddl *d, const char *text); /* 42501 */
/* Fails with `text`, or for a creator within the limits with PostgreSQL 16's words for `verb` and the role's name. */
STATUS role_refuse_to_manage(Ddl *d, const char *text, const char *verb, const char *role);

/* role_member.c */
/* 0LP01 when it closes a circle. `grantor` is written down, no more. */
STATUS role_add_member(Ddl *d, Oid role, Oid member, bool admin, Oid grantor);
STATUS role_add_members(Ddl *d, Oid role, const AstList *members, bool admin);
/* Gives the current role the ADMIN option on a role that it has just created, and the options of createrole_self_grant. */
STATUS role_add_creator(Ddl *d, Oid role);
STATUS role_drop_member(Ddl *d, Oid role, Oid member, bool admin_only);

/* default_acl.c */
/* Takes the role out of a row of pg_default_acl, which may be gone. It deletes the row if that is the role's own. */
STATUS default_acl_forget_role(Ddl *d, Oid oid, Oid role);

/* role_drop.c */
STATUS role_drop(Ddl *d, const AstRoleSpec *spec, bool missing_ok);
/* Runs SHARED_STEP_CHECK_DROP of distributed/define/shared_objects.h. */
STATUS role_check_drop(Ddl *d, Oid role);

#endif
