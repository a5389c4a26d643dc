/*
 * session/auth/token_watch.c: two threads. One terminates the sessions of tokens that have ended, and one deletes expired
 * tokens, which may take long.
 *
 * While there are sessions that came in by a token, the first looks at them every LOOK_EVERY_US. It remembers until when each
 * token is valid, and reads the catalog again only when engine_credentials_version has changed.
 */
#include <limits.h>

#include "session/cluster/cluster_wide.h"
#include "session/core.h"

enum { LOOK_EVERY_US = 200 * 1000, SWEEP_EVERY_US = 60 * 1000 * 1000, KNOWN_SPARE = 1024 };

typedef struct Holder {
    int32_t pid;
    uint8_t token[TOKEN_ID_BYTES];
} Holder;

typedef struct Watch {
    Engine *engine;
    VEC(Holder) holders;
    U64Map known; /* the first bytes of a token's id, which are random -> CatToken.until_us */
    uint64_t known_version;
    bool has_lost_home; /* in this look, so the other tokens do not each wait for that group again */
} Watch;

/* Without memory a session is left for the next look. */
static void note_holder(void *arg, Session *s)
{
    Watch *w = arg;
    const SessionOrigin *origin = &s->own->options.origin;
    if (origin->by_token && VEC_RESERVE(&w->holders, 1)) {
        Holder *h = &w->holders.v[w->holders.n++];
        h->pid = s->pid;
        memcpy(h->token, origin->token, sizeof h->token);
    }
}

/*
 * Returns the time at which the token ends, from the cache or the catalog. A token that cannot be looked up counts as
 * ended.
 */
static int64_t valid_until(Watch *w, const uint8_t token[TOKEN_ID_BYTES])
{
    const uint64_t key = load_u64(token) >> 1; /* the map reserves the largest key */
    uint64_t known = 0;
    EngineToken found = {.row.until_us = 0};
    Error err;
    Ctx cx;
    if (u64map_get(&w->known, key, &known) && (int64_t)known > os_wall_us()) { /* it may have been renewed */
        return (int64_t)known;
    }
    if (w->has_lost_home) {
        return 0;
    }
    err_clear(&err);
    ctx_init(&cx, &err, &w->engine->budget, NULL);
    cx.intr = &w->engine->credentials.stop;
    const Status st = engine_token(&cx, w->engine, token, &found);
    w->has_lost_home = wide_is_unreachable(st);
    if (st != ST_OK) {
        log_error(w->engine->log, LOG_WARNING, &err, "checking the token of a session");
    } else if (!u64map_put(&w->known, key, (uint64_t)found.row.until_us)) {
        u64map_clear(&w->known);
    }
    return found.row.until_us;
}

static void look(Watch *w)
{
    Engine *e = w->engine;
    const uint64_t version = engine_credentials_version(e);
    w->holders.n = 0;
    w->has_lost_home = false;
    sessions_each(e, note_holder, w);
    if (version != w->known_version || w->known.count > w->holders.n + KNOWN_SPARE) {
        u64map_clear(&w->known);
        w->known_version = version;
    }
    const int64_t now_us = os_wall_us();
    for (size_t i = 0; i < w->holders.n; i++) {
        if (valid_until(w, w->holders.v[i].token) <= now_us) {
            (void)engine_interrupt(e, w->holders.v[i].pid, INTR_TERMINATE);
        }
    }
}

static void watch_main(void *arg)
{
    Engine *e = arg;
    EngineCredentials *c = &e->credentials;
    Watch w = {.engine = e, .holders = {.budget = &e->budget}};
    u64map_init(&w.known, &e->budget);
    for (uint32_t word = atomic_load(&c->watch_word); atomic_load(&c->stop) == 0; word = atomic_load(&c->watch_word)) {
        if (atomic_load(&c->token_sessions) == 0) {
            os_park(&c->watch_word, word, -1);
        } else {
            os_park(&c->stop, 0, LOOK_EVERY_US);
            look(&w);
        }
    }
    u64map_done(&w.known);
    VEC_DONE(&w.holders);
}

/* A row that a transaction is deleting is left for the next time. */
static Status sweep(void *arg, Ctx *cx, CatView *v)
{
    (void)arg;
    txn_lock_owner(v->txn)->never_waits = true;
    const Status st = catalog_sweep_tokens(cx, v);
    txn_lock_owner(v->txn)->never_waits = false;
    return st;
}

static void sweep_main(void *arg)
{
    Engine *e = arg;
    EngineCredentials *c = &e->credentials;
    Error err;
    Ctx cx;
    ctx_init(&cx, &err, &e->budget, NULL);
    cx.intr = &c->stop;
    while (atomic_load(&c->stop) == 0) {
        err_clear(&err);
        const Status st = engine_follows(e) ? ST_OK : engine_transact(&cx, e, sweep, NULL, NULL);
        if (st != ST_OK && st != ST_LOCK_NOT_AVAILABLE && st != ST_SERIALIZATION_FAILURE && st != ST_ADMIN_SHUTDOWN) {
            log_error(e->log, LOG_WARNING, &err, "deleting expired tokens");
        }
        os_park(&c->stop, 0, SWEEP_EVERY_US);
    }
}

static void wake(EngineCredentials *c)
{
    atomic_fetch_add(&c->watch_word, 1);
    os_unpark(&c->watch_word, 1);
}

Status engine_watch_tokens(Engine *e, Error *err)
{
    EngineCredentials *c = &e->credentials;
    TRY(c->watch == NULL ? os_thread_start("token watch", watch_main, e, err, &c->watch) : ST_OK);
    return c->sweeper == NULL ? os_thread_start("token sweep", sweep_main, e, err, &c->sweeper) : ST_OK;
}

void token_watch_stop(Engine *e)
{
    EngineCredentials *c = &e->credentials;
    if (c->watch == NULL) {
        return;
    }
    atomic_store(&c->stop, INTR_TERMINATE);
    os_unpark(&c->stop, UINT_MAX);
    wake(c);
    os_thread_join(c->watch);
    if (c->sweeper != NULL) {
        os_thread_join(c->sweeper);
    }
}

void token_watch_add(Engine *e)
{
    if (atomic_fetch_add(&e->credentials.token_sessions, 1) == 0) {
        wake(&e->credentials);
    }
}

void token_watch_remove(Engine *e)
{
    atomic_fetch_sub(&e->credentials.token_sessions, 1);
}
