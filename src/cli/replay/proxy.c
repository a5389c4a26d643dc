/*
 * cli/replay/proxy.c: relays one connection. The login passes message by message, and then bytes flow both ways.
 */
#include "cli/replay/proxy.h"

#include "os/net/owner.h"

enum { CANCEL_REQUEST = 1234 << 16 | 5678, SSL_REQUEST, GSS_REQUEST };
enum { ACCEPTED = 0, CLEAR_PASSWORD = 3, MD5_PASSWORD = 5, SASL = 10, SASL_CONTINUE, SASL_FINAL };
enum { BUFFER_BYTES = 64 * 1024, STARTUP_BYTES_MAX = 10000, LOGIN_WAIT_MS = 60 * 1000, NEGOTIATIONS_MAX = 3 };

typedef struct End {
    Stream stream;
    Str unsent; /* what this end has sent, and the other has not taken; it lies in `buffer` */
    char buffer[BUFFER_BYTES];
} End;

typedef struct Relay {
    const Proxy *proxy;
    End client, server;
    Str startup;
    char startup_buffer[STARTUP_BYTES_MAX];
    bool was_asked, hides_binding;
    WireCapture *capture;
    Error err;
} Relay;

/* ---- the login ---- */

static Status read_exactly(Stream *s, char *p, size_t bytes, Error *err)
{
    for (size_t at = 0, n = 0; at < bytes; at += n) {
        TRY(stream_read(s, p + at, bytes - at, err, &n));
    }
    return ST_OK;
}

/* A packet whose length stands at `length_at`. It reads no byte beyond it, since TLS may follow. */
static Status read_packet(Stream *s, size_t length_at, char *p, size_t room, Error *err, Str *out_packet)
{
    TRY(read_exactly(s, p, length_at + 4, err));
    const size_t len = load_be32(p + length_at);
    if (len < 4 || len > room - length_at) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "invalid message length");
    }
    *out_packet = (Str){p, length_at + len};
    return read_exactly(s, p + length_at + 4, len - 4, err);
}

static Status accept_tls(Relay *r)
{
    Stream *s = &r->client.stream;
    Status st;
    TRY(tls_accept(r->proxy->tls, r->proxy->budget, s->fd, STR_LIT(""), &r->err, &s->tls));
    while ((st = tls_handshake(s->tls, &r->err)) == ST_WOULD_BLOCK) {
        TRY(net_wait(s->fd, tls_wants_write(s->tls), s->wait_ms, &r->err));
        tls_arrived(s->tls, false);
    }
    return st;
}

static Status read_startup(Relay *r)
{
    Stream *s = &r->client.stream;
    for (unsigned i = 0; i < NEGOTIATIONS_MAX; i++) {
        TRY(read_packet(s, 0, r->startup_buffer, sizeof r->startup_buffer, &r->err, &r->startup));
        if (r->startup.len < 8) {
            break;
        }
        const uint32_t code = load_be32(r->startup.p + 4);
        if (code != SSL_REQUEST && code != GSS_REQUEST) {
            return ST_OK;
        }
        const bool encrypts = code == SSL_REQUEST && r->proxy->tls != NULL && s->tls == NULL;
        TRY(stream_send(s, encrypts ? "S" : "N", 1, &r->err));
        if (encrypts) {
            TRY(accept_tls(r));
        }
    }
    return err_set(&r->err, ST_PROTOCOL_VIOLATION, "invalid startup packet");
}

/* Channel binding passes only if the client sees the server's own certificate. */
static bool has_servers_certificate(const Relay *r)
{
    uint8_t ours[TLS_BINDING_BYTES_MAX], theirs[TLS_BINDING_BYTES_MAX];
    if (r->client.stream.tls == NULL || r->server.stream.tls == NULL) {
        return false;
    }
    const size_t len = tls_binding(r->client.stream.tls, ours);
    return len == tls_binding(r->server.stream.tls, theirs) && memcmp(ours, theirs, len) == 0;
}

/* A server on this machine may have let the client in because of the user who runs the proxy. */
static Status check_not_lent(Relay *r)
{
    NetAddr own;
    const bool is_remote = net_local_addr(r->server.stream.fd, &own) && !net_addr_is_loopback(&own);
    if (r->was_asked || is_remote || net_peer_is_own_user(r->client.stream.fd)) {
        return ST_OK;
    }
    return err_set(&r->err, ST_INVALID_AUTHORIZATION_SPECIFICATION,
                   "a login without a password to a local server is only for the user who runs the proxy");
}

static Status check_private(Relay *r)
{
    NetAddr own;
    if (r->server.stream.tls == NULL && net_local_addr(r->server.stream.fd, &own) && !net_addr_is_loopback(&own)) {
        return err_set(&r->err, ST_CONNECTION_FAILURE, "the server asks for a clear password, but SSL is not in use");
    }
    return ST_OK;
}

static Status check_question(Relay *r, uint32_t code, Str *io_packet)
{
    switch (code) {
    case ACCEPTED: return check_not_lent(r);
    case CLEAR_PASSWORD: return check_private(r);
    case SASL:
        r->hides_binding = memmem(io_packet->p, io_packet->len, "-PLUS", 5) != NULL && !has_servers_certificate(r);
        if (r->hides_binding) {
            *io_packet = STR_LIT("R\0\0\0\x17\0\0\0\x0aSCRAM-SHA-256\0\0");
        }
        return ST_OK;
    case MD5_PASSWORD:
    case SASL_CONTINUE:
    case SASL_FINAL: return ST_OK;
    default:
        return err_set(&r->err, ST_FEATURE_NOT_SUPPORTED, "the server's way of authentication cannot pass the proxy");
    }
}

static Status pass_answer(Relay *r, uint32_t code)
{
    Str packet = {0};
    TRY(read_packet(&r->client.stream, 1, r->client.buffer, BUFFER_BYTES, &r->err, &packet));
    Str body = str_after(packet, MESSAGE_HEAD_BYTES);
    (void)message_string(&body);
    (void)message_u32(&body);
    /* The server would refuse a client that says it could bind the channel (RFC 5802, section 6). */
    if (code == SASL && r->hides_binding && message_byte(&body) != 'n') {
        return err_set(
            &r->err, ST_INVALID_AUTHORIZATION_SPECIFICATION,
            "channel binding cannot pass the proxy; connect with channel_binding=disable or sslmode=disable");
    }
    r->was_asked = true;
    return stream_send(&r->server.stream, packet.p, packet.len, &r->err);
}

/*
 * Relays the authentication exchange until the server accepts the client. Returns ST_END if the server has refused it,
 * and the client has been told.
 */
static Status pass_login(Relay *r)
{
    for (;;) {
        Str packet = {0};
        TRY(read_packet(&r->server.stream, 1, r->server.buffer, BUFFER_BYTES, &r->err, &packet));
        ASSERT(packet.len >= MESSAGE_HEAD_BYTES);
        Str body = str_after(packet, MESSAGE_HEAD_BYTES);
        const char type = packet.p[0];
        const uint32_t code = message_u32(&body);
        if (type == 'R') {
            TRY(check_question(r, code, &packet));
        }
        TRY(stream_send(&r->client.stream, packet.p, packet.len, &r->err));
        if (type == 'E' || (type == 'R' && code == ACCEPTED)) {
            return type == 'E' ? ST_END : ST_OK;
        }
        if (type == 'R' && code != SASL_FINAL) {
            TRY(pass_answer(r, code));
        }
    }
}

static Status begin(Relay *r)
{
    const ClientTarget *server = &r->proxy->server;
    bool refused = false;
    TRY(read_startup(r));
    TRY(stream_open(server, server->info->sslmode != SSL_DISABLE, r->proxy->budget, &r->err, &refused,
                    &r->server.stream));
    r->server.stream.wait_ms = LOGIN_WAIT_MS;
    TRY(stream_send(&r->server.stream, r->startup.p, r->startup.len, &r->err));
    if (load_be32(r->startup.p + 4) != CANCEL_REQUEST) {
        return pass_login(r);
    }
    /* The client takes our hanging up to mean that the server has cancelled. */
    const Status hung_up = read_exactly(&r->server.stream, r->server.buffer, 1, &r->err);
    (void)hung_up;
    return ST_END;
}

static void refuse(Relay *r)
{
    StrBuf out;
    if (r->err.status == ST_OK || (r->client.stream.tls != NULL && !tls_is_open(r->client.stream.tls))) {
        return;
    }
    strbuf_init(&out, r->proxy->budget);
    const size_t at = messages_begin(&out, 'E');
    strbuf_printf(&out, "SFATAL%cVFATAL%cC%s%cMrustdb record: %s%c%c", 0, 0, r->err.sqlstate, 0, r->err.message, 0, 0);
    messages_end(&out, at);
    const Status unwanted = stream_send(&r->client.stream, out.p, out.len, &r->err);
    (void)unwanted;
    strbuf_done(&out);
}

/* ---- the session ---- */

/*
 * Relays what can be read and sent in one direction without waiting, and records it. Returns ST_WOULD_BLOCK if nothing
 * has moved.
 */
static Status move_bytes(Relay *r, End *from, End *to)
{
    size_t n = 0;
    if (from->unsent.len == 0) {
        TRY(stream_try_read(&from->stream, from->buffer, BUFFER_BYTES, &r->err, &n));
        from->unsent = (Str){from->buffer, n};
        wire_capture_take(r->capture, from == &r->client ? SENT_BY_CLIENT : SENT_BY_SERVER, from->unsent);
    }
    const Status st = stream_try_send(&to->stream, &from->unsent, &r->err);
    /* The last words of a server that has hung up are still to be passed on. */
    return st != ST_OK && to == &r->server ? ST_WOULD_BLOCK : st;
}

static Status relay_bytes(Relay *r, NetPoller *poller)
{
    TRY(net_poller_watch(poller, r->client.stream.fd, SENT_BY_CLIENT, true, true, &r->err));
    TRY(net_poller_watch(poller, r->server.stream.fd, SENT_BY_SERVER, true, true, &r->err));
    for (;;) {
        NetEvent events[SENDERS];
        unsigned n;
        const Status up = move_bytes(r, &r->client, &r->server), down = move_bytes(r, &r->server, &r->client);
        if ((up != ST_OK && up != ST_WOULD_BLOCK) || (down != ST_OK && down != ST_WOULD_BLOCK)) {
            return ST_END;
        }
        if (up != ST_OK && down != ST_OK) {
            TRY(net_poller_wait(poller, events, SENDERS, -1, &r->err, &n));
        }
    }
}

static Status serve(Relay *r, uint64_t session)
{
    NetPoller poller;
    TRY(begin(r));
    TRY(net_poller_init(&poller, &r->err));
    r->capture = wire_capture_begin(r->proxy, session, str_after(r->startup, 8));
    const Status st = relay_bytes(r, &poller);
    wire_capture_end(r->capture);
    net_poller_done(&poller);
    return st;
}

void proxy_serve(const Proxy *proxy, int fd, uint64_t session)
{
    Relay r = {.proxy = proxy, .client.stream = {.fd = fd, .wait_ms = LOGIN_WAIT_MS}, .server.stream.fd = -1};
    err_clear(&r.err);
    if (serve(&r, session) != ST_END) {
        refuse(&r);
    }
    stream_close(&r.server.stream);
    stream_close(&r.client.stream);
}
