/*
 * net/login_secret.c: checks the passwords and tokens that arrive in clear.
 *
 * A hash takes milliseconds, and a client of HTTP sends its password with each request. So a success is remembered for
 * LOGIN_REMEMBERED_US under an HMAC of record and password. A new password has another record, and finds no entry.
 */
#include "auth/renewable.h"
#include "net/login_int.h"
#include "net/token_verify.h"

bool login_allows_clear(const Server *s, const Client *client)
{
    return client->encrypted || client->peer.family == NET_UNIX || net_addr_is_loopback(&client->peer) ||
           login_setting(s, SETTING_http_allow_cleartext).i != 0;
}

Status login_refuse_clear(Error *err)
{
    const Status st =
        err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "passwords and tokens are accepted only over TLS");
    err_hint(err, "Behind a proxy that ends TLS, set http_allow_cleartext.");
    return st;
}

Status login_refuse_password(const LoginAttempt *attempt, Error *err)
{
    return err_set(err, ST_INVALID_PASSWORD, "password authentication failed for user \"%s\"", attempt->who.user);
}

Status login_refuse_token(Error *err)
{
    return err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION,
                   "the token is invalid, has expired or has been revoked");
}

static void remember_at_most_until(LoginAttempt *a, int64_t until_us)
{
    a->until_us = until_us < a->until_us ? until_us : a->until_us;
}

/* ---- tokens ---- */

Status login_read_token(Server *s, Ctx *cx, Str text, EngineToken *out_token, bool *out_is_forged)
{
    uint64_t key_id = 0;
    bool has_key = false;
    TokenKey key;
    TokenClaims claims;
    memset(out_token, 0, sizeof *out_token);
    TRY(token_key_id(text, &key_id) ? engine_token_key(cx, s->engine, key_id, &key, &has_key) : ST_OK);
    const bool is_signed = has_key && token_verify(text, &key, &claims);
    auth_wipe(&key, sizeof key);
    *out_is_forged = !is_signed;
    if (!is_signed) {
        return ST_OK;
    }
    TRY(engine_token(cx, s->engine, claims.id, out_token));
    /* Whoever has a replaced key cannot use it for the row of a newer token. */
    if (out_token->row.key_id != key_id || out_token->row.claims.expires_s < claims.expires_s ||
        (out_token->row.claims.expires_s > claims.expires_s && !token_is_renewable(claims.id))) {
        out_token->row.until_us = 0;
    }
    return ST_OK;
}

Status login_accept_token(LoginAttempt *a, const EngineToken *token, Error *err)
{
    ASSERT(token->row.until_us != 0);
    a->is_guess = false;
    if (!a->found.role_exists || token->row.role != a->found.role) {
        return err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "the token is not one of user \"%s\"", a->who.user);
    }
    if (token->row.by_trust && a->rule.method != HBA_TRUST) {
        const Status st = err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION,
                                  "the token was obtained by \"trust\", which does not apply to this connection");
        err_hint(err, "Log in with a password to obtain another one.");
        return st;
    }
    a->who.origin.by_token = true;
    a->who.origin.by_trust = token->row.by_trust;
    memcpy(a->who.origin.token, token->row.claims.id, TOKEN_ID_BYTES);
    remember_at_most_until(a, token->row.until_us);
    return ST_OK;
}

/* ---- passwords ---- */

bool login_read_record(Server *s, const LoginAttempt *a, PasswordRecord *out_record)
{
    if (!a->found.role_exists || a->found.record[0] == '\0' || a->found.expired) {
        return false;
    }
    if (password_parse(str_from(a->found.record), NULL, out_record) != ST_OK) {
        log_line(s->log, LOG_ERROR, "the password record of role \"%s\" is damaged", a->who.user);
        return false;
    }
    return true;
}

bool login_scram_verifier(Connection *c, const LoginAttempt *attempt, ScramVerifier *out_verifier)
{
    PasswordRecord record;
    const bool has_record = login_read_record(c->server, attempt, &record), has_scram = has_record && record.has_scram;
    if (has_scram) {
        *out_verifier = record.scram;
    } else if (has_record) {
        log_line(c->server->log, LOG_NOTICE, "role \"%s\" has only an Argon2id verifier, which needs TLS",
                 attempt->who.user);
    }
    auth_wipe(&record, sizeof record);
    return has_scram;
}

typedef struct PasswordCheck {
    const PasswordRecord *record; /* NULL: the role has none, or does not exist */
    Str password;
    MemoKey key;
    int64_t until_us; /* of the success; 0 = none */
} PasswordCheck;

/* Takes as long as the check of a password that has been set now. */
static Status hash_in_vain(Server *s, Ctx *cx)
{
    const PasswordVerifiers which = (PasswordVerifiers)login_setting(s, SETTING_password_verifiers).i;
    StrBuf record;
    strbuf_init(&record, cx->budget);
    const Status st = password_make_with(which, STR_LIT("no password"), cx->budget, &record, cx->err);
    strbuf_done(&record);
    return st;
}

/* During the wait at the gate, a ban may have begun, or another request may have hashed the same password. */
static Status hash_inside_gate(Server *s, Ctx *cx, const LoginAttempt *a, PasswordCheck *check)
{
    bool equal = false;
    if (server_is_draining(s)) {
        return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "the database system is shutting down");
    }
    TRY(login_check_ban(s, a->client, a->who.user, cx->err));
    if (check->record == NULL) {
        return hash_in_vain(s, cx);
    }
    check->until_us = memo_get(&s->logins.passwords, check->key, 0, os_wall_us(), NULL);
    TRY(check->until_us == 0 ? password_verify(check->record, check->password, cx->budget, cx->err, &equal) : ST_OK);
    if (equal) {
        check->until_us = os_wall_us() + LOGIN_REMEMBERED_US;
        memo_put(&s->logins.passwords, check->key, 0, check->until_us, NULL);
    }
    return ST_OK;
}

/* Without a record it waits and hashes all the same, so that the time of a refusal does not tell which roles exist. */
static Status check_password(Server *s, Ctx *cx, LoginAttempt *a, const PasswordRecord *record, Str password)
{
    const Str parts[] = {str_from(a->found.record), password};
    PasswordCheck check = {record, password, memo_hmac_key(&s->logins.passwords, parts, ARRAY_LEN(parts)), 0};
    check.until_us = record != NULL ? memo_get(&s->logins.passwords, check.key, 0, os_wall_us(), NULL) : 0;
    if (check.until_us == 0) {
        HashGate *gate = engine_hash_gate(s->engine);
        TRY(hash_gate_enter(gate, cx));
        const Status st = hash_inside_gate(s, cx, a, &check);
        hash_gate_leave(gate, cx);
        TRY(st);
    }
    remember_at_most_until(a, check.until_us);
    remember_at_most_until(a, a->found.valid_until_us);
    return check.until_us != 0 ? ST_OK : login_refuse_password(a, cx->err);
}

Status login_prove_clear(Connection *c, LoginAttempt *attempt, Str secret, Error *err)
{
    Server *s = c->server;
    PasswordRecord record;
    EngineToken token;
    bool is_forged = true;
    Ctx cx;
    ASSERT(attempt->proof == PROOF_CLEAR);
    login_ctx(c, err, &cx);
    TRY(login_read_token(s, &cx, secret, &token, &is_forged));
    if (!is_forged) { /* anything else may be a password that looks like a token */
        attempt->is_guess = false;
        return token.row.until_us != 0 ? login_accept_token(attempt, &token, err) : login_refuse_token(err);
    }
    if (secret.len == 0 || secret.len > PASSWORD_BYTES_MAX) {
        return login_refuse_password(attempt, err);
    }
    const Status st = check_password(s, &cx, attempt, login_read_record(s, attempt, &record) ? &record : NULL, secret);
    auth_wipe(&record, sizeof record);
    return st;
}
