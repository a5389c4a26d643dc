/*
 * client/login.c: from a connected socket to a session: the start-up packet, SCRAM-SHA-256, MD5, and a clear password.
 */
#include <openssl/evp.h>
#include <stdio.h>

#include "auth/scram.h"
#include "base/minmax.h"
#include "client/client_int.h"
#include "os/net/socket.h"
#include "os/net/owner.h"

enum { PROTOCOL = 3 << 16, MD5_BYTES = 16, MD5_TEXT_BYTES = 2 * MD5_BYTES + 1, MD5_SALT_BYTES = 4 };

/* How far a login has come. A server that has begun to ask for a password must prove that it knows it, too, before anything else counts. */
typedef enum LoginState { LOGIN_BEGUN, LOGIN_SCRAM, LOGIN_PROVED, LOGIN_ACCEPTED } LoginState;

typedef struct Login {
    Client *client;
    LoginState state;
    bool bound;   /* the password's proof covers the server's certificate */
    bool refused; /* by the server, so that the other choice of encryption may work */
    StrBuf password;
    ScramClient scram;
} Login;

static Status check_method(const Login *l, ConnMethod method, Error *err)
{
    static const char *const requests[] = {"did not complete authentication", "requested a cleartext password",
                                           "requested a hashed password", "requested SASL authentication"};
    const ConnInfo *info = l->client->target.info;
    return (info->methods >> method & 1) != 0
               ? ST_OK
               : err_set(err, ST_CONNECTION_FAILURE, "authentication method requirement \"%s\" failed: server %s",
                         info->v[CONN_REQUIRE_AUTH], requests[method]);
}

/* Fills l->password, if the server may ask for it by this method. */
static Status fetch_password(Login *l, ConnMethod method, Error *err)
{
    const ClientTarget *t = &l->client->target;
    TRY(check_method(l, method, err));
    if (t->info->binding == BINDING_REQUIRE && method != CONN_BY_SCRAM) {
        return err_set(err, ST_CONNECTION_FAILURE,
                       "channel binding required but not supported by server's authentication request");
    }
    const Status st = l->password.len == 0 ? client_password(t, &l->password, err) : ST_OK;
    const char *typed = l->password.len == 0 && t->ask_password != NULL ? t->ask_password() : NULL;
    if (typed != NULL) {
        err_clear(err);
        strbuf_puts(&l->password, typed);
    }
    TRY(l->password.failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : typed == NULL ? st : ST_OK);
    return l->password.len > 0 ? ST_OK
                               : err_set(err, ST_INVALID_PASSWORD, "the server asks for a password and none was given");
}

/* `mechanism` NULL: not the first answer. */
static Status answer_scram(Login *l, Str in, const char *mechanism, Error *err)
{
    StrBuf answer, body;
    ScramResult result;
    strbuf_init(&answer, l->client->budget);
    strbuf_init(&body, l->client->budget);
    Status st = scram_client_step(&l->scram, in, &answer, err, &result);
    if (st == ST_OK && mechanism != NULL) {
        strbuf_append(&body, mechanism, strlen(mechanism) + 1);
        message_put_u32(&body, (uint32_t)answer.len);
    }
    strbuf_append(&body, answer.p, answer.len);
    if (st == ST_OK && result == SCRAM_MORE) {
        st = client_send(l->client, 'p', body.p, body.len, err);
    }
    l->state = result == SCRAM_DONE ? LOGIN_PROVED : LOGIN_SCRAM;
    strbuf_done(&answer);
    strbuf_done(&body);
    return st;
}

static bool offers(Str mechanisms, Str wanted)
{
    while (mechanisms.len > 0) {
        if (str_eq(message_string(&mechanisms), wanted)) {
            return true;
        }
    }
    return false;
}

static Status begin_scram(Login *l, Str mechanisms, Error *err)
{
    uint8_t binding[TLS_BINDING_BYTES_MAX];
    ChannelBinding wish = l->client->target.info->binding;
    TRY(fetch_password(l, CONN_BY_SCRAM, err));
    bool can_bind = l->client->stream.tls != NULL && wish != BINDING_DISABLE;
    size_t n = can_bind ? tls_binding(l->client->stream.tls, binding) : 0;
    l->bound = n > 0 && offers(mechanisms, STR_LIT(SCRAM_MECHANISM_PLUS));
    if (wish == BINDING_REQUIRE && !l->bound) { /* before the password is used */
        return err_set(err, ST_CONNECTION_FAILURE,
                       l->client->stream.tls == NULL
                           ? "channel binding required, but SSL not in use"
                           : "channel binding is required, but server did not offer an authentication "
                             "method that supports channel binding");
    }
    if (!l->bound && !offers(mechanisms, STR_LIT(SCRAM_MECHANISM))) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED,
                       "none of the server's SASL authentication mechanisms are supported");
    }
    ScramClientOptions o = {.password = strbuf_str(&l->password),
                            .tls = l->client->stream.tls != NULL,
                            .plus = l->bound,
                            .not_offered = n > 0 && !l->bound,
                            .binding = {(const char *)binding, l->bound ? n : 0}};
    Status st = scram_client_init(&l->scram, &o, l->client->budget, err);
    return st == ST_OK ? answer_scram(l, (Str){"", 0}, l->bound ? SCRAM_MECHANISM_PLUS : SCRAM_MECHANISM, err) : st;
}

static bool is_local_host(const char *host)
{
    NetAddr address;
    return host[0] == '/' || strcmp(host, "localhost") == 0 ||
           (net_addr_parse(host, &address) && net_addr_is_loopback(&address));
}

/* As libpq, but never where others could read it. */
static Status send_clear_password(Login *l, Error *err)
{
    if (l->client->stream.tls == NULL && !is_local_host(target_address(&l->client->target))) {
        return err_set(err, ST_CONNECTION_FAILURE, "the server asks for a clear password, but SSL is not in use");
    }
    TRY(fetch_password(l, CONN_BY_PASSWORD, err));
    l->state = LOGIN_PROVED;
    return client_send(l->client, 'p', l->password.p, l->password.len + 1, err);
}

/* The hexadecimal digest of both texts; `out` may overlap them. OpenSSL has no MD5 in FIPS mode. */
static Status md5_text(Str first, Str second, Error *err, char out[MD5_TEXT_BYTES])
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    EVP_MD_CTX *md = EVP_MD_CTX_new();
    const bool is_done = md != NULL && EVP_DigestInit(md, EVP_md5()) == 1 &&
                         EVP_DigestUpdate(md, first.p, first.len) == 1 &&
                         EVP_DigestUpdate(md, second.p, second.len) == 1 && EVP_DigestFinal(md, digest, NULL) == 1;
    EVP_MD_CTX_free(md);
    for (size_t i = 0; is_done && i < MD5_BYTES; i++) {
        (void)snprintf(out + 2 * i, sizeof "ff", "%02x", digest[i]);
    }
    return is_done ? ST_OK : err_set(err, ST_CONNECTION_FAILURE, "could not compute MD5 hash");
}

static Status send_md5_password(Login *l, Str salt, Error *err)
{
    char answer[3 + MD5_TEXT_BYTES] = "md5", *hash = answer + 3;
    if (salt.len != MD5_SALT_BYTES) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "the server sent a malformed salt");
    }
    TRY(fetch_password(l, CONN_BY_MD5, err));
    TRY(md5_text(strbuf_str(&l->password), str_from(l->client->target.user), err, hash));
    TRY(md5_text(str_from(hash), salt, err, hash));
    l->state = LOGIN_PROVED;
    return client_send(l->client, 'p', answer, sizeof answer, err);
}

static Status accept_login(Login *l, Error *err)
{
    if (l->client->target.info->binding == BINDING_REQUIRE && !(l->bound && l->state == LOGIN_PROVED)) {
        return err_set(err, ST_CONNECTION_FAILURE,
                       "channel binding required, but server authenticated client without channel binding");
    }
    if (l->state == LOGIN_SCRAM) {
        return err_set(err, ST_CONNECTION_FAILURE, "server did not complete authentication");
    }
    TRY(l->state == LOGIN_BEGUN ? check_method(l, CONN_BY_NOTHING, err) : ST_OK);
    l->client->has_used_password = l->state == LOGIN_PROVED;
    l->state = LOGIN_ACCEPTED;
    return ST_OK;
}

static Status authenticate(Login *l, Str body, Error *err)
{
    enum { OK = 0, CLEARTEXT = 3, HASHED = 5, SASL = 10, SASL_CONTINUE = 11, SASL_FINAL = 12 };
    uint32_t what = message_u32(&body);
    bool in_turn = what == SASL_CONTINUE || what == SASL_FINAL ? l->state == LOGIN_SCRAM : l->state == LOGIN_BEGUN;
    if (what == OK && l->state != LOGIN_ACCEPTED) {
        return accept_login(l, err);
    }
    if (!in_turn) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "the server's request for authentication %u is out of turn", what);
    }
    switch (what) {
    case CLEARTEXT: return send_clear_password(l, err);
    case HASHED: return send_md5_password(l, body, err);
    case SASL: return begin_scram(l, body, err);
    case SASL_CONTINUE:
    case SASL_FINAL: return answer_scram(l, body, NULL, err);
    default:
        return err_set(err, ST_FEATURE_NOT_SUPPORTED,
                       "the server asks for a way of authentication that is not supported");
    }
}

/* Until the server has let us in, it may only ask, refuse and remark. */
static Status take_message(Login *l, ClientMessage m, Error *err)
{
    char severity[SEVERITY_BYTES];
    Client *c = l->client;
    if (l->state != LOGIN_ACCEPTED && strchr("RENv", m.type) == NULL) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "the server did not authenticate");
    }
    switch (m.type) {
    case 'R': return authenticate(l, m.body, err);
    case 'E':
        message_problem(m.body, err, severity);
        l->refused = true;
        return err->status;
    case 'K': memcpy(c->key, m.body.p, MIN(m.body.len, sizeof c->key)); return ST_OK;
    default: return ST_OK;
    }
}

static Status send_startup(Client *c, Error *err)
{
    const ClientTarget *t = &c->target;
    const char *options = t->info->v[CONN_OPTIONS];
    const char *encoding = t->encoding != NULL ? t->encoding : "UTF8";
    const char *const pairs[][2] = {{"user", t->user},
                                    {"database", t->database},
                                    {"application_name", t->info->v[CONN_APPLICATION]},
                                    {"client_encoding", encoding[0] != '\0' ? encoding : NULL},
                                    {"options", options[0] != '\0' ? options : NULL},
                                    {"replication", t->replication}};
    StrBuf start;
    strbuf_init(&start, c->budget);
    message_put_u32(&start, PROTOCOL);
    for (unsigned i = 0; i < ARRAY_LEN(pairs); i++) {
        for (unsigned k = 0; k < 2 && pairs[i][1] != NULL; k++) {
            strbuf_append(&start, pairs[i][k], strlen(pairs[i][k]) + 1);
        }
    }
    strbuf_putc(&start, '\0');
    const Status st = start.failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : client_send(c, 0, start.p, start.len, err);
    strbuf_done(&start);
    return st;
}

static Status exchange(Login *l, Error *err)
{
    TRY(send_startup(l->client, err));
    for (ClientMessage m = {0}; m.type != 'Z';) {
        TRY(client_receive(l->client, err, &m));
        l->client->is_reached = true;
        TRY(take_message(l, m, err));
    }
    return ST_OK;
}

static Status begin(Login *l, bool encrypted, Error *err)
{
    Client *c = l->client;
    c->encrypted = encrypted;
    c->at = 0;
    strbuf_reset(&c->in);
    l->bound = false;
    l->state = LOGIN_BEGUN;
    TRY(stream_open(&c->target, encrypted, c->budget, err, &l->refused, &c->stream));
    NetAddr reached;
    /* A cancel must go to the same address, whatever the name resolves to by then. A NetAddr has no IPv6 zone. */
    if (strchr(target_address(&c->target), '%') == NULL && net_remote_addr(c->stream.fd, &reached)) {
        net_addr_text(&reached, c->target.address);
    }
    /* A person at a shell can give up waiting for a silent server; a program cannot. */
    c->stream.wait_ms = c->target.ask_password != NULL ? -1 : c->target.info->timeout_ms;
    const Status st = exchange(l, err);
    c->stream.wait_ms = -1;
    scram_client_done(&l->scram);
    return st;
}

/*
 * `prefer` goes on in clear when the server refuses it over TLS, `allow` the other way round, as PostgreSQL's clients. A wrong password is wrong
 * both ways.
 */
static Status begin_either_way(Login *l, Error *err)
{
    Client *c = l->client;
    SslMode mode = c->target.info->sslmode;
    Status st = begin(l, mode >= SSL_PREFER, err);
    bool other = l->refused && strcmp(err->sqlstate, "28P01") != 0 &&
                 (mode == SSL_ALLOW || (mode == SSL_PREFER && (c->stream.fd < 0 || c->stream.tls != NULL)));
    if (st == ST_OK || !other) {
        return st;
    }
    Error second;
    err_clear(&second);
    stream_close(&c->stream);
    if (begin(l, mode == SSL_ALLOW, &second) != ST_OK) {
        return st;
    }
    err_clear(err);
    return ST_OK;
}

Status client_log_in(Client *c, Error *err)
{
    Login login = {.client = c};
    strbuf_init(&login.password, c->budget);
    const Status st = begin_either_way(&login, err);
    auth_wipe(login.password.p, login.password.len);
    strbuf_done(&login.password);
    return st;
}
