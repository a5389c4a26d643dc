/*
 * catalog/rights/role_rights.h: what pg_readonly, pg_regular, pg_developer and pg_administrator may do without a grant.
 *
 * Terms
 *   user object     One that a user has made, the schema public and the database postgres. Temporary objects are not,
 *                   and neither is a protected role's view over a catalog that the asking role may not read.
 *   protected role  One that may do something which an administrator may not: a superuser, a role with CREATEROLE,
 *                   REPLICATION or BYPASSRLS, a role that reaches server files or all data, and every member of one.
 *
 * Invariant: the four roles give rights on user objects only, and no power over a protected role. So nobody gains
 * through them the rights of a protected role (tests/wire/test_roles.py).
 */
#ifndef RDB_CATALOG_ROLE_RIGHTS_H
#define RDB_CATALOG_ROLE_RIGHTS_H

#include "catalog/catalog.h"

typedef struct RoleStanding {
    Oid highest; /* of ROLE_READONLY to ROLE_ADMINISTRATOR; 0 = none */
    bool is_protected;
} RoleStanding;
/*
 * Finds the highest of the four roles that `role` belongs to, and whether it is protected. All its memberships count,
 * also those that need SET ROLE.
 */
STATUS catalog_role_standing(Ctx *cx, CatView *v, Oid role, RoleStanding *out_standing);

/*
 * Sets *out_may to whether `manager` may administer `role`. A superuser always may, and an administrator may unless the
 * role is protected.
 */
STATUS catalog_manages_role(Ctx *cx, CatView *v, Oid manager, Oid role, bool *out_may);
/*
 * Sets *out_may to whether `role` may create objects that belong to `other` and run with its privileges. An
 * administrator may for a role that is not protected, and a developer for another developer. Membership in `other` is
 * not considered.
 */
STATUS catalog_acts_for(Ctx *cx, CatView *v, Oid role, Oid other, bool *out_may);
/*
 * Sets *out_is to whether `role` counts as the owner of a relation, schema, database or type, by membership in `owner`
 * or through one of the four roles.
 */
STATUS catalog_acts_as_owner(Ctx *cx, CatView *v, Oid role, Oid object, Oid owner, bool *out_is);

/* A relation, schema, database or type. */
typedef struct CatSecured {
    char kind; /* as in acl_default_owner */
    Oid oid, owner;
    const HeapValue *acl;
} CatSecured;
/*
 * Finds which of the privileges `want` the role has on the object, and which it may grant. It adds what the four roles
 * give to the result of catalog_acl. `out_grantable` may be NULL.
 */
STATUS catalog_rights(Ctx *cx, CatView *v, const CatSecured *object, Oid role, AclMode want, AclMode *out_allowed,
                      AclMode *out_grantable);
/*
 * Does the same for the view's role and a relation, routine, schema, database or type whose row the caller has not
 * read. Nothing is allowed if the object does not exist.
 */
STATUS catalog_rights_by_oid(Ctx *cx, CatView *v, char kind, Oid oid, AclMode want, AclMode *out_allowed,
                             bool *out_exists);
/*
 * Fails with 42501 if the table is a guarded extension's and the view's role has USAGE on its schema only through the
 * four roles, which give that for reading alone. Everybody may change their own rows of such a table, so USAGE on the
 * schema decides who can.
 */
STATUS catalog_may_change_guarded(Ctx *cx, CatView *v, const CatRelation *rel);
/*
 * Returns all privileges that exist on this kind of object: PostgreSQL 15's (acl_default_owner), and MAINTAIN on
 * tables.
 */
AclMode acl_possible(char kind);
/*
 * Sets *out_may to whether the role has MAINTAIN on a user's relation, or on the table of an index. For a schema or a
 * database only pg_maintain counts. The four roles add nothing here.
 */
STATUS catalog_may_maintain(Ctx *cx, CatView *v, Oid role, Oid object, bool *out_may);

#endif
