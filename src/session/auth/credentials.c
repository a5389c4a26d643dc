/*
 * session/auth/credentials.c: each question about a token is a short transaction on the shared catalogs.
 */
#include "session/auth/home_tokens.h"
#include "session/core.h"
#include "session/replica/engine_cluster.h"
#include "session/replica/replica_int.h"
#include "session/transaction/two_phase.h"

void credentials_init(Engine *e)
{
    bans_init(&e->credentials.bans, &e->budget);
    hash_gate_init(&e->credentials.hash_gate, os_cpu_count());
}

void credentials_done(Engine *e)
{
    hash_gate_done(&e->credentials.hash_gate);
    bans_done(&e->credentials.bans);
}

uint64_t engine_credentials_version(Engine *e)
{
    return atomic_load(&e->definitions) + atomic_load(&e->credentials.revocations);
}

Bans *engine_bans(Engine *e)
{
    const bool is_shared = e->cluster != NULL && e->cluster->bans != NULL &&
                           server_setting(e->settings, SETTING_cluster_spread_databases).i != 0;
    return is_shared ? e->cluster->bans : &e->credentials.bans;
}

HashGate *engine_hash_gate(Engine *e)
{
    return &e->credentials.hash_gate;
}

void session_note_revocation(Session *s)
{
    s->own->block.revoked = true;
}

/* ---- reading ---- */

typedef struct Question {
    const uint8_t *id;
    EngineToken answer;
} Question;

static Status find_token(void *arg, Ctx *cx, CatView *v)
{
    Question *q = arg;
    CatObject role = {.oid = 0};
    TRY(catalog_token(cx, v, q->id, &q->answer.row));
    TRY(q->answer.row.until_us != 0 ? catalog_object(cx, v, CAT_ROLE, q->answer.row.role, &role) : ST_OK);
    if (role.oid == 0) {
        q->answer.row.until_us = 0;
    } else {
        memcpy(q->answer.role_name, role.name, strlen(role.name));
    }
    return ST_OK;
}

Status engine_token(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES], EngineToken *out_token)
{
    Question q = {.id = id};
    if (tokens_are_elsewhere(e)) {
        return home_token(cx, e, id, out_token);
    }
    TRY(engine_transact(cx, e, find_token, &q, NULL));
    *out_token = q.answer;
    return ST_OK;
}

typedef struct KeyQuestion {
    uint64_t id;
    TokenKey *key;
    bool found;
} KeyQuestion;

static Status find_key(void *arg, Ctx *cx, CatView *v)
{
    KeyQuestion *q = arg;
    return catalog_token_key(cx, v, q->id, q->key, &q->found);
}

Status engine_token_key(Ctx *cx, Engine *e, uint64_t id, TokenKey *out_key, bool *out_found)
{
    KeyQuestion q = {id, out_key, false};
    if (tokens_are_elsewhere(e)) {
        return home_token_key(cx, e, id, out_key, out_found);
    }
    TRY(engine_transact(cx, e, find_key, &q, NULL));
    *out_found = q.found;
    return ST_OK;
}

/* ---- writing ---- */

typedef struct Creation {
    const CatTokenOrder *order;
    StrBuf *text;
    TokenClaims *claims;
} Creation;

static Status create(void *arg, Ctx *cx, CatView *v)
{
    const Creation *c = arg;
    return catalog_create_token(cx, v, c->order, c->text, c->claims);
}

Status engine_token_create(Ctx *cx, Engine *e, const CatTokenOrder *order, StrBuf *out, TokenClaims *out_claims)
{
    Creation c = {order, out, out_claims};
    Lsn gate;
    if (tokens_are_elsewhere(e)) {
        return home_token_create(cx, e, order, out, out_claims);
    }
    TRY(engine_transact(cx, e, create, &c, &gate));
    return wal_wait(cx, engine_store(e), gate);
}

static Status revoke_by_id(void *arg, Ctx *cx, CatView *v)
{
    const Question *q = arg;
    txn_lock_owner(v->txn)->never_waits = true;
    const Status st = catalog_revoke_token(cx, v, q->id);
    txn_lock_owner(v->txn)->never_waits = false;
    return st == ST_OK ? replica_note_announcement(cx, v->txn, DID_REVOKE) : st;
}

/* Nobody could interrupt a wait for the row, so it is tried again for a while instead. */
Status engine_token_revoke(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES])
{
    enum { TRIES = 100, PAUSE_US = 20 * 1000 };
    Question q = {.id = id};
    Lsn gate;
    if (tokens_are_elsewhere(e)) {
        return home_token_revoke(cx, e, id);
    }
    Status st = engine_transact(cx, e, revoke_by_id, &q, &gate);
    for (unsigned i = 1; st == ST_LOCK_NOT_AVAILABLE && i < TRIES; i++) {
        err_clear(cx->err);
        ctx_wait_begin(cx, WAIT_NONE);
        os_sleep_us(PAUSE_US);
        ctx_wait_end(cx);
        st = engine_transact(cx, e, revoke_by_id, &q, &gate);
    }
    TRY(st);
    atomic_fetch_add(&e->credentials.revocations, 1);
    return wal_wait(cx, engine_store(e), gate);
}

typedef struct Renewal {
    const uint8_t *id;
    int64_t lifetime_s;
} Renewal;

static Status renew(void *arg, Ctx *cx, CatView *v)
{
    const Renewal *r = arg;
    txn_lock_owner(v->txn)->never_waits = true;
    const Status st = catalog_renew_token(cx, v, r->id, r->lifetime_s);
    txn_lock_owner(v->txn)->never_waits = false;
    return st;
}

Status engine_token_renew(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES], int64_t lifetime_s)
{
    Lsn gate = LSN_NONE;
    if (tokens_are_elsewhere(e)) {
        return home_token_renew(cx, e, id, lifetime_s);
    }
    if (engine_follows(e)) {
        return ST_OK;
    }
    const Status st = engine_transact(cx, e, renew, &(Renewal){id, lifetime_s}, &gate);
    if (st == ST_LOCK_NOT_AVAILABLE || st == ST_SERIALIZATION_FAILURE) {
        err_clear(cx->err);
        return ST_OK;
    }
    return st == ST_OK ? wal_wait(cx, engine_store(e), gate) : st;
}
