/*
 * session/audit/statements.c: the records of a session: its login, its statements and what becomes of their changes.
 */
#include <inttypes.h>
#include <stdio.h>

#include "audit/audit.h"
#include "parse/normalize.h"
#include "session/audit/audit.h"
#include "session/core.h"

static const char succeeded[] = "00000", rolled_back[] = "40000";

/* The statements that the engine writes for a worker are not recorded, but those of users' routines are. */
static AuditClasses enabled(const Session *s)
{
    const bool is_engines = s->own->options.internal && s->own->cluster.audit_deputy == NULL;
    return is_engines && !s->own->frame->in_routine ? 0 : engine_audit_classes(s->engine);
}

/* ---- writing ---- */

static bool is_on_unix_socket(const SessionOptions *o)
{
    return o->origin.protocol != CLIENT_LIBRARY && (o->client_address == NULL || o->client_address[0] == '\0');
}

/* Somebody must be able to make room, or to turn the audit off. */
static bool may_go_unrecorded(const Session *s)
{
    return s->own->login.is_superuser && !s->own->options.internal && is_on_unix_socket(&s->own->options);
}

static AuditShare share_of(const Session *s)
{
    return s->own->login.is_superuser && !s->own->options.internal ? AUDIT_SHARE_ALL : AUDIT_SHARE_HALF;
}

static AuditRecord record_of(const SessionOptions *o, AuditClasses classes, const char *sqlstate)
{
    const char *address = is_on_unix_socket(o) ? "[local]" : o->client_address != NULL ? o->client_address : "";
    return (AuditRecord){.cls = audit_first_class(classes),
                         .role = str_from(o->user),
                         .address = str_from(address),
                         .protocol = str_from(client_protocol_name((ClientProtocol)o->origin.protocol)),
                         .database = str_from(o->database),
                         .sqlstate = str_from(sqlstate)};
}

static AuditRecord record_in_transaction(const Session *s, AuditClasses classes, const char *sqlstate)
{
    if (s->own->cluster.audit_deputy != NULL) {
        return record_of(s->own->cluster.audit_deputy->client, classes, sqlstate);
    }
    AuditRecord record = record_of(&s->own->options, classes, sqlstate);
    record.xid = s->txn != NULL ? txn_id(s->txn).v : 0;
    if (s->own->options.internal) { /* it has no client, and its login says nothing about whose code runs */
        record.role = str_from(s->own->names.role_name);
        record.address = STR_LIT("");
        record.protocol = STR_LIT("worker");
    }
    return record;
}

/* *out_seq is 0 for a login that the log has only counted. */
static Status put(Session *s, const AuditRecord *record, Error *err, uint64_t *out_seq)
{
    return (record->cls == AUDIT_LOGIN ? audit_append_login : audit_append)(s->engine->audit, record, share_of(s), err,
                                                                            out_seq);
}

/* Appends a record, and writes it to the server log instead if that fails. Returns its sequence number, or 0. */
static uint64_t append_or_log(Session *s, const AuditRecord *record)
{
    uint64_t seq = 0;
    if (put(s, record, NULL, &seq) != ST_OK) {
        const Str text = record->statement;
        log_line(session_log(s), LOG_WARNING, "not in the audit log: %s %.*s %.*s", audit_class_name(record->cls),
                 (int)record->sqlstate.len, record->sqlstate.p, (int)utf8_clip(text.p, text.len, QUERY_TEXT_BYTES),
                 text.len > 0 ? text.p : "");
    }
    return seq;
}

/* *out_seq is 0 if the session goes on without the record. */
static Status append(Session *s, const AuditRecord *record, uint64_t *out_seq)
{
    if (!may_go_unrecorded(s)) {
        return put(s, record, &s->error, out_seq);
    }
    *out_seq = append_or_log(s, record);
    return ST_OK;
}

static Status make_durable(Session *s, uint64_t seq)
{
    const bool optional = may_go_unrecorded(s);
    ctx_wait_begin(&s->cx, WAIT_LOG);
    const Status st = audit_sync(s->engine->audit, seq, optional ? NULL : &s->error);
    ctx_wait_end(&s->cx);
    return optional ? ST_OK : st;
}

/* Appends the record of a statement that has succeeded so far, and notes what the transaction owes for it. */
static Status append_in_transaction(Session *s, const AuditRecord *record)
{
    SessionAudit *a = &s->own->audit;
    const AuditClasses cls = AUDIT_BIT(record->cls);
    uint64_t seq;
    TRY(append(s, record, &seq));
    if (seq != 0 && (cls & AUDIT_CHANGES) != 0) {
        a->changed |= cls;
        if (a->last_seq == 0) {
            a->first_seq = seq;
        }
        a->last_seq = seq;
        if ((cls & AUDIT_DURABLE) != 0) {
            a->unsynced_seq = seq;
        }
    }
    return ST_OK;
}

/* The texts of a statement's record. Without memory they are as far as they got. */
typedef struct Texts {
    StrBuf object, statement;
} Texts;

static bool may_be_in_another_language(const AstNode *tree, Str sqlstate)
{
    const bool has_body = tree != NULL && (tree->tag == AST_CREATE_FUNCTION_STMT || tree->tag == AST_DO_STMT);
    return str_eq(sqlstate, str_from(status_sqlstate(ST_FEATURE_NOT_SUPPORTED))) ||
           (has_body && str_eq(sqlstate, str_from(status_sqlstate(ST_UNDEFINED_OBJECT))));
}

static void describe(Session *s, const Statement *st, const Plan *plan, Texts *out_texts, AuditRecord *record)
{
    strbuf_init(&out_texts->object, &s->budget);
    strbuf_init(&out_texts->statement, &s->budget);
    audit_name_objects(s, st->tree, plan, &out_texts->object);
    if (may_be_in_another_language(st->tree, record->sqlstate)) {
        normalize_unparsed_text(st->text, &out_texts->statement); /* its quotes may not be SQL's */
    } else {
        normalize_text(st->text, &out_texts->statement);
    }
    record->object = strbuf_str(&out_texts->object);
    record->statement = strbuf_str(&out_texts->statement);
}

static void texts_done(Texts *texts)
{
    strbuf_done(&texts->object);
    strbuf_done(&texts->statement);
}

/* ---- logins ---- */

/*
 * Records a login by token over HTTP. A client that polls over HTTP outlasts its pooled sessions. Its token stands for
 * one login, so the same record is written at most once an hour. The first use from each address and in each database
 * is always recorded.
 */
static Status append_token_login(Session *s, const SessionOrigin *origin, const AuditRecord *record)
{
    static const int64_t repeat_us = INT64_C(3600) * 1000 * 1000;
    Memo *audited = &s->engine->audited_tokens;
    const Str parts[] = {{(const char *)origin, sizeof *origin}, record->role, record->address, record->database};
    const MemoKey key = memo_key(audited, parts, ARRAY_LEN(parts));
    const int64_t now_us = os_monotonic_us();
    uint64_t seq = 0;
    if (memo_get(audited, key, 0, now_us, &seq) != 0) {
        return ST_OK;
    }
    TRY(append(s, record, &seq));
    if (seq != 0) {
        memo_put(audited, key, 0, now_us + repeat_us, &seq);
    }
    return ST_OK;
}

Status audit_login(Session *s, const SessionOptions *o, Status st)
{
    const AuditClasses classes = o->internal ? 0 : engine_audit_classes(s->engine);
    uint64_t seq;
    if (st == ST_OK && (classes & AUDIT_BIT(AUDIT_LOGIN)) != 0) {
        const AuditRecord record = record_of(o, AUDIT_BIT(AUDIT_LOGIN), succeeded);
        return o->origin.by_token && o->origin.protocol == CLIENT_HTTP ? append_token_login(s, &o->origin, &record)
                                                                       : append(s, &record, &seq);
    }
    if (st != ST_OK && (classes & AUDIT_REFUSED_LOGIN) != 0) {
        /* The message could quote the value of a setting from the start-up packet. */
        AuditRecord record = record_of(o, classes & AUDIT_REFUSED_LOGIN, status_sqlstate(st));
        record.statement = str_from(status_text(st));
        audit_append_refusal(s->engine->audit, AUDIT_REFUSED_CLIENT, &record);
    }
    return st;
}

/* ---- statements ---- */

void audit_portal_runs(Session *s, Portal *p, const AstNode *tree)
{
    p->audit.due = audit_classify(s, tree, p->plan) & enabled(s);
}

void audit_portal_begins(Session *s, Portal *p)
{
    const AuditClasses of_plans = AUDIT_BIT(AUDIT_WRITE) | AUDIT_BIT(AUDIT_READ);
    if (p->kind != PORTAL_PLANNED || UNLIKELY((enabled(s) & of_plans) != 0)) {
        audit_portal_runs(s, p, p->statement->tree);
    }
}

/* The plan whose relations are the statement's objects. A definition is about what it defines. */
static const Plan *plan_of(const Portal *p)
{
    return p->copy != NULL                              ? portal_copy_ops(p)->plan(p->copy)
           : (p->audit.due & AUDIT_BIT(AUDIT_DDL)) != 0 ? NULL
                                                        : p->plan;
}

Status audit_portal_record(Session *s, Portal *p)
{
    Texts texts;
    AuditRecord record = record_in_transaction(s, p->audit.due, succeeded);
    describe(s, p->statement, plan_of(p), &texts, &record);
    p->audit.due = 0;
    const Status st = texts.object.failed || texts.statement.failed ? ctx_nomem(&s->cx, p->statement->text.len)
                                                                    : append_in_transaction(s, &record);
    texts_done(&texts);
    return st;
}

void audit_statement_failed(Session *s, const Statement *st, Portal *p)
{
    const bool denied = s->error.status == ST_INSUFFICIENT_PRIVILEGE;
    AuditClasses classes = denied ? AUDIT_BIT(AUDIT_DENIED) : 0;
    if (p != NULL) {
        classes |= p->audit.due | p->audit.events;
        p->audit.due = 0;
    }
    classes = (classes | audit_classify(s, st->tree, NULL)) & enabled(s);
    if (classes == 0 || st->tree == NULL || s->own->audit.error_recorded) {
        return;
    }
    Texts texts;
    AuditRecord record = record_in_transaction(s, classes, s->error.status != ST_OK ? s->error.sqlstate : "XX000");
    describe(s, st, NULL, &texts, &record);
    if (denied) {
        audit_append_refusal(s->engine->audit, AUDIT_REFUSED_STATEMENT, &record);
    } else {
        (void)append_or_log(s, &record);
    }
    texts_done(&texts);
    s->own->audit.error_recorded = true;
}

static Status record_outcome(Session *s, AuditClasses of_work, Str object, Str statement, Status st)
{
    const bool denied = st == ST_INSUFFICIENT_PRIVILEGE;
    const AuditClasses classes = (of_work | (denied ? AUDIT_BIT(AUDIT_DENIED) : 0)) & enabled(s);
    uint64_t seq;
    if (classes == 0) {
        return st;
    }
    AuditRecord record = record_of(&s->own->options, classes, st == ST_OK ? succeeded : status_sqlstate(st));
    record.object = object;
    record.statement = statement;
    if (st == ST_OK) {
        return append(s, &record, &seq);
    }
    if (denied) {
        audit_append_refusal(s->engine->audit, AUDIT_REFUSED_STATEMENT, &record);
    } else {
        (void)append_or_log(s, &record);
    }
    return st;
}

Status audit_read(Session *s, Str object, Str statement, Status st)
{
    return record_outcome(s, AUDIT_BIT(AUDIT_READ), object, statement, st);
}

Status audit_client_file(Session *s, Str table, Str statement, Status st)
{
    return record_outcome(s, AUDIT_BIT(AUDIT_WRITE) | AUDIT_BIT(AUDIT_READ), table, statement, st);
}

/* The binder reads the files, so there may be no portal yet. */
Status audit_server_file(Session *s, Str path, Status st)
{
    char shown[QUERY_TEXT_BYTES];
    size_t len = utf8_clip(path.p, path.len, sizeof shown);
    StrBuf text;
    memcpy(shown, path.p, len);
    const char *scheme_end = memmem(shown, len, "://", 3);
    if (st != ST_OK && scheme_end != NULL && (memchr(shown, '@', len) != NULL || memchr(shown, '?', len) != NULL)) {
        len = (size_t)(scheme_end - shown) + 3; /* an address that is refused may have a password or a signature */
    }
    strbuf_init(&text, &s->budget);
    normalize_unparsed_text((Str){s->own->activity.query, s->own->activity.query_len}, &text);
    st = record_outcome(s, AUDIT_BIT(AUDIT_ADMIN), (Str){shown, len}, strbuf_str(&text), st);
    strbuf_done(&text);
    return st;
}

/* ---- events ---- */

/*
 * Writes an audit record of the running statement in class `cls`. With `is_change` it is part of the transaction;
 * otherwise it is durable on return.
 */
static Status record_event(Session *s, AuditClass cls, Str object, bool is_change)
{
    Portal *p = s->own->portals.running;
    StrBuf text;
    uint64_t seq = 0;
    ASSERT(cls == AUDIT_ROLE || cls == AUDIT_ADMIN);
    if ((enabled(s) & AUDIT_BIT(cls)) == 0) {
        return ST_OK;
    }
    strbuf_init(&text, &s->budget);
    if (p != NULL) {
        normalize_text(p->statement->text, &text);
        p->audit.due &= (AuditClasses)~AUDIT_BIT(cls);
        p->audit.events |= AUDIT_BIT(cls);
    } else { /* an argument of EXECUTE, or a run of the library */
        normalize_unparsed_text((Str){s->own->activity.query, s->own->activity.query_len}, &text);
    }
    AuditRecord record = record_in_transaction(s, AUDIT_BIT(cls), succeeded);
    record.object = object;
    record.statement = strbuf_str(&text);
    if (!is_change) {
        record.xid = 0; /* so that no ROLLBACK seems to undo it */
    }
    const Status st = text.failed ? ctx_nomem(&s->cx, text.len)
                      : is_change ? append_in_transaction(s, &record)
                                  : append(s, &record, &seq);
    strbuf_done(&text);
    return st == ST_OK && seq != 0 ? make_durable(s, seq) : st;
}

Status session_audit_action(Session *s, AuditClass cls, Str object)
{
    return record_event(s, cls, object, false);
}

Status session_audit_change(Session *s, AuditClass cls, Str object)
{
    const AuditDeputy *deputy = s->own->cluster.audit_deputy;
    return deputy != NULL ? deputy->pass_change(deputy->arg, cls, object) : record_event(s, cls, object, true);
}

Status audit_work(Session *s, const char *object, const char *statement)
{
    if ((engine_audit_classes(s->engine) & AUDIT_BIT(AUDIT_WRITE)) == 0) {
        return ST_OK;
    }
    AuditRecord record = record_in_transaction(s, AUDIT_BIT(AUDIT_WRITE), succeeded);
    record.object = str_from(object);
    record.statement = str_from(statement);
    return append_in_transaction(s, &record);
}

/* ---- transactions ---- */

Status audit_before_commit(Session *s)
{
    Portal *p = s->own->portals.running;
    if (p != NULL && p->audit.due != 0 && s->txn != NULL && txn_id(s->txn).v != 0) {
        TRY(audit_portal_record(s, p)); /* it commits before it is done, as CREATE INDEX CONCURRENTLY does */
    }
    return s->own->audit.unsynced_seq != 0 ? make_durable(s, s->own->audit.unsynced_seq) : ST_OK;
}

Status audit_before_prepare(Session *s)
{
    if (s->own->audit.changed != 0) {
        AuditRecord record = record_in_transaction(s, s->own->audit.changed, succeeded);
        record.statement = STR_LIT("PREPARE TRANSACTION $1");
        TRY(append_in_transaction(s, &record));
    }
    return audit_before_commit(s);
}

Status audit_finish_prepared(Session *s, AuditClasses classes, TxnId xid, bool commits)
{
    uint64_t seq;
    classes &= AUDIT_CHANGES & engine_audit_classes(s->engine); /* a client has prepared it, whoever ends it */
    if (classes == 0) {
        return ST_OK;
    }
    AuditRecord record = record_of(&s->own->options, classes, commits ? succeeded : rolled_back);
    record.statement = commits ? STR_LIT("COMMIT PREPARED $1") : STR_LIT("ROLLBACK PREPARED $1");
    record.xid = xid.v;
    if (!commits) {
        (void)append_or_log(s, &record);
        return ST_OK;
    }
    TRY(append(s, &record, &seq));
    const Status st = (classes & AUDIT_DURABLE) != 0 ? make_durable(s, seq) : ST_OK;
    if (st != ST_OK) { /* the record that is written says that it has succeeded */
        record.sqlstate = str_from(status_sqlstate(st));
        (void)append_or_log(s, &record);
    }
    return st;
}

void audit_rolled_back(Session *s, uint64_t mark, const char *statement)
{
    SessionAudit *a = &s->own->audit;
    char object[48];
    if (a->last_seq <= mark) {
        return;
    }
    AuditRecord record = record_in_transaction(s, a->changed, rolled_back);
    (void)snprintf(object, sizeof object, "records after %" PRIu64, mark != 0 ? mark : a->first_seq - 1);
    record.object = str_from(object);
    record.statement = str_from(statement);
    /* What follows may commit, and a power cut must not leave the undone records looking like part of that. */
    const uint64_t seq = record.xid != 0 ? append_or_log(s, &record) : 0;
    if (a->unsynced_seq != 0 && seq != 0) {
        a->unsynced_seq = seq;
    }
    a->last_seq = mark;
    if (mark == 0) {
        a->changed = 0;
    }
}
