/*
 * net/cluster/reuse.c: see reuse.h. A greeting is the key, the length of the hello in two bytes, and the hello.
 */
#include "net/cluster/reuse.h"

#include "net/server_int.h"

enum {
    HEAD_BYTES = REUSE_KEY_BYTES + 2,
    HELLO_BYTES_MAX = 4096,
    CONSENT = 'y',
};

/* An unused connection has sent all that it had, so its socket takes a byte at once. */
static bool send_byte(Connection *c, char byte)
{
    size_t n = 0;
    return connection_write_socket(c, &(struct iovec){&byte, 1}, 1, NULL, &n) == ST_OK && n == 1;
}

/* Closes the connection without its socket, which the caller then owns. */
static ClusterSocket take_socket(Connection *c)
{
    const ClusterSocket socket = {c->fd, c->tls};
    net_poller_remove(&c->server->poller, c->fd);
    connection_give_up(c);
    return socket;
}

/* ---- an unused connection ---- */

typedef struct Unused {
    char mark; /* that is still to be sent; 0 = it has been */
    size_t n_read;
    char greeting[HEAD_BYTES + HELLO_BYTES_MAX];
} Unused;

static bool has_key(const Connection *c, const Unused *u)
{
    uint8_t differs = 0;
    for (size_t i = 0; i < REUSE_KEY_BYTES; i++) {
        differs |= (uint8_t)u->greeting[i] ^ c->relayed->reuse_key[i]; /* in constant time */
    }
    return differs == 0;
}

static void take_greeting(Connection *c, const Unused *u)
{
    const Str hello = {u->greeting + HEAD_BYTES, load_u16(u->greeting + REUSE_KEY_BYTES)};
    const bool is_sound = has_key(c, u) && hello.len <= HELLO_BYTES_MAX;
    if (is_sound && u->n_read < HEAD_BYTES + hello.len) {
        return;
    }
    if (!is_sound || u->n_read > HEAD_BYTES + hello.len || !send_byte(c, CONSENT)) {
        c->broken = true;
        return;
    }
    const uint64_t from = atomic_load(&c->linked_node);
    server_adopt(c->server, from, hello, take_socket(c));
}

static Turn turn(Connection *c, uint32_t signals)
{
    Unused *u = c->state;
    (void)signals;
    c->broken |= u->mark != 0 && !send_byte(c, u->mark);
    u->mark = 0;
    c->broken |= server_evicts(c->server); /* The other node then dials, and is refused. */
    while (!c->broken && c->fd >= 0 && c->unread && u->n_read < sizeof u->greeting) {
        u->n_read += connection_read(c, u->greeting + u->n_read, sizeof u->greeting - u->n_read);
    }
    if (!c->broken && c->fd >= 0 && u->n_read >= HEAD_BYTES) {
        take_greeting(c, u);
    }
    return TURN_DONE;
}

/* The other node closes the connection when it has not needed it for a while. */
static void open_unused(Connection *c)
{
    connection_set_deadline(c, DEADLINE_NONE, 0);
    atomic_store(&c->traits, CLIENT_IS_ABSENT);
    atomic_fetch_add(&c->server->cluster.n_unused, 1);
}

static void close_unused(Connection *c)
{
    atomic_fetch_sub(&c->server->cluster.n_unused, 1);
}

static const Protocol UNUSED_PROTOCOL = {
    .state_bytes = sizeof(Unused),
    .open = open_unused,
    .turn = turn,
    .close = close_unused,
};

/* ---- the serving node ---- */

bool connection_is_reusable(const Connection *c)
{
    return c->relayed != NULL && c->relayed->is_reusable;
}

void connection_release(Connection *c, char mark)
{
    Server *s = c->server;
    ASSERT(connection_is_reusable(c) && outq_queued_bytes(&c->out) == 0 && mark != 0);
    RelayedClient *facts = mem_alloc0(&s->budget, sizeof *facts); /* F9 */
    Connection *unused = facts != NULL ? connection_new_relayed(s, c->fd, &facts->client.peer) : NULL;
    if (unused == NULL) {
        mem_free(&s->budget, facts, facts != NULL ? sizeof *facts : 0);
        connection_close(c);
        return;
    }
    memcpy(facts->reuse_key, c->relayed->reuse_key, sizeof facts->reuse_key);
    unused->relayed = facts;
    atomic_store(&unused->linked_node, atomic_load(&c->linked_node));
    unused->tls = take_socket(c).tls;
    if (connection_watch(unused, NULL) == ST_OK && connection_adopt_protocol(unused, &UNUSED_PROTOCOL)) {
        ((Unused *)unused->state)->mark = mark;
    }
    atomic_fetch_or(&unused->signals, SIGNAL_READ); /* The Tls may hold bytes of which no event tells. */
    queue_push(s, unused);
}

/* ---- the relaying node ---- */

static Status await_consent(ClusterSocket socket, int64_t timeout_us, Error *err)
{
    const int64_t until_us = os_monotonic_us() + timeout_us;
    for (int64_t left_us = timeout_us; left_us > 0; left_us = until_us - os_monotonic_us()) {
        char answer = 0;
        size_t n = 0;
        (void)!net_wait(socket.fd, false, (int)(left_us / 1000) + 1, NULL);
        tls_arrived(socket.tls, false);
        const Status st = tls_read(socket.tls, &answer, 1, NULL, &n);
        if (st != ST_WOULD_BLOCK) {
            return st == ST_OK && answer == CONSENT ? ST_OK : ST_END;
        }
    }
    return err_set(err, ST_CONNECTION_FAILURE, "the other node does not answer");
}

Status reuse_greet(ClusterSocket socket, const uint8_t key[REUSE_KEY_BYTES], Str hello, int64_t timeout_us, Error *err)
{
    char greeting[HEAD_BYTES + HELLO_BYTES_MAX];
    size_t n = 0;
    ASSERT(hello.len <= HELLO_BYTES_MAX);
    memcpy(greeting, key, REUSE_KEY_BYTES);
    store_u16(greeting + REUSE_KEY_BYTES, (uint16_t)hello.len);
    memcpy(greeting + HEAD_BYTES, hello.p, hello.len);
    const struct iovec all = {greeting, HEAD_BYTES + hello.len};
    if (tls_writev(socket.tls, &all, 1, NULL, &n) != ST_OK || n != all.iov_len) { /* It fits an empty socket. */
        return ST_END;
    }
    return await_consent(socket, timeout_us, err);
}
