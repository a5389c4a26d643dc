/*
 * session/access/caller.h: ensures that the rule on authors (authors.h) never silently makes a statement use other
 * tables or rows than it would in PostgreSQL.
 *
 * Terms
 *   caller          The role that would be current_user without the rule, as in PostgreSQL (Frame.caller).
 *   requested path  A search_path that lowered code has set, and that would outlast the call without the rule. The
 *                   setting requested_search_path holds it, so it follows transactions and reaches other groups.
 *
 * Invariants
 *  C1  Policies hide the same rows as they would from the caller, or the statement fails (bind/range/row_security.c,
 *      hidden_rows.h).
 *  C2  A bare name of a relation or routine fails if the caller, or the requested path, would find it in another
 *      schema.
 *  C3  What was bound under one caller_hash is not used under another.
 */
#ifndef RDB_SESSION_ACCESS_CALLER_H
#define RDB_SESSION_ACCESS_CALLER_H

#include "catalog/rights/authorship.h"
#include "session/services.h"

/*
 * Returns what the binder must know about the running code: whether the rule applies, who its caller is, and whether it
 * serves a policy or a foreign key.
 */
CodeContext caller_context(const Session *s);

/*
 * Returns a hash of everything that C1, C2 and the choice of policies depend on, for validating cached plans. It is 0
 * outside the rule and the actions of foreign keys.
 */
uint64_t caller_hash(const Session *s);

/*
 * Checks an unqualified name that has been resolved. Fails with 42501 if the caller, or the requested path, would find
 * it in another schema (C2).
 */
STATUS caller_check_name(Session *s, const CatView *v, const BareName *bare);

/*
 * Updates requested_search_path after search_path has been set: lowered code stores its new path there, and other code
 * clears it. `how` is the scope that the statement has asked for.
 */
STATUS caller_note_path(Session *s, SettingHow how);

/*
 * Undoes the local values of a setting since `mark`, as setting_end_local does. For search_path it also undoes
 * caller_note_path.
 */
void caller_end_local(Session *s, Str name, size_t mark);

#endif
