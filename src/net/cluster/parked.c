/*
 * net/cluster/parked.c: see parked.h.
 */
#include "net/cluster/parked.h"

#include "net/cluster/uplink.h"
#include "net/server_int.h"

enum { SEND_QUEUED_US = 200 * 1000, SEND_AGAIN_US = 2 * 1000 };

typedef struct ParkedClient {
    struct ParkedClient *next;
    ClusterSocket socket;
    Str refusal;
    StrBuf bytes; /* the hello, and the opening; on the node's budget, like this struct */
    size_t hello_bytes;
    bool is_relay;
    Uplink uplink; /* of a relay */
} ParkedClient;

static void parked_free(ParkedClient *p)
{
    Budget *budget = p->bytes.budget;
    strbuf_done(&p->bytes);
    mem_free(budget, p, sizeof *p);
}

/* NULL: there is no memory. */
static ParkedClient *parked_new(Connection *c, Str opening, uint32_t parcel_bytes, Str refusal)
{
    Budget *budget = c->server->cluster.ops->budget;
    ASSERT(c->relayed == NULL && c->tunnel == NULL && outq_queued_bytes(&c->out) == 0);
    ParkedClient *p = mem_alloc(budget, sizeof *p);
    if (p == NULL) {
        return NULL;
    }
    RelayedClient facts;
    connection_relayed_client(c, &facts);
    facts.parcel_bytes = parcel_bytes;
    *p = (ParkedClient){.socket = {c->fd, c->tls}, .refusal = refusal};
    strbuf_init(&p->bytes, budget);
    relayed_client_encode(&facts, &p->bytes);
    strbuf_puts(&p->bytes, c->protocol->alpn);
    p->hello_bytes = p->bytes.len;
    strbuf_append(&p->bytes, opening.p, opening.len);
    if (p->bytes.failed) {
        parked_free(p);
        return NULL;
    }
    return p;
}

static void park(Connection *c, ParkedClient *p)
{
    Server *s = c->server;
    net_poller_remove(&s->poller, c->fd);
    mutex_lock(&s->cluster.mutex);
    p->next = s->listen.parked;
    s->listen.parked = p;
    mutex_unlock(&s->cluster.mutex);
    connection_give_up(c);
}

bool connection_park(Connection *c, Str opening, uint32_t parcel_bytes)
{
    const Status why = parcel_bytes > 0 ? ST_ADMIN_SHUTDOWN : ST_CANNOT_CONNECT_NOW;
    ParkedClient *p = parked_new(c, opening, parcel_bytes, c->protocol->refusal(why));
    if (p != NULL) {
        park(c, p);
    }
    return p != NULL;
}

/* Returns whether both queues are empty. They cannot be parked, because TLS must be offered the same pieces again. */
static bool send_queued(Connection *c)
{
    const int64_t until_us = os_monotonic_us() + SEND_QUEUED_US;
    for (;;) {
        c->unwritable = c->uplink->unwritable = false;
        connection_write_ready(c, LSN_NONE);
        const bool is_sent = uplink_flush(c) && outq_queued_bytes(&c->out) == 0;
        if (is_sent || c->broken || os_monotonic_us() >= until_us) {
            return is_sent && !c->broken && !c->uplink->is_ending;
        }
        worker_wait_begin(c);
        os_sleep_us(SEND_AGAIN_US);
        worker_wait_end(c);
    }
}

bool connection_park_relay(Connection *c, Str state, Str refusal)
{
    ParkedClient *p = send_queued(c) ? parked_new(c, state, 0, refusal) : NULL;
    if (p != NULL) {
        p->is_relay = true;
        uplink_suspend(c, &p->uplink);
        park(c, p);
    }
    return p != NULL;
}

/* Closing a socket with unread bytes resets it, which may overtake the refusal. */
static void refuse(const ParkedClient *p)
{
    const struct iovec refusal = {(void *)(uintptr_t)p->refusal.p, p->refusal.len};
    char unread[16 * 1024];
    size_t n = 0;
    (void)!net_read(p->socket.fd, unread, sizeof unread, NULL, &n);
    (void)!(p->socket.tls != NULL ? tls_writev(p->socket.tls, &refusal, 1, NULL, &n)
                                  : net_write(p->socket.fd, p->refusal.p, p->refusal.len, NULL, &n));
    tls_free(p->socket.tls);
    net_close(p->socket.fd);
    if (p->is_relay) {
        tls_free(p->uplink.socket.tls);
        net_close(p->uplink.socket.fd);
    }
}

void parked_release(ParkedClient **io_list, Server *s)
{
    while (*io_list != NULL) {
        ParkedClient *p = *io_list;
        const Str opening = {p->bytes.p + p->hello_bytes, p->bytes.len - p->hello_bytes};
        const HandedClient client = {p->socket, {p->bytes.p, p->hello_bytes}, opening, p->is_relay ? &p->uplink : NULL};
        *io_list = p->next;
        if (s == NULL || !server_take_back(s, &client)) {
            refuse(p);
        }
        parked_free(p);
    }
}
