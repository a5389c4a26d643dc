/*
 * pgwire/relay.c: a connection whose client is served by another node. From the start-up packet on, bytes pass unchanged in both
 * directions, so every part of the protocol works as it does there.
 *
 * A side is read only while the other one has taken nearly all that it was given. The relay adds one message of its own: the error
 * with which it ends when the other node is lost. It never repeats a request. If the other node gives the session back, move.c
 * takes over. After a Terminate between requests it awaits RELAY_RELEASED, and keeps the uplink for another client.
 */
#include "net/cluster/parked.h"
#include "net/cluster/uplink.h"
#include "pgwire/pgwire_int.h"
#include "pgwire/protocol.h"
#include "pgwire/relay_scan.h"
#include "session/cluster/carry.h"

enum { READ_BYTES = 32 * 1024, ROUNDS_PER_TURN = 16 };

enum { CANCEL_BYTES_MAX = 8 + SECRET_BYTES };

struct Relay {
    RelayScan scan;
    uint64_t sent_bytes;
    bool awaits_release; /* Terminate has been sent, and the client is not read any more. */
    /* Of a cancel request: its packet, and the nodes that are still to be asked, from the last to the first. */
    uint8_t cancel_bytes, n_nodes;
    char cancel[CANCEL_BYTES_MAX];
    uint64_t nodes[CLUSTER_VIEW_NODES_MAX];
};

static const char TERMINATE[] = {WIRE_TERMINATE, 0, 0, 0, 4};

UplinkReuse relay_reuse(const Connection *c)
{
    return engine_reuses_relays(server_engine(c->server)) ? REUSE_AFTER_HELLO : REUSE_NEVER;
}

/* NULL: there is no memory, and the connection is broken. */
static Relay *relay_new(Connection *c)
{
    pg(c)->relay = mem_alloc0(server_budget(c->server), sizeof(Relay));
    connection_sent(c, pg(c)->relay != NULL ? ST_OK : ST_OUT_OF_MEMORY);
    return pg(c)->relay;
}

static void send_bytes(Connection *c, Str bytes)
{
    if (bytes.len > 0) {
        pg(c)->relay->sent_bytes += bytes.len;
        outq_append(&c->uplink->out, bytes.p, bytes.len);
        connection_sent(c, outq_commit(&c->uplink->out, LSN_NONE, NULL));
    }
}

static void send_packet(Connection *c, Str packet)
{
    char length[4];
    store_be32(length, (uint32_t)(sizeof length + packet.len));
    send_bytes(c, (Str){length, sizeof length});
    send_bytes(c, packet);
}

static void pass_request(Connection *c, Str bytes)
{
    (void)relay_scan_requests(&pg(c)->relay->scan, bytes);
    send_bytes(c, bytes);
}

void relay_begin(Connection *c, Str packet)
{
    if (relay_new(c) != NULL) {
        send_packet(c, packet);
        pass_request(c, wire_pending(&pg(c)->in));
        wire_in_done(&pg(c)->in);
        wire_in_init(&pg(c)->in, server_budget(c->server));
        connection_set_deadline(c, DEADLINE_NONE, 0); /* the other node keeps the time */
    }
}

void relay_continue(Connection *c, Str requests, Str answers, bool has_logged_in)
{
    Relay *relay = relay_new(c);
    if (relay != NULL) {
        relay->scan.has_logged_in = has_logged_in;
        pass_request(c, requests);
    }
    if (relay != NULL && answers.len > 0) {
        outq_append(&c->out, answers.p, relay_scan_answers(&relay->scan, answers));
        connection_sent(c, outq_commit(&c->out, LSN_NONE, NULL));
    }
}

/* ---- cancel requests ---- */

static bool ask_next_node(Connection *c)
{
    Relay *relay = pg(c)->relay;
    RelayedClient client;
    connection_relayed_client(c, &client);
    client.route = CLUSTER_ROUTE_LOCAL;
    const UplinkOrder order = {.protocol = &PGWIRE_PROTOCOL, .client = &client, .is_last = true};
    uplink_close(c);
    while (relay->n_nodes > 0) {
        const ClusterTarget target = {.node = relay->nodes[--relay->n_nodes]};
        err_clear(&c->scratch->err);
        if (uplink_open(c, target, &order, &c->scratch->err) == ST_OK) {
            send_packet(c, (Str){relay->cancel, relay->cancel_bytes});
            (void)uplink_flush(c);
            return true;
        }
    }
    return false;
}

/* The pid names the node of the login, which has the session unless that has moved. */
bool relay_cancel(Connection *c, Str packet, int32_t pid)
{
    const ServerCluster *cluster = server_cluster(c->server);
    Relay *relay = cluster != NULL && c->relayed == NULL && packet.len <= CANCEL_BYTES_MAX ? relay_new(c) : NULL;
    if (relay == NULL) {
        return false;
    }
    const uint64_t named = cluster->node_of_pid(cluster->arg, pid);
    ClusterView view;
    cluster->view(cluster->arg, &view);
    bool is_named_alive = false;
    for (uint32_t i = 0; i < view.n_alive; i++) {
        is_named_alive |= view.alive[i] == named;
        if (view.alive[i] != named && view.alive[i] != view.self && engine_moves_sessions(server_engine(c->server))) {
            relay->nodes[relay->n_nodes++] = view.alive[i];
        }
    }
    if (is_named_alive) {
        relay->nodes[relay->n_nodes++] = named;
    }
    relay->scan.is_over = true;
    relay->cancel_bytes = (uint8_t)packet.len;
    memcpy(relay->cancel, packet.p, packet.len);
    connection_set_deadline(c, DEADLINE_GOODBYE, CLUSTER_PATIENCE_US);
    return ask_next_node(c);
}

/* A node that has the session sends RELAY_MARK. The client takes the end of the connection as the sign that it has been heard. */
static void await_cancel(Connection *c)
{
    char mark;
    (void)uplink_flush(c);
    if (uplink_read(c, &mark, 1) > 0 || c->terminated || (c->uplink->has_ended && !ask_next_node(c))) {
        connection_close(c);
    }
}

/* ---- from one server of the node to the next ---- */

typedef struct ParkedRelay {
    Relay relay;
    ClusterRoute route;
    bool outlasts_drain;
} ParkedRelay;

/* What the client is sent if no server comes. */
static Str refusal_of(const RelayScan *scan)
{
#define UNKNOWN "SFATAL\0VFATAL\0C08007\0Mthe outcome of the request is unknown\0\0"
    STATIC_ASSERT(4 + sizeof UNKNOWN - 1 == 0x41, "the length of the message");
    if (scan->answers.seen > 0) {
        return STR_LIT("");
    }
    return relay_scan_is_open(scan)
               ? STR_LIT("E\0\0\0\x41" UNKNOWN)
               : PGWIRE_PROTOCOL.refusal(scan->has_logged_in ? ST_ADMIN_SHUTDOWN : ST_CANNOT_CONNECT_NOW);
}

/* The session does not depend on home's leader, so it may even be in the middle of a request. */
bool relay_park(Connection *c)
{
    const Relay *relay = pg(c)->relay;
    if (relay == NULL || relay->scan.is_over || c->ending || c->broken || c->tunnel != NULL || c->uplink == NULL ||
        c->uplink->target.group == 0) {
        return false;
    }
    const ParkedRelay state = {*relay, pg(c)->route, pg(c)->outlasts_drain};
    return connection_park_relay(c, (Str){(const char *)&state, sizeof state}, refusal_of(&relay->scan));
}

bool relay_resume(Connection *c, Str state)
{
    ParkedRelay parked;
    ASSERT(state.len == sizeof parked);
    memcpy(&parked, state.p, sizeof parked);
    connection_set_deadline(c, DEADLINE_NONE, 0);
    if (relay_new(c) == NULL) {
        return false;
    }
    *pg(c)->relay = parked.relay;
    pg(c)->route = parked.route;
    pg(c)->outlasts_drain = parked.outlasts_drain;
    return true;
}

/* ---- sessions ---- */

void relay_free(Connection *c)
{
    if (pg(c)->relay != NULL) {
        mem_free(server_budget(c->server), pg(c)->relay, sizeof(Relay));
        pg(c)->relay = NULL;
    }
}

bool relay_last_words(const Connection *c, Error *out_problem)
{
    const RelayScan *scan = &pg(c)->relay->scan;
    if (scan->is_over || scan->answers.seen > 0) {
        return false;
    }
    (void)(relay_scan_is_open(scan) ? fence_unknown_outcome(out_problem)
           : scan->has_logged_in    ? fence_lost_server(out_problem)
                                    : fence_not_begun(out_problem));
    return true;
}

/* The other node is sent Terminate, so that it does not count the session as abandoned. */
static bool is_dismissed(Connection *c, Str requests)
{
    const Relay *relay = pg(c)->relay;
    if (LIKELY(!server_dismisses_clients(c->server)) || !relay_scan_is_idle(&relay->scan) ||
        !dismiss_if_due(c, &(IdleClient){requests, relay->sent_bytes, relay->scan.last_answer})) {
        return false;
    }
    pass_request(c, (Str){TERMINATE, sizeof TERMINATE});
    (void)uplink_flush(c);
    uplink_close(c);
    return true;
}

/* The client closes its socket next. If the relay read that, it would close the uplink too. */
static void note_goodbye(Connection *c, Str requests)
{
    Relay *relay = pg(c)->relay;
    if (UNLIKELY(str_eq(requests, (Str){TERMINATE, sizeof TERMINATE})) && c->uplink->reuse == REUSE_AFTER_HELLO &&
        relay->scan.has_logged_in && !relay->scan.is_over && !relay_scan_is_open(&relay->scan)) {
        relay->awaits_release = true;
        connection_set_deadline(c, DEADLINE_GOODBYE, CLUSTER_PATIENCE_US);
    }
}

/* False: there are none for now. */
static bool move_requests(Connection *c, char *buffer)
{
    if (!uplink_flush(c) || !c->unread || pg(c)->relay->awaits_release) {
        return false;
    }
    const size_t n = connection_read(c, buffer, READ_BYTES);
    if (n > 0 && !is_dismissed(c, (Str){buffer, n})) {
        note_goodbye(c, (Str){buffer, n});
        pass_request(c, (Str){buffer, n});
        (void)uplink_flush(c);
    }
    return n > 0 && c->unread;
}

/* `bytes` begin with one of the marks, behind which nothing is for the client. */
static void take_mark(Connection *c, Str bytes)
{
    const Relay *relay = pg(c)->relay;
    if (bytes.p[0] == RELAY_MARK && !relay->awaits_release) {
        move_collect(c, (Str){bytes.p + 1, bytes.len - 1}, relay->sent_bytes);
        relay_free(c);
        return;
    }
    if (bytes.p[0] == RELAY_RELEASED && bytes.len == 1 && relay->awaits_release) {
        uplink_keep(c);
    } else {
        uplink_close(c);
    }
    connection_finish(c);
}

static bool move_answers(Connection *c, char *buffer)
{
    size_t n = 1;
    while (n > 0 && outq_queued_bytes(&c->out) + outq_open_bytes(&c->out) < SEND_BYTES && !c->out.failed) {
        n = uplink_read(c, buffer, READ_BYTES);
        const size_t for_client = relay_scan_answers(&pg(c)->relay->scan, (Str){buffer, n});
        outq_append(&c->out, buffer, for_client);
        if (UNLIKELY(for_client < n)) {
            take_mark(c, (Str){buffer + for_client, n - for_client});
            n = 0;
        }
    }
    if (outq_open_bytes(&c->out) > 0 || c->out.failed) {
        connection_sent(c, outq_commit(&c->out, LSN_NONE, NULL));
    }
    (void)connection_flush(c, true);
    return n > 0 && outq_queued_bytes(&c->out) < SEND_BYTES;
}

static void end(Connection *c)
{
    Error problem;
    err_clear(&problem);
    if (relay_last_words(c, &problem)) {
        connection_sent(c, reply_problem(&c->out, LSN_NONE, REPLY_FATAL, &problem, NULL));
    }
    pg(c)->relay->scan.is_over = true;
    uplink_close(c);
    connection_finish(c);
}

Turn relay_turn(Connection *c)
{
    char buffer[READ_BYTES];
    bool has_more = !c->ending;
    if (pg(c)->relay->cancel_bytes > 0) {
        await_cancel(c);
        return TURN_DONE;
    }
    for (unsigned round = 0; has_more && !c->ending && round < ROUNDS_PER_TURN; round++) {
        has_more = move_requests(c, buffer);
        if (c->fd < 0) {
            return TURN_DONE;
        }
        has_more = !c->ending && (move_answers(c, buffer) || has_more) && !c->broken;
        if (pg(c)->relay == NULL) {
            return TURN_MORE;
        }
    }
    if (!c->ending && !is_dismissed(c, STR_LIT("")) &&
        (c->uplink->has_ended || c->terminated || (c->draining && !relay_scan_is_open(&pg(c)->relay->scan)))) {
        end(c);
    }
    (void)connection_flush(c, true);
    return has_more && !c->ending ? TURN_MORE : TURN_DONE;
}
