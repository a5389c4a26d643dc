/*
 * session/auth/home_tokens.c: both ends of WIDE_TOKENS, by which the server of another group uses home's tokens.
 *
 * The other group does not hear of a revocation. So it takes a token as valid for TOKEN_LEASE_US at most, and then asks again.
 */
#include "session/auth/home_tokens.h"

#include "auth/password.h"
#include "auth/renewable.h"
#include "base/minmax.h"
#include "catalog/upgrade/features.h"
#include "session/cluster/cluster_wide.h"
#include "session/cluster/links.h"
#include "session/core.h"
#include "txn/distributed.h"

enum { TOKEN_LEASE_US = 1000 * 1000 };

/* The numbers are sent. */
typedef enum TokenAction { TOKEN_FIND = 1, TOKEN_FIND_KEY, TOKEN_CREATE, TOKEN_REVOKE, TOKEN_RENEW } TokenAction;

typedef struct TokenRequest {
    uint8_t id[TOKEN_ID_BYTES]; /* for TOKEN_CREATE: of the token with which the client has logged in */
    uint64_t key_id, password_stamp;
    int64_t lifetime_s;
    Oid role;
    uint8_t action, is_renewable, by_trust, by_token;
} TokenRequest;
STATIC_ASSERT(sizeof(TokenRequest) == 48, "it is sent as it lies in memory");

typedef struct KeyAnswer {
    TokenKey key;
    uint64_t is_found;
} KeyAnswer;

bool tokens_are_elsewhere(const Engine *e)
{
    return e->links != NULL && e->links->here != GROUP_HOME && feature_is_active(e->catalog, FEATURE_PLACED_DATABASES);
}

/* ---- asking ---- */

static TokenRequest request_about(TokenAction action, const uint8_t id[TOKEN_ID_BYTES])
{
    TokenRequest request = {.action = (uint8_t)action};
    memcpy(request.id, id, sizeof request.id);
    return request;
}

/* A token whose creation is repeated reaches nobody, and expires. */
static WideRequest wrapped(const TokenRequest *request)
{
    return (WideRequest){.service = WIDE_TOKENS, .patience = WIDE_REPEATS, .bytes = WIDE_BYTES(*request)};
}

Status home_token(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES], EngineToken *out_token)
{
    const TokenRequest request = request_about(TOKEN_FIND, id);
    const WideRequest wide = wrapped(&request);
    TRY(wide_ask_fixed(cx, e, GROUP_HOME, &wide, out_token, sizeof *out_token));
    out_token->role_name[CAT_NAME_MAX] = '\0';
    out_token->row.until_us = MIN(out_token->row.until_us, os_wall_us() + TOKEN_LEASE_US);
    return ST_OK;
}

Status home_token_key(Ctx *cx, Engine *e, uint64_t id, TokenKey *out_key, bool *out_found)
{
    const TokenRequest request = {.action = TOKEN_FIND_KEY, .key_id = id};
    const WideRequest wide = wrapped(&request);
    KeyAnswer answer;
    TRY(wide_ask_fixed(cx, e, GROUP_HOME, &wide, &answer, sizeof answer));
    *out_key = answer.key;
    *out_found = answer.is_found != 0;
    auth_wipe(&answer, sizeof answer);
    return ST_OK;
}

static Status take_created(Ctx *cx, Str answer, StrBuf *out, TokenClaims *out_claims)
{
    TRY(wide_take(cx, &answer, out_claims, sizeof *out_claims));
    strbuf_append(out, answer.p, answer.len);
    return out->failed ? ctx_nomem(cx, answer.len) : ST_OK;
}

Status home_token_create(Ctx *cx, Engine *e, const CatTokenOrder *order, StrBuf *out, TokenClaims *out_claims)
{
    TokenRequest request = request_about(TOKEN_CREATE, order->origin->token);
    request.role = order->role;
    request.password_stamp = order->password_stamp;
    request.lifetime_s = order->lifetime_s;
    request.is_renewable = order->is_renewable;
    request.by_trust = order->origin->by_trust;
    request.by_token = order->origin->by_token;
    const WideRequest wide = wrapped(&request);
    StrBuf answer;
    strbuf_init(&answer, cx->budget);
    Status st = wide_ask(cx, e, GROUP_HOME, &wide, &answer);
    if (st == ST_OK) {
        st = take_created(cx, strbuf_str(&answer), out, out_claims);
    }
    strbuf_done(&answer);
    return st;
}

Status home_token_revoke(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES])
{
    const TokenRequest request = request_about(TOKEN_REVOKE, id);
    const WideRequest wide = wrapped(&request);
    TRY(wide_ask(cx, e, GROUP_HOME, &wide, NULL));
    atomic_fetch_add(&e->credentials.revocations, 1);
    return ST_OK;
}

Status home_token_renew(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES], int64_t lifetime_s)
{
    TokenRequest request = request_about(TOKEN_RENEW, id);
    request.lifetime_s = lifetime_s;
    const WideRequest wide = wrapped(&request);
    return wide_ask(cx, e, GROUP_HOME, &wide, NULL);
}

/* ---- serving ---- */

/* The transaction that has created or revoked the token may be committed in the asker's group, and only prepared here. */
static Status serve_find(Session *s, const TokenRequest *request, StrBuf *answer)
{
    EngineToken token;
    TRY(txn_await_definitions(&s->cx, s->engine->txns));
    TRY(engine_token(&s->cx, s->engine, request->id, &token));
    strbuf_append(answer, &token, sizeof token);
    return ST_OK;
}

static Status serve_find_key(Session *s, const TokenRequest *request, StrBuf *answer)
{
    KeyAnswer found = {0};
    bool is_found = false;
    TRY(txn_await_definitions(&s->cx, s->engine->txns));
    TRY(engine_token_key(&s->cx, s->engine, request->key_id, &found.key, &is_found));
    found.is_found = is_found;
    strbuf_append(answer, &found, sizeof found);
    auth_wipe(&found, sizeof found);
    return ST_OK;
}

static Status serve_create(Session *s, const TokenRequest *request, StrBuf *answer)
{
    SessionOrigin origin = {.by_trust = request->by_trust != 0, .by_token = request->by_token != 0};
    const CatTokenOrder order = {request->role, request->password_stamp, request->lifetime_s, &origin,
                                 request->is_renewable != 0};
    TokenClaims claims;
    StrBuf text;
    memcpy(origin.token, request->id, sizeof origin.token);
    strbuf_init(&text, &s->budget);
    const Status st = engine_token_create(&s->cx, s->engine, &order, &text, &claims);
    if (st == ST_OK) {
        strbuf_append(answer, &claims, sizeof claims);
        strbuf_append(answer, text.p, text.len);
        answer->failed |= text.failed;
    }
    strbuf_done(&text);
    return st;
}

Status tokens_serve(Session *s, Str request, StrBuf *answer)
{
    TokenRequest asked;
    TRY(wide_take(&s->cx, &request, &asked, sizeof asked));
    TRY(wide_check(&s->cx, session_group(s) == GROUP_HOME));
    const bool has_lifetime = asked.lifetime_s > 0 && asked.lifetime_s <= INT32_MAX;
    switch (asked.action) {
    case TOKEN_FIND: return serve_find(s, &asked, answer);
    case TOKEN_FIND_KEY: return serve_find_key(s, &asked, answer);
    case TOKEN_CREATE: TRY(wide_check(&s->cx, has_lifetime)); return serve_create(s, &asked, answer);
    case TOKEN_REVOKE: return engine_token_revoke(&s->cx, s->engine, asked.id);
    case TOKEN_RENEW:
        TRY(wide_check(&s->cx, has_lifetime && token_is_renewable(asked.id)));
        return engine_token_renew(&s->cx, s->engine, asked.id, asked.lifetime_s);
    default: return wide_check(&s->cx, false);
    }
}
