/*
 * session/access/caller.h: the rule on authors (authors.h) never leads a statement to other tables or rows silently.
 *
 * Terms
 *   caller          The role that would be current_user without the rule, as in PostgreSQL (Frame.caller).
 *   requested path  A search_path that lowered code has set, and that would outlast the call without the rule. The setting
 *                   requested_search_path holds it, so it follows transactions and reaches other groups.
 *
 * Invariants
 *  C1  Policies hide the same rows as they would from the caller, or the statement fails (bind/range/row_security.c,
 *      hidden_rows.h).
 *  C2  A bare name of a relation or routine fails if the caller, or the requested path, would find it in another schema.
 *  C3  What was bound under one caller_hash is not used under another.
 */
#ifndef RDB_SESSION_ACCESS_CALLER_H
#define RDB_SESSION_ACCESS_CALLER_H

#include "catalog/rights/authorship.h"
#include "session/services.h"

CodeContext caller_context(const Session *s);
/* Of all that C1, C2 and the choice of policies depend on. It is 0 outside the rule and the actions of foreign keys. */
uint64_t caller_hash(const Session *s);
/* C2: 42501. */
STATUS caller_check_name(Session *s, const CatView *v, const BareName *bare);
/* After search_path has been set. `how` is what the statement has asked for. */
STATUS caller_note_path(Session *s, SettingHow how);
/* setting_end_local, which for search_path also takes back what caller_note_path has done. */
void caller_end_local(Session *s, Str name, size_t mark);

#endif
