/*
 * session/cluster/carry.h: the state of a session as bytes, from which another engine of the cluster continues it.
 *
 * The *carried state* has the login, the settings, the prepared statements, currval and the state of random(). It is
 * taken between transactions, and SessionOptions.carried restores it. It stands in for a proof of identity, so it must
 * come from a node and never from a client. A session that has anything else is *pinned* to its engine.
 *
 * A *mobile* session is one whose server has promised to take it away as soon as it is between transactions, if the
 * engine holds transactions back by then. So the hold lets its current transaction pass, and a switchover waits for it.
 */
#ifndef RDB_SESSION_CLUSTER_CARRY_H
#define RDB_SESSION_CLUSTER_CARRY_H

#include "session/session.h"

/* ---- leaving; only while the client has no request or transaction open ---- */

/* What pins the session, as a sentence; NULL = nothing. */
const char *session_why_pinned(const Session *s);
/* Makes the session mobile for its next transaction, if `may_leave` and it is not pinned. */
void session_set_mobile(Session *s, bool may_leave);
/* Has it used what only the home group offers: a token, or DDL? */
bool session_needs_home(const Session *s);
bool session_is_at_home(const Session *s);
/* Appends the carried state of a session that is not pinned. The caller checks out->failed. */
void session_carry(const Session *s, StrBuf *out);

/* These may be asked at any time. */
bool engine_moves_sessions(const Engine *e); /* by the active format */
bool session_is_mobile(const Session *s);
bool engine_has_mobile_sessions(Engine *e);

/* ---- arriving ---- */

typedef struct CarriedLogin {
    Str user, database; /* they point into the state */
    Oid role, database_oid;
    SessionOrigin origin;
} CarriedLogin;
/* Fails with 08P01 if the state is malformed. */
STATUS carried_login(Str state, Error *err, CarriedLogin *out_login);
/* The session's pid in this engine. Between leaders of the home group it keeps that of its login, if that is free. */
int32_t carried_pid(Engine *e, int32_t login_pid);

/* For session_login, in place of all settings. 28000 if the names of the login now mean another role or database. */
STATUS carry_restore(Session *s, Str state);
/* After the session has entered its database: 42501 if its login role may no longer assume its current roles. */
STATUS carry_check_roles(Session *s);

#endif
