/*
 * net/secure.c: TLS of the server: its settings, and how a connection goes over to it.
 *
 *     SSLRequest --'S' in clear--> handshake --> start-up packet          PostgreSQL's way
 *     (first byte of a TLS record) --> handshake --> start-up packet      sslnegotiation=direct of its newer clients
 *
 * The handshake is one more thing that a connection can wait in without a thread: each event takes it a step further (see
 * secure_advance), and the time that a login may take runs from the first byte.
 */
#include "net/server_int.h"
#include "os/process.h"
#include "settings/settings.h"

/* ---- settings ---- */

enum { FILE_CERT, FILE_KEY, FILE_CA, FILE_CRL, DIR_CRL, FILE_DH, CIPHERS, CURVE, TEXTS };
static const SettingId TEXT_SETTINGS[TEXTS] = {SETTING_ssl_cert_file, SETTING_ssl_key_file,  SETTING_ssl_ca_file,
                                               SETTING_ssl_crl_file,  SETTING_ssl_crl_dir,   SETTING_ssl_dh_params_file,
                                               SETTING_ssl_ciphers,   SETTING_ssl_ecdh_curve};

/* The value; names of files are relative to the data directory. */
static Status read_text(ServerSettings *s, unsigned i, StrBuf *out, Error *err)
{
    const Str value = server_setting(s, TEXT_SETTINGS[i]).s;
    if (i <= FILE_DH) {
        os_resolve_path(server_setting(s, SETTING_data_directory).s, value, out);
    } else {
        strbuf_append(out, value.p, value.len);
    }
    return out->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

Status secure_context(ServerSettings *s, Budget *budget, Error *err, TlsContext **out_context)
{
    StrBuf texts[TEXTS];
    Status st = ST_OK;
    if (server_setting(s, SETTING_ssl).i == 0) {
        *out_context = NULL;
        return ST_OK;
    }
    for (unsigned i = 0; i < TEXTS; i++) {
        strbuf_init(&texts[i], budget);
        st = st == ST_OK ? read_text(s, i, &texts[i], err) : st;
    }
    if (st == ST_OK) {
        TlsServerOptions o = {.cert_file = texts[FILE_CERT].p,
                              .key_file = texts[FILE_KEY].p,
                              .ca_file = texts[FILE_CA].p,
                              .crl_file = texts[FILE_CRL].p,
                              .crl_dir = texts[DIR_CRL].p,
                              .dh_file = texts[FILE_DH].p,
                              .ciphers = texts[CIPHERS].p,
                              .curve = texts[CURVE].p,
                              /* Words of the settings: TLSv1 is the lowest; the highest may be empty, for any. */
                              .version_min = (int)server_setting(s, SETTING_ssl_min_protocol_version).i + 1,
                              .version_max = (int)server_setting(s, SETTING_ssl_max_protocol_version).i,
                              .prefer_own_ciphers = server_setting(s, SETTING_ssl_prefer_server_ciphers).i != 0};
        st = tls_server_context(&o, budget, err, out_context);
    }
    for (unsigned i = 0; i < TEXTS; i++) {
        strbuf_done(&texts[i]);
    }
    return st;
}

static Budget *tls_budget(Server *s)
{
    return s->cluster.ops != NULL ? s->cluster.ops->budget : &s->budget;
}

Status secure_load(Server *s, Error *err)
{
    TlsContext *made = NULL;
    Status st = secure_context(engine_settings(s->engine), tls_budget(s), err, &made);
    if (st != ST_OK) {
        return st;
    }
    for (const Protocol *const *p = s->protocols; made != NULL && *p != NULL; p++) {
        tls_context_offer(made, (*p)->alpn);
        if ((*p)->is_tls_default) {
            tls_context_allow_unnamed(made);
        }
    }
    mutex_lock(&s->table);
    TlsContext *old = s->tls;
    s->tls = made;
    mutex_unlock(&s->table);
    tls_context_release(old);
    return ST_OK;
}

/* Held for the caller; NULL: off. */
static TlsContext *context_of(Server *s)
{
    mutex_lock(&s->table);
    TlsContext *c = s->tls != NULL ? tls_context_hold(s->tls) : NULL;
    mutex_unlock(&s->table);
    return c;
}

/* ---- a connection goes over ---- */

static void log_failure(Connection *c, const char *why)
{
    char host[SOCKET_ADDR_TEXT_BYTES];
    net_addr_text(&c->peer, host);
    log_line(c->server->log, LOG_NOTICE, "could not accept SSL connection: host=%s port=%u: %s", host, c->peer.port,
             why);
}

bool secure_begin(Connection *c, Str early)
{
    Error *err = &c->scratch->err;
    TlsContext *context = c->peer.family != NET_UNIX && c->tunnel == NULL ? context_of(c->server) : NULL;
    if (context == NULL) {
        return false;
    }
    err_clear(err);
    if (tls_accept(context, tls_budget(c->server), c->fd, early, err, &c->tls) != ST_OK) {
        log_failure(c, err->message);
        connection_close(c);
    }
    tls_context_release(context);
    return true;
}

/* One step of the handshake; true when it is done. */
static bool shake_hands(Connection *c)
{
    Error *err = &c->scratch->err;
    connection_flush(c, true); /* the 'S', in clear */
    if (outq_queued_bytes(&c->out) > 0) {
        return false;
    }
    err_clear(err);
    Status st = tls_handshake(c->tls, err);
    if (st == ST_OK) {
        c->unread = true; /* what came behind the handshake may have been read already, and no event tells of it */
        return true;
    }
    if (st != ST_WOULD_BLOCK) {
        secure_give_up(c, err->message);
    } else if (c->terminated) {
        secure_give_up(c, "terminating connection due to administrator command");
    } else if (tls_wants_write(c->tls)) {
        connection_await_room(c);
    }
    return false;
}

bool secure_advance(Connection *c)
{
    return c->fd >= 0 && (c->tls == NULL || tls_is_open(c->tls) || shake_hands(c));
}

void secure_give_up(Connection *c, const char *why)
{
    log_failure(c, why);
    connection_close(c);
}
