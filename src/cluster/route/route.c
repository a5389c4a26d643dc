/*
 * cluster/route/route.c: the life of a router, the confirmation of reads, and the connections between the servers of two nodes.
 *
 * Such a connection begins as a stream to the service "relay". The dialer sends the route in one byte and its server's hello, and the
 * other node answers with one byte if it serves that route now. Both then hand the connection to their servers. A client's bytes
 * follow only after that, so a dial that fails can be repeated.
 */
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "base/try.h"
#include "cluster/groups/groups.h"
#include "cluster/route/route_int.h"
#include "net/protocol.h"
#include "peer/peer.h"
#include "session/replica/replica.h"

enum {
    /* A dialer waits so long for an elected node's promotion, to save further handshakes. */
    PROMOTION_WAIT_US = 500 * 1000,
    PROMOTION_POLL_US = 2 * 1000,
    LOGINS_WAIT_US = 200 * 1000,
    LOGINS_POLL_US = 2 * 1000,
    REQUESTS_WAIT_US = 1000 * 1000,
};

static const char RELAY_SERVICE[] = "relay";

/* ---- reads ---- */

/* A lease says nothing about how far a follower has replayed. */
static bool has_lease(const Router *r, Lsn *out_lsn)
{
    return !engine_is_follower(r->engine) && raft_read_leased(r->group, out_lsn);
}

static bool confirm(void *router, int64_t staleness_us, ClusterRead *read)
{
    const Router *r = router;
    if (PLANTED("no_read_index") || (read->ticket == 0 && has_lease(r, &read->lsn))) {
        read->has_lsn = true;
        return true;
    }
    if (read->ticket == 0 && staleness_us > 0) {
        const RaftRead last = raft_read_last(r->group);
        read->has_lsn = last.ticket != 0 && os_monotonic_us() - last.begun_us <= staleness_us;
        read->lsn = last.lsn;
    }
    if (!read->has_lsn) {
        read->ticket = read->ticket != 0 ? read->ticket : raft_read_request(r->group);
        read->has_lsn = raft_read_confirmed(r->group) >= read->ticket;
        read->lsn = read->has_lsn ? raft_read_last(r->group).lsn : LSN_NONE;
    }
    return read->has_lsn;
}

Status router_confirm_read(Ctx *cx, Router *r, int64_t staleness_us, int64_t timeout_us)
{
    const int64_t now_us = os_monotonic_us();
    RaftRead read = raft_read_last(r->group);
    if (PLANTED("no_read_index")) {
        return ST_OK;
    }
    const bool is_recent = staleness_us > 0 && read.ticket != 0 && now_us - read.begun_us <= staleness_us;
    if (!is_recent && !has_lease(r, &read.lsn)) {
        TRY(raft_read_index(cx, r->group, timeout_us, &read));
    }
    if (!engine_is_follower(r->engine)) { /* a deposed engine never gets as far as its successor's first entry */
        return lsn_le(read.lsn, engine_replayed_lsn(r->engine))
                   ? ST_OK
                   : err_set(cx->err, ST_CANNOT_CONNECT_NOW, "this node no longer leads the cluster");
    }
    const int64_t left_us = now_us + timeout_us - os_monotonic_us();
    const Status st = engine_wait_replayed(cx, r->engine, read.lsn, timeout_us < 0 ? -1 : MAX(left_us, 0));
    return st == ST_WOULD_BLOCK
               ? err_set(cx->err, ST_CANNOT_CONNECT_NOW, "this node is too far behind the leader of the cluster")
               : st;
}

/* ---- connections between servers ---- */

static Status greet(Ctx *cx, PeerStream *stream, ClusterRoute route, Str hello, ClusterSocket *out_socket)
{
    const char route_byte = (char)route;
    const Str parts[] = {{&route_byte, 1}, hello};
    Str answer;
    TRY(peer_stream_send(cx, stream, parts, ARRAY_LEN(parts)));
    TRY(peer_stream_receive(cx, stream, &answer));
    return peer_stream_detach(stream, cx->err, &out_socket->fd, &out_socket->tls);
}

/* Through the hub, because this node may have no replica of the group. */
static Status open_to_group(Ctx *cx, const Router *r, ClusterTarget target, int64_t timeout_us, PeerStream **out_stream)
{
    RaftMembers members;
    raft_members(r->group, &members);
    const RaftMember *member = raft_members_find(&members, target.node != 0 ? target.node : r->self);
    if (member == NULL) {
        return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "the leader of group %u has left the cluster", target.group);
    }
    return peer_hub_open_stream(cx, replica_entry_hub(groups_home_entry(cluster_node_groups(r->node))), member->address,
                                target.group, RELAY_SERVICE, timeout_us, out_stream);
}

static Status dial(void *router, Ctx *cx, ClusterTarget target, ClusterRoute route, Str hello, int64_t timeout_us,
                   ClusterSocket *out_socket)
{
    const Router *r = router;
    PeerStream *stream = NULL;
    TRY(target.group != 0 ? open_to_group(cx, r, target, timeout_us, &stream)
                          : peer_stream_open(cx, r->peers, target.node, RELAY_SERVICE, timeout_us, &stream));
    const Status st = greet(cx, stream, route != CLUSTER_ROUTE_ANY ? route : CLUSTER_ROUTE_LEADER, hello, out_socket);
    peer_stream_close(stream);
    return st;
}

static Status await_promotion(Ctx *cx, Router *r)
{
    const int64_t until_us = os_monotonic_us() + PROMOTION_WAIT_US;
    while (!balance_leads(r)) {
        if (raft_state(r->group).role != RAFT_LEADER || os_monotonic_us() >= until_us) {
            return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "node %llu does not lead the cluster",
                           (unsigned long long)r->self);
        }
        os_sleep_us(PROMOTION_POLL_US);
    }
    return ST_OK;
}

static bool takes_clients(void *router)
{
    const Router *r = router;
    return !cluster_node_is_vacating(r->node) && !engine_is_held(r->engine);
}

static bool is_stranded(void *router)
{
    return cluster_node_is_stranded(((Router *)router)->node);
}

static bool leads_open_group(void *router, uint64_t node)
{
    const Router *r = router;
    Groups *groups = cluster_node_groups(r->node);
    return groups != NULL && groups_node_takes_clients(groups, r->engine, node);
}

static bool has_groups(void *router)
{
    Groups *groups = cluster_node_groups(((Router *)router)->node);
    return groups != NULL && groups_are_active(groups);
}

static uint64_t leader_of_group(void *router, uint32_t group)
{
    return groups_leader_node(cluster_node_groups(((Router *)router)->node), group);
}

void router_know_groups(Router *r, Groups *groups, uint32_t group)
{
    r->groups = groups;
    r->for_server.group = group;
}

static bool hand_back(void *router, const HandedClient *client)
{
    return groups_hand_back(((Router *)router)->groups, client);
}

void router_wake_sessions(Router *r, bool ends_pinned)
{
    mutex_lock(&r->server_mutex);
    if (r->server != NULL) {
        server_wake_sessions(r->server, ends_pinned);
    }
    mutex_unlock(&r->server_mutex);
}

uint32_t router_client_count(Router *r)
{
    mutex_lock(&r->server_mutex);
    const uint32_t count = r->server != NULL ? server_count_present(r->server) : 0;
    mutex_unlock(&r->server_mutex);
    return count;
}

uint32_t router_clients_with(Router *r, unsigned trait)
{
    mutex_lock(&r->server_mutex);
    const uint32_t count = r->server != NULL ? server_count_clients(r->server, trait) : 0;
    mutex_unlock(&r->server_mutex);
    return count;
}

static void await_clients(Router *r, unsigned trait, int64_t timeout_us)
{
    const int64_t until_us = os_monotonic_us() + timeout_us;
    while (router_clients_with(r, trait) > 0 && os_monotonic_us() < until_us) {
        os_sleep_us(LOGINS_POLL_US);
    }
}

void router_await_logins(Router *r)
{
    await_clients(r, CLIENT_LOGS_IN, LOGINS_WAIT_US);
}

void router_await_relayed_requests(Router *r)
{
    await_clients(r, CLIENT_AWAITS_GROUP, REQUESTS_WAIT_US);
}

void router_stop_accepting(Router *r, bool is_final)
{
    mutex_lock(&r->server_mutex);
    if (r->server != NULL) {
        server_stop_accepting(r->server, is_final);
    }
    mutex_unlock(&r->server_mutex);
    router_await_logins(r);
}

/* The answer fits the buffer of a new socket, so the mutex is not held for long. */
static Status hand_to_server_locked(Ctx *cx, Router *r, PeerStream *stream, ClusterRoute route, Str hello)
{
    const Str answer = STR_LIT("y");
    ClusterSocket socket = {.fd = -1};
    /* A server that stops still takes cancel requests. */
    if (r->server == NULL || server_is_deposed(r->server) ||
        (route != CLUSTER_ROUTE_LOCAL && server_evicts(r->server))) {
        return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "node %llu takes no clients now", (unsigned long long)r->self);
    }
    const uint64_t from = peer_stream_node(stream);
    TRY(peer_stream_send(cx, stream, &answer, 1));
    TRY(peer_stream_detach(stream, cx->err, &socket.fd, &socket.tls));
    server_adopt(r->server, from, hello, socket);
    return ST_OK;
}

static Status serve_relay(void *router, Ctx *cx, PeerStream *stream)
{
    enum { HELLO_BYTES_MAX = 4096 };
    Router *r = router;
    char hello[HELLO_BYTES_MAX];
    Str piece;
    TRY(peer_stream_receive(cx, stream, &piece));
    if (piece.len == 0 || piece.len > sizeof hello) {
        return err_set(cx->err, ST_PROTOCOL_VIOLATION, "invalid request to serve a relayed client");
    }
    memcpy(hello, piece.p, piece.len);
    TRY(hello[0] == CLUSTER_ROUTE_LEADER ? await_promotion(cx, r) : ST_OK);
    mutex_lock(&r->server_mutex);
    const Status st = hand_to_server_locked(cx, r, stream, (ClusterRoute)hello[0], (Str){hello + 1, piece.len - 1});
    mutex_unlock(&r->server_mutex);
    return st;
}

static void each_group_server(void *router, void (*fn)(void *arg, uint32_t group, Server *s), void *arg)
{
    Groups *groups = cluster_node_groups(((Router *)router)->node);
    if (groups != NULL) {
        groups_each_server(groups, fn, arg);
    }
}

static void on_round_ended(void *server, RaftRead read)
{
    server_round_ended(server, read.ticket);
}

static void attach(void *router, Server *server)
{
    Router *r = router;
    raft_read_listen(r->group, server != NULL ? on_round_ended : NULL, server);
    mutex_lock(&r->server_mutex);
    r->server = server;
    mutex_unlock(&r->server_mutex);
    if (cluster_node_groups(r->node) != NULL) {
        groups_attach_home_server(cluster_node_groups(r->node), server);
    }
}

/* ---- life ---- */

Status router_new(ClusterNode *node, EngineCluster *io_table, Error *err, Router **out_router)
{
    Router *r = mem_alloc0(cluster_node_budget(node), sizeof *r);
    if (r == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    r->node = node;
    r->self = cluster_node_id(node);
    r->group = cluster_node_group(node);
    r->peers = cluster_node_peers(node);
    r->for_server = (ServerCluster){.arg = r,
                                    .budget = cluster_node_budget(node),
                                    .departure = cluster_node_departure(node),
                                    .attach = attach,
                                    .confirm = confirm,
                                    .choose = balance_choose,
                                    .is_stranded = is_stranded,
                                    .takes_clients = takes_clients,
                                    .leads_open_group = leads_open_group,
                                    .has_groups = has_groups,
                                    .leader_of_group = leader_of_group,
                                    .hand_back = hand_back,
                                    .node_of_pid = balance_node_of_pid,
                                    .each_group_server = each_group_server,
                                    .dial = dial,
                                    .view = balance_view};
    mutex_init(&r->server_mutex, RANK_NONE);
    mutex_init(&r->picks_mutex, RANK_LEAF);
    io_table->route = &ROUTE_OPS;
    io_table->route_arg = r;
    *out_router = r;
    return ST_OK;
}

void router_start(Router *r, Engine *engine)
{
    r->engine = engine;
    peers_serve(r->peers, &(PeerService){.name = RELAY_SERVICE, .handler = serve_relay, .arg = r});
    queries_serve(r);
    users_serve(r);
}

void router_stop(Router *r)
{
    ASSERT(r->server == NULL); /* RT4 */
    peers_withdraw(r->peers, RELAY_SERVICE);
    queries_withdraw(r);
    users_withdraw(r);
}

void router_free(Router *r)
{
    if (r != NULL) {
        mutex_done(&r->picks_mutex);
        mutex_done(&r->server_mutex);
        mem_free(cluster_node_budget(r->node), r, sizeof *r);
    }
}

const ServerCluster *router_for_server(Router *r)
{
    return &r->for_server;
}
