/*
 * net/cluster/member.c: a server as a member of a cluster: what its clock looks at, and its end when the engine is deposed.
 */
#include <fcntl.h>

#include "base/observe/metrics_text.h"
#include "catalog/shard/groups.h"
#include "net/server_int.h"

enum { STUCK_US = 1000 * 1000 };

void member_init(Server *s, const ServerCluster *ops)
{
    s->cluster.ops = ops;
    s->cluster.waiters.budget = &s->budget;
    mutex_init(&s->cluster.mutex, RANK_WAL_WAIT);
}

void member_done(Server *s)
{
    uplinks_expire(s, INT64_MAX);
    VEC_DONE(&s->cluster.waiters);
    mutex_done(&s->cluster.mutex);
}

const ServerCluster *server_cluster(const Server *s)
{
    return s->cluster.ops;
}

const char *server_why_unready(const Server *s, ClusterRoute route)
{
    ClusterView view = {.hears_leader = true, .is_leader = true};
    if (server_has_failed(s)) {
        return SERVER_FAILED_TEXT;
    }
    if (s->cluster.ops != NULL) {
        s->cluster.ops->view(s->cluster.ops->arg, &view);
    }
    if (route == CLUSTER_ROUTE_LEADER) {
        return view.is_leader ? NULL : "this node is not the leader";
    }
    if (view.is_drained) {
        return "this node is drained";
    }
    if (view.hangs && !view.is_leader) {
        return "the disk of this node does not answer";
    }
    if (!view.hears_leader) {
        return "the cluster has no leader that this node can reach";
    }
    return route == CLUSTER_ROUTE_LOCAL || view.is_fit_replica ? NULL
           : view.is_leader                                    ? "this node is not a replica"
                            : "this node is too far behind the leader, or its disk is slow or full";
}

typedef struct Readiness {
    uint32_t group;
    ClusterRoute route;
    const char *why_not;
} Readiness;

static void ask_group(void *readiness, uint32_t group, Server *s)
{
    Readiness *r = readiness;
    if (group == r->group && !server_is_draining(s)) {
        r->why_not = server_why_unready(s, r->route);
    }
}

const char *server_why_group_unready(const Server *s, uint32_t group, ClusterRoute route)
{
    if (group == 0) {
        return server_why_unready(s, route);
    }
    const ServerCluster *ops = s->cluster.ops;
    if (route == CLUSTER_ROUTE_LOCAL) { /* Any node can relay. */
        return ops->leader_of_group(ops->arg, group) != 0
                   ? server_why_unready(s, route)
                   : "the database's group has no leader that this node can reach";
    }
    Readiness r = {group, route, "this node has no open replica of the database's group"};
    ops->each_group_server(ops->arg, ask_group, &r);
    return r.why_not;
}

static void drain_group(void *arg, uint32_t group, Server *s)
{
    (void)arg, (void)group;
    server_drain(s);
}

void server_drain_groups(Server *s)
{
    s->cluster.ops->each_group_server(s->cluster.ops->arg, drain_group, NULL);
}

static void count_connections(void *count, uint32_t group, Server *s)
{
    (void)group;
    *(uint32_t *)count += server_connection_count(s);
}

uint32_t server_group_connection_count(Server *s)
{
    uint32_t count = 0;
    s->cluster.ops->each_group_server(s->cluster.ops->arg, count_connections, &count);
    return count;
}

static void add_offloads(void *sum, uint32_t group, Server *s)
{
    ClusterView *node = sum, view;
    (void)group;
    s->cluster.ops->view(s->cluster.ops->arg, &view);
    node->offloaded += view.offloaded;
    node->offloads_failed += view.offloads_failed;
}

void server_write_route_metrics(Server *s, StrBuf *out)
{
    ClusterView view;
    if (s->cluster.ops == NULL) {
        return;
    }
    s->cluster.ops->view(s->cluster.ops->arg, &view);
    s->cluster.ops->each_group_server(s->cluster.ops->arg, add_offloads, &view);
    mutex_lock(&s->table);
    const uint32_t relayed = s->relayed - atomic_load(&s->cluster.n_unused);
    mutex_unlock(&s->table);
    metrics_write_gauge(out, "rustdb_cluster_relayed_connections",
                        "Connections by which other nodes relay clients to this one.", relayed);
    metrics_write_counter(out, "rustdb_cluster_relay_handshakes_total",
                          "Connections that this node has opened to relay clients.",
                          (double)atomic_load(&s->cluster.n_handshakes));
    metrics_write_counter(out, "rustdb_cluster_offloaded_statements_total",
                          "Statements that a follower has computed for this node.", (double)view.offloaded);
    metrics_write_counter(out, "rustdb_cluster_failed_offloads_total",
                          "Statements that were sent to a follower in vain.", (double)view.offloads_failed);
}

/* ---- the clock ---- */

static bool is_alive(const ClusterView *view, uint64_t node)
{
    for (uint32_t i = 0; i < view->n_alive; i++) {
        if (view->alive[i] == node) {
            return true;
        }
    }
    return false;
}

static bool is_stale(const ServerCluster *ops, const ClusterView *view, uint64_t node, GroupId led_group)
{
    const uint64_t leader = led_group == 0            ? 0
                            : led_group == GROUP_HOME ? view->leader
                                                      : ops->leader_of_group(ops->arg, led_group);
    return !is_alive(view, node) || (leader != 0 && leader != node);
}

/* A paused node, or one behind a partition, closes no socket. */
static void check_link(void *arg, Connection *c)
{
    ClusterView *view = arg;
    const ServerCluster *ops = c->server->cluster.ops;
    const ConnectionKey key = connection_key(c); /* first: it is stale if the slot changes hands */
    const uint64_t node = atomic_load(&c->linked_node);
    const GroupId led_group = atomic_load(&c->led_group);
    if (node == 0 || !is_stale(ops, view, node, led_group)) {
        return;
    }
    ops->view(ops->arg, view); /* the link may be younger than the view */
    if (is_stale(ops, view, node, led_group)) {
        connection_wake(c->server, key, SIGNAL_UNLINK);
    }
}

static void wake_dismissible(void *arg, Connection *c)
{
    (void)arg;
    if ((atomic_load(&c->traits) & CLIENT_DISMISSIBLE) != 0) {
        connection_poke(c, SIGNAL_WAKE);
    }
}

void connection_share_socket(Connection *c, bool shares)
{
    ClusterState *cluster = &c->server->cluster;
    if (cluster->ops != NULL) {
        mutex_lock(&cluster->mutex);
        c->shares_socket = shares;
        mutex_unlock(&cluster->mutex);
    }
}

/* Only the owner of a connection can send an error, so the client just sees the end of the stream. */
static void hang_up_if_stuck(void *now_us, Connection *c)
{
    ClusterState *cluster = &c->server->cluster;
    mutex_lock(&cluster->mutex);
    if (c->shares_socket && *(const int64_t *)now_us - c->since_us >= STUCK_US) {
        ASSERT(c->fd >= 0); /* F8 */
        net_shutdown_write(c->fd);
    }
    mutex_unlock(&cluster->mutex);
}

/* F8. The node's thread, which deposes the server otherwise, may wait for the disk too. */
static void release_clients(Server *s, int64_t now_us)
{
    if (s->cluster.hung_since_us == 0) {
        s->cluster.hung_since_us = now_us;
        server_depose(s);
    } else if (now_us - s->cluster.hung_since_us >= STUCK_US) {
        connections_each(s, hang_up_if_stuck, &now_us);
    }
}

void member_look(Server *s, int64_t now_us)
{
    const ServerCluster *ops = s->cluster.ops;
    ClusterView view;
    ops->view(ops->arg, &view);
    connections_each(s, check_link, &view);
    if (server_dismisses_clients(s)) {
        connections_each(s, wake_dismissible, NULL);
    }
    if (view.hangs && engine_state(s->engine, NULL) != ST_OK) {
        release_clients(s, now_us);
    }
    fences_expire(s, now_us);
    uplinks_expire(s, now_us);
}

/* ---- sessions that leave ---- */

bool server_evicts(const Server *s)
{
    return server_is_draining(s) || !s->cluster.ops->takes_clients(s->cluster.ops->arg);
}

bool server_ends_pinned(const Server *s)
{
    return atomic_load(&s->cluster.ends_pinned);
}

void server_wake_sessions(Server *s, bool ends_pinned)
{
    size_t cursor = 0;
    atomic_store(&s->cluster.ends_pinned, ends_pinned);
    mutex_lock(&s->table);
    for (uint64_t pid = 0, slot = 0; u64map_next(&s->pids, &cursor, &pid, &slot);) {
        Connection *c = &s->blocks[slot / SLOTS_PER_BLOCK][slot % SLOTS_PER_BLOCK];
        if (!c->is_task) {
            connection_poke(c, SIGNAL_WAKE);
        }
    }
    mutex_unlock(&s->table);
}

/* ---- deposed ---- */

bool server_is_deposed(const Server *s)
{
    return atomic_load_explicit(&s->cluster.is_deposed, memory_order_acquire);
}

static void poke(void *arg, Connection *c)
{
    (void)arg;
    connection_poke(c, SIGNAL_DRAIN);
}

bool member_depose(Server *s)
{
    const bool is_news = !atomic_exchange(&s->cluster.is_deposed, true);
    atomic_store(&s->draining, true); /* second, so that no connection takes this for an orderly stop */
    return is_news;
}

void server_depose(Server *s)
{
    (void)member_depose(s);
    connections_each(s, poke, NULL);
    server_interrupt_all(s);
}

void server_share_listeners(const Server *s, Listeners *out_listeners)
{
    *out_listeners = (Listeners){.port = s->listen.port};
    for (const NetListener *l = s->listen.v; l < s->listen.v + s->listen.n; l++) {
        const int fd = fcntl(l->fd, F_DUPFD_CLOEXEC, 0);
        if (fd >= 0) {
            out_listeners->v[out_listeners->n++] =
                (NetListener){.fd = fd, .lock_fd = -1, .fd_limit = l->fd_limit, .addr = l->addr};
        }
    }
}

void connection_abandon(Connection *c)
{
    if (c->protocol->outlast != NULL && c->protocol->outlast(c)) {
        return;
    }
    const bool was_cut = c->is_mid_message || (c->tls != NULL && !tls_is_open(c->tls));
    const bool had_output = outq_queued_bytes(&c->out) > 0;
    if (was_cut || (c->ending && !had_output)) {
        connection_close(c);
        return;
    }
    outq_done(&c->out);
    outq_init(&c->out, &c->server->budget);
    c->broken = false; /* an error of the stopped engine breaks the connection, to keep it silent */
    c->ending = true;
    c->protocol->abandon(c, had_output);
    if (c->fd >= 0) {
        connection_write_ready(c, LSN_NONE);
        connection_close(c);
    }
}
