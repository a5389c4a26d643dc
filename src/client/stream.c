/*
 * client/stream.c: see stream.h. Modes and files mean what they mean to PostgreSQL's clients (manual, section "SSL Support").
 */
#include <pwd.h>
#include <string.h>
#include <unistd.h>

#include "base/try.h"
#include "client/stream.h"
#include "os/net/dial.h"

enum { SSL_REQUEST = 1234 << 16 | 5679, POLL_MS = 20, PASSWD_BYTES = 4096 };

static Status lost(Error *err)
{
    return err_set(err, ST_CONNECTION_FAILURE, "the server closed the connection");
}

/* Waits in slices if the stream can be interrupted. */
static Status wait_within(const Stream *s, bool writing, int wait_ms, Error *err)
{
    if (s->cx == NULL || wait_ms == 0) {
        return net_wait(s->fd, writing, wait_ms, err);
    }
    Status st = ST_WOULD_BLOCK;
    for (int64_t waited = 0; st == ST_WOULD_BLOCK && (wait_ms < 0 || waited < wait_ms); waited += POLL_MS) {
        ctx_wait_begin(s->cx, s->wait_event);
        st = net_wait(s->fd, writing, POLL_MS, err);
        ctx_wait_end(s->cx);
        const Status interrupt = ctx_poll(s->cx);
        st = interrupt != ST_OK ? err_set(err, interrupt, NULL) : st;
    }
    return st;
}

static Status timed_out(Status st, Error *err)
{
    return st == ST_WOULD_BLOCK ? err_set(err, ST_CONNECTION_FAILURE, "timeout expired") : st;
}

static Status wait_for(const Stream *s, bool writing, Error *err)
{
    return timed_out(wait_within(s, writing, s->wait_ms, err), err);
}

Status stream_await_room(const Stream *s, Error *err)
{
    const Status st = wait_within(s, true, POLL_MS, err);
    return st == ST_WOULD_BLOCK ? ST_OK : st;
}

/* ---- bytes ---- */

Status stream_try_send(Stream *s, Str *io_bytes, Error *err)
{
    size_t sent = 0;
    const Str b = *io_bytes;
    struct iovec part = {(void *)(uintptr_t)b.p, b.len};
    TRY(s->tls != NULL ? tls_writev(s->tls, &part, 1, err, &sent) : net_write(s->fd, b.p, b.len, err, &sent));
    *io_bytes = (Str){b.p + sent, b.len - sent};
    return ST_OK;
}

Status stream_try_read(Stream *s, char *p, size_t room, Error *err, size_t *out_bytes)
{
    if (s->tls == NULL) {
        return net_read(s->fd, p, room, err, out_bytes);
    }
    tls_arrived(s->tls, true); /* so that ST_WOULD_BLOCK comes from the socket itself */
    return tls_read(s->tls, p, room, err, out_bytes);
}

Status stream_send(Stream *s, const char *p, size_t bytes, Error *err)
{
    for (Str rest = {p, bytes}; rest.len > 0;) {
        Status st = stream_try_send(s, &rest, err);
        if (st == ST_WOULD_BLOCK) {
            st = wait_for(s, true, err);
        }
        if (st != ST_OK) {
            return st == ST_END ? lost(err) : st;
        }
    }
    return ST_OK;
}

Status stream_read(Stream *s, char *p, size_t room, Error *err, size_t *out_bytes)
{
    return timed_out(stream_read_within(s, p, room, s->wait_ms, err, out_bytes), err);
}

Status stream_read_within(Stream *s, char *p, size_t room, int wait_ms, Error *err, size_t *out_bytes)
{
    for (;;) {
        Status st =
            s->tls != NULL ? tls_read(s->tls, p, room, err, out_bytes) : net_read(s->fd, p, room, err, out_bytes);
        if (st != ST_WOULD_BLOCK) {
            return st == ST_END ? lost(err) : st;
        }
        st = wait_within(s, s->tls != NULL && tls_wants_write(s->tls), wait_ms, err);
        if (st != ST_OK) {
            return st;
        }
        if (s->tls != NULL) {
            tls_arrived(s->tls, false);
        }
    }
}

/* ---- TLS ---- */

static bool exists(const char *path)
{
    return path[0] != '\0' && access(path, F_OK) == 0;
}

/* Whoever has a root certificate wants servers checked against it, whatever the mode. */
static Status make_context(const ConnInfo *i, Budget *budget, Error *err, TlsContext **out_context)
{
    const char *root = i->v[CONN_SSLROOTCERT], *key = i->v[CONN_SSLKEY];
    bool system = strcmp(root, "system") == 0, has_root = system || exists(root);
    bool shows = i->number[CONN_SSLCERTMODE] != 0 && exists(i->v[CONN_SSLCERT]);
    if (!has_root && i->sslmode >= SSL_VERIFY_CA) {
        err_set(err, ST_CONFIG_FILE_ERROR, "root certificate file \"%s\" does not exist", root);
        err_hint(err, "Either provide the file, use the system's trusted roots with sslrootcert=system, or change "
                      "sslmode to disable server certificate verification.");
        return ST_CONFIG_FILE_ERROR;
    }
    if (shows && !exists(key)) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "certificate present, but not private key file \"%s\"", key);
    }
    TlsClientOptions o = {.trust = !has_root                       ? TLS_TRUST_ANY
                                   : i->sslmode == SSL_VERIFY_FULL ? TLS_TRUST_HOST
                                                                   : TLS_TRUST_CHAIN,
                          .ca_file = root,
                          .crl_file = exists(i->v[CONN_SSLCRL]) ? i->v[CONN_SSLCRL] : "",
                          .cert_file = shows ? i->v[CONN_SSLCERT] : "",
                          .key_file = key, .passphrase = i->v[CONN_SSLPASSWORD], .crl_dir = i->v[CONN_SSLCRLDIR], .version_min = i->number[CONN_SSL_VERSION_MIN], .version_max = i->number[CONN_SSL_VERSION_MAX], .omits_sni = i->number[CONN_SSLSNI] == 0};
    return tls_client_context(&o, budget, err, out_context);
}

/* One byte and no more: what follows it is TLS. */
static Status ask(Stream *s, Error *err, char *out_answer)
{
    char packet[8];
    size_t n = 0;
    store_be32(packet, 8);
    store_be32(packet + 4, SSL_REQUEST);
    Status st = stream_send(s, packet, sizeof packet, err);
    return st == ST_OK ? stream_read(s, out_answer, 1, err, &n) : st;
}

static Status shake_hands(Stream *s, Tls *t, Error *err)
{
    Status st;
    while ((st = tls_handshake(t, err)) == ST_WOULD_BLOCK) {
        st = wait_for(s, tls_wants_write(t), err);
        if (st != ST_OK) {
            return st;
        }
        tls_arrived(t, false);
    }
    return st;
}

static Status begin_tls(Stream *s, const ClientTarget *target, Budget *budget, Error *err)
{
    TlsContext *context = NULL;
    Tls *t = NULL;
    Error why;
    err_clear(&why);
    Status st = make_context(target->info, budget, err, &context);
    if (st != ST_OK) {
        return st;
    }
    st = tls_connect(context, budget, s->fd, target->host, err, &t);
    tls_context_release(context);
    if (st != ST_OK) {
        return st;
    }
    st = shake_hands(s, t, &why);
    if (st != ST_OK) {
        tls_free(t);
        return err_set(err, st, "SSL error: %s", why.message);
    }
    s->tls = t;
    return ST_OK;
}

static Status negotiate(Stream *s, const ClientTarget *target, Budget *budget, Error *err, bool *out_refused)
{
    char answer = 'S';
    Status st = target->info->direct ? ST_OK : ask(s, err, &answer);
    if (st != ST_OK) {
        return st;
    }
    switch (answer) {
    case 'S': *out_refused = true; return begin_tls(s, target, budget, err);
    case 'N':
        return target->info->sslmode < SSL_REQUIRE
                   ? ST_OK
                   : err_set(err, ST_CONNECTION_FAILURE, "server does not support SSL, but SSL was required");
    default: return err_set(err, ST_PROTOCOL_VIOLATION, "received invalid response to SSL negotiation: %c", answer);
    }
}

/* ---- begin and end ---- */

static Status connect_unix(const ClientTarget *target, Error *err, int *out_fd)
{
    const char *wanted = target->info->v[CONN_REQUIRE_PEER];
    struct passwd room, *peer = NULL;
    char texts[PASSWD_BYTES];
    uint32_t uid = 0, pid = 0;
    TRY(net_connect_unix(target->host, target->port, err, out_fd));
    if (wanted[0] == '\0') {
        return ST_OK;
    }
    TRY(net_peer_credentials(*out_fd, err, &uid, &pid));
    const char *name = getpwuid_r(uid, &room, texts, sizeof texts, &peer) == 0 && peer != NULL ? peer->pw_name : "";
    return strcmp(name, wanted) == 0 ? ST_OK : err_set(err, ST_CONNECTION_FAILURE, "requirepeer specifies \"%s\", but actual peer user name is \"%s\"", wanted, name);
}

static Status dial_address(const NetAddr *address, Stream *io_stream, Error *err)
{
    TRY(net_dial(address, NULL, err, &io_stream->fd));
    TRY(wait_for(io_stream, true, err));
    return net_dial_outcome(io_stream->fd, err);
}

/* As net_connect_tcp, but its waits free the thread of target->cx, and an interrupt ends them. */
static Status dial_interruptibly(const ClientTarget *target, Error *err, int *out_fd)
{
    Stream s = {.fd = -1, .wait_ms = target->info->timeout_ms, .cx = target->cx, .wait_event = target->wait_event};
    NetResolved all;
    Error why;
    ctx_wait_begin(s.cx, s.wait_event);
    const Status resolved = net_resolve(target_address(target), target->port, err, &all);
    ctx_wait_end(s.cx);
    TRY(resolved);
    err_clear(&why);
    for (unsigned i = 0; i < all.count && ctx_poll(s.cx) == ST_OK; i++) {
        err_clear(&why);
        if (dial_address(&all.at[i], &s, &why) == ST_OK) {
            *out_fd = s.fd;
            return ST_OK;
        }
        net_close(s.fd);
        s.fd = -1;
    }
    return err_set(err, ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION, "connection to server at \"%s\", port %u failed: %s",
                   target_address(target), target->port, why.message != NULL ? why.message : "interrupted");
}

/* As in libpq, keepalives=0 also turns tcp_user_timeout off. */
static Status connect_tcp(const ClientTarget *target, Error *err, int *out_fd)
{
    const int *n = target->info->number;
    const NetKeepalive keepalive = {.idle_s = n[CONN_KEEPALIVES_IDLE], .interval_s = n[CONN_KEEPALIVES_INTERVAL], .count = n[CONN_KEEPALIVES_COUNT], .user_timeout_ms = n[CONN_TCP_USER_TIMEOUT]};
    TRY(target->cx != NULL ? dial_interruptibly(target, err, out_fd) : net_connect_tcp(target_address(target), target->port, target->info->timeout_ms, err, out_fd));
    return n[CONN_KEEPALIVES] != 0 ? net_set_keepalive(*out_fd, &keepalive, err) : ST_OK;
}

Status stream_open(const ClientTarget *target, bool encrypted, Budget *budget, Error *err, bool *out_refused,
                   Stream *out_stream)
{
    bool local = target_address(target)[0] == '/';
    Stream s = {.fd = -1, .wait_ms = target->info->timeout_ms, .cx = target->cx, .wait_event = target->wait_event};
    *out_refused = false;
    Status st = (local ? connect_unix : connect_tcp)(target, err, &s.fd);
    if (st == ST_OK && encrypted && !local) {
        st = negotiate(&s, target, budget, err, out_refused);
    }
    if (st != ST_OK) {
        stream_close(&s);
        return st;
    }
    *out_refused = false;
    s.wait_ms = -1;
    *out_stream = s;
    return ST_OK;
}

void stream_close(Stream *s)
{
    if (s->fd >= 0) {
        tls_free(s->tls);
        net_close(s->fd);
    }
    *s = (Stream){.fd = -1};
}
