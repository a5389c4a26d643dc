/*
 * cluster/groups/channel.c: dialing a group, and the streams to the services that a replica offers while its engine leads.
 *
 * Channels share such streams (mux_channels.c). While the cluster may have nodes of format 3, each has a stream of its own.
 *
 * The dialer's first piece is its NodeKey, and all further ones are the user's. A channel sends no keepalives, since there may be
 * thousands: each end asks the status whether the two nodes still hear each other. That finds a node that hangs. A connection that
 * loses its packets ends by itself (P6 of peer/peer.h).
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/minmax.h"
#include "base/try.h"
#include "catalog/upgrade/features.h"
#include "cluster/groups/groups_int.h"
#include "distributed/link/follower.h"

#define CHANNEL_SERVICE "conduit"

enum {
    SILENT_AFTER_TIMEOUTS = 4,
    SILENT_AFTER_US_MIN = 3 * 1000 * 1000,
    DIALER_SLICE_US = 50 * 1000,  /* a cancel request must end its wait */
    SERVER_SLICE_US = 250 * 1000, /* this end mostly idles */
    REDIAL_US = 50 * 1000,
};

typedef struct PeerChannel {
    Channel base;
    NodeSilence silence;
    PeerStream *stream;
    bool is_dialed; /* and so owns the stream */
    _Atomic bool has_failed;
} PeerChannel;

/* ---- streams ---- */

void node_silence_init(NodeSilence *s, Groups *g, NodeKey node)
{
    const int64_t us = SILENT_AFTER_TIMEOUTS * groups_setting(g, SETTING_cluster_election_timeout);
    *s = (NodeSilence){
        .groups = g, .node = node, .opened_us = os_monotonic_us(), .limit_us = MAX(us, SILENT_AFTER_US_MIN)};
}

bool node_is_silent(void *silence)
{
    NodeSilence *s = silence;
    const Neighbour *n = atomic_load(&s->neighbour);
    if (n == NULL || atomic_load(&n->key) != s->node) {
        n = neighbour_find(s->groups, s->node);
        atomic_store(&s->neighbour, n);
    }
    const int64_t mutual_us = n != NULL ? atomic_load(&n->mutual_us) : 0;
    return n != s->groups->neighbours && os_monotonic_us() - MAX(mutual_us, s->opened_us) > s->limit_us;
}

Status channel_open_stream(Ctx *cx, NodeSilence *silence, const char *address, GroupId group, const char *service,
                           PeerStream **out_stream)
{
    Groups *g = silence->groups;
    char own_key[sizeof(NodeKey)];
    PeerStream *stream = NULL;
    store_u64(own_key, atomic_load(&g->neighbours[0].key));
    TRY(peer_hub_open_stream(cx, g->hub, address, group != GROUP_HOME ? group : 0, service, silence->limit_us,
                             &stream));
    const Status st = peer_stream_send(cx, stream, &(Str){own_key, sizeof own_key}, 1);
    if (st != ST_OK) {
        peer_stream_close(stream);
        return st;
    }
    silence->opened_us = os_monotonic_us();
    peer_stream_set_timeout(stream, -1);
    peer_stream_watch(stream, &(PeerWatch){node_is_silent, silence, DIALER_SLICE_US, WAIT_GROUP});
    *out_stream = stream;
    return ST_OK;
}

Status channel_accept_stream(Ctx *cx, Groups *g, PeerStream *stream, NodeSilence *out_silence)
{
    Str key = STR_LIT("");
    TRY(peer_stream_receive(cx, stream, &key));
    if (key.len < sizeof(NodeKey)) {
        return err_set(cx->err, ST_PROTOCOL_VIOLATION, "another node has not named itself");
    }
    node_silence_init(out_silence, g, load_u64(key.p));
    peer_stream_set_timeout(stream, -1);
    peer_stream_watch(stream, &(PeerWatch){node_is_silent, out_silence, SERVER_SLICE_US, WAIT_NONE});
    return ST_OK;
}

/* ---- a channel with a stream of its own ---- */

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
    return atomic_load(&c->has_failed) || node_is_silent(&c->silence) || peer_stream_has_ended(c->stream);
}

static void close_channel(Channel *channel)
{
    PeerChannel *c = (PeerChannel *)channel;
    if (c->is_dialed) {
        peer_stream_close(c->stream);
        mem_free(c->silence.groups->budget, c, sizeof *c);
    }
}

static const ChannelOps STREAM_OPS = {send_piece, receive_piece, is_broken, close_channel};

static Status dial_stream(Ctx *cx, Groups *g, const char *address, GroupId group, Channel **out_channel)
{
    PeerChannel *c = mem_alloc(g->budget, sizeof *c);
    if (c == NULL) {
        return ctx_nomem(cx, sizeof *c);
    }
    *c = (PeerChannel){.base = {&STREAM_OPS}, .is_dialed = true};
    node_silence_init(&c->silence, g, node_key(address));
    const Status st = channel_open_stream(cx, &c->silence, address, group, CHANNEL_SERVICE, &c->stream);
    if (st == ST_OK) {
        *out_channel = &c->base;
    } else {
        close_channel(&c->base);
    }
    return st;
}

/* ---- the leader ---- */

/*
 * Once the channel is being served, a failure only closes the stream. If this end returned the error, the dialer would
 * mistake it for the error of its request.
 */
static Status serve(void *arg, Ctx *cx, PeerStream *stream)
{
    const ReplicaEntry *entry = arg;
    PeerChannel c = {.base = {&STREAM_OPS}, .stream = stream};
    if (channel_accept_stream(cx, entry->groups, stream, &c.silence) != ST_OK) {
        return ST_OK;
    }
    const bool has_room = atomic_fetch_add(&entry->groups->served_count, 1) < SERVED_MAX;
    if (has_room && participant_serve(cx, entry->engine, &c.base) != ST_OK) {
        log_error(engine_log(entry->engine), LOG_DEBUG, cx->err, "serving another group");
    }
    atomic_fetch_sub(&entry->groups->served_count, 1);
    return has_room
               ? ST_OK
               : err_set(cx->err, ST_TOO_MANY_CONNECTIONS,
                         "the leader of group %" PRIu32 " has too many connections from other groups", entry->group);
}

void replica_entry_open_channels(ReplicaEntry *entry, Peers *peers, Engine *engine)
{
    entry->engine = engine;
    peers_serve(peers, &(PeerService){.name = CHANNEL_SERVICE, .handler = serve, .arg = entry});
    peers_serve(peers, &(PeerService){.name = MUX_SERVICE, .handler = mux_channels_serve, .arg = entry});
}

void replica_entry_close_channels(Peers *peers)
{
    peers_withdraw(peers, MUX_SERVICE);
    peers_withdraw(peers, CHANNEL_SERVICE);
}

/* ---- the dialer ---- */

/* ST_WOULD_BLOCK: no leader is known. */
static Status dial_leader(Ctx *cx, Groups *g, GroupId group, Channel **out_channel)
{
    char address[RAFT_ADDRESS_BYTES];
    const ReplicaStatus *replica = NULL;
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
    return atomic_load(&g->active_format) >= feature_format(FEATURE_CONDUITS)
               ? mux_channels_dial(cx, g, address, group, out_channel)
               : dial_stream(cx, g, address, group, out_channel);
}

static bool may_pass(Status st)
{
    return st == ST_WOULD_BLOCK || st == ST_CANNOT_CONNECT_NOW || strncmp(status_sqlstate(st), "08", 2) == 0;
}

static Status refuse_follower(Error *err)
{
    const Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED, "a follower cannot use shards of other groups");
    err_hint(err, "Connect with cluster_route = leader until all nodes are upgraded.");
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
    const ReplicaEntry *entry = arg;
    Groups *g = entry->groups;
    const int64_t begin_us = os_monotonic_us();
    if (atomic_load(&entry->term) == 0 && replica_entry_active_format(entry) < feature_format(FEATURE_FOLLOWER_READS)) {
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
        const bool closes = atomic_load(&g->ends_supervisor) || cluster_node_phase(entry->node) < NODE_FOLLOWING;
        if (closes || (timeout_us >= 0 && os_monotonic_us() - begin_us >= timeout_us)) {
            return give_up(group, st, cx->err);
        }
        err_clear(cx->err);
        ctx_wait_begin(cx, WAIT_GROUP);
        os_park(&g->status_count, seen, REDIAL_US);
        ctx_wait_end(cx);
    }
}
