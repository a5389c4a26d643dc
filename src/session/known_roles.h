/*
 * session/known_roles.h: the roles that the settings `role` and `session_authorization` name (S10). Private to session.
 */
#ifndef RDB_SESSION_KNOWN_ROLES_H
#define RDB_SESSION_KNOWN_ROLES_H

#include "session/session.h"

/* The role that had this name when facts_know_role was told; 0 = none. */
Oid facts_known_role(const Session *s, Str name);

#endif
