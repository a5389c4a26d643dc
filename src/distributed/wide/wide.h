/*
 * distributed/wide/wide.h: what concerns the whole cluster, for sessions whose databases are in different groups. See
 * README.md, and session/cluster/cluster_wide.h for the services.
 */
#ifndef RDB_DISTRIBUTED_WIDE_WIDE_H
#define RDB_DISTRIBUTED_WIDE_WIDE_H

#include "distributed/remote.h"
#include "session/cluster/cluster_wide.h"
#include "sysinfo/groups.h"

/* ---- calls.c ---- */

extern const WideOps WIDE_OPS;

/* Serves CALL_CLUSTER_WIDE, whose first byte is a WideService. */
CallHandler wide_serve;

/* Sends a request to one group, as a part of the session's transaction, which then commits in both. */
STATUS wide_call_to_write(Session *s, GroupId group, const WideRequest *request, StrBuf *answer);

/*
 * Sends a request of the engine to each of the groups, and appends their answers. A group that is down is left out,
 * with a warning that names `what` is missing.
 */
STATUS wide_gather(Ctx *cx, Session *s, const GroupList *groups, const WideRequest *request, const char *what,
                   StrBuf *answers);

/* ---- functions.c ---- */

/* Replaces the listed SQL functions in the registry by ones that reach other groups. All must have been registered. */
STATUS wide_functions_open(Ctx *cx, Engine *e);
/* Frees those replacements. */
void wide_functions_free(Engine *e);
WideHandler wide_serve_function;

/* ---- statistics.c; the first four are for SysGroups ---- */

STATUS wide_database_counts(void *session, Ctx *cx, Oid database, SysDatabaseCounts *out_counts,
                            bool *out_is_elsewhere);
STATUS wide_add_statements(void *session, Ctx *cx, bool with_texts, StatementRows *io_rows);
STATUS wide_reset_statements(void *session, Ctx *cx, const StatementKey *filter);
STATUS wide_last_logins(void *session, Ctx *cx, U64Map *io_times);
WideHandler wide_serve_database_counts, wide_serve_statements, wide_serve_reset_statements, wide_serve_last_logins;
/* Frees what the session has cached of other groups' counts. */
void wide_session_ends(Session *s);

/* ---- keys.c ---- */

/* Implements SysGroups.open_key. */
STATUS wide_open_key(void *session, const SysKeyWish *wish, SysOpenKey *out_key, bool *out_is_elsewhere);
WideHandler wide_serve_named_key;
/* Wipes and frees the keys that the session has borrowed. */
void wide_forget_keys(Session *s);

/* ---- sizes.c ---- */

/*
 * Adds to *io_sizes what another group has of a database: all of it, or with a `tablespace` the relations that name it.
 * The session's transaction takes no part.
 */
STATUS wide_add_sizes(Session *s, GroupId group, Oid database, Oid tablespace, SizeMeasure measure, SysSizes *io_sizes);
WideHandler wide_serve_sizes;

#endif
