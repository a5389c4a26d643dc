/*
 * cluster/groups/channel.c: channels as streams to the service "conduit", which a replica offers while its engine leads.
 *
 * The dialer's first piece is its NodeKey, and all further ones are the user's. A channel sends no keepalives, since there may be
 * thousands: each end asks the status whether the two nodes still hear each other.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/try.h"
#include "cluster/groups/groups_int.h"

#define CHANNEL_SERVICE "conduit"

enum {
    SILENT_AFTER_TIMEOUTS = 4,
    SILENT_AFTER_US_MIN = 3 * 1000 * 1000,
    DIALER_SLICE_US = 50 * 1000,  /* a cancel request must end its wait */
    SERVER_SLICE_US = 250 * 1000, /* this end mostly idles */
    REDIAL_US = 50 * 1000,
    SERVED_MAX = 7000, /* by one node, which leaves threads for Raft's connections and for clients */
};

typedef struct PeerChannel {
    Channel base;
    Groups *groups;
    PeerStream *stream;
    bool is_dialed; /* and so owns the stream */
    NodeKey other;
    const Neighbour *_Atomic neighbour; /* where `other` was last found */
    int64_t opened_us, silence_us;
    _Atomic bool has_failed;
} PeerChannel;

static int64_t silence_us(const Groups *g)
{
    const int64_t us = SILENT_AFTER_TIMEOUTS * groups_setting(g, SETTING_cluster_election_timeout);
    return us > SILENT_AFTER_US_MIN ? us : SILENT_AFTER_US_MIN;
}

/* ---- either end ---- */

static bool is_silent(void *arg)
{
    PeerChannel *c = arg;
    const Neighbour *n = atomic_load(&c->neighbour);
    if (n == NULL || atomic_load(&n->key) != c->other) {
        n = neighbour_find(c->groups, c->other);
        atomic_store(&c->neighbour, n);
    }
    const int64_t mutual_us = n != NULL ? atomic_load(&n->mutual_us) : 0;
    return n != c->groups->neighbours &&
           os_monotonic_us() - (mutual_us > c->opened_us ? mutual_us : c->opened_us) > c->silence_us;
}

static Status send_piece(Ctx *cx, Channel *channel, const Str *parts, unsigned n_parts)
{
    PeerChannel *c = (PeerChannel *)channel;
    const Status st = peer_stream_send(cx, c->stream, parts, n_parts);
    if (st != ST_OK) {
        atomic_store(&c->has_failed, true);
    }
    return st;
}

static Status receive_piece(Ctx *cx, Channel *channel, Str *out_piece)
{
    PeerChannel *c = (PeerChannel *)channel;
    Str piece = STR_LIT("");
    Status st = peer_stream_receive(cx, c->stream, &piece);
    if (st == ST_OK && piece.len > CHANNEL_PIECE_BYTES_MAX) {
        st = err_set(cx->err, ST_PROTOCOL_VIOLATION, "another group has sent a piece of %zu bytes", piece.len);
    }
    if (st == ST_OK) {
        *out_piece = piece;
    } else if (st == ST_CONNECTION_FAILURE || st == ST_PROTOCOL_VIOLATION || st == ST_OUT_OF_MEMORY) {
        atomic_store(&c->has_failed, true);
    }
    return st;
}

static bool is_broken(Channel *channel)
{
    PeerChannel *c = (PeerChannel *)channel;
    return atomic_load(&c->has_failed) || is_silent(c) || peer_stream_has_ended(c->stream);
}

static void close_channel(Channel *channel)
{
    PeerChannel *c = (PeerChannel *)channel;
    if (c->is_dialed) {
        peer_stream_close(c->stream);
        mem_free(c->groups->budget, c, sizeof *c);
    }
}

static void channel_init(PeerChannel *c, Groups *g, PeerStream *stream, NodeKey other, bool is_dialed)
{
    static const ChannelOps ops = {send_piece, receive_piece, is_broken, close_channel};
    *c = (PeerChannel){.base = {&ops},
                       .groups = g,
                       .stream = stream,
                       .is_dialed = is_dialed,
                       .other = other,
                       .opened_us = os_monotonic_us(),
                       .silence_us = silence_us(g)};
    peer_stream_set_timeout(stream, -1);
    peer_stream_watch(stream, &(PeerWatch){is_silent, c, is_dialed ? DIALER_SLICE_US : SERVER_SLICE_US,
                                           is_dialed ? WAIT_GROUP : WAIT_NONE});
}

/* ---- the leader ---- */

/*
 * Once the channel is being served, a failure only closes the stream. If this end returned the error, the dialer would
 * mistake it for the error of its request.
 */
static Status serve(void *arg, Ctx *cx, PeerStream *stream)
{
    const Seat *seat = arg;
    PeerChannel c;
    Str key = STR_LIT("");
    if (peer_stream_receive(cx, stream, &key) != ST_OK || key.len < sizeof(NodeKey)) {
        return ST_OK;
    }
    channel_init(&c, seat->groups, stream, load_u64(key.p), false);
    const bool has_room = atomic_fetch_add(&seat->groups->served_count, 1) < SERVED_MAX;
    if (has_room && participant_serve(cx, seat->engine, &c.base) != ST_OK) {
        log_error(engine_log(seat->engine), LOG_DEBUG, cx->err, "serving another group");
    }
    atomic_fetch_sub(&seat->groups->served_count, 1);
    return has_room
               ? ST_OK
               : err_set(cx->err, ST_TOO_MANY_CONNECTIONS,
                         "the leader of group %" PRIu32 " has too many connections from other groups", seat->group);
}

void seat_open_channels(Seat *seat, Peers *peers, Engine *engine)
{
    seat->engine = engine;
    peers_serve(peers, &(PeerService){.name = CHANNEL_SERVICE, .handler = serve, .arg = seat});
}

void seat_close_channels(Peers *peers)
{
    peers_withdraw(peers, CHANNEL_SERVICE);
}

/* ---- the dialer ---- */

/* ST_WOULD_BLOCK: no leader is known. */
static Status dial_leader(Ctx *cx, Groups *g, GroupId group, Channel **out_channel)
{
    char address[RAFT_ADDRESS_BYTES], own_key[sizeof(NodeKey)];
    const ReplicaStatus *replica = NULL;
    PeerStream *stream = NULL;
    mutex_lock(&g->mutex);
    status_sender_activate_locked(g);
    const Neighbour *leader = groups_leader_locked(g, group, &replica);
    if (leader != NULL) {
        memcpy(address, leader->status->address, sizeof address);
    }
    mutex_unlock(&g->mutex);
    if (leader == NULL) {
        return ST_WOULD_BLOCK;
    }
    store_u64(own_key, atomic_load(&g->neighbours[0].key));
    TRY(peer_hub_open_stream(cx, g->hub, address, group != GROUP_HOME ? group : 0, CHANNEL_SERVICE, silence_us(g),
                             &stream));
    Status st = peer_stream_send(cx, stream, &(Str){own_key, sizeof own_key}, 1);
    PeerChannel *c = st == ST_OK ? mem_alloc(g->budget, sizeof *c) : NULL;
    if (c == NULL) {
        peer_stream_close(stream);
        return st == ST_OK ? ctx_nomem(cx, sizeof *c) : st;
    }
    channel_init(c, g, stream, node_key(address), true);
    *out_channel = &c->base;
    return ST_OK;
}

static bool may_pass(Status st)
{
    return st == ST_WOULD_BLOCK || st == ST_CANNOT_CONNECT_NOW || strncmp(status_sqlstate(st), "08", 2) == 0;
}

static Status refuse_follower(Error *err)
{
    const Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED, "a follower cannot use shards of other groups");
    err_hint(err, "Connect with cluster_route = leader, which is the default.");
    return st;
}

static Status give_up(GroupId group, Status cause, Error *err)
{
    char why[256] = "It has no leader: most of its replicas are down, or cannot be reached.";
    if (cause != ST_WOULD_BLOCK && err->message != NULL) {
        (void)snprintf(why, sizeof why, "The last attempt has failed: %.200s.", err->message);
    }
    err_clear(err);
    const Status st =
        err_set(err, ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION, "could not reach group %" PRIu32, group);
    err_detail(err, "%s", why);
    return st;
}

Status channel_dial(void *arg, Ctx *cx, GroupId group, int64_t timeout_us, Channel **out_channel)
{
    const Seat *seat = arg;
    Groups *g = seat->groups;
    const int64_t begin_us = os_monotonic_us();
    if (atomic_load(&seat->term) == 0) {
        return refuse_follower(cx->err);
    }
    for (;;) {
        const uint32_t seen = atomic_load(&g->status_count);
        TRY(ctx_poll(cx));
        const Status st = dial_leader(cx, g, group, out_channel);
        if (st == ST_OK || !may_pass(st)) {
            return st;
        }
        /* An engine that closes waits for its dialers. */
        const bool closes = atomic_load(&g->ends_supervisor) || cluster_node_phase(seat->node) < NODE_FOLLOWING;
        if (closes || (timeout_us >= 0 && os_monotonic_us() - begin_us >= timeout_us)) {
            return give_up(group, st, cx->err);
        }
        err_clear(cx->err);
        ctx_wait_begin(cx, WAIT_GROUP);
        os_park(&g->status_count, seen, REDIAL_US);
        ctx_wait_end(cx);
    }
}
