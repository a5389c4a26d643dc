/*
 * session/access/safe_path.h: the settings under which a table is maintained.
 *
 * MAINTAIN lets a role start the owner's routines, on rows that it may not read, and in REFRESH with the owner's rights.
 * It must not decide what the names in these routines mean. So search_path is pg_catalog meanwhile, as in PostgreSQL 17,
 * and no search path, not even that of a routine's SET clause, has the session's temporary schema.
 *
 * VACUUM, ANALYZE, REINDEX and CLUSTER also run under the rule on authors (P3 in code_privileges.h).
 */
#ifndef RDB_SESSION_ACCESS_SAFE_PATH_H
#define RDB_SESSION_ACCESS_SAFE_PATH_H

#include "session/services.h"

/* All zero: it has not begun. */
typedef struct SafePath {
    bool sets_path, imposes_rule;
    size_t settings_mark;
    uint64_t transactions;
} SafePath;

/* After a failure it has not begun. */
STATUS safe_path_begin(Session *s, bool sets_path, bool imposes_rule, SafePath *out);
/* After a commit between the two, which has ended the settings. Does nothing elsewhere. */
STATUS safe_path_renew(Session *s);
/* `st` is the status of the work; returns it, or the failure to look up the session's path again. */
STATUS safe_path_end(Session *s, const SafePath *path, Status st);

#endif
