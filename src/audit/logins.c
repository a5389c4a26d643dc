/*
 * audit/logins.c: bounds what logins and refused clients can write to the log in a period.
 *
 * Key idea: no record is ever removed to make room. Once a period has had its records, repetitions are counted instead
 * of written. A *client* is a role, address, protocol, database and SQLSTATE, and its first events are still written at
 * once, so a flood from one client hides no other. Beyond AUDIT_CLIENTS_PER_PERIOD clients, logins are told apart by
 * their role alone. Refused clients are not told apart then, because anybody can make up the name of a role.
 */
#include <inttypes.h>
#include <stdio.h>

#include "audit/audit_int.h"
#include "base/minmax.h"

enum { NAMES = 5 };

/* The names of a client, each as a length byte and its text. */
typedef struct Client {
    size_t len;
    char bytes[NAMES * (1 + AUDIT_NAME_BYTES)];
} Client;
STATIC_ASSERT(AUDIT_NAME_BYTES <= UINT8_MAX, "the length of a name fits a byte");

typedef struct ClientCount {
    AuditClass cls;
    AuditShare share;
    uint32_t written;
    uint64_t counted;
    size_t client_bytes;
    char client[]; /* Client.bytes */
} ClientCount;

void audit_logins_init(AuditLog *log)
{
    log->logins.noun = "logins";
    log->refused_clients.noun = "refusals";
    u64map_init(&log->logins.clients, log->options.budget);
    u64map_init(&log->refused_clients.clients, log->options.budget);
}

/* ---- the end of a period ---- */

static void write_count(AuditLog *log, const char *noun, const ClientCount *t)
{
    char text[64];
    uint64_t seq;
    AuditRecord record = {.cls = t->cls};
    Str *const names[NAMES] = {&record.role, &record.address, &record.protocol, &record.database, &record.sqlstate};
    const char *at = t->client;
    for (unsigned i = 0; i < NAMES; i++) {
        *names[i] = (Str){at + 1, (uint8_t)*at};
        at += 1 + names[i]->len;
    }
    (void)snprintf(text, sizeof text, "%" PRIu64 " more %s", t->counted, noun);
    record.statement = str_from(text);
    if (audit_append_locked(log, &record, t->share, NULL, &seq) != ST_OK) {
        log_line(log->options.log, LOG_WARNING, "%" PRIu64 " %s are not in the audit log", t->counted, noun);
    }
}

/* Appending may release the mutex, so the next period begins first. */
static void end_period(AuditLog *log, Logins *l)
{
    const int64_t period_us = log->options.period_us != 0 ? log->options.period_us : 3600 * AUDIT_SECOND_US;
    U64Map over = l->clients;
    uint64_t key, value;
    u64map_init(&l->clients, log->options.budget);
    l->written = 0;
    l->period_ends_us = os_monotonic_us() + period_us;
    for (size_t cursor = 0; u64map_next(&over, &cursor, &key, &value);) {
        ClientCount *t = (ClientCount *)(uintptr_t)value;
        if (t->counted > 0) {
            write_count(log, l->noun, t);
        }
        mem_free(log->options.budget, t, sizeof *t + t->client_bytes);
    }
    u64map_done(&over);
}

static void flush(AuditLog *log, Logins *l, bool is_due)
{
    if (is_due || os_monotonic_us() >= l->period_ends_us) {
        end_period(log, l);
    }
}

void audit_flush_logins_locked(AuditLog *log, bool all)
{
    flush(log, &log->logins, all);
    flush(log, &log->refused_clients, all);
}

/* ---- an event ---- */

bool audit_logins_admit_locked(AuditLog *log, Logins *l)
{
    flush(log, l, false);
    const bool has_room = l->written < AUDIT_SINGLES_PER_PERIOD;
    l->written += has_room;
    return has_room;
}

static Status identify(AuditLog *log, const AuditRecord *r, Error *err, Client *out_client, uint64_t *out_key)
{
    const Str names[NAMES] = {r->role, r->address, r->protocol, r->database, r->sqlstate};
    AuditHash hash;
    out_client->len = 0;
    for (unsigned i = 0; i < NAMES; i++) {
        const size_t len = MIN(names[i].len, (size_t)AUDIT_NAME_BYTES);
        out_client->bytes[out_client->len] = (char)len;
        memcpy(out_client->bytes + out_client->len + 1, len > 0 ? names[i].p : "", len);
        out_client->len += 1 + len;
    }
    TRY(audit_hash(log->hasher, (Str){out_client->bytes, out_client->len}, err, &hash));
    memcpy(out_key, hash.bytes, sizeof *out_key);
    *out_key >>= 1; /* UINT64_MAX is not a key of U64Map */
    return ST_OK;
}

static ClientCount *find_count(const Logins *l, uint64_t key)
{
    uint64_t value = 0;
    return u64map_get(&l->clients, key, &value) ? (ClientCount *)(uintptr_t)value : NULL;
}

/* Returns NULL without memory. */
static ClientCount *add_count(AuditLog *log, Logins *l, const Client *client, uint64_t key, AuditClass cls,
                              AuditShare share)
{
    ClientCount *t = mem_alloc(log->options.budget, sizeof *t + client->len);
    if (t == NULL || !u64map_put(&l->clients, key, (uintptr_t)t)) {
        mem_free(log->options.budget, t, t != NULL ? sizeof *t + client->len : 0);
        return NULL;
    }
    *t = (ClientCount){.cls = cls, .share = share, .client_bytes = client->len};
    memcpy(t->client, client->bytes, client->len);
    return t;
}

Status audit_logins_limit_locked(AuditLog *log, Logins *l, const AuditRecord *record, AuditShare share, Error *err,
                                 uint64_t *out_seq)
{
    Client client;
    uint64_t key = 0;
    TRY(audit_open_locked(log, err));
    TRY(identify(log, record, err, &client, &key));
    if (find_count(l, key) == NULL && l->clients.count >= AUDIT_CLIENTS_PER_PERIOD) {
        const AuditRecord by_role = {.role = record->role, .sqlstate = record->sqlstate};
        TRY(identify(log, l == &log->logins ? &by_role : &(AuditRecord){0}, err, &client, &key));
    }
    ClientCount *t = find_count(l, key);
    if (t != NULL && t->written >= AUDIT_SINGLES_PER_CLIENT) {
        t->counted++;
        *out_seq = 0;
        return ST_OK;
    }
    /* Only a record that was written counts, and appending may end the period. So the count is looked up again. */
    TRY(audit_append_locked(log, record, share, err, out_seq));
    t = find_count(l, key);
    t = t != NULL ? t : add_count(log, l, &client, key, record->cls, share);
    if (t != NULL) {
        t->written++;
    }
    return ST_OK;
}

Status audit_append_login(AuditLog *log, const AuditRecord *record, AuditShare share, Error *err, uint64_t *out_seq)
{
    mutex_lock(&log->mutex);
    const Status st = audit_logins_admit_locked(log, &log->logins)
                          ? audit_append_locked(log, record, share, err, out_seq)
                          : audit_logins_limit_locked(log, &log->logins, record, share, err, out_seq);
    mutex_unlock(&log->mutex);
    return st;
}
