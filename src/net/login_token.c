/*
 * net/login_token.c: the tokens of those who have logged in. None of this needs a session or a place.
 */
#include "auth/renewable.h"
#include "net/login_int.h"

/* Until when the token is valid; 0 = it is not. A remembered time is taken only if it lies behind `needed_us`. */
static Status valid_until(Connection *c, const uint8_t id[TOKEN_ID_BYTES], int64_t needed_us, Error *err,
                          int64_t *out_until_us)
{
    Server *s = c->server;
    MemoKey key; /* an id is random, and no secret */
    STATIC_ASSERT(sizeof key == TOKEN_ID_BYTES, "a token's id is its key");
    EngineToken token;
    Ctx cx;
    const uint64_t version = engine_credentials_version(s->engine);
    memcpy(&key, id, sizeof key);
    *out_until_us = memo_get(&s->logins.tokens, key, version, needed_us, NULL);
    if (*out_until_us != 0) {
        return ST_OK;
    }
    login_ctx(c, err, &cx);
    TRY(engine_token(&cx, s->engine, id, &token));
    memo_put(&s->logins.tokens, key, version, token.row.until_us, NULL);
    *out_until_us = token.row.until_us;
    return ST_OK;
}

Status login_confirm(Connection *c, const Principal *principal, Error *err)
{
    int64_t until_us = 0;
    if (!principal->origin.by_token) {
        return ST_OK;
    }
    TRY(valid_until(c, principal->origin.token, os_wall_us(), err, &until_us));
    return until_us != 0 ? ST_OK : login_refuse_token(err);
}

bool login_is_renewable(const Principal *principal)
{
    return principal->origin.by_token && token_is_renewable(principal->origin.token);
}

void login_renew_token(Connection *c, const Principal *principal)
{
    if (!login_is_renewable(principal)) {
        return;
    }
    const uint8_t *id = principal->origin.token;
    const int64_t lifetime_s = login_setting(c->server, SETTING_token_lifetime).i;
    const int64_t needed_us = os_wall_us() + lifetime_s * 1000 * 1000 / 2;
    int64_t until_us = 0;
    Error err;
    Ctx cx;
    err_clear(&err);
    login_ctx(c, &err, &cx);
    Status st = valid_until(c, id, needed_us, &err, &until_us);
    if (st == ST_OK && until_us != 0 && until_us < needed_us) {
        st = engine_token_renew(&cx, c->server->engine, id, lifetime_s);
    }
    if (st != ST_OK) {
        log_error(c->server->log, LOG_DEBUG, &err, "renewing a token");
    }
}

static Status audit(Server *s, const Client *client, const Principal *who, const uint8_t id[TOKEN_ID_BYTES],
                    const char *event, Error *err)
{
    const AuditClient audited = login_audit_client(client, who);
    char object[TOKEN_ID_TEXT_BYTES];
    token_id_text(id, object);
    return engine_audit_event(s->engine, &audited, who->superuser, AUDIT_LOGIN, str_from(object), event, err);
}

/* If the audit fails, nobody learns the token, and its row runs out. */
Status login_create_token(Connection *c, const Client *client, const Principal *principal, TokenLife life, StrBuf *out,
                          Error *err, int64_t *out_expires_s)
{
    Server *s = c->server;
    const CatTokenOrder order = {.role = principal->role,
                                 .password_stamp = principal->password_stamp,
                                 .lifetime_s = login_setting(s, SETTING_token_lifetime).i,
                                 .origin = &principal->origin,
                                 .is_renewable = life == TOKEN_IS_RENEWED};
    TokenClaims claims;
    Ctx cx;
    login_ctx(c, err, &cx);
    TRY(login_allows_clear(s, client) ? ST_OK : login_refuse_clear(err));
    TRY(engine_token_create(&cx, s->engine, &order, out, &claims));
    TRY(audit(s, client, principal, claims.id, "token created", err));
    *out_expires_s = claims.expires_s;
    return ST_OK;
}

/* The token is revoked even if the audit fails afterwards. */
Status login_revoke_token(Connection *c, const Client *client, const Principal *principal, Error *err)
{
    Ctx cx;
    ASSERT(principal->origin.by_token);
    login_ctx(c, err, &cx);
    TRY(engine_token_revoke(&cx, c->server->engine, principal->origin.token));
    return audit(c->server, client, principal, principal->origin.token, "token revoked", err);
}
