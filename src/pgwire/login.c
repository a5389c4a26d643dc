/*
 * pgwire/login.c: from a connection's first byte to ReadyForQuery (section "Start-up").
 *
 * Who may come in is settled by the steps of net/login.h. This file asks the client for the proof that they want.
 */
#include <stdio.h>
#include <string.h>

#include "base/observe/log_record.h"
#include "base/try.h"
#include "catalog/shard/groups.h"
#include "net/cluster/parked.h"
#include "net/cluster/uplink.h"
#include "net/connection_log.h"
#include "net/task.h"
#include "pgwire/pgwire_int.h"
#include "pgwire/protocol.h"
#include "pgwire/relay_scan.h"
#include "session/cluster/carry.h"
#include "session/log/server_log.h"
#include "settings/value.h"
#include "tls/certificate_fields.h"

enum { SETTINGS_MAX = 128 }; /* in a start-up packet */
enum { HELD_POLL_US = 50 * 1000 };

/* With the start-up packet behind it, this is the state of a login that changes servers. It is sent as it lies in memory. */
typedef struct ProvedLogin {
    uint8_t role[4]; /* its OID */
    SessionOrigin origin;
} ProvedLogin;
STATIC_ASSERT(sizeof(ProvedLogin) == 4 + sizeof(SessionOrigin), "it has no padding");

struct Login {
    size_t body_bytes;
    WireStart start; /* points into `body` */
    RelayedClient from;
    bool is_served_here;
    bool is_proved; /* to another server, as `proved` says */
    ProvedLogin proved;
    GroupId owner; /* of the database, if it is placed */
    LoginAttempt attempt;
    int64_t heard_us; /* when the client's last message came */
    ReplicationMode replication;
    bool has_scram;
    ScramServer scram;
    const char *settings[2 * SETTINGS_MAX];
    uint32_t n_settings;
    char length[4]; /* with `body` it is the packet as it came */
    char body[];
};
STATIC_ASSERT(offsetof(Login, body) == offsetof(Login, length) + 4, "the packet is in one piece");

void login_free(Connection *c)
{
    Login *l = pg(c)->login;
    if (l != NULL) {
        if (l->has_scram) {
            scram_server_done(&l->scram);
        }
        auth_wipe(&l->attempt, sizeof l->attempt);
        mem_free(server_budget(c->server), l, sizeof *l + l->body_bytes);
        pg(c)->login = NULL;
    }
    if (pg(c)->refusal != NULL) {
        mem_free(server_budget(c->server), pg(c)->refusal, sizeof(Error));
        pg(c)->refusal = NULL;
    }
}

static void refuse(Connection *c, Status why, const char *fmt, ...) PRINTF_LIKE(3, 4);
static void refuse(Connection *c, Status why, const char *fmt, ...)
{
    Error problem;
    va_list ap;
    err_clear(&problem);
    va_start(ap, fmt);
    err_setv(&problem, why, fmt, ap);
    va_end(ap);
    connection_end(c, &problem);
}

/* The client is told LOGIN_REFUSAL_US after its last message, whatever the cause. */
static void refuse_login(Connection *c, const Error *problem)
{
    Login *l = pg(c)->login;
    login_report(c, &l->attempt, problem);
    pg(c)->refusal = mem_alloc(server_budget(c->server), sizeof(Error));
    if (pg(c)->refusal == NULL) {
        connection_end(c, problem);
        return;
    }
    err_copy(pg(c)->refusal, problem);
    connection_set_deadline(c, DEADLINE_LOGIN, l->heard_us + LOGIN_REFUSAL_US - os_monotonic_us());
}

/* ---- settings of the start-up packet ---- */

static MUST_CHECK bool add_setting(Login *l, const char *name, const char *value)
{
    if (l->n_settings == SETTINGS_MAX) {
        return false;
    }
    l->settings[2 * l->n_settings] = name;
    l->settings[2 * l->n_settings + 1] = value;
    l->n_settings++;
    return true;
}

/* The next word of a command line, blanks escaped by backslashes; cut out in place. NULL: no more. */
static char *next_word(char **io_at)
{
    char *from = *io_at + strspn(*io_at, " \t\n\r\f\v");
    char *to = from;
    char *p = from;
    if (*from == '\0') {
        return NULL;
    }
    for (; *p != '\0' && strchr(" \t\n\r\f\v", *p) == NULL; p++) {
        if (*p == '\\' && p[1] != '\0') {
            p++;
        }
        *to++ = *p;
    }
    *io_at = *p == '\0' ? p : p + 1;
    *to = '\0';
    return from;
}

/* "-c name=value", "-cname=value", "--name=value": what PostgreSQL's clients put there. */
static bool take_option(Login *l, char *word, char **io_at)
{
    char *assignment = NULL;
    if (strncmp(word, "--", 2) == 0) {
        assignment = word + 2;
    } else if (strncmp(word, "-c", 2) == 0) {
        assignment = word[2] != '\0' ? word + 2 : next_word(io_at);
    }
    char *equals = assignment != NULL ? strchr(assignment, '=') : NULL;
    if (equals == NULL || equals == assignment) {
        return false;
    }
    *equals = '\0';
    for (char *p = assignment; *p != '\0'; p++) {
        *p = *p == '-' ? '_' : *p;
    }
    return add_setting(l, assignment, equals + 1);
}

static bool take_settings(Connection *c)
{
    Login *l = pg(c)->login;
    Str name, value;
    l->n_settings = 0;
    if (l->from.route == CLUSTER_ROUTE_REPLICA) { /* also if the leader stands in, or the replica is promoted */
        (void)!add_setting(l, "default_transaction_read_only", "on");
    }
    if (l->start.options.len > 0) {
        char *at =
            arena_strndup(&c->scratch->arena, l->start.options.p, l->start.options.len); /* taken apart in place */
        if (at == NULL) {
            refuse(c, ST_OUT_OF_MEMORY, "out of memory");
            return false;
        }
        for (char *word = next_word(&at); word != NULL; word = next_word(&at)) {
            if (!take_option(l, word, &at)) {
                refuse(c, ST_SYNTAX_ERROR, "invalid command-line argument for server process: %s", word);
                return false;
            }
        }
    }
    for (size_t cursor = 0; wire_start_param(&l->start, &cursor, &name, &value);) {
        bool ours = str_eq(name, STR_LIT("user")) || str_eq(name, STR_LIT("database")) ||
                    str_eq(name, STR_LIT("options")) || str_eq(name, STR_LIT("replication")) ||
                    wire_param_is_extension(name);
        if (!ours && !add_setting(l, name.p, value.p)) {
            refuse(c, ST_PROGRAM_LIMIT_EXCEEDED, "too many parameters in the start-up packet");
            return false;
        }
    }
    return true;
}

/* ---- places ---- */

void session_counted_out(Connection *c)
{
    if (c->pid != 0) {
        connection_unregister(c, c->pid);
    }
    if (pg(c)->counted) {
        server_release(c->server);
        pg(c)->counted = false;
    }
}

/* ---- the session ---- */

/* The cancel key has its secret already. */
static Status open_session(Connection *c, Str carried)
{
    Server *s = c->server;
    Login *l = pg(c)->login;
    Error *err = &c->scratch->err;
    char host[SOCKET_ADDR_TEXT_BYTES] = "";
    const char *application = "";
    Ctx cx;
    ctx_init(&cx, err, server_budget(s), NULL);
    if (c->peer.family != NET_UNIX) {
        net_addr_text(&c->peer, host);
    }
    NetAddr local = {.family = NET_UNIX};
    char local_host[SOCKET_ADDR_TEXT_BYTES];
    const bool by_tcp = c->peer.family != NET_UNIX && net_local_addr(c->fd, &local);
    net_addr_text(&local, local_host);
    for (uint32_t i = 0; i < l->n_settings; i++) {
        application = strcmp(l->settings[2 * i], "application_name") == 0 ? l->settings[2 * i + 1] : application;
    }
    SessionOptions o = {
        .user = l->attempt.who.user,
        .database = l->attempt.who.database,
        .application_name = application,
        .pid = carried.len > 0 ? carried_pid(server_engine(s), pg(c)->told_pid) : connection_take_pid(c),
        .settings = l->settings,
        .n_settings = l->n_settings,
        .client_address = host,
        .client_port = c->peer.port,
        .server_address = by_tcp ? local_host : NULL,
        .server_port = local.port,
        .tls = l->from.client.encrypted ? &l->from.client.tls : NULL,
        .certificate = c->tls != NULL && c->relayed == NULL ? tls_peer_certificate(c->tls, &c->scratch->arena) : (Str){0},
        .origin = l->attempt.who.origin,
        .carried = carried,
        .owner = c,
        .wait_begin = worker_wait_begin,
        .wait_end = worker_wait_end,
        .poll_hook = worker_poll,
        .interrupted = connection_interrupted,
        .notified = connection_notified,
        .noticed = query_noticed,
        .make_room = connection_make_room,
        .reports_before_undo = true,
        .converts_text = true,
    };
    worker_statement_begin(c->worker);
    Status st = session_open(&cx, server_engine(s), &o, &pg(c)->session);
    worker_statement_end(c->worker);
    if (st != ST_OK) {
        return st;
    }
    c->cx = session_ctx(pg(c)->session);
    TRY(l->replication != REPLICATION_NONE ? walsender_open(c, err) : ST_OK);
    pg(c)->told_pid = carried.len > 0 ? pg(c)->told_pid : o.pid;
    return connection_register(c, o.pid) ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
}

static void say_welcome(Connection *c)
{
    Error *err = &c->scratch->err;
    Str key = {(const char *)pg(c)->secret, pg(c)->secret_bytes};
    connection_sent(c, reply_auth(&c->out, LSN_NONE, REPLY_AUTH_OK, (Str){"", 0}, err));
    query_tell(c, true);
    connection_sent(c, reply_key_data(&c->out, LSN_NONE, (uint32_t)c->pid, key, err));
    connection_sent(c, reply_ready(&c->out, session_gate(pg(c)->session), session_status(pg(c)->session), err));
    outq_mark_due(&c->out);
}

static void log_authorized(Connection *c)
{
    const Login *l = pg(c)->login;
    const NetTls *tls = &l->from.client.tls;
    char encryption[160] = "";
    if (l->from.client.encrypted) {
        snprintf(encryption, sizeof encryption, " SSL enabled (protocol=%s, cipher=%s, bits=%d)", tls->version,
                 tls->cipher, tls->bits);
    }
    if (log_is_postgres(server_log(c->server))) {
        session_log_authorized(pg(c)->session, encryption);
        return;
    }
    log_line(server_log(c->server), LOG_INFO, "connection authorized: pid=%d user=%s database=%s%s", c->pid,
             l->attempt.who.user, l->attempt.who.database, encryption);
}

/* A client cannot be asked for its proof twice, so its login goes on at another server. Returns whether it does. */
static bool leave_with_proof(Connection *c)
{
    const Login *l = pg(c)->login;
    ProvedLogin proved = {.origin = l->attempt.who.origin};
    StrBuf state;
    store_u32(proved.role, l->attempt.who.role);
    strbuf_init(&state, server_budget(c->server));
    strbuf_append(&state, &proved, sizeof proved);
    strbuf_append(&state, l->body, l->body_bytes);
    const bool has_left = !state.failed && move_login(c, strbuf_str(&state), l->from.route);
    strbuf_done(&state);
    return has_left;
}

/* The first node's catalog may lag, or the database may have moved during the login. */
static bool has_lost_database(Connection *c, Status refusal)
{
    const Login *l = pg(c)->login;
    return pg(c)->is_fenced && (refusal == ST_CANNOT_CONNECT_NOW || refusal == ST_ADMIN_SHUTDOWN) &&
           l->replication != REPLICATION_PHYSICAL && move_database_is_elsewhere(c, l->start.database);
}

/* A placed database shows that the first node is recent enough to take a login back. */
static bool should_leave(const Connection *c)
{
    return c->relayed != NULL && pg(c)->login->owner != 0 && server_evicts(c->server);
}

static void refuse_session(Connection *c, const Error *cause)
{
    Error problem; /* Sending uses the scratch error. */
    err_copy(&problem, cause);
    if (!has_lost_database(c, problem.status) || !leave_with_proof(c)) {
        login_log_refusal(c, &pg(c)->login->attempt, &problem);
        connection_end(c, &problem);
    }
}

/* The client has proved who it is, or was not asked to. */
static void finish(Connection *c)
{
    Server *s = c->server;
    Login *l = pg(c)->login;
    Error *err = &c->scratch->err;
    if (should_leave(c) && leave_with_proof(c)) {
        return;
    }
    err_clear(err);
    if (login_finish(c, &l->attempt, err) != ST_OK) {
        refuse_login(c, err);
        return;
    }
    Status st = server_admit(s, l->attempt.who.superuser, err);
    pg(c)->counted = st == ST_OK;
    login_report(c, &l->attempt, st == ST_OK ? NULL : err);
    if (st != ST_OK) {
        connection_end(c, err);
        return;
    }
    if (!take_settings(c)) {
        return;
    }
    os_random_bytes(pg(c)->secret, sizeof pg(c)->secret);
    pg(c)->secret_bytes = l->start.protocol == WIRE_PROTOCOL_3_2 ? SECRET_BYTES : 4;
    st = open_session(c, (Str){0});
    arena_reset(&c->scratch->arena);
    if (st != ST_OK) {
        refuse_session(c, err);
        return;
    }
    say_welcome(c);
    pg(c)->has_logged_in = true;
    if (pg(c)->is_fenced && wire_pending_bytes(&pg(c)->in) > 0) {
        fence_raise_for(c, pg(c)->session);
    }
    if (engine_setting(server_engine(s), "log_connections") != 0) {
        log_authorized(c);
    }
    order_event(&pg(c)->order, ORDER_READY);
    wire_set_phase(&pg(c)->in, WIRE_MAIN);
    connection_set_deadline(c, DEADLINE_NONE, 0);
    login_free(c);
}

/* ---- a session from another server ---- */

/* The pid alone would not do: its node may have restarted, and given it to another session that has moved here. */
static uint64_t cancel_alias(int32_t pid, const void *secret)
{
    return (uint64_t)load_u32(secret) << 32 | ((uint32_t)pid & INT32_MAX);
}

static Status check_again(Connection *c, const CarriedLogin *carried, Error *err)
{
    Login *l = pg(c)->login;
    const LoginRequest request = {.protocol = l->from.protocol,
                                  .client = &l->from.client,
                                  .credentials = {.user = carried->user, .database = carried->database},
                                  .may_trust = l->from.may_trust};
    TRY(login_begin(c, &request, err, &l->attempt));
    TRY(login_proved_earlier(c, &l->attempt, &carried->origin, err));
    return login_finish(c, &l->attempt, err);
}

Status login_continue(Connection *c, Str carried)
{
    Error *err = &c->scratch->err;
    CarriedLogin who;
    err_clear(err);
    TRY(carried_login(carried, err, &who));
    Login *l = pg(c)->login = mem_alloc0(server_budget(c->server), sizeof *l);
    if (l == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    connection_relayed_client(c, &l->from);
    Status st = check_again(c, &who, err);
    login_report(c, &l->attempt, st == ST_OK ? NULL : err);
    TRY(st);
    server_readmit(c->server);
    pg(c)->counted = true;
    st = open_session(c, carried);
    if (st != ST_OK) {
        login_log_refusal(c, &l->attempt, err);
        return st;
    }
    for (SessionNotice repeated; session_next_notice(pg(c)->session, &repeated);) {
    }
    if (engine_setting(server_engine(c->server), "log_connections") != 0) {
        log_authorized(c);
    }
    login_free(c);
    return connection_register_alias(c, cancel_alias(pg(c)->told_pid, pg(c)->secret))
               ? ST_OK
               : err_set(err, ST_OUT_OF_MEMORY, NULL);
}

/* ---- proof ---- */

static Status accept_earlier_proof(Connection *c, Error *err)
{
    Login *l = pg(c)->login;
    if (l->attempt.who.role != load_u32(l->proved.role)) {
        return err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "role \"%s\" has changed during the login",
                       l->attempt.who.user);
    }
    return login_proved_earlier(c, &l->attempt, &l->proved.origin, err);
}

static void begin_proof(Connection *c)
{
    Login *l = pg(c)->login;
    Error *err = &c->scratch->err;
    const LoginRequest request = {.protocol = l->from.protocol,
                                  .replication = l->replication,
                                  .client = &l->from.client,
                                  .credentials = {.user = l->start.user, .database = l->start.database},
                                  .may_trust = l->from.may_trust};
    err_clear(err);
    if (login_begin(c, &request, err, &l->attempt) != ST_OK || (l->is_proved && accept_earlier_proof(c, err) != ST_OK)) {
        refuse_login(c, err);
        return;
    }
    if (l->is_proved) {
        finish(c);
        return;
    }
    switch (l->attempt.proof) {
    case PROOF_NONE:
        pg(c)->skips_password = l->from.protocol != CLIENT_POSTGRES;
        finish(c);
        break;
    case PROOF_CLEAR: connection_sent(c, reply_auth(&c->out, LSN_NONE, REPLY_AUTH_CLEARTEXT, STR_LIT(""), err)); break;
    case PROOF_SCRAM:
        connection_sent(c, reply_auth(&c->out, LSN_NONE, REPLY_AUTH_SASL, scram_mechanisms(l->from.binding_bytes > 0), err));
        break;
    }
}

/* The exchange begins: *out_in is the client's first message. */
static Status begin_scram(Connection *c, Str body, Str *out_in)
{
    Login *l = pg(c)->login;
    Error *err = &c->scratch->err;
    ScramVerifier verifier;
    Str mechanism;
    bool has_response = false;
    TRY(wire_decode_sasl_initial(body, err, &mechanism, &has_response, out_in));
    ScramServerOptions o = {
        .user = str_from(l->attempt.who.user),
        .verifier = login_scram_verifier(c, &l->attempt, &verifier) ? &verifier : NULL,
        .mock_secret = engine_mock_secret(server_engine(c->server)),
        .mock_iterations = SCRAM_ITERATIONS_DEFAULT,
        .tls = l->from.binding_bytes > 0,
        .binding = {(const char *)l->from.binding, l->from.binding_bytes},
    };
    const Status st = scram_server_init(&l->scram, &o, mechanism, err);
    auth_wipe(&verifier, sizeof verifier);
    l->has_scram = st == ST_OK;
    return st;
}

static Status take_scram(Connection *c, Str body, bool *out_is_done)
{
    Login *l = pg(c)->login;
    Error *err = &c->scratch->err;
    ScramResult result = SCRAM_MORE;
    StrBuf out;
    Str in = body;
    strbuf_init(&out, server_budget(c->server));
    Status st = l->has_scram ? ST_OK : begin_scram(c, body, &in);
    st = st == ST_OK ? scram_server_step(&l->scram, in, &out, err, &result) : st;
    st = login_proved(c, &l->attempt, st, err); /* before the server's signature tells that the proof was right */
    if (st == ST_OK) {
        ReplyAuth what = result == SCRAM_DONE ? REPLY_AUTH_SASL_FINAL : REPLY_AUTH_SASL_CONTINUE;
        connection_sent(c, reply_auth(&c->out, LSN_NONE, what, strbuf_str(&out), err));
    }
    strbuf_done(&out);
    *out_is_done = result == SCRAM_DONE;
    return st;
}

static Status take_password(Connection *c, Str body)
{
    LoginAttempt *attempt = &pg(c)->login->attempt;
    Error *err = &c->scratch->err;
    Str password;
    TRY(wire_decode_password(body, err, &password));
    return login_proved(c, attempt, login_prove_clear(c, attempt, password, err), err);
}

void login_answer(Connection *c, Str body)
{
    Login *l = pg(c)->login;
    Error *err = &c->scratch->err;
    bool is_done = true;
    err_clear(err);
    l->heard_us = os_monotonic_us();
    if ((l->attempt.proof == PROOF_CLEAR ? take_password(c, body) : take_scram(c, body, &is_done)) != ST_OK) {
        refuse_login(c, err);
    } else if (is_done) {
        finish(c);
    }
}

/* ---- the first packet ---- */

typedef struct Cancel {
    const WireStart *start;
    bool is_done;
} Cancel;

static void cancel_if_key_matches(void *arg, const Connection *target)
{
    Cancel *cancel = arg;
    const WireStart *start = cancel->start;
    if (target->protocol != &PGWIRE_PROTOCOL) {
        return;
    }
    uint8_t differs = start->cancel_key.len != pg(target)->secret_bytes;
    for (size_t i = 0; i < start->cancel_key.len && i < SECRET_BYTES; i++) {
        differs |= (uint8_t)start->cancel_key.p[i] ^ pg(target)->secret[i]; /* in constant time */
    }
    if (differs == 0) {
        engine_interrupt(server_engine(target->server), target->pid, INTR_CANCEL);
        cancel->is_done = true;
    }
}

static void answer_encryption(Connection *c, bool tls)
{
    Error *err = &c->scratch->err;
    if (c->tls != NULL) {
        refuse(c, ST_FEATURE_NOT_SUPPORTED, "the connection is encrypted already");
        return;
    }
    if (wire_pending_bytes(&pg(c)->in) > 0) { /* somebody put clear text before the handshake: CVE-2021-23222 */
        refuse(c, ST_PROTOCOL_VIOLATION, "received unencrypted data after %s request",
               tls ? "SSL" : "GSSAPI encryption");
        return;
    }
    if (++pg(c)->encryption_asked > 2) { /* TLS and GSSAPI once each */
        connection_close(c);
        return;
    }
    bool secure = tls && secure_begin(c, (Str){"", 0});
    if (c->fd >= 0) {
        connection_sent(c, reply_encryption(&c->out, LSN_NONE, secure ? 'S' : 'N', err));
    }
}

static void negotiate(Connection *c, const WireStart *start)
{
    Error *err = &c->scratch->err;
    Str unknown[32];
    Str name, value;
    uint32_t n = 0;
    for (size_t cursor = 0; n < 32 && wire_start_param(start, &cursor, &name, &value);) {
        if (wire_param_is_extension(name)) {
            unknown[n++] = name;
        }
    }
    connection_sent(c, reply_negotiate(&c->out, LSN_NONE, start->protocol, unknown, n, err));
}

static Status check_name(const char *what, Str name, Error *err)
{
    return utf8_valid(name.p, name.len, NULL)
               ? ST_OK
               : err_set(err, ST_CHARACTER_NOT_IN_REPERTOIRE,
                         "invalid byte sequence for encoding \"UTF8\" in the %s name", what);
}

static Status check_start(Login *l, Error *err)
{
    Str text = l->start.replication;
    const bool is_logical = str_eq(text, STR_LIT("database"));
    bool is_physical = false;
    TRY(check_name("user", l->start.user, err));
    TRY(check_name("database", l->start.database, err));
    if (text.len > 0 && !is_logical && !setting_read_bool(text, &is_physical)) {
        Status st =
            err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid value for parameter \"replication\": \"%s\"", text.p);
        err_hint(err, "Valid values are: \"false\", 0, \"true\", 1, \"database\".");
        return st;
    }
    l->replication = is_logical ? REPLICATION_LOGICAL : is_physical ? REPLICATION_PHYSICAL : REPLICATION_NONE;
    return ST_OK;
}

static void begin_login(Connection *c)
{
    Login *l = pg(c)->login;
    Error *err = &c->scratch->err;
    if (l->start.negotiate && !l->is_proved) {
        negotiate(c, &l->start);
    }
    if (server_is_draining(c->server)) {
        refuse(c, ST_CANNOT_CONNECT_NOW, "the database system is shutting down");
    } else if (server_has_failed(c->server)) { /* pg_isready takes any other code for a sign of health */
        refuse(c, ST_CANNOT_CONNECT_NOW, SERVER_FAILED_TEXT);
    } else if (l->from.protocol == CLIENT_POSTGRES && !server_serves(c->server, CLIENT_POSTGRES)) {
        refuse(c, ST_FEATURE_NOT_SUPPORTED, "the setting \"protocols\" does not list postgres");
    } else if (check_start(l, err) != ST_OK) {
        connection_end(c, err);
    } else {
        begin_proof(c);
    }
}

/* ---- which node of a cluster serves the client ---- */

/* A value that cannot be read counts for nothing here: the session refuses it. */
static void read_asked(const Login *l, SettingId id, int64_t *io_value)
{
    for (uint32_t i = 0; i < l->n_settings; i++) {
        SettingValue value;
        if (setting_find(str_from(l->settings[2 * i])) == id &&
            setting_read(&setting_defs[id], str_from(l->settings[2 * i + 1]), NULL, NULL, &value) == ST_OK) {
            *io_value = value.i;
        }
    }
}

static Str asked_key(const Login *l)
{
    Str key = {0};
    for (uint32_t i = 0; i < l->n_settings; i++) {
        key =
            setting_find(str_from(l->settings[2 * i])) == SETTING_cluster_key ? str_from(l->settings[2 * i + 1]) : key;
    }
    return key;
}

/* A backup or a slot must not depend on which group a node leads. A key does not override the wish for a follower. */
static void choose_route(Connection *c, const LoginRouting *routing)
{
    Login *l = pg(c)->login;
    const ClusterRoute asked = l->is_served_here ? l->from.route : (ClusterRoute)routing->route;
    l->owner = l->replication != REPLICATION_PHYSICAL ? routing->owner : 0;
    const ClusterRoute route = l->owner != 0 && asked == CLUSTER_ROUTE_ANY ? CLUSTER_ROUTE_LEADER : asked;
    const bool wants_leader = cluster_route_needs_leader(route);
    const bool is_client = l->replication == REPLICATION_NONE;
    l->from.route = wants_leader && (!is_client || routing->group != 0) ? CLUSTER_ROUTE_LEADER : route;
    pg(c)->route = is_client ? l->from.route : CLUSTER_ROUTE_LOCAL;
    pg(c)->key_group = wants_leader && is_client && routing->group != GROUP_HOME ? routing->group : 0;
}

static void begin_seeking(Connection *c)
{
    Login *l = pg(c)->login;
    Error *err = &c->scratch->err;
    LoginRouting routing = {0};
    if (check_start(l, err) != ST_OK) {
        connection_end(c, err);
        return;
    }
    if (!take_settings(c)) {
        return;
    }
    l->is_served_here = c->relayed != NULL || l->is_proved;
    if (login_routing(c, l->start.user, l->start.database, asked_key(l), err, &routing) != ST_OK) {
        connection_end(c, err);
        return;
    }
    read_asked(l, SETTING_cluster_route, &routing.route);
    read_asked(l, SETTING_cluster_max_staleness, &routing.staleness_ms);
    choose_route(c, &routing);
    int64_t named_route = -1;
    read_asked(l, SETTING_cluster_route, &named_route);
    pg(c)->outlasts_drain = named_route == CLUSTER_ROUTE_LEADER;
    arena_reset(&c->scratch->arena);
    if (dismiss_login(c, l->from.route, err) != ST_OK) {
        connection_end(c, err);
        return;
    }
    fence_raise(c, 1000 * routing.staleness_ms);
    pg(c)->seeks_node = true;
}

/* The start-up packet, for another server of this node. Empty if the client has sent ahead. */
static Str opening_of(const Connection *c)
{
    const Login *l = pg(c)->login;
    const bool is_all_read = wire_pending_bytes(&pg(c)->in) == 0;
    return (Str){(const char *)l + offsetof(Login, length), is_all_read ? sizeof l->length + l->body_bytes : 0};
}

static bool may_park(const Connection *c)
{
    const Login *l = pg(c)->login;
    return pg(c)->seeks_node && l != NULL && !l->is_proved && c->relayed == NULL && c->tunnel == NULL &&
           opening_of(c).len > 0;
}

bool login_park(Connection *c)
{
    return may_park(c) && connection_park(c, opening_of(c), 0);
}

/* A session or a relay that began during a switchover would end with this server. */
static bool awaits_switchover(const Connection *c)
{
    const Server *s = c->server;
    return server_evicts(s) && (!server_is_draining(s) || server_is_deposed(s)) && may_park(c);
}

/* A login reads roles and databases, so it passes the fence like a statement. */
bool login_seek_node(Connection *c)
{
    Login *l = pg(c)->login;
    Error *err = &c->scratch->err;
    if (awaits_switchover(c)) {
        task_wake_at(c, os_monotonic_us() + HELD_POLL_US);
        return false;
    }
    const UplinkOrder order = {.protocol = &PGWIRE_PROTOCOL,
                               .client = &l->from,
                               .group = l->owner > GROUP_HOME ? l->owner : pg(c)->key_group,
                               .needs_group = l->owner > GROUP_HOME,
                               .opening = opening_of(c),
                               .reuse = relay_reuse(c),
                               .since_us = l->heard_us};
    err_clear(err);
    Status st = c->draining || server_is_draining(c->server) ? err_set(err, ST_CANNOT_CONNECT_NOW, NULL)
                : l->is_served_here                          ? ST_OK
                                                             : uplink_find(c, &order, err);
    if (c->fd < 0) { /* Another server has the client. */
        return true;
    }
    if (st == ST_OK && c->uplink == NULL) {
        l->is_served_here = true;
        st = fence_pass(c, err);
    }
    if (st == ST_WOULD_BLOCK) {
        return false;
    }
    pg(c)->seeks_node = false;
    l->heard_us = os_monotonic_us();
    if (st != ST_OK) {
        connection_end(c, err);
    } else if (c->uplink != NULL) {
        relay_begin(c, (Str){l->body, l->body_bytes});
        login_free(c);
    } else {
        begin_login(c);
    }
    return true;
}

/* ---- start-up packets ---- */

/* NULL: the connection ends. */
static Login *login_new(Connection *c, Str body)
{
    Error *err = &c->scratch->err;
    Login *l = mem_alloc0(server_budget(c->server), sizeof *l + body.len);
    if (l == NULL) {
        refuse(c, ST_OUT_OF_MEMORY, "out of memory");
        return NULL;
    }
    pg(c)->login = l;
    l->heard_us = os_monotonic_us();
    l->body_bytes = body.len;
    store_be32(l->length, (uint32_t)(sizeof l->length + body.len));
    memcpy(l->body, body.p, body.len);
    order_event(&pg(c)->order, ORDER_SESSION);
    wire_set_phase(&pg(c)->in, WIRE_AUTH);
    if (wire_decode_start((Str){l->body, body.len}, err, &l->start) != ST_OK || connection_has_place(c, err) != ST_OK) {
        connection_end(c, err);
        return NULL;
    }
    connection_relayed_client(c, &l->from);
    return l;
}

static void begin_session(Connection *c, Str body)
{
    const Login *l = login_new(c, body);
    if (l == NULL) {
        return;
    }
    if (server_cluster(c->server) != NULL &&
        (l->from.protocol != CLIENT_POSTGRES || server_serves(c->server, CLIENT_POSTGRES))) {
        begin_seeking(c);
    } else {
        begin_login(c);
    }
}

static Str packet_of(Str state)
{
    const size_t skipped = state.len < sizeof(ProvedLogin) ? state.len : sizeof(ProvedLogin);
    return (Str){state.p + skipped, state.len - skipped};
}

Str login_database_of(Str state)
{
    WireStart start;
    Error ignored;
    err_clear(&ignored);
    const bool is_sound = wire_decode_start(packet_of(state), &ignored, &start) == ST_OK && start.kind == WIRE_START_SESSION;
    return is_sound ? start.database : STR_LIT("");
}

void login_resume(Connection *c, Str state, ClusterRoute route)
{
    ASSERT(login_database_of(state).len > 0);
    err_clear(&c->scratch->err);
    pg(c)->order = order_start();
    connection_set_deadline(c, DEADLINE_LOGIN, engine_setting(server_engine(c->server), "authentication_timeout"));
    Login *l = login_new(c, packet_of(state));
    if (l != NULL) {
        memcpy(&l->proved, state.p, sizeof l->proved);
        l->is_proved = true;
        l->from.route = route;
        begin_seeking(c);
    }
}

static void cancel_in_server(void *cancel, uint32_t group, Server *s)
{
    const WireStart *start = ((const Cancel *)cancel)->start;
    const int32_t pid = (int32_t)start->cancel_pid;
    (void)group;
    server_visit(s, pid, start->cancel_key.len >= 4 ? cancel_alias(pid, start->cancel_key.p) : 0, cancel_if_key_matches,
                 cancel);
}

/* The client gets no answer, whatever the key: as in PostgreSQL. */
static void take_cancel(Connection *c, const WireStart *start, Str packet)
{
    const ServerCluster *cluster = server_cluster(c->server);
    Cancel cancel = {.start = start};
    cancel_in_server(&cancel, 0, c->server);
    if (cluster != NULL) {
        cluster->each_group_server(cluster->arg, cancel_in_server, &cancel);
    }
    if (cancel.is_done && move_is_behind_relay(c) && engine_moves_sessions(server_engine(c->server))) {
        outq_append(&c->out, &(char){RELAY_MARK}, 1);
        connection_sent(c, outq_commit(&c->out, LSN_NONE, NULL));
        connection_finish(c);
    } else if (cancel.is_done || !relay_cancel(c, packet, (int32_t)start->cancel_pid)) {
        connection_close(c);
    }
}

void login_start(Connection *c, Str body)
{
    Error *err = &c->scratch->err;
    WireStart start;
    err_clear(err);
    if (wire_decode_start(body, err, &start) != ST_OK) {
        connection_end(c, err);
        return;
    }
    switch (start.kind) {
    case WIRE_START_SSL:
    case WIRE_START_GSSENC: answer_encryption(c, start.kind == WIRE_START_SSL); break;
    case WIRE_START_CANCEL: take_cancel(c, &start, body); break;
    case WIRE_START_SESSION: begin_session(c, body); break;
    }
}
