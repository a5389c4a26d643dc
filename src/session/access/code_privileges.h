/*
 * session/access/code_privileges.h: the setting code_privileges, which says whether the rule on authors applies
 * (authors.h).
 *
 * Invariants
 *  P1  Only a superuser changes the setting (setting_rights.c). No privilege on it can be granted.
 *  P2  `auto` reads as `author` for whoever can see that pg_administrator has had a member. Otherwise it acts as
 *      `caller`.
 *  P3  Workers, maintenance and statements that the engine runs as a superuser have `author`, whatever the setting is.
 *  P4  Nothing that was bound under one value starts under the other (code_privileges_follow_settings).
 *  P5  Code with an author's label is under the rule with any value (catalog/rights/authorship.h).
 */
#ifndef RDB_SESSION_ACCESS_CODE_PRIVILEGES_H
#define RDB_SESSION_ACCESS_CODE_PRIVILEGES_H

#include "session/services.h"

/*
 * Returns whether the rule on authors now applies to code without an author's label. It always does inside restricted
 * code.
 */
bool code_privileges_are_authors(const Session *s);

/*
 * Returns whether the rule on authors applies to what DDL stores or refuses. It ignores the running code, because all
 * groups of a cluster must get the same answer.
 */
bool code_privileges_bind_definitions(const Session *s);

/*
 * Returns the value of FrameOptions.author for the code of an object with this author and owner: `author`, or 0 if the
 * code runs as its caller.
 */
Oid code_privileges_binding_author(const Session *s, Oid author, Oid owner);

/*
 * Sets code_privileges to `author` for the engine's own work (P3), as SET or SET LOCAL would. The caller undoes a local
 * setting.
 */
STATUS code_privileges_impose(Session *s, SettingHow how);

/*
 * Sets code_privileges to `author` in a new participant session, until its coordinator sends a value. Earlier releases
 * send none.
 */
STATUS code_privileges_await_coordinator(Session *s);

/*
 * Decides what `auto` means: `author` if the session's view of the catalog shows that pg_administrator has had a member
 * (P2).
 */
STATUS code_privileges_resolve_auto(Session *s);

/*
 * Records in the catalog that pg_administrator is about to get a member. It sends a notice if that changes the meaning
 * of `auto`, and a warning under `caller`.
 */
STATUS code_privileges_note_administrator(Session *s);

/* Updates the session's cached flags for code_privileges and requested_search_path, after settings have changed. */
void code_privileges_follow_settings(Session *s);

#endif
