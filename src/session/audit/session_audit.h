/*
 * session/audit/session_audit.h: where a session's statements and transactions meet the audit log. Private to session.
 *
 * A statement is classified when its portal begins, and recorded before the first thing that its client could learn
 * from it: a row, its tag, or a commit. A statement that fails gets a record with its SQLSTATE, also if it has one already.
 * What a rollback undoes is named by a record of its own.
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
    AuditClasses due;    /* its record is yet to be written, under the first of these */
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

STATUS engine_audit_open(Engine *e, Error *err);
/* Applies the settings after a reload. */
void engine_audit_reload(Engine *e);

/* ---- classes and objects (classify.c, objects.c) ---- */

/* `plan` is NULL if the statement has none, or none that has run. */
AuditClasses audit_classify(Session *s, const AstNode *tree, const Plan *plan);
/* Appends the names that the statement has for its objects, or with a plan those of the relations that it uses. */
void audit_name_objects(Session *s, AstNode *tree, const Plan *plan, StrBuf *out);

/* ---- logins, statements and transactions (statements.c) ---- */

/* `st` is the outcome of the login so far, and is returned unless the record fails. */
STATUS audit_login(Session *s, const SessionOptions *o, Status st);

void audit_portal_begins(Session *s, Portal *p);
/* For EXPLAIN ANALYZE: the portal runs this statement after all. */
void audit_portal_runs(Session *s, Portal *p, const AstNode *tree);
/* Writes the record that is due. */
STATUS audit_portal_record(Session *s, Portal *p);
/* Records s->error as the outcome of the statement. `p` may be NULL. */
void audit_statement_failed(Session *s, const Statement *st, Portal *p);

/* Records a read that no portal runs, whose outcome is `st`. Returns `st`, or the failure to record a success. */
STATUS audit_read(Session *s, Str object, Str statement, Status st);

/* Records in the class `write` what a worker has changed without a statement. */
STATUS audit_work(Session *s, const char *object, const char *statement);

STATUS audit_before_commit(Session *s);
STATUS audit_before_prepare(Session *s);
/* `classes` is SessionAudit.changed of the session that prepared the transaction. */
STATUS audit_finish_prepared(Session *s, AuditClasses classes, TxnId xid, bool commits);
/* Before the changes are undone that came after `mark`, which is an earlier SessionAudit.last_seq. */
void audit_rolled_back(Session *s, uint64_t mark, const char *statement);

#endif
