/*
 * session/audit/audit.h: how the rest of the server writes to the audit log (docs/secure/AUDIT.md).
 *
 * Most events need no call:
 *  - session_open records a login, or its own refusal, from SessionOptions. An HTTP or gRPC request that is given a
 *    pooled session therefore writes nothing: the pool keeps a session for one principal, token and address, and its
 *    opening is on record. Checking credentials successfully is not an event.
 *  - A statement is classified and recorded by the session, and one that fails with 42501 as `denied`.
 *  - A session with SessionOptions.internal is not audited.
 *
 * All functions do nothing if the setting `audit` does not list the event's class.
 */
#ifndef RDB_SESSION_AUDIT_AUDIT_H
#define RDB_SESSION_AUDIT_AUDIT_H

#include "audit/record.h"
#include "session/session.h"

/* ---- clients without a session; from any thread ---- */

/* Identifies a client in a record. The texts may be any bytes, or empty if unknown. They must not contain a secret. */
typedef struct AuditClient {
    Str role, database;
    const struct NetAddr *peer;
    const char *protocol; /* client_protocol_name; NULL = not known yet */
} AuditClient;

/*
 * Records a refused login, with the error's SQLSTATE and with its message as the statement. It does not wait for the
 * disk, and in a flood it only counts.
 */
void engine_audit_refused_login(Engine *e, const AuditClient *client, const Error *refusal);

/*
 * Records in the class `denied` that a client was refused before any login: by the firewall, a ban or a foreign origin.
 * It does not wait for the disk, and in a flood it only counts.
 */
void engine_audit_refused_client(Engine *e, const AuditClient *client, Status st, const char *reason);

/*
 * Records an event that opens no session, such as a login that only obtains a token. A record of the class role or
 * admin is durable on return. Fails with 58030, except for a superuser on the Unix socket.
 */
STATUS engine_audit_event(Engine *e, const AuditClient *client, bool superuser, AuditClass cls, Str object,
                          const char *event, Error *err);

/* ---- events of the running statement ---- */

/*
 * The next two functions record the running statement under the class AUDIT_ROLE or AUDIT_ADMIN, with `object`, which
 * must not be a secret. Call them after the privileges have been checked. They fail with 58030, except for a superuser
 * on the Unix socket. Functions of sysinfo/ reach session_audit_change through SysSession.audit.
 */
/*
 * Records the running statement before an effect that no rollback undoes, such as ALTER SYSTEM, a reload or a signal.
 * The record is durable on return.
 */
STATUS session_audit_action(Session *s, AuditClass cls, Str object);

/*
 * Records the running statement after a change that is part of its transaction, such as a new token. The record is
 * durable before the commit.
 */
STATUS session_audit_change(Session *s, AuditClass cls, Str object);

/*
 * While SessionCluster.audit_deputy points to this, a participant works for a client of another group. It records an
 * action in this group's log under the client's name, and passes a change on to the client's session, whose transaction
 * decides on it.
 */
typedef struct AuditDeputy {
    const SessionOptions *client;
    Status (*pass_change)(void *arg, AuditClass cls, Str object);
    void *arg;
} AuditDeputy;

/* ---- files that are read without COPY ----
 *
 * `st` is the outcome of the reading. Both functions return it, or the failure to record a success.
 */
/* Records in the class `admin` that the current statement has opened `path`, on the server or in a bucket. */
STATUS audit_server_file(Session *s, Str path, Status st);

/* Records in the class `write` or `read` that a client's file has been examined for `table`. */
STATUS audit_client_file(Session *s, Str table, Str statement, Status st);

#endif
