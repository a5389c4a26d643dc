/*
 * net/login.c: host rules, proof, then role and database, in PostgreSQL's order: a stranger learns nothing about which
 * roles exist.
 *
 * A whole login that succeeds is remembered under a digest of the request, until the catalog or the host rules change,
 * its password or token runs out, or LOGIN_REMEMBERED_US have passed. Bans are checked each time.
 */
#include "catalog/upgrade/features.h"
#include "net/cluster/relayed.h"
#include "net/login_int.h"
#include "os/net/owner.h"
#include "session/engine/format.h"

enum { ADMITTED_ENTRIES = 1024, SECRET_ENTRIES = 4096 };

static void copy_peer_name(Connection *c, bool distinguished, char out[LOGIN_NAME_BYTES])
{
    StrBuf name;
    strbuf_init(&name, server_budget(c->server));
    if (tls_peer_name(c->tls, distinguished, &name) && name.len < LOGIN_NAME_BYTES) {
        memcpy(out, name.p, name.len);
    }
    strbuf_done(&name);
}

void connection_client(Connection *c, Client *out_client)
{
    if (c->relayed != NULL) {
        memcpy(out_client, &c->relayed->client, sizeof *out_client);
        return;
    }
    memset(out_client, 0, sizeof *out_client);
    out_client->peer = c->peer;
    out_client->is_own_user = net_peer_is_own_user(c->fd);
    if (c->tls != NULL) {
        out_client->encrypted = true;
        out_client->has_authorities = tls_has_authorities(c->tls);
        tls_facts(c->tls, &out_client->tls);
        copy_peer_name(c, false, out_client->common_name);
        copy_peer_name(c, true, out_client->distinguished_name);
    }
}

void login_ctx(Connection *c, Error *err, Ctx *out_cx)
{
    ctx_init(out_cx, err, server_budget(c->server), NULL);
    out_cx->owner = c;
    out_cx->wait_begin = worker_wait_begin;
    out_cx->wait_end = worker_wait_end;
}

Status login_routing(Connection *c, Str user, Str database, Str key, Error *err, LoginRouting *out_routing)
{
    Ctx cx;
    login_ctx(c, err, &cx);
    return engine_login_routing(&cx, c->server->engine, user, database, key, out_routing);
}

/* ---- host rules ---- */

typedef struct MemberQuestion {
    Engine *engine;
    Ctx *cx;
} MemberQuestion;

static bool is_member(void *arg, Str role, Str user)
{
    const MemberQuestion *q = arg;
    return engine_is_member(q->cx, q->engine, role, user);
}

static HbaMethod limit_trust(Server *s, const LoginRequest *request, HbaMethod method)
{
    const Client *client = request->client;
    const bool is_other_user = client->peer.family == NET_UNIX && !client->is_own_user;
    const bool may_trust = request->may_trust && (!is_other_user || server_may_trust_other_users(s));
    return method == HBA_TRUST && !may_trust ? HBA_SCRAM : method;
}

/* A node of release 0.6 does not tell who owns a TCP socket. Such a node itself trusts all of its loopback. */
static bool may_come_from_older_node(const Connection *c, const Client *client)
{
    return c->relayed != NULL && net_addr_is_loopback(&client->peer) &&
           engine_active_format(c->server->engine) < feature_format(FEATURE_SOCKET_OWNERS);
}

static Status choose_rule(Connection *c, Ctx *cx, const LoginRequest *request, LoginAttempt *a)
{
    Server *s = c->server;
    MemberQuestion question = {s->engine, cx};
    HbaPeer peer = {.addr = a->client->peer,
                    .tls = a->client->encrypted,
                    .is_own_user = a->client->is_own_user,
                    .protocol = request->protocol,
                    .replication = request->replication == REPLICATION_PHYSICAL,
                    .database = str_from(a->who.database),
                    .user = str_from(a->who.user),
                    .is_member = is_member,
                    .arg = &question};
    Rules *r = rules_get(s);
    Status st = ST_OK;
    if (r == NULL) {
        peer.is_own_user |= may_come_from_older_node(c, a->client);
        a->rule.method = hba_default(&peer, a->found.admin_has_password);
        a->is_stranger = !a->found.admin_has_password && !peer.is_own_user;
    } else {
        peer.interfaces = r->interfaces.v;
        peer.interface_count = (uint32_t)r->interfaces.n;
        const HbaLine *line = hba_match(r->rules, &peer);
        if (line == NULL || line->method == HBA_REJECT) {
            st = hba_refuse(line, &peer, cx->err);
        } else {
            a->rule =
                (HbaLine){.method = line->method, .client_cert = line->client_cert, .whole_name = line->whole_name};
        }
        rules_put(s, r);
    }
    a->rule.method = limit_trust(s, request, a->rule.method);
    return st;
}

/* ---- certificates ---- */

static Status check_has_certificate(const LoginAttempt *a, Error *err)
{
    if (a->rule.client_cert == HBA_CLIENTCERT_NONE) {
        return ST_OK;
    }
    if (!a->client->has_authorities) {
        return err_set(err, ST_CONFIG_FILE_ERROR,
                       "client certificates can only be checked if a root certificate store is available");
    }
    return a->client->tls.has_certificate
               ? ST_OK
               : err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "connection requires a valid client certificate");
}

static Status check_certificate_name(Server *s, const LoginAttempt *a, Error *err)
{
    const char *name = a->rule.whole_name ? a->client->distinguished_name : a->client->common_name;
    if (a->rule.client_cert != HBA_CLIENTCERT_NAMED || strcmp(name, a->who.user) == 0) {
        return ST_OK;
    }
    log_line(s->log, LOG_NOTICE, "the client certificate is made out to \"%s\", the user is \"%s\"", name, a->who.user);
    if (a->rule.method == HBA_SCRAM) {
        return login_refuse_password(a, err);
    }
    return err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "%s authentication failed for user \"%s\"",
                   a->rule.method == HBA_CERT ? "certificate" : "\"trust\"", a->who.user);
}

/* ---- the steps ---- */

/* Truncates the name as the parser truncates an identifier. */
static Status take_name(const char *what, Str name, char out[LOGIN_NAME_BYTES], Error *err)
{
    if (name.len == 0 || !utf8_valid(name.p, name.len, NULL) || memchr(name.p, 0, name.len) != NULL) {
        return err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "no valid %s name was given", what);
    }
    memcpy(out, name.p, utf8_clip(name.p, name.len, LOGIN_NAME_BYTES - 1));
    return ST_OK;
}

/* Without a user, the token names it. */
static Status read_bearer(Server *s, Ctx *cx, const Credentials *credentials, LoginAttempt *a, EngineToken *out_token)
{
    TRY(login_check_ban(s, a->client, "", cx->err));
    TRY(login_allows_clear(s, a->client) ? ST_OK : login_refuse_clear(cx->err));
    /* Only a forged token is a guess: a busy application has many that have simply run out. */
    TRY(login_read_token(s, cx, credentials->secret, out_token, &a->is_guess));
    if (out_token->row.until_us == 0) {
        return login_refuse_token(cx->err);
    }
    return take_name("user", credentials->user.len > 0 ? credentials->user : str_from(out_token->role_name),
                     a->who.user, cx->err);
}

/* A role without a password is asked like one that has been given a password now. */
static bool has_only_argon2id(Server *s, const LoginAttempt *a)
{
    PasswordRecord record;
    const bool only = login_read_record(s, a, &record)
                          ? !record.has_scram
                          : login_setting(s, SETTING_password_verifiers).i == PASSWORD_ARGON2ID;
    auth_wipe(&record, sizeof record);
    return only;
}

static Status choose_proof(Server *s, LoginAttempt *a, Error *err)
{
    const bool allows_clear = login_allows_clear(s, a->client);
    a->who.origin.by_trust = a->rule.method == HBA_TRUST;
    if (a->rule.method != HBA_SCRAM) {
        a->proof = PROOF_NONE;
    } else if (a->who.origin.protocol == CLIENT_POSTGRES) {
        a->proof = allows_clear && has_only_argon2id(s, a) ? PROOF_CLEAR : PROOF_SCRAM;
    } else if (allows_clear) {
        a->proof = PROOF_CLEAR;
    } else {
        return login_refuse_clear(err);
    }
    a->who.origin.method = a->proof == PROOF_SCRAM      ? LOGIN_SCRAM
                           : a->proof == PROOF_CLEAR    ? LOGIN_PASSWORD
                           : a->rule.method == HBA_CERT ? LOGIN_CERTIFICATE
                                                        : LOGIN_UNPROVED;
    return ST_OK;
}

Status login_begin(Connection *c, const LoginRequest *request, Error *err, LoginAttempt *out_attempt)
{
    Server *s = c->server;
    LoginAttempt *a = out_attempt;
    const Credentials *credentials = &request->credentials;
    const bool is_bearer = credentials->kind == CREDENTIAL_TOKEN;
    EngineToken token = {.row.until_us = 0};
    Ctx cx;
    login_ctx(c, err, &cx);
    memset(a, 0, sizeof *a);
    a->client = request->client;
    a->who.origin.protocol = (uint8_t)request->protocol;
    a->who.origin.replication = (uint8_t)request->replication;
    a->until_us = os_wall_us() + LOGIN_REMEMBERED_US;
    TRY(take_name("database", credentials->database, a->who.database, err));
    TRY(is_bearer ? read_bearer(s, &cx, credentials, a, &token)
                  : take_name("user", credentials->user, a->who.user, err));
    TRY(login_check_ban(s, a->client, a->who.user, err));
    TRY(engine_login(&cx, s->engine, str_from(a->who.user), str_from(a->who.database), &a->found));
    a->who.role = a->found.role;
    a->who.superuser = a->found.superuser;
    a->who.password_stamp = a->found.password_stamp;
    TRY(choose_rule(c, &cx, request, a));
    TRY(check_has_certificate(a, err));
    a->is_guess = !is_bearer; /* no sooner: libpq finds out by such refusals whether to use TLS */
    return is_bearer ? login_accept_token(a, &token, err) : choose_proof(s, a, err);
}

Status login_proved(Connection *c, const LoginAttempt *attempt, Status proof, Error *err)
{
    if (login_check_ban(c->server, attempt->client, attempt->who.user, NULL) != ST_OK) {
        err_clear(err);
        return login_refuse_banned(err);
    }
    if (proof == ST_INVALID_PASSWORD && attempt->is_stranger) {
        err_hint(err, "Only the operating-system user who runs the server, and root, log in without a password. Give "
                      "the role a password, or name a file with a \"trust\" rule in hba_file.");
    }
    return proof;
}

Status login_proved_earlier(Connection *c, LoginAttempt *attempt, const SessionOrigin *origin, Error *err)
{
    const bool has_shown_secret = origin->method == LOGIN_SCRAM || origin->method == LOGIN_PASSWORD || origin->by_token;
    attempt->who.origin = *origin;
    attempt->is_guess = false;
    if (attempt->proof != PROOF_NONE && (!has_shown_secret || origin->by_trust)) {
        return err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION,
                       "the session cannot move to this node, whose host rules ask user \"%s\" for a password",
                       attempt->who.user);
    }
    return login_confirm(c, &attempt->who, err);
}

static Status check_is_open(const Server *s, Error *err)
{
    return server_is_draining(s) ? err_set(err, ST_CANNOT_CONNECT_NOW, "the database system is shutting down") : ST_OK;
}

Status login_finish(Connection *c, const LoginAttempt *attempt, Error *err)
{
    const EngineLogin *found = &attempt->found;
    const Principal *who = &attempt->who;
    TRY(check_certificate_name(c->server, attempt, err));
    TRY(check_is_open(c->server, err));
    if (!found->role_exists) {
        return err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "role \"%s\" does not exist", who->user);
    }
    if (!found->may_login) {
        return err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "role \"%s\" is not permitted to log in",
                       who->user);
    }
    if (who->origin.replication == REPLICATION_PHYSICAL) {
        return ST_OK; /* it enters no database */
    }
    if (!found->database_exists) {
        return err_set(err, ST_INVALID_CATALOG_NAME, "database \"%s\" does not exist", who->database);
    }
    if (!found->database_allows) {
        return err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "database \"%s\" is not currently accepting connections", who->database);
    }
    return ST_OK;
}

/* ---- a whole login ---- */

/* Of all that the outcome depends on, but for the catalog, the host rules, the bans and the time. */
static MemoKey key_of(Server *s, const LoginRequest *request)
{
    const Client *client = request->client;
    const Credentials *credentials = &request->credentials;
    const uint8_t facts[] = {(uint8_t)request->protocol, (uint8_t)credentials->kind,  (uint8_t)client->peer.family,
                             request->may_trust,         client->is_own_user,         client->encrypted,
                             client->has_authorities,    client->tls.has_certificate, login_allows_clear(s, client)};
    const Str parts[] = {{(const char *)facts, sizeof facts},
                         {(const char *)client->peer.bytes, sizeof client->peer.bytes},
                         credentials->user,
                         credentials->database,
                         credentials->secret,
                         str_from(client->common_name),
                         str_from(client->distinguished_name)};
    return memo_key(&s->logins.admitted, parts, ARRAY_LEN(parts));
}

static Status run_steps(Connection *c, const LoginRequest *request, Error *err, LoginAttempt *a)
{
    TRY(login_begin(c, request, err, a));
    if (a->proof == PROOF_CLEAR) {
        TRY(login_proved(c, a, login_prove_clear(c, a, request->credentials.secret, err), err));
    }
    ASSERT(a->proof != PROOF_SCRAM);
    return login_finish(c, a, err);
}

static bool is_remembered(Server *s, const LoginRequest *request, MemoKey key, uint64_t version, Principal *out_who)
{
    return memo_get(&s->logins.admitted, key, version, os_wall_us(), out_who) != 0 && !server_is_draining(s) &&
           login_check_ban(s, request->client, out_who->user, NULL) == ST_OK;
}

Status login_check(Connection *c, const LoginRequest *request, Error *err, Principal *out_principal)
{
    Server *s = c->server;
    LoginAttempt attempt;
    ASSERT(request->protocol != CLIENT_POSTGRES);
    if (request->credentials.kind == CREDENTIAL_NONE) { /* as little a refusal as libpq's try without a password */
        return err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "no user name or token was given");
    }
    /* The version is read first: a change during the steps makes the entry outdated from the start. */
    const uint64_t version = engine_credentials_version(s->engine) + atomic_load(&s->logins.reloads);
    const MemoKey key = key_of(s, request);
    if (is_remembered(s, request, key, version, &attempt.who)) {
        login_count_success(s, &attempt.who);
    } else {
        const Status st = run_steps(c, request, err, &attempt);
        login_report(c, &attempt, st == ST_OK ? NULL : err);
        TRY(st);
        memo_put(&s->logins.admitted, key, version, attempt.until_us, &attempt.who);
    }
    memcpy(out_principal, &attempt.who, sizeof *out_principal);
    return ST_OK;
}

/* ---- the server's caches ---- */

void logins_init(Logins *logins, Budget *budget)
{
    memo_init(&logins->admitted, budget, ADMITTED_ENTRIES, sizeof(Principal));
    memo_init(&logins->passwords, budget, SECRET_ENTRIES, 0);
    memo_init(&logins->tokens, budget, SECRET_ENTRIES, 0);
}

void logins_done(Logins *logins)
{
    memo_done(&logins->tokens);
    memo_done(&logins->passwords);
    memo_done(&logins->admitted);
}
