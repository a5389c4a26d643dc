/*
 * client/login.c: from a connected socket to a session: the start-up packet, SCRAM-SHA-256, and a clear password.
 */
#include <stdlib.h>

#include "auth/scram.h"
#include "base/try.h"
#include "client/client.h"
#include "os/net/socket.h"

enum { PROTOCOL = 3 << 16 };

/* How far a login has come. A server that has begun to ask for a password must prove that it knows it, too, before anything else counts. */
typedef enum LoginState { LOGIN_BEGUN, LOGIN_SCRAM, LOGIN_PROVED, LOGIN_ACCEPTED } LoginState;

typedef struct Login {
    Client *client;
    LoginState state;
    bool bound;   /* the password's proof covers the server's certificate */
    bool refused; /* by the server, so that the other choice of encryption may work */
    ScramClient scram;
} Login;

static const char *password_of(const Client *c)
{
    const char *given = c->target.info->v[CONN_PASSWORD];
    return c->target.ask_password != NULL ? c->target.ask_password() : given[0] != '\0' ? given : NULL;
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
    const char *password = password_of(l->client);
    if (password == NULL) {
        return err_set(err, ST_INVALID_PASSWORD, "the server asks for a password and none was given");
    }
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
    ScramClientOptions o = {.password = str_from(password),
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
    if (l->client->target.info->binding == BINDING_REQUIRE) {
        return err_set(err, ST_CONNECTION_FAILURE,
                       "channel binding required but not supported by server's authentication request");
    }
    if (l->client->stream.tls == NULL && !is_local_host(l->client->target.host)) {
        return err_set(err, ST_CONNECTION_FAILURE, "the server asks for a clear password, but SSL is not in use");
    }
    const char *password = password_of(l->client);
    if (password == NULL) {
        return err_set(err, ST_INVALID_PASSWORD, "the server asks for a password and none was given");
    }
    l->state = LOGIN_PROVED;
    return client_send(l->client, 'p', password, strlen(password) + 1, err);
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
    l->state = LOGIN_ACCEPTED;
    return ST_OK;
}

static Status authenticate(Login *l, Str body, Error *err)
{
    enum { OK = 0, CLEARTEXT = 3, SASL = 10, SASL_CONTINUE = 11, SASL_FINAL = 12 };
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
    case 'K': memcpy(c->key, m.body.p, m.body.len < sizeof c->key ? m.body.len : sizeof c->key); return ST_OK;
    default: return ST_OK;
    }
}

static Status send_startup(Client *c, Error *err)
{
    const ClientTarget *t = &c->target;
    const char *options = t->info->v[CONN_OPTIONS];
    const char *const pairs[][2] = {{"user", t->user},
                                    {"database", t->database},
                                    {"application_name", t->info->v[CONN_APPLICATION]},
                                    {"client_encoding", t->encoding != NULL ? t->encoding : "UTF8"},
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

Status client_target(const ConnInfo *info, Error *err, ClientTarget *out_target)
{
    char *end = NULL;
    const long port = strtol(info->v[CONN_PORT], &end, 10);
    if (*end != '\0' || port < 1 || port > UINT16_MAX) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid port number in connection string");
    }
    *out_target = (ClientTarget){.host = info->v[CONN_HOST],
                                 .port = (uint16_t)port,
                                 .user = info->v[CONN_USER],
                                 .database = info->v[CONN_DATABASE],
                                 .info = info};
    return ST_OK;
}

Status client_open(const ClientTarget *target, Budget *budget, Error *err, Client **out_client)
{
    Client *c = mem_alloc(budget, sizeof *c);
    if (c == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    *c = (Client){.target = *target, .budget = budget, .stream.fd = -1, .state = 'I'};
    strbuf_init(&c->in, budget);
    strbuf_init(&c->out, budget);
    Login login = {.client = c};
    const Status st = begin_either_way(&login, err);
    if (st != ST_OK) {
        client_close(c);
        return st;
    }
    *out_client = c;
    return ST_OK;
}
