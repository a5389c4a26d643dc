/*
 * net/choose.c: which protocol a new connection speaks.
 *
 * A connection that opens with a TLS record gets its handshake first, and ALPN names the protocol. Otherwise the
 * protocols look at the first bytes, which stay in the socket for the chosen one to read.
 */
#include "base/guard.h"
#include "net/server_int.h"

enum {
    TLS_HANDSHAKE = 22, /* RFC 8446, section 5.1: ContentType */
    EARLY_BYTES = 8192, /* of a handshake that are read here */
};

static void begin_tls(Connection *c)
{
    char early[EARLY_BYTES];
    const size_t n = connection_read(c, early, sizeof early);
    if (n > 0 && !secure_begin(c, (Str){early, n})) {
        secure_give_up(c, "SSL is off");
    }
}

bool connection_adopt_protocol(Connection *c, const Protocol *protocol)
{
    c->state = protocol != NULL ? mem_alloc0(&c->server->budget, protocol->state_bytes) : NULL;
    if (c->state == NULL) {
        log_line(c->server->log, LOG_NOTICE, "a connection was closed: %s",
                 protocol == NULL ? "it speaks no protocol that is served" : "out of memory");
        if (protocol != NULL) {
            c->protocol = protocol;
            connection_refuse(c, ST_OUT_OF_MEMORY);
            c->protocol = NULL; /* it has no state to close */
        }
        connection_close(c);
        return false;
    }
    c->protocol = protocol;
    atomic_store(&c->traits, 0);
    protocol->open(c);
    return true;
}

static bool choose_by_alpn(Connection *c)
{
    if (!secure_advance(c)) {
        return false;
    }
    const Str named = tls_protocol(c->tls);
    const Protocol *const *p = c->server->protocols;
    while (*p != NULL && !(named.len == 0 ? (*p)->is_tls_default : str_eq(named, str_from((*p)->alpn)))) {
        p++;
    }
    return connection_adopt_protocol(c, *p);
}

/* Too few bytes give the protocol that accepts any. */
static const Protocol *protocol_of(const Server *s, Str opening)
{
    const Protocol *const *p = s->protocols;
    while (*p != NULL && (*p)->recognizes != NULL && (opening.len < OPENING_BYTES || !(*p)->recognizes(opening))) {
        p++;
    }
    return *p;
}

/* What has arrived is read first: closing a socket with unread bytes resets it, which may overtake the refusal. */
void choose_refusal(Server *s, int fd, Status why)
{
    char early[EARLY_BYTES];
    size_t n = 0;
    Error ignored;
    err_clear(&ignored);
    n = net_read(fd, early, sizeof early, &ignored, &n) == ST_OK ? n : 0;
    const Protocol *protocol = protocol_of(s, (Str){early, n < OPENING_BYTES ? n : OPENING_BYTES});
    if (protocol != NULL && protocol->refusal != NULL && (n == 0 || early[0] != TLS_HANDSHAKE)) {
        const Str bytes = protocol->refusal(why);
        (void)!net_write(fd, bytes.p, bytes.len, &ignored, &n);
    }
}

void connection_enter_tunnel(Connection *c, const Protocol *inner, const Tunnel *tunnel, void *tunnel_state)
{
    ASSERT(c->tunnel == NULL && outq_queued_bytes(&c->out) == 0);
    guard_hold();
    c->protocol->close(c);
    guard_release();
    mem_free(&c->server->budget, c->state, c->protocol->state_bytes);
    c->protocol = NULL;
    c->tunnel = tunnel;
    c->tunnel_state = tunnel_state;
    connection_set_deadline(c, DEADLINE_LOGIN, engine_setting(c->server->engine, "authentication_timeout"));
    if (connection_adopt_protocol(c, inner)) {
        tunnel->resume(c);
    }
}

bool choose_protocol(Connection *c)
{
    if (c->tls != NULL) {
        return choose_by_alpn(c);
    }
    char opening[OPENING_BYTES];
    size_t n = 0;
    err_reuse(&c->scratch->err);
    const Status st = c->unread ? net_peek(c->fd, opening, sizeof opening, &c->scratch->err, &n) : ST_WOULD_BLOCK;
    if (st == ST_OK && opening[0] == TLS_HANDSHAKE) {
        begin_tls(c);
        return c->tls != NULL && choose_by_alpn(c);
    }
    if (st == ST_OK && n == sizeof opening) {
        return connection_adopt_protocol(c, protocol_of(c->server, (Str){opening, n}));
    }
    if ((st != ST_OK && st != ST_WOULD_BLOCK) || c->hung_up || c->terminated) {
        connection_close(c);
    }
    return false;
}
