/*
 * net/cluster/uplink.c: see uplink.h.
 */
#include "net/cluster/uplink.h"

#include "base/try.h"
#include "catalog/shard/groups.h"
#include "net/cluster/reuse.h"
#include "net/server_int.h"
#include "os/net/socket_pair.h"

enum {
    VECTORS_MAX = 16,
    IDLE_MAX = 128,
    IDLE_US = 10 * 1000 * 1000,
    CHOOSE_AGAIN_US = 20 * 1000,
    DIAL_AGAIN_US = 50 * 1000,
    DIAL_MIN_US =
        1000 * 1000, /* a later attempt may take as long as the client has waited, for the sake of a slow node */
    DIAL_MAX_US = 4 * 1000 * 1000,
    DIALS_MAX = 16, /* at once, to one server. A node cuts off its oldest handshake when it has 128 */
};

static void destroy(Server *s, Uplink *u)
{
    tls_free(u->socket.tls);
    net_close(u->socket.fd);
    outq_done(&u->out);
    mem_free(&s->budget, u, sizeof *u);
}

/* An uplink within the node has no TLS. */
static Status receive(Uplink *u, char *p, size_t room, size_t *out_bytes)
{
    return u->socket.tls != NULL ? tls_read(u->socket.tls, p, room, NULL, out_bytes)
                                 : net_read(u->socket.fd, p, room, NULL, out_bytes);
}

static Status transmit(Uplink *u, const struct iovec *iov, unsigned n, size_t *out_bytes)
{
    return u->socket.tls != NULL ? tls_writev(u->socket.tls, iov, n, NULL, out_bytes)
                                 : net_writev(u->socket.fd, iov, n, NULL, out_bytes);
}

static void note_arrival(Uplink *u, bool has_hung_up)
{
    if (u->socket.tls != NULL) {
        tls_arrived(u->socket.tls, has_hung_up);
    }
}

static Status watch(Connection *c, Uplink *u, bool is_first, Error *err)
{
    return net_poller_watch(&c->server->poller, u->socket.fd, connection_key(c) | UPLINK_KEY, is_first, u->watch_write,
                            err);
}

static Status attach(Connection *c, Uplink *u, Error *err)
{
    u->watch_write = false;
    u->unread = true;
    const Status st = watch(c, u, true, err);
    if (st != ST_OK) {
        destroy(c->server, u);
        return st;
    }
    c->uplink = u;
    const GroupId group = u->target.group != 0 ? u->target.group : GROUP_HOME;
    atomic_store(&c->led_group, cluster_route_needs_leader(u->route) && group <= UINT16_MAX ? (uint16_t)group : 0);
    atomic_store(&c->linked_node, u->target.node);
    return ST_OK;
}

static Uplink *detach(Connection *c)
{
    Uplink *u = c->uplink;
    atomic_store(&c->linked_node, 0);
    net_poller_remove(&c->server->poller, u->socket.fd);
    c->uplink = NULL;
    return u;
}

void uplink_close(Connection *c)
{
    if (c->uplink != NULL) {
        destroy(c->server, detach(c));
    }
}

void uplink_suspend(Connection *c, Uplink *out_uplink)
{
    Uplink *u = detach(c);
    ASSERT(outq_queued_bytes(&u->out) == 0);
    outq_done(&u->out);
    *out_uplink = *u;
    mem_free(&c->server->budget, u, sizeof *u);
}

bool uplink_resume(Connection *c, const Uplink *suspended)
{
    Uplink *u = mem_alloc(&c->server->budget, sizeof *u);
    if (u == NULL) {
        tls_free(suspended->socket.tls);
        net_close(suspended->socket.fd);
        return false;
    }
    *u = *suspended;
    outq_init(&u->out, &c->server->budget);
    note_arrival(u, false);
    return attach(c, u, NULL) == ST_OK;
}

/* ---- idle ones, newest first ---- */

void uplink_keep(Connection *c)
{
    ClusterState *cluster = &c->server->cluster;
    Uplink *u = detach(c);
    ASSERT(u->reuse != REUSE_NEVER);
    u->idle_since_us = os_monotonic_us();
    mutex_lock(&cluster->mutex);
    const bool is_kept = !u->is_ending && outq_queued_bytes(&u->out) == 0 && cluster->n_idle < IDLE_MAX;
    if (is_kept) {
        u->next_idle = cluster->idle;
        cluster->idle = u;
        cluster->n_idle++;
    }
    mutex_unlock(&cluster->mutex);
    if (!is_kept) {
        destroy(c->server, u);
    }
}

static bool suits(const Uplink *u, ClusterTarget target, const UplinkOrder *order)
{
    return u->target.node == target.node && u->target.group == target.group && u->route == order->client->route &&
           u->reuse == order->reuse;
}

static Uplink *take_idle(ClusterState *cluster, ClusterTarget target, const UplinkOrder *order)
{
    mutex_lock(&cluster->mutex);
    Uplink **at = &cluster->idle;
    while (*at != NULL && !suits(*at, target, order)) {
        at = &(*at)->next_idle;
    }
    Uplink *u = *at;
    if (u != NULL) {
        *at = u->next_idle;
        cluster->n_idle--;
    }
    mutex_unlock(&cluster->mutex);
    return u;
}

/* A request that is sent to a server which has gone would get an unknown outcome for nothing. */
static bool is_still_open(Uplink *u)
{
    char byte;
    size_t n = 0;
    note_arrival(u, false);
    return receive(u, &byte, 1, &n) == ST_WOULD_BLOCK;
}

void uplinks_expire(Server *s, int64_t now_us)
{
    ClusterState *cluster = &s->cluster;
    mutex_lock(&cluster->mutex);
    Uplink **at = &cluster->idle;
    for (cluster->n_idle = 0; *at != NULL && (*at)->idle_since_us > now_us - IDLE_US; cluster->n_idle++) {
        at = &(*at)->next_idle;
    }
    Uplink *expired = *at;
    *at = NULL;
    mutex_unlock(&cluster->mutex);
    while (expired != NULL) {
        Uplink *u = expired;
        expired = u->next_idle;
        destroy(s, u);
    }
}

/* ---- opening ---- */

static void put_hello(const Protocol *protocol, const RelayedClient *client, StrBuf *out)
{
    relayed_client_encode(client, out);
    strbuf_puts(out, protocol->alpn);
}

static int64_t timeout_us_of(const UplinkOrder *order)
{
    const int64_t waited_us = order->is_last ? DIAL_MAX_US : os_monotonic_us() - order->since_us;
    return waited_us < DIAL_MIN_US ? DIAL_MIN_US : waited_us < DIAL_MAX_US ? waited_us : DIAL_MAX_US;
}

static Status send_hello(Ctx *cx, Server *s, Uplink *u, Str hello, int64_t timeout_us)
{
    const ServerCluster *ops = s->cluster.ops;
    if (u->socket.fd >= 0) {
        return reuse_greet(u->socket, u->reuse_key, hello, timeout_us, cx->err);
    }
    TRY(ops->dial(ops->arg, cx, u->target, u->route, hello, timeout_us, &u->socket));
    atomic_fetch_add(&s->cluster.n_handshakes, 1);
    return ST_OK;
}

/* Waits until the uplink's server agrees to serve the client. It dials unless the uplink has a socket. */
static Status introduce_client(Connection *c, Uplink *u, const UplinkOrder *order, Error *err)
{
    Server *s = c->server;
    RelayedClient client = *order->client;
    StrBuf hello;
    Ctx cx;
    client.is_reusable = u->reuse == REUSE_AFTER_HELLO;
    memcpy(client.reuse_key, u->reuse_key, sizeof client.reuse_key);
    ctx_init(&cx, err, &s->budget, NULL);
    strbuf_init(&hello, &s->budget);
    put_hello(order->protocol, &client, &hello);
    worker_wait_begin(c);
    const Status st =
        hello.failed ? ctx_nomem(&cx, hello.len) : send_hello(&cx, s, u, strbuf_str(&hello), timeout_us_of(order));
    worker_wait_end(c);
    strbuf_done(&hello);
    return st;
}

/* NULL: all entries are in use for other servers. */
static Dialing *dialing_of_locked(ClusterState *cluster, ClusterTarget target)
{
    Dialing *spare = NULL;
    for (Dialing *d = cluster->dialing; d < cluster->dialing + DIALED_SERVERS_MAX; d++) {
        if (d->node == target.node && d->group == target.group) {
            return d;
        }
        spare = d->count == 0 && (spare == NULL || d->failed_us < spare->failed_us) ? d : spare;
    }
    if (spare != NULL) {
        *spare = (Dialing){.node = target.node, .group = target.group};
    }
    return spare;
}

void uplink_expect_refusals(Connection *c)
{
    ClusterState *cluster = &c->server->cluster;
    mutex_lock(&cluster->mutex);
    Dialing *d = dialing_of_locked(cluster, c->uplink->target);
    if (d != NULL && d->failed_us == 0) {
        d->failed_us = os_monotonic_us();
    }
    mutex_unlock(&cluster->mutex);
}

/* F7. ST_WOULD_BLOCK: it is not this client's turn. A last attempt does not wait for one. */
static Status dial_in_turn(Connection *c, Uplink *u, const UplinkOrder *order, Error *err)
{
    ClusterState *cluster = &c->server->cluster;
    mutex_lock(&cluster->mutex);
    Dialing *d = order->is_last ? NULL : dialing_of_locked(cluster, u->target);
    const bool has_turn = d != NULL && d->count < (d->failed_us != 0 ? 1 : DIALS_MAX) &&
                          os_monotonic_us() >= d->failed_us + DIAL_AGAIN_US;
    if (has_turn) {
        d->count++;
    }
    mutex_unlock(&cluster->mutex);
    if (!has_turn) {
        return d == NULL ? introduce_client(c, u, order, err) : ST_WOULD_BLOCK;
    }
    const Status st = introduce_client(c, u, order, err);
    mutex_lock(&cluster->mutex);
    d->count--;
    d->failed_us = st != ST_OK ? os_monotonic_us() : 0;
    mutex_unlock(&cluster->mutex);
    return st;
}

typedef struct Handover {
    uint32_t group;
    HandedClient client;
    bool is_done;
} Handover;

static void offer(void *handover, uint32_t group, Server *s)
{
    Handover *h = handover;
    h->is_done |= group == h->group && server_take_over(s, &h->client);
}

/* Each request describes its client, so the hello describes the pair of sockets. */
static Status connect_within_node(Server *s, Uplink *u, const UplinkOrder *order, Error *err)
{
    const RelayedClient pair = {.client.peer.family = NET_UNIX, .route = u->route, .protocol = order->client->protocol};
    int fds[2];
    StrBuf hello;
    TRY(net_socket_pair(err, fds));
    strbuf_init(&hello, &s->budget);
    put_hello(order->protocol, &pair, &hello);
    Handover h = {.group = u->target.group, .client = {.socket.fd = fds[1], .hello = strbuf_str(&hello)}};
    if (!hello.failed) {
        s->cluster.ops->each_group_server(s->cluster.ops->arg, offer, &h);
    }
    strbuf_done(&hello);
    if (!h.is_done) {
        net_close(fds[0]);
        net_close(fds[1]);
        return err_set(err, ST_CANNOT_CONNECT_NOW, "group %u takes no clients now", h.group);
    }
    u->socket.fd = fds[0];
    return ST_OK;
}

/* ST_END: no idle uplink to the target is left. */
static Status reuse_idle(Connection *c, ClusterTarget target, const UplinkOrder *order, Error *err)
{
    Status st = ST_END;
    for (Uplink *u; st == ST_END && (u = take_idle(&c->server->cluster, target, order)) != NULL;) {
        if (is_still_open(u)) {
            st = u->reuse == REUSE_AFTER_HELLO ? introduce_client(c, u, order, err) : ST_OK;
        }
        if (st == ST_OK) {
            return attach(c, u, err);
        }
        destroy(c->server, u);
    }
    return st;
}

static Status open_new(Connection *c, ClusterTarget target, const UplinkOrder *order, Error *err)
{
    Server *s = c->server;
    Uplink *u = mem_alloc(&s->budget, sizeof *u);
    if (u == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    *u = (Uplink){.socket.fd = -1, .target = target, .route = order->client->route, .reuse = order->reuse};
    os_random_bytes(u->reuse_key, sizeof u->reuse_key);
    const Status st = target.node == 0 && u->reuse == REUSE_AT_ONCE ? connect_within_node(s, u, order, err)
                                                                    : dial_in_turn(c, u, order, err);
    if (st != ST_OK) {
        mem_free(&s->budget, u, sizeof *u);
        return st;
    }
    outq_init(&u->out, &s->budget);
    return attach(c, u, err);
}

Status uplink_open(Connection *c, ClusterTarget target, const UplinkOrder *order, Error *err)
{
    ASSERT(c->uplink == NULL && c->relayed == NULL);
    const Status st = order->reuse != REUSE_NEVER ? reuse_idle(c, target, order, err) : ST_END;
    return st == ST_END ? open_new(c, target, order, err) : st;
}

/* ---- within the node ---- */

/* Only this server's firewall counts the connections of an address, so under such a limit it keeps them. */
static bool may_hand_over(Connection *c, ClusterTarget target, const UplinkOrder *order)
{
    return target.node == 0 && order->opening.len > 0 && c->tunnel == NULL && outq_queued_bytes(&c->out) == 0 &&
           server_setting(engine_settings(c->server->engine), SETTING_firewall_max_connections_per_address).i == 0;
}

/* The poller lets go first: the other server may close the descriptor at once, and the kernel give its number again. */
static Status hand_over(Connection *c, uint32_t group, const UplinkOrder *order, Error *err)
{
    Server *s = c->server;
    StrBuf hello;
    strbuf_init(&hello, &s->budget);
    put_hello(order->protocol, order->client, &hello);
    Handover h = {.group = group, .client = {{c->fd, c->tls}, strbuf_str(&hello), order->opening, NULL}};
    net_poller_remove(&s->poller, c->fd);
    connection_share_socket(c, false);
    if (!hello.failed && group == 0) {
        h.is_done = s->cluster.ops->hand_back(s->cluster.ops->arg, &h.client);
    } else if (!hello.failed) {
        s->cluster.ops->each_group_server(s->cluster.ops->arg, offer, &h);
    }
    strbuf_done(&hello);
    if (h.is_done) {
        connection_give_up(c);
        return ST_OK;
    }
    connection_share_socket(c, true);
    c->broken |= net_poller_watch(&s->poller, c->fd, connection_key(c), true, c->watch_write, NULL) != ST_OK;
    return err_set(err, ST_CANNOT_CONNECT_NOW, "group %u takes no clients now", group);
}

bool connection_hand_back(Connection *c, Str opening, uint32_t parcel_bytes)
{
    ASSERT(c->relayed != NULL && c->relayed->is_handed && outq_queued_bytes(&c->out) == 0);
    c->relayed->parcel_bytes = parcel_bytes;
    const UplinkOrder order = {.protocol = c->protocol, .client = c->relayed, .opening = opening};
    return hand_over(c, 0, &order, NULL) == ST_OK;
}

/* ---- finding the server ---- */

static Status reach(Connection *c, ClusterTarget target, const UplinkOrder *order, Error *err)
{
    if (target.node == 0 && target.group == 0) {
        return ST_OK;
    }
    return may_hand_over(c, target, order) ? hand_over(c, target.group, order, err)
                                           : uplink_open(c, target, order, err);
}

Status uplink_find(Connection *c, const UplinkOrder *order, Error *err)
{
    const ServerCluster *ops = c->server->cluster.ops;
    ClusterTarget target = {0};
    Error why;
    err_clear(&why);
    const bool is_chosen = ops->choose(ops->arg, order->client->route, order->group, order->is_sticky, &target) &&
                           (!order->needs_group || target.group == order->group);
    if (is_chosen && reach(c, target, order, &why) == ST_OK) {
        return ST_OK;
    }
    const int64_t now_us = os_monotonic_us();
    const bool has_hope = is_chosen || !ops->is_stranded(ops->arg);
    if (order->waits_on || (has_hope && now_us < order->since_us + CLUSTER_PATIENCE_US)) {
        /* Clients that all woke at once would leave the turns unused in between. */
        const int64_t spread_us = DIAL_AGAIN_US * (int64_t)(c->slot % DIALS_MAX) / DIALS_MAX;
        task_wake_at(c, now_us + (is_chosen ? DIAL_AGAIN_US + spread_us : CHOOSE_AGAIN_US));
        return ST_WOULD_BLOCK;
    }
    if (!is_chosen) {
        const Status st =
            order->needs_group && order->group != 0
                ? err_set(err, ST_CANNOT_CONNECT_NOW,
                          "group %u, which has the database, has no leader that this node can reach", order->group)
                : err_set(err, ST_CANNOT_CONNECT_NOW, "the cluster has no leader that this node can reach");
        err_detail(err, "A leader needs a majority of the voting nodes.");
        return st;
    }
    const Status st = err_set(err, ST_CANNOT_CONNECT_NOW, "could not reach %s %llu of the cluster",
                              target.group == 0 ? "node" : "group",
                              (unsigned long long)(target.group == 0 ? target.node : target.group));
    /* The client has not logged in, so it learns no address. */
    log_error(c->server->log, LOG_WARNING, why.status != ST_OK ? &why : err, "relaying a client");
    return st;
}

/* ---- bytes ---- */

void uplink_note(Uplink *u, uint32_t signals)
{
    if ((signals & (SIGNAL_UPLINK | SIGNAL_UNLINK)) != 0) {
        u->unread = true;
        u->unwritable = false;
        u->is_ending |= (signals & SIGNAL_UNLINK) != 0;
        note_arrival(u, u->is_ending);
    }
}

size_t uplink_read(Connection *c, char *p, size_t room)
{
    Uplink *u = c->uplink;
    size_t n = 0;
    if (!u->unread || u->has_ended) {
        return 0;
    }
    const Status st = receive(u, p, room, &n);
    u->unread = st == ST_OK && (u->is_ending || u->socket.tls == NULL || tls_may_have_more(u->socket.tls));
    u->has_ended = st != ST_OK && (st != ST_WOULD_BLOCK || u->is_ending);
    u->is_ending |= u->has_ended;
    return st == ST_OK ? n : 0;
}

bool uplink_flush(Connection *c)
{
    Uplink *u = c->uplink;
    bool has_failed = u->is_ending;
    while (!has_failed && !u->unwritable && outq_queued_bytes(&u->out) > 0) {
        struct iovec iov[VECTORS_MAX];
        size_t sent = 0;
        const Status st = transmit(u, iov, outq_vectors(&u->out, LSN_NONE, iov, VECTORS_MAX), &sent);
        if (st == ST_OK) {
            outq_consume(&u->out, sent);
        }
        u->unwritable = st == ST_WOULD_BLOCK;
        has_failed = st != ST_OK && st != ST_WOULD_BLOCK;
    }
    if (!has_failed && u->watch_write != u->unwritable) {
        u->watch_write = u->unwritable;
        has_failed = watch(c, u, false, NULL) != ST_OK;
    }
    if (has_failed) {
        outq_consume(&u->out, outq_queued_bytes(&u->out));
        if (!u->is_ending) {
            connection_wake(c->server, connection_key(c), SIGNAL_UNLINK);
        }
    }
    return outq_queued_bytes(&u->out) == 0;
}
