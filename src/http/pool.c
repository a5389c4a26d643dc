/*
 * http/pool.c: the sessions of requests.
 *
 * Key idea: a session that session_reset accepts waits for the next request of the same login, and keeps its plans.
 * An idle session holds no place of max_connections, and is closed after two seconds, which is sooner than DROP
 * DATABASE gives up waiting for it.
 */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "http/cluster/cluster.h"
#include "http/http_int.h"
#include "session/cluster/ownership.h"

enum { IDLE_US = 2 * 1000 * 1000, IDLE_SESSIONS_MAX = 256 };

/* All that a session knows of its client. Unused bytes are zero. */
typedef struct PoolKey {
    Principal principal;
    NetAddr address;   /* without the port */
    bool is_read_only; /* it has asked for a replica */
    bool is_local;     /* it has asked for this node */
    NetTls tls;
} PoolKey;

struct HttpSession {
    Server *server;
    Session *session;
    SessionMark mark;
    PoolKey key;
    uint64_t hash;
    Connection *task;             /* that uses it; NULL while it is idle or detached */
    _Atomic ConnectionKey waking; /* the same for other threads */
    /* While it is idle: */
    int64_t idle_since_us;
    TAILQ_ENTRY(HttpSession) in_pool;
    HttpSession *older_in_chain, *newer_in_chain; /* with the same hash */
};

/* ---- hooks: a session moves from task to task ---- */

static void wait_begin(void *owner)
{
    const HttpSession *hs = owner;
    if (hs->task != NULL) {
        worker_wait_begin(hs->task);
    }
}

static void wait_end(void *owner)
{
    const HttpSession *hs = owner;
    if (hs->task != NULL) {
        worker_wait_end(hs->task);
    }
}

static void polled(void *owner)
{
    const HttpSession *hs = owner;
    if (hs->task != NULL) {
        worker_poll(hs->task);
    }
}

static void interrupted(void *owner, uint32_t bits)
{
    HttpSession *hs = owner;
    (void)bits;
    connection_wake(hs->server, atomic_load(&hs->waking), SIGNAL_INTERRUPT);
}

static void make_room(void *owner)
{
    connection_make_room(((HttpSession *)owner)->task);
}

static void set_task(HttpSession *hs, Connection *task)
{
    hs->task = task;
    atomic_store(&hs->waking, task != NULL ? connection_key(task) : 0);
}

static void destroy(HttpSession *hs)
{
    session_close(hs->session);
    mem_free(server_budget(hs->server), hs, sizeof *hs);
}

/* ---- idle sessions ---- */

void pool_init(Pool *pool, Budget *budget)
{
    mutex_init(&pool->mutex, RANK_LEAF);
    u64map_init(&pool->by_key, budget);
    TAILQ_INIT(&pool->idle);
}

static HttpSession *newest_with_locked(const Pool *pool, uint64_t hash)
{
    uint64_t found = 0;
    return u64map_get(&pool->by_key, hash, &found) ? (HttpSession *)(uintptr_t)found : NULL;
}

static void remove_locked(Pool *pool, HttpSession *hs)
{
    TAILQ_REMOVE(&pool->idle, hs, in_pool);
    pool->n_idle--;
    if (hs->older_in_chain != NULL) {
        hs->older_in_chain->newer_in_chain = hs->newer_in_chain;
    }
    if (hs->newer_in_chain != NULL) {
        hs->newer_in_chain->older_in_chain = hs->older_in_chain;
        return;
    }
    (void)u64map_remove(&pool->by_key, hs->hash, NULL);
    if (hs->older_in_chain != NULL) {
        const bool put = u64map_put(&pool->by_key, hs->hash, (uintptr_t)hs->older_in_chain);
        ASSERT(put); /* into the room that the removal has left */
    }
}

static bool add_idle(Pool *pool, HttpSession *hs)
{
    hs->idle_since_us = os_monotonic_us();
    mutex_lock(&pool->mutex);
    HttpSession *same_hash = newest_with_locked(pool, hs->hash);
    const bool added = pool->n_idle < IDLE_SESSIONS_MAX && u64map_put(&pool->by_key, hs->hash, (uintptr_t)hs);
    if (added) {
        hs->newer_in_chain = NULL;
        hs->older_in_chain = same_hash;
        TAILQ_INSERT_TAIL(&pool->idle, hs, in_pool);
        pool->n_idle++;
        if (same_hash != NULL) {
            same_hash->newer_in_chain = hs;
        }
    }
    mutex_unlock(&pool->mutex);
    return added;
}

static HttpSession *take_idle(Pool *pool, const PoolKey *key, uint64_t hash)
{
    mutex_lock(&pool->mutex);
    HttpSession *hs = newest_with_locked(pool, hash);
    while (hs != NULL && memcmp(&hs->key, key, sizeof *key) != 0) { /* NOLINT(bugprone-suspicious-memory-comparison) */
        hs = hs->older_in_chain;
    }
    if (hs != NULL) {
        remove_locked(pool, hs);
    }
    mutex_unlock(&pool->mutex);
    return hs;
}

/* Returns whether idle sessions are left. */
static bool close_idle_since(Pool *pool, int64_t latest_us)
{
    for (;;) {
        mutex_lock(&pool->mutex);
        HttpSession *hs = TAILQ_FIRST(&pool->idle);
        const bool is_due = hs != NULL && hs->idle_since_us <= latest_us;
        if (is_due) {
            remove_locked(pool, hs);
        }
        mutex_unlock(&pool->mutex);
        if (!is_due) {
            return hs != NULL;
        }
        destroy(hs);
    }
}

bool pool_expire(Pool *pool)
{
    return close_idle_since(pool, os_monotonic_us() - IDLE_US);
}

void pool_close_idle(Pool *pool)
{
    (void)close_idle_since(pool, os_monotonic_us());
}

void pool_done(Pool *pool)
{
    (void)close_idle_since(pool, INT64_MAX);
    u64map_done(&pool->by_key);
    mutex_done(&pool->mutex);
}

/* ---- the session of an exchange ---- */

static Status open_session(HttpExchange *x, HttpSession *hs)
{
    Engine *engine = server_engine(x->server);
    char host[SOCKET_ADDR_TEXT_BYTES] = "";
    if (x->client.peer.family != NET_UNIX) {
        net_addr_text(&x->client.peer, host);
    }
    static const char *const read_only[] = {"default_transaction_read_only", "on"};
    static const char *const local[] = {"cluster_route", "local"};
    const SessionOptions options = {
        .user = x->principal.user,
        .database = x->principal.database,
        .application_name = client_protocol_name((ClientProtocol)x->principal.origin.protocol),
        .pid = engine_new_pid(engine),
        .settings = hs->key.is_local ? local : read_only,
        .n_settings = hs->key.is_local || hs->key.is_read_only,
        .client_address = host,
        .client_port = x->client.peer.port,
        .tls = x->client.encrypted ? &x->client.tls : NULL,
        .origin = x->principal.origin,
        .owner = hs,
        .wait_begin = wait_begin,
        .wait_end = wait_end,
        .poll_hook = polled,
        .interrupted = interrupted,
        .make_room = make_room,
    };
    hs->mark.definitions = engine_definitions(engine);
    TRY(session_open(&x->cx, engine, &options, &hs->session));
    hs->mark.settings = session_settings_serial(hs->session);
    return ST_OK;
}

static Status make_session(HttpExchange *x, const PoolKey *key, uint64_t hash, HttpSession **out_session)
{
    HttpSession *hs = mem_alloc0(x->cx.budget, sizeof *hs);
    if (hs == NULL) {
        return ctx_nomem(&x->cx, sizeof *hs);
    }
    hs->server = x->server;
    memcpy(&hs->key, key, sizeof *key);
    hs->hash = hash;
    set_task(hs, x->task);
    const Status st = open_session(x, hs);
    if (st != ST_OK) {
        destroy(hs);
        return st;
    }
    *out_session = hs;
    return ST_OK;
}

static Status find_session(HttpExchange *x, HttpSession **out_session)
{
    PoolKey key;
    memset(&key, 0, sizeof key);
    memcpy(&key.principal, &x->principal, sizeof key.principal);
    key.address.family = x->client.peer.family;
    memcpy(key.address.bytes, x->client.peer.bytes, sizeof key.address.bytes);
    key.is_read_only = x->cluster_route == CLUSTER_ROUTE_REPLICA;
    key.is_local = x->cluster_route == CLUSTER_ROUTE_LOCAL;
    memcpy(&key.tls, &x->client.tls, sizeof key.tls);
    const uint64_t hash = XXH3_64bits(&key, offsetof(PoolKey, tls)) >> 1; /* the map reserves the largest key */
    for (HttpSession *hs; (hs = take_idle(&service_of(x->server)->pool, &key, hash)) != NULL; destroy(hs)) {
        if (session_reset(hs->session, &hs->mark)) { /* it may have been terminated or outdated while it was idle */
            *out_session = hs;
            return ST_OK;
        }
    }
    return make_session(x, &key, hash, out_session);
}

Status http_session_attach(HttpExchange *x, HttpSession *session)
{
    ASSERT(x->session == NULL);
    x->session = session;
    x->had_session = true;
    set_task(session, x->task);
    x->task->cx = session_ctx(session->session);
    if (!connection_register(x->task, session_pid(session->session))) {
        return ctx_nomem(&x->cx, sizeof(uint64_t));
    }
    /* X3: a client that has left before the registration has found no session to terminate. */
    return atomic_load(&x->abandoned) ? err_set(&x->error, ST_CONNECTION_FAILURE, "the client has left") : ST_OK;
}

/* A new session fails to open if its database has left, which the catalog then shows. */
static Status explain_failure(HttpExchange *x, Status st)
{
    Error failure;
    if (st != ST_CANNOT_CONNECT_NOW && st != ST_ADMIN_SHUTDOWN) {
        return st;
    }
    err_copy(&failure, &x->error);
    err_clear(&x->error);
    TRY(owner_check(x));
    err_copy(&x->error, &failure);
    return st;
}

static Status find_reserved_session(HttpExchange *x, HttpSession **out_session)
{
    HttpSession *hs = NULL;
    TRY(explain_failure(x, find_session(x, &hs)));
    const Status st = owner_reserve(x, hs->session);
    if (st != ST_OK) {
        set_task(hs, NULL);
        if (st != ST_WOULD_BLOCK || !add_idle(&service_of(x->server)->pool, hs)) {
            destroy(hs);
        }
        return st;
    }
    if ((x->route->flags & ROUTE_ENDLESS) != 0) { /* A subscription must not keep its database from moving. */
        session_release_database(hs->session);
    }
    request_forget_body(x);
    *out_session = hs;
    return ST_OK;
}

Status http_session(HttpExchange *x, Session **out_session)
{
    ASSERT(x->has_principal);
    if (x->session == NULL) {
        HttpSession *hs = NULL;
        TRY(login_confirm(x->task, &x->principal, &x->error));
        if (UNLIKELY(x->is_fenced)) {
            TRY(cluster_admit(x));
        }
        if (task_admit(x->task, x->principal.superuser) != ST_OK) {
            return exchange_await(x, AWAITS_PLACE);
        }
        exchange_progress(x);
        const Status st = UNLIKELY(x->is_fenced) ? find_reserved_session(x, &hs) : find_session(x, &hs);
        if (st != ST_OK) {
            server_release(x->server);
            return st;
        }
        TRY(http_session_attach(x, hs));
    }
    *out_session = pool_session(x->session);
    return ST_OK;
}

Session *pool_session(const HttpSession *session)
{
    return session->session;
}

static HttpSession *unregister(HttpExchange *x)
{
    HttpSession *hs = x->session;
    x->gate = lsn_max(x->gate, session_gate(hs->session));
    session_release_database(hs->session);
    connection_unregister(x->task, session_pid(hs->session));
    x->task->cx = NULL;
    x->session = NULL;
    return hs;
}

HttpSession *http_session_detach(HttpExchange *x)
{
    HttpSession *hs = unregister(x);
    set_task(hs, NULL);
    return hs;
}

void http_session_close(HttpSession *session)
{
    Server *s = session->server;
    destroy(session);
    server_release(s);
}

void pool_release(HttpExchange *x)
{
    if (x->session == NULL) {
        return;
    }
    HttpSession *hs = unregister(x); /* first: the task's deadline must not hit the session's next user */
    if (!session_reset(hs->session, &hs->mark)) {
        http_session_close(hs);
        return;
    }
    set_task(hs, NULL);
    if (!add_idle(&service_of(x->server)->pool, hs)) {
        destroy(hs);
    }
    server_release(x->server);
}

Status http_session_failed(HttpExchange *x)
{
    Session *s = pool_session(x->session);
    err_copy(&x->error, session_error(s));
    ASSERT(x->error.status != ST_OK);
    if (!atomic_load(&x->abandoned)) {
        session_log_error(s);
    }
    if (x->error.status == ST_CRASH_SHUTDOWN || engine_state(server_engine(x->server), NULL) != ST_OK) {
        server_failed(x->server);
        http_abort(x); /* nobody knows what recovery will find, so no outcome is told */
    }
    return x->error.status;
}

Status http_batch_failed(HttpExchange *x, Session *session)
{
    const Status st = http_session_failed(x);
    if (!session_ends_with(st)) {
        (void)!session_end_of_batch(session);
    }
    return st;
}
