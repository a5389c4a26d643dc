/*
 * pgwire/relay.c: a connection whose client is served by another node. From the start-up packet on, bytes pass unchanged in both
 * directions, so every part of the protocol works as it does there.
 *
 * A side is read only while the other one has taken nearly all that it was given. The relay adds one message of its own: the error
 * with which it ends when the other node is lost. It never dials again, so no request runs twice.
 */
#include "net/cluster/uplink.h"
#include "pgwire/pgwire_int.h"
#include "pgwire/protocol.h"
#include "pgwire/relay_scan.h"

enum { READ_BYTES = 32 * 1024, ROUNDS_PER_TURN = 16 };

struct Relay {
    RelayScan scan;
};

static void pass_request(Connection *c, Str bytes)
{
    relay_scan_requests(&pg(c)->relay->scan, bytes);
    outq_append(&c->uplink->out, bytes.p, bytes.len);
    connection_sent(c, outq_commit(&c->uplink->out, LSN_NONE, NULL));
}

void relay_begin(Connection *c, Str packet, bool is_cancel)
{
    uint8_t length[4];
    pg(c)->relay = mem_alloc0(server_budget(c->server), sizeof(Relay));
    if (pg(c)->relay == NULL) {
        connection_sent(c, ST_OUT_OF_MEMORY);
        return;
    }
    pg(c)->relay->scan.is_over = is_cancel;
    store_be32(length, (uint32_t)(sizeof length + packet.len));
    outq_append(&c->uplink->out, length, sizeof length);
    outq_append(&c->uplink->out, packet.p, packet.len);
    pass_request(c, wire_pending(&pg(c)->in));
    wire_in_done(&pg(c)->in);
    wire_in_init(&pg(c)->in, server_budget(c->server));
    connection_set_deadline(c, DEADLINE_NONE, 0); /* the other node keeps the time */
}

bool relay_cancel(Connection *c, Str packet, int32_t pid)
{
    const ServerCluster *cluster = server_cluster(c->server);
    const uint64_t node = cluster != NULL && c->relayed == NULL ? cluster->node_of_pid(cluster->arg, pid) : 0;
    if (node == 0) {
        return false;
    }
    RelayedClient client;
    connection_relayed_client(c, &client);
    client.route = CLUSTER_ROUTE_LOCAL;
    const UplinkOrder order = {.protocol = &PGWIRE_PROTOCOL, .client = &client, .is_last = true};
    err_clear(&c->scratch->err);
    if (uplink_open(c, (ClusterTarget){.node = node}, &order, &c->scratch->err) != ST_OK) {
        return false;
    }
    relay_begin(c, packet, true); /* the client takes the end of the connection as the sign that it has been heard */
    return true;
}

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

/* False: there are none for now. */
static bool move_requests(Connection *c, char *buffer)
{
    if (!uplink_flush(c) || !c->unread) {
        return false;
    }
    const size_t n = connection_read(c, buffer, READ_BYTES);
    if (n > 0) {
        pass_request(c, (Str){buffer, n});
        (void)uplink_flush(c);
    }
    return n > 0 && c->unread;
}

static bool move_answers(Connection *c, char *buffer)
{
    size_t n = 1;
    while (n > 0 && outq_queued_bytes(&c->out) + outq_open_bytes(&c->out) < SEND_BYTES && !c->out.failed) {
        n = uplink_read(c, buffer, READ_BYTES);
        relay_scan_answers(&pg(c)->relay->scan, (Str){buffer, n});
        outq_append(&c->out, buffer, n);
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
    for (unsigned round = 0; has_more && round < ROUNDS_PER_TURN; round++) {
        has_more = move_requests(c, buffer);
        if (c->fd < 0) {
            return TURN_DONE;
        }
        has_more = (move_answers(c, buffer) || has_more) && !c->broken;
    }
    if (!c->ending &&
        (c->uplink->has_ended || c->terminated || (c->draining && !relay_scan_is_open(&pg(c)->relay->scan)))) {
        end(c);
    }
    (void)connection_flush(c, true);
    return has_more && !c->ending ? TURN_MORE : TURN_DONE;
}
