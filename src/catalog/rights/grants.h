/*
 * catalog/rights/grants.h: the ACL of an object, sorted by grantee. Private to catalog.
 *
 * Key idea: an ACL is stored as text, and may have an item for each of thousands of roles. Its parsed form is a derived
 * entry of the cache (K7 in cache.c), in which a role's privileges are found by binary search.
 */
#ifndef RDB_CATALOG_RIGHTS_GRANTS_H
#define RDB_CATALOG_RIGHTS_GRANTS_H

#include "catalog/rights/role_set.h"

typedef struct Grants {
    CatEntry *entry; /* private */
    bool exists;     /* false: there is no such object, and the rest is zero */
    Oid owner;
    Acl acl; /* with one item for each grantee, ascending, and no grantors; the default one if it has none */
} Grants;

/* Returns whether grants_open serves this kind of object, which is as in acl_default_owner. */
bool grants_serve(char kind);
/* Finds the owner and the privileges of an object. After success the caller must call grants_close. */
STATUS grants_open(Ctx *cx, CatView *v, char kind, Oid object, Grants *out_grants);
/* Does the same for a column of a table with this owner. A column has no default ACL, and a dropped one does not exist. */
STATUS grants_open_column(Ctx *cx, CatView *v, Oid table, int16_t attnum, Oid owner, Grants *out_grants);
/* Releases the grants. */
void grants_close(Grants *grants);

/* Answers as catalog_acl does, for the object of these grants. It is defined in acl.c. */
STATUS grants_allow(Ctx *cx, CatView *v, char kind, const Grants *grants, Oid role, AclMode want, AclMode *out_allowed,
                    AclMode *out_grantable);

/*
 * Returns the privileges that PUBLIC and the set's roles have been granted, as an item without grantee and grantor. It
 * may stop looking once it has found all that `enough` has.
 */
AclItem grants_to(const Grants *grants, const RoleSet *roles, const AclItem *enough);

#endif
