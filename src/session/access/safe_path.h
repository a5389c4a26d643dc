/*
 * session/access/safe_path.h: the safe search_path and code_privileges under which maintenance commands run.
 *
 * MAINTAIN lets a role start the owner's routines, on rows that it may not read, and in REFRESH with the owner's
 * rights. It must not decide what the names in these routines mean. So search_path is pg_catalog meanwhile, as in
 * PostgreSQL 17, and no search path, not even that of a routine's SET clause, has the session's temporary schema.
 *
 * VACUUM, ANALYZE, REINDEX and CLUSTER also run under the rule on authors (P3 in code_privileges.h).
 */
#ifndef RDB_SESSION_ACCESS_SAFE_PATH_H
#define RDB_SESSION_ACCESS_SAFE_PATH_H

#include "session/services.h"

/* What safe_path_end must undo. All zero means that nothing was set. */
typedef struct SafePath {
    bool sets_path, imposes_rule;
    size_t settings_mark;
    uint64_t transactions;
} SafePath;

/*
 * Sets the search path to pg_catalog if `sets_path`, and code_privileges to `author` if `imposes_rule`, until
 * safe_path_end. After a failure nothing remains set.
 */
STATUS safe_path_begin(Session *s, bool sets_path, bool imposes_rule, SafePath *out);

/*
 * Applies the settings of safe_path_begin again after a commit has ended them. It does nothing outside of
 * safe_path_begin and safe_path_end.
 */
STATUS safe_path_renew(Session *s);

/*
 * Restores the settings that safe_path_begin has changed. Returns `st`, the status of the work in between, or a failure
 * to look up the session's search path again.
 */
STATUS safe_path_end(Session *s, const SafePath *path, Status st);

#endif
