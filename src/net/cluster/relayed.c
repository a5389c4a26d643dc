/*
 * net/cluster/relayed.c: the facts of a relayed client as bytes, and the server's end of a connection that another node has dialed.
 *
 * The facts are a list of fields, each one byte of length and that many bytes; a field of no bytes ends it. Texts include their zero.
 * A reader passes over further fields of a length that it does not know, so a later release can add some.
 */
#include "net/cluster/relayed.h"

#include "net/cluster/uplink.h"
#include "net/server_int.h"
#include "session/replica/replica.h"

/* The bytes of the first field. */
enum {
    FACT_ROUTE,
    FACT_PROTOCOL,
    FACT_MAY_TRUST,
    FACT_FAMILY,
    FACT_IS_OWN_USER,
    FACT_ENCRYPTED,
    FACT_HAS_AUTHORITIES,
    FACT_HAS_CERTIFICATE,
    FACT_BINDING_BYTES,
    FACT_PORT,
    FACT_BITS = FACT_PORT + 2,
    FACT_BYTES = FACT_BITS + 4,
};

void connection_relayed_client(Connection *c, RelayedClient *out_client)
{
    if (c->relayed != NULL) {
        memcpy(out_client, c->relayed, sizeof *out_client);
        return;
    }
    memset(out_client, 0, sizeof *out_client);
    connection_client(c, &out_client->client);
    out_client->protocol = c->tunnel != NULL ? c->tunnel->protocol : CLIENT_POSTGRES;
    out_client->may_trust = c->tunnel == NULL || c->tunnel->may_trust(c);
    out_client->binding_bytes = c->tls != NULL ? (uint8_t)tls_binding(c->tls, out_client->binding) : 0;
}

/* ---- as bytes ---- */

static void put_field(StrBuf *out, const void *p, size_t bytes)
{
    ASSERT(bytes > 0 && bytes <= UINT8_MAX);
    strbuf_putc(out, (char)bytes);
    strbuf_append(out, p, bytes);
}

void relayed_client_encode(const RelayedClient *r, StrBuf *out)
{
    const Client *c = &r->client;
    const char *const texts[] = {c->tls.version, c->tls.cipher,  c->tls.subject,       c->tls.issuer,
                                 c->tls.serial,  c->common_name, c->distinguished_name};
    uint8_t facts[FACT_BYTES] = {
        [FACT_ROUTE] = (uint8_t)r->route,
        [FACT_PROTOCOL] = (uint8_t)r->protocol,
        [FACT_MAY_TRUST] = r->may_trust,
        [FACT_FAMILY] = (uint8_t)c->peer.family,
        [FACT_IS_OWN_USER] = c->is_own_user,
        [FACT_ENCRYPTED] = c->encrypted,
        [FACT_HAS_AUTHORITIES] = c->has_authorities,
        [FACT_HAS_CERTIFICATE] = c->tls.has_certificate,
        [FACT_BINDING_BYTES] = r->binding_bytes,
    };
    store_u16(facts + FACT_PORT, c->peer.port);
    store_u32(facts + FACT_BITS, (uint32_t)c->tls.bits);
    put_field(out, facts, sizeof facts);
    put_field(out, c->peer.bytes, sizeof c->peer.bytes);
    put_field(out, r->binding, sizeof r->binding);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        put_field(out, texts[i], strlen(texts[i]) + 1);
    }
    if (r->parcel_bytes != 0) {
        put_field(out, &r->parcel_bytes, sizeof r->parcel_bytes);
    }
    if (r->is_reusable) {
        put_field(out, r->reuse_key, sizeof r->reuse_key);
    }
    strbuf_putc(out, '\0');
}

static bool take_field(Str *io_bytes, Str *out_field)
{
    if (io_bytes->len == 0 || (uint8_t)io_bytes->p[0] >= io_bytes->len) {
        return false;
    }
    *out_field = (Str){io_bytes->p + 1, (uint8_t)io_bytes->p[0]};
    *io_bytes = (Str){out_field->p + out_field->len, io_bytes->len - 1 - out_field->len};
    return true;
}

static bool take_bytes(Str *io_bytes, void *out, size_t bytes)
{
    Str field;
    if (!take_field(io_bytes, &field) || field.len != bytes) {
        return false;
    }
    memcpy(out, field.p, bytes);
    return true;
}

static bool take_text(Str *io_bytes, char *out, size_t room)
{
    Str field;
    if (!take_field(io_bytes, &field) || field.len > room || strnlen(field.p, field.len) + 1 != field.len) {
        return false;
    }
    memcpy(out, field.p, field.len);
    return true;
}

static bool read_facts(const uint8_t facts[FACT_BYTES], RelayedClient *r)
{
    Client *c = &r->client;
    if (facts[FACT_ROUTE] > CLUSTER_ROUTE_DIRECT || facts[FACT_PROTOCOL] == CLIENT_LIBRARY ||
        facts[FACT_PROTOCOL] >= CLIENT_PROTOCOLS || facts[FACT_FAMILY] > NET_IPV6 ||
        facts[FACT_BINDING_BYTES] > TLS_BINDING_BYTES_MAX) {
        return false;
    }
    r->route = (ClusterRoute)facts[FACT_ROUTE];
    r->protocol = (ClientProtocol)facts[FACT_PROTOCOL];
    r->may_trust = facts[FACT_MAY_TRUST] != 0;
    r->binding_bytes = facts[FACT_BINDING_BYTES];
    c->peer.family = (NetFamily)facts[FACT_FAMILY];
    c->peer.port = load_u16(facts + FACT_PORT);
    c->is_own_user = facts[FACT_IS_OWN_USER] != 0;
    c->encrypted = facts[FACT_ENCRYPTED] != 0;
    c->has_authorities = facts[FACT_HAS_AUTHORITIES] != 0;
    c->tls.has_certificate = facts[FACT_HAS_CERTIFICATE] != 0;
    c->tls.bits = (int32_t)load_u32(facts + FACT_BITS);
    return true;
}

/* Their lengths tell them apart. */
static bool take_optional_fields(Str *io_bytes, RelayedClient *r)
{
    Str field;
    do {
        if (!take_field(io_bytes, &field)) {
            return false;
        }
        if (field.len == sizeof r->parcel_bytes) {
            r->parcel_bytes = load_u32(field.p);
        } else if (field.len == sizeof r->reuse_key) {
            r->is_reusable = true;
            memcpy(r->reuse_key, field.p, field.len);
        }
    } while (field.len > 0);
    return true;
}

bool relayed_client_decode(Str *io_bytes, RelayedClient *out_client)
{
    RelayedClient r;
    Client *c = &r.client;
    uint8_t facts[FACT_BYTES];
    memset(&r, 0, sizeof r); /* the pool of sessions compares these facts as memory */
    bool is_valid = take_bytes(io_bytes, facts, sizeof facts) && read_facts(facts, &r) &&
                    take_bytes(io_bytes, c->peer.bytes, sizeof c->peer.bytes) &&
                    take_bytes(io_bytes, r.binding, sizeof r.binding) &&
                    take_text(io_bytes, c->tls.version, sizeof c->tls.version) &&
                    take_text(io_bytes, c->tls.cipher, sizeof c->tls.cipher) &&
                    take_text(io_bytes, c->tls.subject, sizeof c->tls.subject) &&
                    take_text(io_bytes, c->tls.issuer, sizeof c->tls.issuer) &&
                    take_text(io_bytes, c->tls.serial, sizeof c->tls.serial) &&
                    take_text(io_bytes, c->common_name, sizeof c->common_name) &&
                    take_text(io_bytes, c->distinguished_name, sizeof c->distinguished_name);
    is_valid = is_valid && take_optional_fields(io_bytes, &r);
    if (is_valid) {
        memcpy(out_client, &r, sizeof r);
    }
    return is_valid;
}

/* ---- a dialed connection ---- */

/* A hello is the facts of the first client, and the ALPN name of its protocol. */
static const Protocol *read_hello(const Server *s, Str hello, RelayedClient *out_client)
{
    if (!relayed_client_decode(&hello, out_client)) {
        return NULL;
    }
    const Protocol *const *p = s->protocols;
    while (*p != NULL && !str_eq(hello, str_from((*p)->alpn))) {
        p++;
    }
    return *p != NULL ? (*p)->when_relayed : NULL;
}

/* The caller owns the result, which has the socket but does not watch it yet. NULL: *out_why says why. */
static Connection *new_connection(Server *s, Str hello, ClusterSocket socket, const Protocol **out_protocol,
                                  const char **out_why)
{
    RelayedClient *relayed = mem_alloc(&s->budget, sizeof *relayed);
    const Protocol *protocol = relayed != NULL ? read_hello(s, hello, relayed) : NULL;
    Connection *c = protocol != NULL ? connection_new_relayed(s, socket.fd, &relayed->client.peer) : NULL;
    if (c == NULL) {
        *out_why = relayed != NULL && protocol == NULL ? "its protocol is not served" : "too many connections";
        mem_free(&s->budget, relayed, relayed != NULL ? sizeof *relayed : 0);
        return NULL;
    }
    c->relayed = relayed;
    c->tls = socket.tls;
    *out_protocol = protocol;
    return c;
}

static void begin_serving(Connection *c, const Protocol *protocol, Str opening, uint32_t parcel_bytes)
{
    const bool has_opening = protocol->take_opening != NULL && (opening.len > 0 || parcel_bytes > 0);
    if (connection_watch(c, NULL) == ST_OK && connection_adopt_protocol(c, protocol) && has_opening) {
        c->broken |= !protocol->take_opening(c, opening, parcel_bytes);
    }
    atomic_fetch_or(&c->signals, SIGNAL_READ); /* the Tls may hold bytes of which no event tells */
    queue_push(c->server, c);
}

void server_adopt(Server *s, uint64_t from, Str hello, ClusterSocket socket)
{
    const Protocol *protocol = NULL;
    const char *why = NULL;
    Connection *c = new_connection(s, hello, socket, &protocol, &why);
    if (c == NULL) {
        log_line(s->log, LOG_WARNING, "a client that node %llu has relayed was refused: %s", (unsigned long long)from,
                 why);
        tls_free(socket.tls);
        net_close(socket.fd);
        return;
    }
    atomic_store(&c->linked_node, from);
    begin_serving(c, protocol, STR_LIT(""), c->relayed->parcel_bytes);
}

/* The router may have chosen this server by the status of the replica's previous engine. */
static bool serves_route(Server *s, Str hello)
{
    RelayedClient client;
    return !server_evicts(s) && relayed_client_decode(&hello, &client) &&
           !(cluster_route_needs_leader(client.route) && engine_is_follower(s->engine));
}

bool server_take_over(Server *s, const HandedClient *client)
{
    const Protocol *protocol = NULL;
    const char *why = NULL;
    Connection *c =
        serves_route(s, client->hello) ? new_connection(s, client->hello, client->socket, &protocol, &why) : NULL;
    if (c != NULL) {
        c->relayed->is_handed = true;
        begin_serving(c, protocol, client->opening, c->relayed->parcel_bytes);
    }
    return c != NULL;
}

bool server_take_back(Server *s, const HandedClient *client)
{
    RelayedClient facts;
    const Protocol *protocol = !server_evicts(s) ? read_hello(s, client->hello, &facts) : NULL;
    Connection *c = protocol != NULL ? connection_new_client(s, client->socket.fd, &facts.client.peer) : NULL;
    if (c != NULL) {
        c->tls = client->socket.tls;
        c->broken |= client->uplink != NULL && !uplink_resume(c, client->uplink);
        begin_serving(c, protocol, client->opening, facts.parcel_bytes);
    }
    return c != NULL;
}
