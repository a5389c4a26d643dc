/*
 * catalog/rights/membership.h: the options INHERIT and SET of a membership in a role, as PostgreSQL 16 has them.
 *
 * pg_auth_members has PostgreSQL 15's columns, so the options are rows of rdb_membership. A membership without such a row
 * behaves as in 15: the member may SET ROLE, and inherits if its attribute INHERIT says so.
 */
#ifndef RDB_CATALOG_MEMBERSHIP_H
#define RDB_CATALOG_MEMBERSHIP_H

#include "catalog/catalog.h"

typedef enum MemberInherits { INHERITS_BY_ATTRIBUTE, INHERITS_ALWAYS, INHERITS_NEVER } MemberInherits;

/* The options of one membership. All zero means the defaults. */
typedef struct MembershipOptions {
    MemberInherits inherits;
    bool no_set;
} MembershipOptions;

/* Reads the options of `member`'s membership in `role`. They are all zero if rdb_membership has no row for it. */
STATUS catalog_membership_options(Ctx *cx, CatView *v, Oid role, Oid member, MembershipOptions *out);
/*
 * Stores the options of a membership. The default options delete the row, so set them when a membership ends. Other
 * options fail with 55000 before format 4.
 */
STATUS catalog_set_membership_options(Ctx *cx, CatView *v, Oid role, Oid member, MembershipOptions options);

/* Fails with 0A000 if any membership has options that a dump cannot see in PostgreSQL 15's pg_auth_members. */
STATUS catalog_check_plain_memberships(Ctx *cx, CatView *v);

/* Returns whether the member inherits the role's privileges. `attribute` is the member's INHERIT attribute. */
static inline bool membership_inherits(MembershipOptions options, bool attribute)
{
    return options.inherits == INHERITS_BY_ATTRIBUTE ? attribute : options.inherits == INHERITS_ALWAYS;
}

#endif
