/*
 * catalog/rights/role_set.h: all roles that a role belongs to, directly or through others.
 *
 * Key idea: the graph of memberships is walked once for each role and kind of membership, and the result is a derived
 * entry of the catalog's cache (K7 in cache.c). Any change of a role or a membership outdates all of them. An entry
 * serves all databases: pg_database_owner is added when the set is opened.
 */
#ifndef RDB_CATALOG_RIGHTS_ROLE_SET_H
#define RDB_CATALOG_RIGHTS_ROLE_SET_H

#include "catalog/catalog.h"

typedef struct RoleSet {
    CatEntry *entry;               /* private */
    const struct RoleLists *lists; /* private */
    uint32_t n;                    /* of roles, including the member itself */
    bool has_database_owner;       /* private */
} RoleSet;

/*
 * Finds `member` and the roles that it belongs to in this way. A superuser has only the roles that were granted to it.
 * After success the caller must call role_set_close.
 */
STATUS role_set_open(Ctx *cx, CatView *v, Oid member, CatMembership how, RoleSet *out_set);
/* Releases the set. */
void role_set_close(RoleSet *set);

/* Returns whether the set has the role. It takes logarithmic time. */
bool role_set_has(const RoleSet *set, Oid role);
/* Returns the role at an index below set->n. The member is the first, and nearer roles come before farther ones. */
Oid role_set_at(const RoleSet *set, uint32_t index);
/* Returns whether one of the set's roles has been granted `role` WITH ADMIN OPTION. */
bool role_set_administers(const RoleSet *set, Oid role);

#endif
