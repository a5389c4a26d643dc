/*
 * audit/refusals.c: bounds what refused clients can write to the log.
 *
 * A second begins with a refusal. Its first AUDIT_REFUSALS_PER_SECOND get a record each, and the others one together.
 * While a flood lasts, each further second has only that one record. Refused clients are also bounded over a whole
 * period (logins.c).
 */
#include <inttypes.h>
#include <stdio.h>

#include "audit/audit_int.h"
#include "base/minmax.h"

static void keep_if_common(RefusalName *name, Str text, bool is_first)
{
    text.len = MIN(text.len, sizeof name->text);
    if (is_first && text.len > 0) {
        memcpy(name->text, text.p, text.len);
        name->len = text.len;
    } else if (!str_eq((Str){name->text, name->len}, text)) {
        name->len = 0;
    }
}

static void count(Refusals *r, const AuditRecord *record)
{
    const bool is_first = r->counted++ == 0;
    r->cls = is_first || r->cls == record->cls ? record->cls : AUDIT_DENIED;
    keep_if_common(&r->role, record->role, is_first);
    keep_if_common(&r->address, record->address, is_first);
    keep_if_common(&r->protocol, record->protocol, is_first);
    keep_if_common(&r->database, record->database, is_first);
    keep_if_common(&r->sqlstate, record->sqlstate, is_first);
}

static void write_counted(AuditLog *log, Refusals *r)
{
    /* Appending may release the mutex, and others count on meanwhile. */
    const Refusals over = *r;
    char text[64];
    uint64_t seq;
    r->counted = 0;
    r->written = over.counted >= AUDIT_REFUSALS_PER_SECOND ? AUDIT_REFUSALS_PER_SECOND : 0;
    r->second_ends_us = os_monotonic_us() + AUDIT_SECOND_US;
    (void)snprintf(text, sizeof text, "%" PRIu64 " more refusals", over.counted);
    const AuditRecord record = {.cls = over.cls,
                                .role = {over.role.text, over.role.len},
                                .address = {over.address.text, over.address.len},
                                .protocol = {over.protocol.text, over.protocol.len},
                                .database = {over.database.text, over.database.len},
                                .statement = str_from(text),
                                .sqlstate = {over.sqlstate.text, over.sqlstate.len}};
    if (audit_append_locked(log, &record, AUDIT_SHARE_NONE, NULL, &seq) != ST_OK) {
        log_line(log->options.log, LOG_WARNING, "%" PRIu64 " refusals are not in the audit log", over.counted);
    }
}

bool audit_flush_refusals_locked(AuditLog *log, bool all)
{
    bool any = false;
    for (Refusals *r = log->refusals; r < log->refusals + AUDIT_REFUSAL_KINDS; r++) {
        if (r->counted > 0 && (all || os_monotonic_us() >= r->second_ends_us)) {
            write_counted(log, r);
        }
        any |= r->counted > 0;
    }
    return any;
}

void audit_append_refusal(AuditLog *log, AuditRefusalKind kind, const AuditRecord *record)
{
    Refusals *r = &log->refusals[kind];
    uint64_t seq;
    mutex_lock(&log->mutex);
    (void)audit_flush_refusals_locked(log, false);
    const int64_t now_us = os_monotonic_us();
    if (r->counted == 0 && now_us >= r->second_ends_us) {
        r->second_ends_us = now_us + AUDIT_SECOND_US;
        r->written = 0;
    }
    const bool has_room = r->written < AUDIT_REFUSALS_PER_SECOND;
    const bool makes_record = has_room || r->counted == 0;
    bool is_taken = false;
    if (kind == AUDIT_REFUSED_CLIENT && makes_record && !audit_logins_admit_locked(log, &log->refused_clients)) {
        is_taken = audit_logins_limit_locked(log, &log->refused_clients, record, AUDIT_SHARE_NONE, NULL, &seq) == ST_OK;
    } else if (has_room) {
        r->written++;
        is_taken = audit_append_locked(log, record, AUDIT_SHARE_NONE, NULL, &seq) == ST_OK;
    }
    if (!is_taken) {
        count(r, record);
        audit_wake_upkeep_locked(log);
    }
    mutex_unlock(&log->mutex);
}
