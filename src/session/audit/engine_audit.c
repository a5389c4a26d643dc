/*
 * session/audit/engine_audit.c: the audit log of an engine: its settings, and the events that have no session.
 */
#include <stdio.h>

#include "audit/audit.h"
#include "session/core.h"
#include "storage/archive/clock_log.h"

/* ---- settings ---- */

static AuditClasses configured_classes(Engine *e)
{
    AuditClasses classes = 0;
    Str unknown;
    const bool valid = audit_classes_parse(server_setting(e->settings, SETTING_audit).s, &classes, &unknown);
    ASSERT(valid); /* setting_check */
    return e->serves || server_setting_source(e->settings, SETTING_audit) != SETTING_FROM_DEFAULT ? classes : 0;
}

static Status configure(Engine *e, Error *err)
{
    const AuditClasses classes = configured_classes(e);
    atomic_store_explicit(&e->audit_classes, classes, memory_order_relaxed); /* relaxed: it publishes nothing */
    const int64_t retention_us = engine_setting(e, "audit_retention");
    if (classes == 0) {
        audit_log_keep_all(e->audit);
        return ST_OK;
    }
    return audit_log_start(e->audit, retention_us, err);
}

/* AuditOptions.cutoff_us */
static int64_t cutoff_us(void *store, int64_t age_us)
{
    return clock_log_cutoff_us(store, age_us);
}

Status engine_audit_open(Engine *e, Error *err)
{
    const AuditOptions options = {.vfs = e->vfs,
                                  .budget = &e->budget,
                                  .log = e->log,
                                  .background = e->has_threads,
                                  .cutoff_us = cutoff_us,
                                  .arg = engine_store(e)};
    if (!e->serves) { /* for SHOW; a value from a file or an option stays */
        TRY(server_setting_set(e->settings, STR_LIT("audit"), STR_LIT(""), SETTING_FROM_DEFAULT, err));
    }
    TRY(audit_log_new(&options, err, &e->audit));
    return configure(e, err);
}

/*
 * Records durably that the setting `audit` has changed, whatever classes it lists, so that a gap in the log is
 * explained.
 */
static Status record_new_classes(Engine *e, Error *err)
{
    char text[128];
    uint64_t seq;
    const Str value = server_setting(e->settings, SETTING_audit).s;
    (void)snprintf(text, sizeof text, "reload: audit = '%.*s'", (int)value.len, value.p != NULL ? value.p : "");
    const AuditRecord record = {
        .cls = AUDIT_ADMIN, .object = STR_LIT("audit"), .statement = str_from(text), .sqlstate = STR_LIT("00000")};
    TRY(audit_append(e->audit, &record, AUDIT_SHARE_ALL, err, &seq));
    return audit_sync(e->audit, seq, err);
}

void engine_audit_reload(Engine *e)
{
    Error err;
    err_clear(&err);
    const Status recorded = configured_classes(e) != engine_audit_classes(e) ? record_new_classes(e, &err) : ST_OK;
    if (configure(e, &err) != ST_OK || recorded != ST_OK) {
        log_error(e->log, LOG_ERROR, &err, "applying the settings of the audit log");
    }
}

/* ---- events ---- */

/* Returns an audit record with the client's identity. `address` receives the text that the record points to. */
static AuditRecord record_of(const AuditClient *client, AuditClass cls, char address[SOCKET_ADDR_TEXT_BYTES])
{
    address[0] = '\0';
    if (client->peer != NULL) {
        net_addr_text(client->peer, address);
    }
    return (AuditRecord){.cls = cls,
                         .role = client->role,
                         .address = str_from(address),
                         .protocol = str_from(client->protocol != NULL ? client->protocol : ""),
                         .database = client->database};
}

static void record_refusal(Engine *e, const AuditClient *client, AuditClasses classes, const char *sqlstate,
                           const char *reason)
{
    char address[SOCKET_ADDR_TEXT_BYTES];
    classes &= engine_audit_classes(e);
    if (classes != 0) {
        AuditRecord record = record_of(client, audit_first_class(classes), address);
        record.statement = str_from(reason != NULL ? reason : "");
        record.sqlstate = str_from(sqlstate);
        audit_append_refusal(e->audit, AUDIT_REFUSED_CLIENT, &record);
    }
}

void engine_audit_refused_login(Engine *e, const AuditClient *client, const Error *refusal)
{
    record_refusal(e, client, AUDIT_REFUSED_LOGIN, refusal->sqlstate, refusal->message);
}

void engine_audit_refused_client(Engine *e, const AuditClient *client, Status st, const char *reason)
{
    record_refusal(e, client, AUDIT_BIT(AUDIT_DENIED), status_sqlstate(st), reason);
}

Status engine_audit_event(Engine *e, const AuditClient *client, bool superuser, AuditClass cls, Str object,
                          const char *event, Error *err)
{
    char address[SOCKET_ADDR_TEXT_BYTES];
    uint64_t seq;
    if ((engine_audit_classes(e) & AUDIT_BIT(cls)) == 0) {
        return ST_OK;
    }
    const bool exempt = superuser && client->peer != NULL && client->peer->family == NET_UNIX;
    AuditRecord record = record_of(client, cls, address);
    record.object = object;
    record.statement = str_from(event);
    record.sqlstate = STR_LIT("00000");
    const AuditShare share = superuser ? AUDIT_SHARE_ALL : AUDIT_SHARE_HALF;
    Status st =
        (cls == AUDIT_LOGIN ? audit_append_login : audit_append)(e->audit, &record, share, exempt ? NULL : err, &seq);
    if (st == ST_OK && (AUDIT_BIT(cls) & AUDIT_DURABLE) != 0) {
        st = audit_sync(e->audit, seq, exempt ? NULL : err);
    }
    return exempt ? ST_OK : st;
}
