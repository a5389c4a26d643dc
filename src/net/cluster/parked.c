/*
 * net/cluster/parked.c: see parked.h.
 */
#include "net/cluster/parked.h"

#include "net/cluster/relayed.h"
#include "net/server_int.h"

typedef struct ParkedClient {
    struct ParkedClient *next;
    ClusterSocket socket;
    Str refusal;
    StrBuf bytes; /* the hello, and the opening; on the node's budget, like this struct */
    size_t hello_bytes;
} ParkedClient;

static void parked_free(ParkedClient *p)
{
    Budget *budget = p->bytes.budget;
    strbuf_done(&p->bytes);
    mem_free(budget, p, sizeof *p);
}

bool connection_park(Connection *c, Str opening, uint32_t parcel_bytes)
{
    Server *s = c->server;
    ASSERT(c->relayed == NULL && c->tunnel == NULL && outq_queued_bytes(&c->out) == 0);
    ParkedClient *p = mem_alloc(s->cluster.ops->budget, sizeof *p);
    if (p == NULL) {
        return false;
    }
    RelayedClient facts;
    connection_relayed_client(c, &facts);
    facts.parcel_bytes = parcel_bytes;
    const Status why = parcel_bytes > 0 ? ST_ADMIN_SHUTDOWN : ST_CANNOT_CONNECT_NOW;
    *p = (ParkedClient){.socket = {c->fd, c->tls}, .refusal = c->protocol->refusal(why)};
    strbuf_init(&p->bytes, s->cluster.ops->budget);
    relayed_client_encode(&facts, &p->bytes);
    strbuf_puts(&p->bytes, c->protocol->alpn);
    p->hello_bytes = p->bytes.len;
    strbuf_append(&p->bytes, opening.p, opening.len);
    if (p->bytes.failed) {
        parked_free(p);
        return false;
    }
    net_poller_remove(&s->poller, c->fd);
    mutex_lock(&s->cluster.mutex);
    p->next = s->listen.parked;
    s->listen.parked = p;
    mutex_unlock(&s->cluster.mutex);
    connection_give_up(c);
    return true;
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
}

void parked_release(ParkedClient **io_list, Server *s)
{
    while (*io_list != NULL) {
        ParkedClient *p = *io_list;
        const Str opening = {p->bytes.p + p->hello_bytes, p->bytes.len - p->hello_bytes};
        *io_list = p->next;
        if (s == NULL || !server_take_back(s, &(HandedClient){p->socket, {p->bytes.p, p->hello_bytes}, opening})) {
            refuse(p);
        }
        parked_free(p);
    }
}
