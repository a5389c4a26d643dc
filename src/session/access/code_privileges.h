/*
 * session/access/code_privileges.h: the setting code_privileges, which says whether the rule on authors applies (authors.h).
 *
 * Invariants
 *  P1  Only a superuser changes the setting (setting_rights.c). No privilege on it can be granted.
 *  P2  `auto` reads as `author` for whoever can see that pg_administrator has had a member. Otherwise it acts as `caller`.
 *  P3  Workers, maintenance and statements that the engine runs as a superuser have `author`, whatever the setting is.
 *  P4  Nothing that was bound under one value starts under the other (code_privileges_follow_settings).
 *  P5  Code with an author's label is under the rule with any value (catalog/rights/authorship.h).
 */
#ifndef RDB_SESSION_ACCESS_CODE_PRIVILEGES_H
#define RDB_SESSION_ACCESS_CODE_PRIVILEGES_H

#include "session/services.h"

/* Is code without a label under the rule now? It always is when restricted code starts it. */
bool code_privileges_are_authors(const Session *s);
/* The same for what a definition stores or refuses, on which all groups must agree. */
bool code_privileges_bind_definitions(const Session *s);
/* Does code keep its author when a protected role acquires it (ddl/role/handover.h)? */
STATUS code_privileges_keep_authors(Session *s, bool *out_keep);
/* For FrameOptions.author: the author of an object that `owner` owns, or 0 if its code runs as the caller. */
Oid code_privileges_binding_author(const Session *s, Oid author, Oid owner);

/* P3, as SET or SET LOCAL would do it. The caller undoes the latter. */
STATUS code_privileges_impose(Session *s, SettingHow how);
/* For a new participant, which has `author` until its coordinator sends a value. Earlier releases send none. */
STATUS code_privileges_await_coordinator(Session *s);
/* P2, by the session's view of the catalog. */
STATUS code_privileges_resolve_auto(Session *s);
/* Before pg_administrator gets a member. It tells the client what the first one changes. */
STATUS code_privileges_note_administrator(Session *s);
/* After the settings have changed. */
void code_privileges_follow_settings(Session *s);

#endif
