/*
 * ddl/role/creator_limits.h: which roles have CREATEROLE only within the limits of PostgreSQL 16.
 *
 * Roles belong to the whole server, so the limits apply in every database once the server or any one database reports
 * version 16 or later. A role that gets CREATEROLE while they apply is *marked*: it has the stored setting
 * rustdb.createrole_limits, which keeps them in force at any version, and which pg_dumpall saves.
 *
 * Invariant: only a superuser can free a role from the limits.
 */
#ifndef RDB_DDL_ROLE_CREATOR_LIMITS_H
#define RDB_DDL_ROLE_CREATOR_LIMITS_H

#include "ddl/ddl_int.h"

typedef enum CreatorPower {
    CREATOR_NONE,    /* The role lacks CREATEROLE. */
    CREATOR_LIMITED, /* It manages the roles on which it has the ADMIN option. */
    CREATOR_FULL,    /* It is a superuser, or manages all roles except superusers, as in PostgreSQL 15. */
} CreatorPower;

/* Finds what the current role may do with other roles by its own attributes. */
STATUS creator_power(Ddl *d, CreatorPower *out_power);

/*
 * Marks the role if it now has CREATEROLE and the limits apply, and unmarks it if it lacks CREATEROLE. Call it after a
 * statement has set the role's CREATEROLE or SUPERUSER.
 */
STATUS creator_limits_follow_attributes(Ddl *d, Oid role);

/* Returns whether a stored setting of this name is the mark. */
bool creator_limits_is_mark(Str name);
/* Fails unless the current role may store the mark with this value, or remove it if `value.p` is NULL. */
STATUS creator_limits_check_mark(Ddl *d, Oid database, Oid role, Str value);

/*
 * Call it before the stored postgres_version of a database is changed or removed. If the limits follow from that value
 * and the current role is no superuser, it marks all roles that have CREATEROLE.
 */
STATUS creator_limits_outlast_database(Ddl *d, Oid database);

#endif
