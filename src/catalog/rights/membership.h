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

/* All zero: the usual ones. */
typedef struct MembershipOptions {
    MemberInherits inherits;
    bool no_set;
} MembershipOptions;

STATUS catalog_membership_options(Ctx *cx, CatView *v, Oid role, Oid member, MembershipOptions *out);
/* The usual options remove the row, so they are set when a membership ends. Others need format 4: 55000. */
STATUS catalog_set_membership_options(Ctx *cx, CatView *v, Oid role, Oid member, MembershipOptions options);

/* 0A000 if a membership has options that the columns of PostgreSQL 15's pg_auth_members cannot tell a dump. */
STATUS catalog_check_plain_memberships(Ctx *cx, CatView *v);

static inline bool membership_inherits(MembershipOptions options, bool attribute)
{
    return options.inherits == INHERITS_BY_ATTRIBUTE ? attribute : options.inherits == INHERITS_ALWAYS;
}

#endif
