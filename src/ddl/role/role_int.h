/*
 * ddl/role/role_int.h: what the files of role statements share. Private.
 */
#ifndef RDB_SESSION_ROLE_INT_H
#define RDB_SESSION_ROLE_INT_H

#include "catalog/rights/role_rights.h"
#include "ddl/ddl_int.h"

/* Superuser, CREATEROLE, or an administrator if `role` is not protected. `role` 0: one that is yet to be created. */
STATUS role_may_manage(Ddl *d, Oid role, bool *out);
Status role_refuse(Ddl *d, const char *text); /* 42501 */

/* role_member.c */
/* 0LP01 when it closes a circle. `grantor` is written down, no more. */
STATUS role_add_member(Ddl *d, Oid role, Oid member, bool admin, Oid grantor);
STATUS role_add_members(Ddl *d, Oid role, const AstList *members, bool admin);
STATUS role_drop_member(Ddl *d, Oid role, Oid member, bool admin_only);

/* default_acl.c */
/* Takes the role out of a row of pg_default_acl, which may be gone. It deletes the row if that is the role's own. */
STATUS default_acl_forget_role(Ddl *d, Oid oid, Oid role);

/* role_drop.c */
STATUS role_drop(Ddl *d, const AstRoleSpec *spec, bool missing_ok);
/* Runs SHARED_STEP_CHECK_DROP of distributed/define/shared_objects.h. */
STATUS role_check_drop(Ddl *d, Oid role);

#endif
