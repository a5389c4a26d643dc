/*
 * grpc/flight/handles.c: the table of handles, its bounds, and expiry.
 */
#include "grpc/flight/handles.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/try.h"
#include "os/thread.h"
#include "session/deferral.h"
#include "settings/settings.h"

enum {
    HANDLES_MAX = 65536,
    ROLE_HANDLES_MAX = 4096,
    ROLE_BYTES_MAX = 64 << 20,
    WAITERS_MAX = 16, /* for one handle */
    /* No socket tells that the client of a transaction has gone, so it always has a limit. */
    TRANSACTION_IDLE_US = 5 * 60 * 1000 * 1000,
    FATAL_INTERRUPTS = INTR_TERMINATE | INTR_SHUTDOWN | INTR_TRANSACTION_TIMEOUT,
};

/* What the handles of one role use. It counts by role because a login gives any number of tokens. */
typedef struct Account {
    uint64_t key;
    uint32_t n_handles;
    struct Entry *followers; /* the statements that were prepared in a transaction */
    uint64_t file_bytes;
    Budget budget;
} Account;

typedef enum Membership {
    MEMBER_NEVER,   /* it was not prepared in a transaction */
    MEMBER_JOINED,  /* it runs in Entry.transaction, and fails if that has been lost */
    MEMBER_LEFT,    /* the client has ended that one: it runs on its own until the next begins */
    MEMBER_WAITING, /* the client may believe in another transaction: it fails until the next begins */
} Membership;

/* Table.mutex guards all but `handle`. */
typedef struct Entry {
    Handle handle;
    Principal owner;
    Account *account;
    bool is_taken;
    ConnectionKey waiters[WAITERS_MAX];
    uint32_t n_waiters;
    uint64_t file_bytes; /* that the account has of it */
    /* Of a statement: */
    Membership membership;
    char transaction[HANDLE_ID_BYTES];
    NetAddr left_at; /* the connection that has ended the transaction */
    struct Entry *next_follower, **follower_link;
    /* While it is idle: */
    int64_t expires_us;
    NetAddr peer;                       /* of the last call */
    const _Atomic uint32_t *interrupts; /* of its session; NULL = none */
    struct Entry *next;                 /* among those that a sweep drops */
} Entry;

typedef struct Table {
    Server *server;
    Mutex mutex;
    U64Map entries;  /* by the start of the id */
    U64Map accounts; /* by the hash of the role's name */
    bool is_reaping;
} Table;

/* The map reserves the largest key. */
static uint64_t key_of(const char id[HANDLE_ID_BYTES])
{
    return load_u64(id) >> 1;
}

static void *find(const U64Map *map, uint64_t key)
{
    uint64_t found = 0;
    return u64map_get(map, key, &found) ? (void *)(uintptr_t)found : NULL;
}

static Entry *next_locked(const Table *t, size_t *io_cursor)
{
    uint64_t key = 0, found = 0;
    return u64map_next(&t->entries, io_cursor, &key, &found) ? (Entry *)(uintptr_t)found : NULL;
}

static bool is_owner(const Entry *e, const Principal *p)
{
    return e->owner.role == p->role && strcmp(e->owner.database, p->database) == 0 &&
           e->owner.origin.by_token == p->origin.by_token &&
           memcmp(e->owner.origin.token, p->origin.token, sizeof p->origin.token) == 0;
}

static bool is_callers_connection(const HttpExchange *x, const NetAddr *peer)
{
    const NetAddr *own = &http_client(x)->peer;
    return own->port == peer->port && memcmp(own->bytes, peer->bytes, sizeof own->bytes) == 0;
}

static uint64_t account_key(const char *role)
{
    return XXH3_64bits(role, strlen(role)) >> 1;
}

/* ---- a new handle ---- */

static Account *account_locked(Table *t, const char *role)
{
    const uint64_t key = account_key(role);
    Account *a = find(&t->accounts, key);
    if (a != NULL) {
        return a;
    }
    a = mem_alloc0(server_budget(t->server), sizeof *a);
    if (a == NULL || !u64map_put(&t->accounts, key, (uintptr_t)a)) {
        mem_free(server_budget(t->server), a, a != NULL ? sizeof *a : 0);
        return NULL;
    }
    a->key = key;
    budget_init(&a->budget, "Flight handles of a role", server_budget(t->server), ROLE_BYTES_MAX, 0);
    return a;
}

static Status add_locked(Table *t, Ctx *cx, Entry *e)
{
    const bool has_room = t->entries.count < HANDLES_MAX;
    if (has_room && u64map_reserve(&t->entries, t->entries.count + 1)) {
        e->account = account_locked(t, e->owner.user);
    }
    if (has_room && e->account == NULL) {
        return ctx_nomem(cx, sizeof(Account));
    }
    if (!has_room || e->account->n_handles == ROLE_HANDLES_MAX) {
        const Status st = err_set(cx->err, ST_CONFIGURATION_LIMIT, "too many open Flight handles");
        err_detail(cx->err,
                   "A role can have %d prepared statements, transactions and unfetched results, and all roles %d.",
                   ROLE_HANDLES_MAX, HANDLES_MAX);
        return st;
    }
    while (find(&t->entries, key_of(e->handle.id)) != NULL) {
        os_random_bytes(e->handle.id, HANDLE_ID_BYTES);
    }
    const bool put = u64map_put(&t->entries, key_of(e->handle.id), (uintptr_t)e);
    ASSERT(put);
    e->account->n_handles++;
    return ST_OK;
}

Status handle_new(HttpExchange *x, HandleKind kind, Handle **out_handle)
{
    Table *t = grpc_service_state(x);
    Entry *e = mem_alloc0(server_budget(t->server), sizeof *e);
    if (e == NULL) {
        return ctx_nomem(http_ctx(x), sizeof *e);
    }
    e->handle.kind = kind;
    e->owner = *http_principal(x);
    e->is_taken = true;
    os_random_bytes(e->handle.id, HANDLE_ID_BYTES);
    mutex_lock(&t->mutex);
    const Status st = add_locked(t, http_ctx(x), e);
    mutex_unlock(&t->mutex);
    if (st != ST_OK) {
        mem_free(server_budget(t->server), e, sizeof *e);
        return st;
    }
    strbuf_init(&e->handle.query, &e->account->budget);
    strbuf_init(&e->handle.parameters, &e->account->budget);
    *out_handle = &e->handle;
    return ST_OK;
}

void handle_begin_spool(HttpExchange *x, Handle *h, const Session *session)
{
    Table *t = grpc_service_state(x);
    Account *account = ((Entry *)h)->account;
    int64_t limit_bytes = 0;
    Vfs *vfs = session_temp_space(session, &limit_bytes);
    mutex_lock(&t->mutex);
    const int64_t used_bytes = (int64_t)account->file_bytes;
    mutex_unlock(&t->mutex);
    spool_init(&h->spool, &account->budget, vfs,
               limit_bytes < 0            ? limit_bytes
               : limit_bytes > used_bytes ? limit_bytes - used_bytes
                                          : 0);
}

/* ---- taking and releasing ---- */

static Status not_found(HttpExchange *x, HandleKind kind)
{
    static const struct {
        Status st;
        const char *message, *hint;
    } BY_KIND[] = {
        [HANDLE_TRANSACTION] =
            {ST_NO_ACTIVE_SQL_TRANSACTION, "the transaction does not exist or has been rolled back",
             "A transaction ends when it is idle for too long or one of its calls is cancelled. Roll "
             "it back and begin another one."},
        [HANDLE_STATEMENT] = {ST_INVALID_SQL_STATEMENT_NAME, "the prepared statement does not exist or has expired",
                              "Prepare it again."},
        [HANDLE_RESULT] = {ST_INVALID_CURSOR_NAME, "the ticket does not exist, has been used or has expired",
                           "A ticket is good for one DoGet, within authentication_timeout."},
    };
    const Status st = grpc_refuse(x, GRPC_NOT_FOUND, BY_KIND[kind].st, "%s", BY_KIND[kind].message);
    err_hint(http_error(x), "%s", BY_KIND[kind].hint);
    return st;
}

static Status wait_locked(Entry *e, ConnectionKey task)
{
    for (uint32_t i = 0; i < e->n_waiters; i++) {
        if (e->waiters[i] == task) {
            return ST_WOULD_BLOCK;
        }
    }
    if (e->n_waiters == WAITERS_MAX) {
        return ST_OBJECT_IN_USE;
    }
    e->waiters[e->n_waiters++] = task;
    return ST_WOULD_BLOCK;
}

Status handle_take_if_any(HttpExchange *x, HandleKind kind, Str id, Handle **out_handle)
{
    Table *t = grpc_service_state(x);
    Status st = ST_OK;
    mutex_lock(&t->mutex);
    Entry *e = id.len == HANDLE_ID_BYTES ? find(&t->entries, key_of(id.p)) : NULL;
    const bool exists =
        e != NULL && str_eq(id, handle_id(&e->handle)) && e->handle.kind == kind && is_owner(e, http_principal(x));
    if (exists) {
        st = e->is_taken ? wait_locked(e, connection_key(http_task(x))) : ST_OK;
        e->is_taken = true;
    }
    mutex_unlock(&t->mutex);
    if (st == ST_OBJECT_IN_USE) {
        return err_set(http_error(x), st, "too many calls wait for one transaction or prepared statement");
    }
    if (st == ST_OK) {
        *out_handle = exists ? &e->handle : NULL;
    }
    return st;
}

Status handle_take(HttpExchange *x, HandleKind kind, Str id, Handle **out_handle)
{
    TRY(handle_take_if_any(x, kind, id, out_handle));
    return *out_handle != NULL ? ST_OK : not_found(x, kind);
}

/* Unlocks the table. */
static void wake_waiters_locked(Table *t, Entry *e)
{
    ConnectionKey waiters[WAITERS_MAX];
    const uint32_t n = e->n_waiters;
    memcpy(waiters, e->waiters, sizeof waiters);
    e->n_waiters = 0;
    mutex_unlock(&t->mutex);
    for (uint32_t i = 0; i < n; i++) {
        connection_wake(t->server, waiters[i], SIGNAL_WAKE);
    }
}

static void release(HttpExchange *x, Entry *e, int64_t idle_us, const _Atomic uint32_t *interrupts)
{
    Table *t = grpc_service_state(x);
    const int64_t expires_us = os_monotonic_us() + idle_us;
    mutex_lock(&t->mutex);
    ASSERT(e->is_taken);
    e->is_taken = false;
    e->expires_us = expires_us;
    e->peer = http_client(x)->peer;
    e->interrupts = interrupts;
    e->account->file_bytes += e->handle.spool.file_bytes - e->file_bytes;
    e->file_bytes = e->handle.spool.file_bytes;
    wake_waiters_locked(t, e);
}

void handle_release(HttpExchange *x, Handle *h)
{
    if (h != NULL) {
        const SettingId id = h->kind == HANDLE_RESULT ? SETTING_authentication_timeout : SETTING_token_lifetime;
        const SettingValue value = server_setting(engine_settings(server_engine(http_server(x))), id);
        release(x, (Entry *)h, setting_scaled(id, value.i), NULL);
    }
}

void handle_release_with_session(HttpExchange *x, Handle *h, Session *session)
{
    const int64_t idle_us = session_idle_timeout_us(session);
    ASSERT(h->kind == HANDLE_TRANSACTION && h->session == NULL && session_status(session) != 'I');
    session_awaits_request(session);
    h->session = http_session_detach(x);
    release(x, (Entry *)h, idle_us > 0 ? idle_us : TRANSACTION_IDLE_US, session_ctx(session)->intr);
}

/* ---- the transaction of a prepared statement (H5) ---- */

static void join_locked(Entry *statement, const Handle *transaction)
{
    statement->membership = MEMBER_JOINED;
    memcpy(statement->transaction, transaction->id, HANDLE_ID_BYTES);
}

void handle_join_transaction(HttpExchange *x, Handle *statement, const Handle *transaction)
{
    Table *t = grpc_service_state(x);
    Entry *e = (Entry *)statement;
    mutex_lock(&t->mutex);
    ASSERT(e->membership == MEMBER_NEVER);
    join_locked(e, transaction);
    e->follower_link = &e->account->followers;
    e->next_follower = e->account->followers;
    if (e->next_follower != NULL) {
        e->next_follower->follower_link = &e->next_follower;
    }
    e->account->followers = e;
    mutex_unlock(&t->mutex);
}

static void unlink_follower_locked(const Entry *e)
{
    if (e->follower_link != NULL) {
        *e->follower_link = e->next_follower;
    }
    if (e->next_follower != NULL) {
        e->next_follower->follower_link = e->follower_link;
    }
}

Str handle_transaction_of(HttpExchange *x, const Handle *statement, char buffer[HANDLE_ID_BYTES])
{
    Table *t = grpc_service_state(x);
    const Entry *e = (const Entry *)statement;
    mutex_lock(&t->mutex);
    const bool is_alone = e->membership == MEMBER_NEVER || e->membership == MEMBER_LEFT;
    memcpy(buffer, e->transaction, HANDLE_ID_BYTES);
    mutex_unlock(&t->mutex);
    return (Str){buffer, is_alone ? 0 : HANDLE_ID_BYTES};
}

/* At most ROLE_HANDLES_MAX follow it. */
static Entry *first_follower_locked(const Table *t, const Principal *caller)
{
    const Account *a = find(&t->accounts, account_key(caller->user));
    return a != NULL ? a->followers : NULL;
}

void handles_leave_transaction(HttpExchange *x, Str id, bool has_succeeded)
{
    Table *t = grpc_service_state(x);
    const Principal *caller = http_principal(x);
    mutex_lock(&t->mutex);
    for (Entry *e = first_follower_locked(t, caller); e != NULL; e = e->next_follower) {
        if (str_eq(id, (Str){e->transaction, HANDLE_ID_BYTES}) && is_owner(e, caller)) {
            e->membership = has_succeeded ? MEMBER_LEFT : MEMBER_WAITING;
            e->left_at = http_client(x)->peer;
        }
    }
    mutex_unlock(&t->mutex);
}

/* On another connection the caller may be another client with the same credentials, or the same one behind a proxy. */
void handles_follow_into(HttpExchange *x, const Handle *transaction)
{
    Table *t = grpc_service_state(x);
    const Principal *caller = http_principal(x);
    mutex_lock(&t->mutex);
    for (Entry *e = first_follower_locked(t, caller); e != NULL; e = e->next_follower) {
        if (e->membership == MEMBER_JOINED || !is_owner(e, caller)) {
            continue;
        }
        if (is_callers_connection(x, &e->left_at)) {
            join_locked(e, transaction);
        } else {
            e->membership = MEMBER_WAITING;
        }
    }
    mutex_unlock(&t->mutex);
}

/* ---- the end of a handle ---- */

/* The entry is taken. Calls that wait for it then find it gone. */
static void drop(Table *t, Entry *e)
{
    Account *a = e->account;
    if (e->handle.session != NULL) {
        http_session_close(e->handle.session);
    }
    strbuf_done(&e->handle.query);
    strbuf_done(&e->handle.parameters);
    spool_done(&e->handle.spool);
    mutex_lock(&t->mutex);
    ASSERT(e->is_taken);
    (void)u64map_remove(&t->entries, key_of(e->handle.id), NULL);
    unlink_follower_locked(e);
    a->file_bytes -= e->file_bytes;
    if (--a->n_handles == 0) {
        (void)u64map_remove(&t->accounts, a->key, NULL);
        budget_done(&a->budget);
        mem_free(server_budget(t->server), a, sizeof *a);
    }
    wake_waiters_locked(t, e);
    mem_free(server_budget(t->server), e, sizeof *e);
}

void handle_drop(HttpExchange *x, Handle *h)
{
    if (h != NULL) {
        drop(grpc_service_state(x), (Entry *)h);
    }
}

/* Drops the idle handles that `is_due` chooses. */
static void sweep(Table *t, bool (*is_due)(const Entry *e, const void *arg), const void *arg)
{
    Entry *due = NULL;
    size_t cursor = 0;
    mutex_lock(&t->mutex);
    for (Entry *e; (e = next_locked(t, &cursor)) != NULL;) {
        if (!e->is_taken && is_due(e, arg)) {
            e->is_taken = true;
            e->next = due;
            due = e;
        }
    }
    mutex_unlock(&t->mutex);
    while (due != NULL) {
        Entry *e = due;
        due = e->next;
        drop(t, e);
    }
}

static bool is_callers(const Entry *e, const void *exchange)
{
    return is_callers_connection(exchange, &e->peer) && is_owner(e, http_principal(exchange));
}

void handles_drop_own(HttpExchange *x)
{
    sweep(grpc_service_state(x), is_callers, x);
}

/* A session that has been terminated must give up its locks now, not when its client comes back. */
static bool has_expired(const Entry *e, const void *now_us)
{
    return e->expires_us <= *(const int64_t *)now_us ||
           (e->interrupts != NULL && (atomic_load(e->interrupts) & FATAL_INTERRUPTS) != 0);
}

static Turn reap(Connection *task, uint32_t signals)
{
    Table *t = task->state;
    if ((signals & SIGNAL_DROP) == 0) {
        worker_statement_begin(task->worker);
        sweep(t, has_expired, &(int64_t){os_monotonic_us()});
        worker_statement_end(task->worker);
    }
    mutex_lock(&t->mutex);
    t->is_reaping = false;
    mutex_unlock(&t->mutex);
    task_end(task);
    return TURN_DONE;
}

/* ---- the service ---- */

static bool tick(void *state)
{
    Table *t = state;
    const int64_t now_us = os_monotonic_us();
    ConnectionKey task = 0;
    size_t cursor = 0;
    bool starts = false;
    mutex_lock(&t->mutex);
    const bool has_handles = t->entries.count > 0;
    for (const Entry *e; has_handles && !t->is_reaping && (e = next_locked(t, &cursor)) != NULL;) {
        starts = t->is_reaping = !e->is_taken && has_expired(e, &now_us);
    }
    mutex_unlock(&t->mutex);
    if (starts && (server_is_draining(t->server) || !task_start(t->server, NULL, TASK_ORDINARY, reap, t, &task))) {
        mutex_lock(&t->mutex);
        t->is_reaping = false;
        mutex_unlock(&t->mutex);
    }
    return has_handles;
}

static Status open_table(Server *s, const void *options, Error *err, void **out_state)
{
    Table *t = mem_alloc0(server_budget(s), sizeof *t);
    (void)options;
    if (t == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    t->server = s;
    mutex_init(&t->mutex, RANK_LEAF);
    u64map_init(&t->entries, server_budget(s));
    u64map_init(&t->accounts, server_budget(s));
    *out_state = t;
    return ST_OK;
}

static void close_table(void *state)
{
    Table *t = state;
    sweep(t, has_expired, &(int64_t){INT64_MAX});
    ASSERT(t->entries.count == 0 && t->accounts.count == 0);
    u64map_done(&t->entries);
    u64map_done(&t->accounts);
    mutex_done(&t->mutex);
    mem_free(server_budget(t->server), t, sizeof *t);
}

const ServerService FLIGHT_HANDLES = {.open = open_table, .tick = tick, .close = close_table};
