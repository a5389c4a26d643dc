/*
 * session/cluster/carry.h: serializes the state of a session, so that another engine of the cluster can continue the
 * session.
 *
 * The *carried state* has the login, the settings, the prepared statements, currval and the state of random(). It is
 * taken between transactions, and SessionOptions.carried restores it. It stands in for a proof of identity, so it must
 * come from a node and never from a client. A session that has anything else is *pinned* to its engine.
 *
 * A session is *mobile* if its server has promised to move it at the end of its transaction, should the engine be
 * holding back new transactions by then. So that transaction is not held back, and a switchover waits for it.
 */
#ifndef RDB_SESSION_CLUSTER_CARRY_H
#define RDB_SESSION_CLUSTER_CARRY_H

#include "session/session.h"

/* ---- leaving; only while the client has no request or transaction open ---- */

/* Returns a sentence that says why the session cannot move to another engine, or NULL if it can. */
const char *session_why_pinned(const Session *s);

/*
 * Marks the session as mobile for its next transaction if `may_leave` is true and it is not pinned. Otherwise it clears
 * the mark.
 */
void session_set_mobile(Session *s, bool may_leave);

/* Returns whether the session has used what only the home group offers: a login by token, or DDL. */
bool session_needs_home(const Session *s);

/* Returns whether the session's engine belongs to the home group, or is a single server. */
bool session_is_at_home(const Session *s);

/* Appends the carried state of a session that is not pinned. The caller checks out->failed. */
void session_carry(const Session *s, StrBuf *out);

/* Returns whether the cluster's active format allows sessions to move. It may be called at any time. */
bool engine_moves_sessions(const Engine *e);

/* Returns whether it allows a connection between nodes to relay one session after another. It may be called at any time. */
bool engine_reuses_relays(const Engine *e);

/* Returns whether the session is marked as mobile. It may be called at any time. */
bool session_is_mobile(const Session *s);

/* Returns whether any session of the engine is marked as mobile. It may be called at any time. */
bool engine_has_mobile_sessions(Engine *e);

/* ---- arriving ---- */

typedef struct CarriedLogin {
    Str user, database; /* they point into the state */
    Oid role, database_oid;
    SessionOrigin origin;
} CarriedLogin;

/* Decodes the user, database and origin from a carried state. Fails with 08P01 if the state is malformed. */
STATUS carried_login(Str state, Error *err, CarriedLogin *out_login);

/*
 * Returns the pid for a session that arrives in this engine. Between leaders of the home group that is `login_pid`, if
 * it is free; otherwise it is a new one.
 */
int32_t carried_pid(Engine *e, int32_t login_pid);

/*
 * Restores the settings, prepared statements and other carried state during session_login, in place of the usual
 * settings. Fails with 28000 if the login's names now mean another role or database.
 */
STATUS carry_restore(Session *s, Str state);

/*
 * Fails with 42501 if the login role of a moved session may no longer assume its current roles. Call it after the
 * session has entered its database.
 */
STATUS carry_check_roles(Session *s);

#endif
