/*
 * cluster/groups/mux_channels.c: channels as mux streams (peer/mux.h). All engines of a node share a few connections to each
 * replica that serves them, and a participant has a thread only while it has a request.
 */
#include "base/try.h"
#include "cluster/groups/groups_int.h"
#include "peer/mux.h"
#include "session/cluster/served.h"

enum {
    CONNECTIONS_MAX = 4,    /* to one replica; each is read and encrypted by one thread at a time */
    USERS_BEFORE_NEXT = 32, /* on fewer connections, more frames share a write */
    CONNECTING_SLICE_US = 10 * 1000,
};

/* Groups.connections_mutex guards `next`, `is_broken` and `user_count`, and the setting of `mux`. */
struct SharedConnection {
    SharedConnection *next;
    NodeSilence silence;
    GroupId group;
    Mux *mux; /* NULL while its first user connects */
    bool is_broken;
    uint32_t user_count;
};

typedef struct MuxChannel {
    Channel base;
    MuxStream *stream;
    SharedConnection *connection; /* at the dialing end */
    ServedChannel served;         /* at the other */
} MuxChannel;

/* ---- either end ---- */

static MuxStream *stream_of(Channel *channel)
{
    return ((MuxChannel *)channel)->stream;
}

static Status send_piece(Ctx *cx, Channel *channel, const Str *parts, unsigned n_parts)
{
    return mux_stream_send(cx, stream_of(channel), parts, n_parts);
}

static Status receive_piece(Ctx *cx, Channel *channel, Str *out_piece)
{
    return mux_stream_receive(cx, stream_of(channel), out_piece);
}

static bool is_broken(Channel *channel)
{
    return mux_stream_has_ended(stream_of(channel));
}

/* ---- the serving end ---- */

static void end_channel(Channel *channel)
{
    mux_stream_end(stream_of(channel));
}

static bool serve_message(void *arg, Ctx *cx, MuxStream *stream, void *state)
{
    static const ChannelOps ops = {.send = send_piece, .receive = receive_piece, .is_broken = is_broken};
    const ReplicaEntry *entry = arg;
    MuxChannel *c = state;
    Status st = ST_TOO_MANY_CONNECTIONS;
    if (c->stream == NULL) {
        *c = (MuxChannel){.base = {&ops}, .stream = stream, .served = {entry->engine, &c->base, end_channel, NULL}};
    }
    if (atomic_fetch_add(&entry->groups->served_count, 1) < SERVED_MAX) {
        st = participant_serve_next(cx, &c->served);
    } else {
        log_line(engine_log(entry->engine), LOG_WARNING, "refused a request of another group: %d are running",
                 SERVED_MAX);
        participant_end(&c->served);
    }
    atomic_fetch_sub(&entry->groups->served_count, 1);
    if (st != ST_OK && st != ST_CONNECTION_FAILURE && cx->err->status != ST_OK) {
        log_error(engine_log(entry->engine), LOG_DEBUG, cx->err, "serving another group");
    }
    return st == ST_OK;
}

/*
 * A request that a switchover has held back dials again at once, before the deposed engine has withdrawn its service. If it
 * were sent there and lost, its outcome would count as unknown.
 */
static bool is_engine_running(void *entry)
{
    return engine_state(((ReplicaEntry *)entry)->engine, NULL) == ST_OK;
}

Status mux_channels_serve(void *entry, Ctx *cx, PeerStream *stream)
{
    NodeSilence silence;
    TRY(channel_accept_stream(cx, ((ReplicaEntry *)entry)->groups, stream, &silence));
    return mux_serve(cx, stream, &(MuxService){serve_message, entry, sizeof(MuxChannel), is_engine_running});
}

/* ---- the dialing end ---- */

/* The connection with the fewest users, or a new one without a Mux. ST_WOULD_BLOCK: all are still being made. */
static Status choose_locked(Ctx *cx, Groups *g, NodeKey node, GroupId group, SharedConnection **out_connection)
{
    SharedConnection *best = NULL;
    unsigned count = 0;
    for (SharedConnection *c = g->connections; c != NULL; c = c->next) {
        if (c->silence.node == node && c->group == group && !c->is_broken) {
            count++;
            best = c->mux != NULL && (best == NULL || c->user_count < best->user_count) ? c : best;
        }
    }
    if (count < CONNECTIONS_MAX && (best == NULL || best->user_count >= USERS_BEFORE_NEXT)) {
        best = mem_alloc0(g->budget, sizeof *best);
        if (best == NULL) {
            return ctx_nomem(cx, sizeof *best);
        }
        node_silence_init(&best->silence, g, node);
        best->group = group;
        best->next = g->connections;
        g->connections = best;
    }
    if (best == NULL) {
        return ST_WOULD_BLOCK;
    }
    best->user_count++;
    *out_connection = best;
    return ST_OK;
}

static void release(SharedConnection *c, bool has_broken)
{
    Groups *g = c->silence.groups;
    mutex_lock(&g->connections_mutex);
    ASSERT(c->user_count > 0);
    c->user_count--;
    c->is_broken |= has_broken;
    mutex_unlock(&g->connections_mutex);
}

static Status connect_to(Ctx *cx, SharedConnection *c, const char *address)
{
    Groups *g = c->silence.groups;
    PeerStream *stream = NULL;
    Mux *mux = NULL;
    TRY(channel_open_stream(cx, &c->silence, address, c->group, MUX_SERVICE, &stream));
    const Status st = mux_new(stream, cx->err, &mux);
    peer_stream_close(stream);
    mutex_lock(&g->connections_mutex);
    c->mux = mux;
    mutex_unlock(&g->connections_mutex);
    return st;
}

static void close_channel(Channel *channel)
{
    MuxChannel *c = (MuxChannel *)channel;
    Budget *budget = c->connection->silence.groups->budget;
    mux_stream_close(c->stream);
    release(c->connection, false);
    mem_free(budget, c, sizeof *c);
}

/* A caller that cannot wait for a leader must still wait for connections that others are making. */
static Status choose(Ctx *cx, Groups *g, NodeKey node, GroupId group, SharedConnection **out_connection)
{
    NodeSilence silence;
    node_silence_init(&silence, g, node);
    for (;;) {
        mutex_lock(&g->connections_mutex);
        const Status st = choose_locked(cx, g, node, group, out_connection);
        mutex_unlock(&g->connections_mutex);
        if (st != ST_WOULD_BLOCK || os_monotonic_us() - silence.opened_us > silence.limit_us) {
            return st;
        }
        TRY(ctx_poll(cx));
        ctx_wait_begin(cx, WAIT_GROUP);
        os_sleep_us(CONNECTING_SLICE_US);
        ctx_wait_end(cx);
    }
}

/* *out_was_stale: it has failed because an older connection has turned out to be broken. */
static Status open_stream(Ctx *cx, Groups *g, const char *address, GroupId group, MuxChannel *c, bool *out_was_stale)
{
    *out_was_stale = false;
    TRY(choose(cx, g, node_key(address), group, &c->connection));
    SharedConnection *connection = c->connection;
    ASSERT(connection != NULL);
    const bool is_new = connection->mux == NULL;
    Status st = is_new ? connect_to(cx, connection, address) : ST_OK;
    if (st == ST_OK) {
        st = mux_stream_open(cx, connection->mux, &c->stream);
    }
    if (st != ST_OK) {
        const bool has_broken = connection->mux == NULL || !mux_tend(connection->mux);
        *out_was_stale = has_broken && !is_new && st == ST_CONNECTION_FAILURE && !node_is_silent(&connection->silence);
        release(connection, has_broken);
    }
    return st;
}

Status mux_channels_dial(Ctx *cx, Groups *g, const char *address, GroupId group, Channel **out_channel)
{
    static const ChannelOps ops = {send_piece, receive_piece, is_broken, close_channel};
    MuxChannel *c = mem_alloc0(g->budget, sizeof *c);
    bool was_stale = false;
    if (c == NULL) {
        return ctx_nomem(cx, sizeof *c);
    }
    Status st = open_stream(cx, g, address, group, c, &was_stale);
    for (unsigned i = 0; was_stale && i < CONNECTIONS_MAX; i++) {
        err_clear(cx->err);
        st = open_stream(cx, g, address, group, c, &was_stale);
    }
    if (st != ST_OK) {
        mem_free(g->budget, c, sizeof *c);
        return st;
    }
    c->base.ops = &ops;
    *out_channel = &c->base;
    return ST_OK;
}

void mux_channels_tend(Groups *g, bool closes_all)
{
    mutex_lock(&g->connections_mutex);
    for (SharedConnection **at = &g->connections, *c; (c = *at) != NULL;) {
        ASSERT(!closes_all || c->user_count == 0);
        c->is_broken |= closes_all || (c->mux != NULL && !mux_tend(c->mux));
        if (c->is_broken && c->user_count == 0) {
            *at = c->next;
            mux_free(c->mux);
            mem_free(g->budget, c, sizeof *c);
        } else {
            at = &c->next;
        }
    }
    mutex_unlock(&g->connections_mutex);
}
