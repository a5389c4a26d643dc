/*
 * session/access/access_int.h: the state that access control keeps in a session.
 */
#ifndef RDB_SESSION_ACCESS_ACCESS_INT_H
#define RDB_SESSION_ACCESS_ACCESS_INT_H

#include "session/access/firewall.h"

typedef struct SessionAccess {
    bool has_requested_paths;            /* requested_search_path has had a value in this session (caller.h) */
    bool runs_as_authors;                /* code_privileges is `author` (code_privileges.h) */
    uint16_t n_maintained;               /* open safe_path_begin calls with `imposes_rule` (safe_path.h) */
    uint16_t n_safe_paths;               /* open safe_path_begin calls with `sets_path` */
    Oid loaded_table;                    /* the setting restoring_table (restoring.h) */
    char hiding_table[CAT_NAME_MAX + 1]; /* whose policy has hidden a row (hidden_rows.h); empty = none */
    FirewallCache firewall;
} SessionAccess;

#endif
