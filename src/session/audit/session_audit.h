/*
 * session/audit/session_audit.h: writes the audit records of a session's logins, statements and transactions. Private
 * to session.
 *
 * A statement is classified when its portal begins, and recorded before the first thing that its client could learn
 * from it: a row, its tag, or a commit. A statement that fails gets a record with its SQLSTATE, also if it has one
 * already. What a rollback undoes is named by a record of its own.
 */
#ifndef RDB_SESSION_AUDIT_SESSION_AUDIT_H
#define RDB_SESSION_AUDIT_SESSION_AUDIT_H

#include "session/audit/audit.h"
#include "session/services.h"

/* The classes whose records are durable before the commit, and those whose statements change something. */
#define AUDIT_DURABLE (AUDIT_BIT(AUDIT_ROLE) | AUDIT_BIT(AUDIT_DDL) | AUDIT_BIT(AUDIT_ADMIN))
#define AUDIT_CHANGES (AUDIT_DURABLE | AUDIT_BIT(AUDIT_WRITE))
#define AUDIT_REFUSED_LOGIN (AUDIT_BIT(AUDIT_LOGIN) | AUDIT_BIT(AUDIT_DENIED))

enum { AUDITED_TOKENS_MAX = 1024 }; /* of Engine.audited_tokens */

typedef struct PortalAudit {
    AuditClasses due;    /* if not 0, its record is yet to be written, under the first of these classes */
    AuditClasses events; /* of session_audit_action and session_audit_change while it ran */
} PortalAudit;

typedef struct SessionAudit {
    /* Of the transaction's recorded changes that are not undone. */
    AuditClasses changed;
    uint64_t first_seq, last_seq;
    uint64_t unsynced_seq; /* must be durable before the commit; 0 = nothing */
    bool error_recorded;   /* a nested statement has recorded s->error, so the enclosing ones do not */
} SessionAudit;

/* ---- the engine (engine_audit.c) ---- */

/* Creates the engine's audit log, and configures it from the settings. */
STATUS engine_audit_open(Engine *e, Error *err);

/* Applies the audit settings after a reload, and records a change of the audited classes. A failure is logged. */
void engine_audit_reload(Engine *e);

/* ---- classes and objects (classify.c, objects.c) ---- */

/*
 * Returns the audit classes of a statement, from its syntax tree and from what its plan reads and writes. `plan` is
 * NULL if the statement has none, or none that has run.
 */
AuditClasses audit_classify(Session *s, const AstNode *tree, const Plan *plan);

/*
 * Appends the names of the statement's objects for its record: the relations that `plan` uses, or without a plan the
 * names in `tree`.
 */
void audit_name_objects(Session *s, AstNode *tree, const Plan *plan, StrBuf *out);

/* ---- logins, statements and transactions (statements.c) ---- */

/*
 * Records a successful or refused login, whose outcome so far is `st`. Returns `st`, or the failure to record a
 * success.
 */
STATUS audit_login(Session *s, const SessionOptions *o, Status st);

/* Classifies the statement of a portal that begins, and notes in p->audit.due whether a record must be written. */
void audit_portal_begins(Session *s, Portal *p);

/* Sets p->audit.due to the audited classes of `tree`. EXPLAIN ANALYZE calls it for the statement that it executes. */
void audit_portal_runs(Session *s, Portal *p, const AstNode *tree);

/* Writes the portal's pending record as a success, and clears p->audit.due. */
STATUS audit_portal_record(Session *s, Portal *p);

/* Records s->error as the outcome of the statement. `p` may be NULL. */
void audit_statement_failed(Session *s, const Statement *st, Portal *p);

/* Records a read that no portal runs, whose outcome is `st`. Returns `st`, or the failure to record a success. */
STATUS audit_read(Session *s, Str object, Str statement, Status st);

/* Records in the class `write` a change that a background worker has made without a statement. */
STATUS audit_work(Session *s, const char *object, const char *statement);

/*
 * Waits until the transaction's records of the classes role, ddl and admin are durable. It first writes the pending
 * record of a statement that commits before it ends.
 */
STATUS audit_before_commit(Session *s);

/* Records PREPARE TRANSACTION if the transaction has audited changes, and then acts as audit_before_commit. */
STATUS audit_before_prepare(Session *s);

/*
 * Records COMMIT PREPARED or ROLLBACK PREPARED of transaction `xid`. `classes` is SessionAudit.changed of the session
 * that prepared it. Only the record of a commit can fail.
 */
STATUS audit_finish_prepared(Session *s, AuditClasses classes, TxnId xid, bool commits);

/*
 * Records that the audited changes after `mark`, an earlier SessionAudit.last_seq, are rolled back. Call it before they
 * are undone. It does nothing if there are none.
 */
void audit_rolled_back(Session *s, uint64_t mark, const char *statement);

#endif
