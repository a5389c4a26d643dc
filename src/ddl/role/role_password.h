/*
 * ddl/role/role_password.h: what CREATE, ALTER and DROP ROLE do about passwords and tokens.
 */
#ifndef RDB_DDL_ROLE_PASSWORD_H
#define RDB_DDL_ROLE_PASSWORD_H

#include "catalog/rights/credentials.h"
#include "ddl/role/role_int.h"

/* The two parts of a record (password_split), in the statement's arena. Both are empty for no password. */
typedef struct RolePassword {
    Str shown, hidden;
} RolePassword;

/*
 * Computes the stored form of a PASSWORD option. NULL and the empty string give no password. All groups get the same
 * salt.
 */
STATUS role_make_password(Ddl *d, const AstDefElem *option, RolePassword *out_password);

/*
 * Stores the hidden part of a new password, and revokes the role's tokens if its password or its ability to hold tokens
 * has changed. Call it after the row in pg_authid has been updated. `new_password` is NULL if none was given.
 */
STATUS role_credentials_altered(Ddl *d, const HeapValue *old_row, const HeapValue *new_row,
                                const RolePassword *new_password);

/* Removes the Argon2id password and revokes the tokens of a role that is being dropped. */
STATUS role_credentials_drop(Ddl *d, Oid role);

#endif
