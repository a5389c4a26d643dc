/*
 * session/reuse.h: lets a connection pool reuse one session for many requests.
 *
 * A session is reused only if a request has left nothing in it that is costly to undo. Otherwise it is closed, which
 * cannot overlook any state.
 */
#ifndef RDB_SESSION_REUSE_H
#define RDB_SESSION_REUSE_H

#include "session/session.h"

/* Returns a counter that rises when a transaction commits that has run DDL, or has changed roles or privileges. */
uint64_t engine_definitions(Engine *e);

/* The state of a new session. */
typedef struct SessionMark {
    uint64_t definitions; /* engine_definitions before session_open */
    uint64_t settings;    /* session_settings_serial after it */
} SessionMark;

/* Returns a counter that changes whenever a setting of the session changes. */
uint64_t session_settings_serial(const Session *s);

/*
 * Resets the session to the state of a new one of the same login, but keeps its plans. Returns false if that is not
 * possible, and the caller then closes it. That is so with an open transaction, changed settings, temporary tables,
 * advisory locks, cursors, prepared statements or LISTEN channels, after termination, and after any DDL.
 */
MUST_CHECK bool session_reset(Session *s, const SessionMark *mark);

/* Appends the name of a column's type, as pg_typeof gives it. */
STATUS session_type_name(Session *s, const ValueType *type, StrBuf *out);

/*
 * Returns whether the portal's statement is COMMIT or PREPARE TRANSACTION. These roll a failed block back, and report
 * that only by their tag.
 */
bool portal_is_commit(const Portal *p);

#endif
