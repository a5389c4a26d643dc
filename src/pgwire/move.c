/*
 * pgwire/move.c: a session moves to another server of the cluster, between two transactions.
 *
 * Terms: the *front* is home's server on the node that has the client's socket. The *parcel* is the cancel key, the
 * route, and the session's carried state (session/cluster/carry.h).
 *
 * Key idea: a server never passes a session on. It gives the parcel back to the front, with the requests that it has not
 * begun, and the front chooses a server as for a login. So relays form no chain.
 *
 *     old server                            front                            new server
 *     has the socket ----hands it back---> SEEKING ----hands it over------> ARRIVING
 *     RETURNING --mark, parcel, requests-> COLLECTING -> SEEKING
 *                                          OFFERING ----parcel------------> ARRIVING
 *                                          a relay <----mark--------------- a session
 *
 * A front that gives up the lead keeps its own sessions SEEKING, and parks them for its successor on the same node.
 *
 * A login moves in the same way if its database turns out to be in another group, or if that group's server gives up
 * its clients. Its parcel has no cancel key, and the state of the login in place of a session's.
 *
 * A relay keeps no requests. So the old server says how many bytes it has used, and sends all later ones back.
 *
 * M1  Only a server's hello announces a parcel (RelayedClient.parcel_bytes), and the mark stands where a server begins a
 *     message. No byte of a client is read as either.
 * M2  A session leaves only when all its answers have left, so none passes a gate or a fence (asserted in `leave`).
 * M3  No request is sent before the new server has opened the session. So an offer can be repeated.
 */
#include "net/cluster/parked.h"
#include "net/cluster/uplink.h"
#include "net/task.h"
#include "pgwire/pgwire_int.h"
#include "pgwire/protocol.h"
#include "pgwire/relay_scan.h"
#include "session/cluster/carry.h"
#include "session/cluster/cluster_key.h"
#include "session/cluster/ownership.h"
#include "session/replica/reads.h"
#include "session/replica/replica.h"

enum {
    READ_BYTES = 16 * 1024,
    AGAIN_US = 50 * 1000,
    HELD_POLL_US = 10 * 1000,
    GROUP_AWAITED_US = 1000 * 1000, /* after that home's leader stands in */
    LOOK_EVERY_US = 2 * 1000 * 1000,
    RETURN_US = 5 * 1000 * 1000,
};

typedef enum MovePhase { MOVE_RETURNING, MOVE_COLLECTING, MOVE_SEEKING, MOVE_OFFERING, MOVE_ARRIVING } MovePhase;

struct Move {
    MovePhase phase;
    StrBuf bytes; /* the parcel, and behind it the requests; while COLLECTING a ReturnHead comes first */
    size_t parcel_bytes;
    uint64_t sent_bytes; /* COLLECTING: what the relay has given to the old server */
    int64_t since_us;
};

/* Both are sent as they lie in memory. */
typedef struct ReturnHead {
    uint64_t used_bytes, parcel_bytes;
} ReturnHead;

typedef struct ParcelHead {
    int32_t told_pid;
    uint32_t key_group;
    uint8_t route;
    uint8_t secret_bytes; /* 0 = it is a login */
    uint8_t goes_home;    /* a group's server has turned it away */
    uint8_t skips_password;
    uint8_t secret[SECRET_BYTES];
} ParcelHead;
STATIC_ASSERT(sizeof(ReturnHead) == 16 && sizeof(ParcelHead) == 44, "they have no padding");

/* NULL: there is no memory, and the connection is broken. */
static Move *begin(Connection *c, MovePhase phase)
{
    Move *m = mem_alloc(server_budget(c->server), sizeof *m);
    ASSERT(pg(c)->move == NULL);
    pg(c)->move = m;
    c->broken |= m == NULL;
    if (m != NULL) {
        *m = (Move){.phase = phase, .since_us = os_monotonic_us()};
        strbuf_init(&m->bytes, server_budget(c->server));
        connection_set_deadline(c, DEADLINE_NONE, 0);
    }
    return m;
}

void move_free(Connection *c)
{
    Move *m = pg(c)->move;
    if (m != NULL) {
        if (m->phase == MOVE_RETURNING) {
            engine_note_answered(server_engine(c->server));
        }
        strbuf_done(&m->bytes);
        mem_free(server_budget(c->server), m, sizeof *m);
        pg(c)->move = NULL;
        task_wake_at(c, 0);
    }
}

bool move_is_behind_relay(const Connection *c)
{
    return c->relayed != NULL && !c->relayed->is_handed;
}

/* No request has been begun, so the client may repeat it. */
static void give_up(Connection *c)
{
    Error problem;
    err_clear(&problem);
    (void)fence_lost_server(&problem);
    uplink_close(c);
    connection_end(c, &problem);
}

/* ---- leaving ---- */

static void put_parcel(const Connection *c, StrBuf *out)
{
    const PgState *state = pg(c);
    const bool was_at_leader = state->route == CLUSTER_ROUTE_DIRECT && !engine_is_follower(server_engine(c->server));
    ParcelHead head = {.told_pid = state->told_pid,
                       .key_group = state->key_group,
                       .route = (uint8_t)(was_at_leader ? CLUSTER_ROUTE_LEADER : state->route),
                       .secret_bytes = state->secret_bytes,
                       .skips_password = state->skips_password};
    memcpy(head.secret, state->secret, sizeof head.secret);
    strbuf_append(out, &head, sizeof head);
    session_carry(state->session, out);
}

static void close_here(Connection *c)
{
    pgwire_close_session(c, SESSION_END_ASKED);
    wire_in_done(&pg(c)->in);
    c->fence = (Fence){0};
}

/* The switchover waits until the relay has everything, and hangs up. */
static void return_to_relay(Connection *c, Str bytes, size_t parcel_bytes)
{
    const ReturnHead head = {pg(c)->received_bytes - (bytes.len - parcel_bytes), parcel_bytes};
    if (begin(c, MOVE_RETURNING) != NULL) {
        engine_owe_answer(server_engine(c->server));
        close_here(c);
        outq_append(&c->out, &(char){RELAY_MARK}, 1);
        outq_append(&c->out, &head, sizeof head);
        outq_append(&c->out, bytes.p, bytes.len);
        connection_sent(c, outq_commit(&c->out, LSN_NONE, NULL));
        connection_set_deadline(c, DEADLINE_GOODBYE, RETURN_US);
    }
}

static void return_requests(Connection *c)
{
    char buffer[READ_BYTES];
    for (size_t n; !c->broken && c->unread && (n = connection_read(c, buffer, sizeof buffer)) > 0;) {
        outq_append(&c->out, buffer, n);
        connection_sent(c, outq_commit(&c->out, LSN_NONE, NULL));
    }
}

/* Sends the parcel in *io_bytes to the front, and frees it. False: the connection stays as it is. */
static bool send_parcel(Connection *c, StrBuf *io_bytes)
{
    const Str requests = wire_pending(&pg(c)->in);
    const size_t parcel_bytes = io_bytes->len;
    ASSERT(outq_queued_bytes(&c->out) == 0); /* M2 */
    strbuf_append(io_bytes, requests.p, requests.len);
    bool has_left = !io_bytes->failed && parcel_bytes <= UINT32_MAX;
    if (has_left && c->relayed == NULL) {
        close_here(c);
        move_take_parcel(c, strbuf_str(io_bytes), parcel_bytes);
    } else if (has_left && move_is_behind_relay(c)) {
        return_to_relay(c, strbuf_str(io_bytes), parcel_bytes);
    } else if (has_left) {
        has_left = connection_hand_back(c, strbuf_str(io_bytes), (uint32_t)parcel_bytes);
    }
    strbuf_done(io_bytes);
    return has_left;
}

/* False: the session stays for now. */
static bool leave(Connection *c)
{
    StrBuf bytes;
    strbuf_init(&bytes, server_budget(c->server));
    put_parcel(c, &bytes);
    return send_parcel(c, &bytes);
}

bool move_login(Connection *c, Str state, ClusterRoute route)
{
    const ParcelHead head = {.route = (uint8_t)route, .skips_password = pg(c)->skips_password};
    StrBuf bytes;
    (void)connection_flush(c, true);
    if (outq_queued_bytes(&c->out) > 0 || c->broken) {
        return false;
    }
    strbuf_init(&bytes, server_budget(c->server));
    strbuf_append(&bytes, &head, sizeof head);
    strbuf_append(&bytes, state.p, state.len);
    return send_parcel(c, &bytes);
}

/* Returns the owner of the database, or 0 if it is common. A wrong answer costs another attempt. */
static GroupId find_owner(Connection *c, Str database)
{
    Error ignored;
    Ctx cx;
    GroupId owner = 0;
    err_clear(&ignored);
    ctx_init(&cx, &ignored, server_budget(c->server), NULL);
    cx.owner = c;
    cx.wait_begin = worker_wait_begin;
    cx.wait_end = worker_wait_end;
    return engine_database_owner(&cx, server_engine(c->server), database, &owner) == ST_OK ? owner : 0;
}

bool move_database_is_elsewhere(Connection *c, Str database)
{
    const GroupId owner = find_owner(c, database);
    return owner != 0 && (owner != GROUP_HOME ? owner : 0) != server_cluster(c->server)->group;
}

/* The key's shard may have moved since the login. */
static void update_route(PgState *state)
{
    const GroupId owner = state->key_group != 0 ? cluster_key_owner(state->session) : 0;
    if (session_needs_home(state->session) || owner == GROUP_HOME) {
        state->route = CLUSTER_ROUTE_LEADER;
        state->key_group = 0;
    } else if (owner != 0) {
        state->key_group = owner;
    }
}

/* Does home's leader stand in for a group that takes clients by now? */
static bool has_better_server(Connection *c)
{
    PgState *state = pg(c);
    const ServerCluster *cluster = server_cluster(c->server);
    const bool wants_group = state->key_group != 0 || (state->route == CLUSTER_ROUTE_ANY && c->relayed != NULL);
    if (!wants_group || !session_is_at_home(state->session) || session_database_is_placed(state->session) ||
        os_monotonic_us() < state->next_look_us) {
        return false;
    }
    ClusterTarget target = {0};
    update_route(state);
    const bool has =
        session_why_pinned(state->session) == NULL &&
        (state->route == CLUSTER_ROUTE_ANY
             ? cluster->leads_open_group(cluster->arg, atomic_load(&c->linked_node))
             : cluster->choose(cluster->arg, state->route, state->key_group, false, &target) && target.group != 0);
    state->next_look_us = has ? 0 : os_monotonic_us() + LOOK_EVERY_US;
    return has;
}

/* The session cannot leave. Returns whether it has ended for that. */
static bool stay(Connection *c, const char *why)
{
    Error problem;
    session_set_mobile(pg(c)->session, false);
    pg(c)->next_look_us = os_monotonic_us() + LOOK_EVERY_US;
    if (!server_ends_pinned(c->server)) {
        return false;
    }
    err_clear(&problem);
    (void)err_set(&problem, ST_ADMIN_SHUTDOWN, "terminating connection because its group is being rebalanced");
    err_detail(&problem, "%s So it cannot move, and cluster_session_wait has passed.", why);
    connection_end(c, &problem);
    return true;
}

/* Is this a client of the front that would outlast a switchover? */
static bool may_park(const Connection *c)
{
    return c->tunnel == NULL && !server_is_draining(c->server) && engine_state(server_engine(c->server), NULL) == ST_OK;
}

/* A session with the route `direct` belongs to the leader from the moment that its server leads. */
static bool follows_leader(const Connection *c)
{
    const ClusterRoute route = pg(c)->route;
    return route == CLUSTER_ROUTE_LEADER || route == CLUSTER_ROUTE_ANY ||
           (route == CLUSTER_ROUTE_DIRECT && !engine_is_follower(server_engine(c->server)));
}

/* `why` completes the error. */
static void end_for_database(Connection *c, const char *why)
{
    Error problem;
    err_clear(&problem);
    (void)session_lost_database(pg(c)->session, &problem);
    err_detail(&problem, "%s So it cannot move.", why);
    connection_end(c, &problem);
}

/* The session takes no more requests here, whether it can leave now, later or never. */
static void follow_database(Connection *c)
{
    PgState *state = pg(c);
    const char *why_pinned = state->route == CLUSTER_ROUTE_LOCAL     ? "The session's route ties it to its node."
                             : !wire_is_between_messages(&state->in) ? "The session is in the middle of a message."
                                                                     : session_why_pinned(state->session);
    if (why_pinned != NULL || c->terminated) {
        end_for_database(c, why_pinned != NULL ? why_pinned : "The session has been terminated.");
        return;
    }
    (void)connection_flush(c, true);
    if (outq_queued_bytes(&c->out) > 0 || c->broken) {
        state->is_leaving = true;
    } else if (!leave(c)) {
        end_for_database(c, "The session's node has no room for it.");
    }
}

static void end_as_terminated(Connection *c)
{
    Error problem;
    err_clear(&problem);
    (void)err_set(&problem, ST_ADMIN_SHUTDOWN, "terminating connection due to administrator command");
    connection_end(c, &problem);
}

bool move_reserve_database(Connection *c)
{
    const DatabaseAccess access = session_reserve_database(pg(c)->session);
    pg(c)->is_paused = access == DATABASE_IS_HELD && !c->terminated;
    pg(c)->has_paused_request &= pg(c)->is_paused;
    if (UNLIKELY(access == DATABASE_IS_HELD) && c->terminated) {
        end_as_terminated(c);
    } else if (UNLIKELY(access == DATABASE_IS_HELD)) {
        task_wake_at(c, os_monotonic_us() + HELD_POLL_US);
    } else if (UNLIKELY(access == DATABASE_HAS_LEFT)) {
        follow_database(c);
    }
    return access == DATABASE_IS_HERE;
}

bool move_if_due(Connection *c)
{
    PgState *state = pg(c);
    if (!follows_leader(c)) {
        return false;
    }
    const bool keeps_client = c->relayed != NULL || may_park(c);
    session_set_mobile(state->session, keeps_client);
    const bool must_leave = keeps_client && server_evicts(c->server);
    /* A session that skips a message, such as the data of a COPY that has failed, leaves at its end. */
    if (LIKELY(!must_leave && !has_better_server(c)) || c->terminated || !wire_is_between_messages(&state->in)) {
        return false;
    }
    const char *why_pinned = session_why_pinned(state->session);
    if (why_pinned != NULL) {
        return stay(c, why_pinned);
    }
    (void)connection_flush(c, true);
    if (outq_queued_bytes(&c->out) > 0 || c->broken) {
        state->is_leaving = !c->unwritable; /* A client may read nothing until it has sent its whole pipeline. */
        return state->is_leaving;
    }
    update_route(state);
    return leave(c) || stay(c, "The session's node has no room for it.");
}

/* ---- arriving ---- */

void move_take_parcel(Connection *c, Str bytes, size_t parcel_bytes)
{
    Move *m = begin(c, c->relayed != NULL ? MOVE_ARRIVING : MOVE_SEEKING);
    if (m != NULL) {
        m->parcel_bytes = parcel_bytes;
        strbuf_append(&m->bytes, bytes.p, bytes.len);
        c->broken |= m->bytes.failed || parcel_bytes < sizeof(ParcelHead);
    }
}

static ParcelHead head_of(const Move *m)
{
    ParcelHead head;
    ASSERT(m->bytes.len >= m->parcel_bytes && m->parcel_bytes >= sizeof head);
    memcpy(&head, m->bytes.p, sizeof head);
    if (head.route > CLUSTER_ROUTE_DIRECT) {
        head.route = CLUSTER_ROUTE_LEADER;
    }
    return head;
}

static bool is_login(const Move *m)
{
    return head_of(m).secret_bytes == 0;
}

/* The carried state of the session, or the state of the login. */
static Str state_of(const Move *m)
{
    return (Str){m->bytes.p + sizeof(ParcelHead), m->parcel_bytes - sizeof(ParcelHead)};
}

/* Empty if the parcel is malformed. */
static Str database_of(const Move *m)
{
    Error ignored;
    CarriedLogin who;
    if (is_login(m)) {
        return login_database_of(state_of(m));
    }
    err_clear(&ignored);
    return carried_login(state_of(m), &ignored, &who) == ST_OK ? who.database : STR_LIT("");
}

static Str requests_of(const Move *m)
{
    return (Str){m->bytes.p + m->parcel_bytes, m->bytes.len - m->parcel_bytes};
}

static void accept_offer(Connection *c)
{
    if (move_is_behind_relay(c)) {
        outq_append(&c->out, &(char){RELAY_MARK}, 1);
        connection_sent(c, outq_commit(&c->out, LSN_NONE, NULL));
    }
}

/* False: the parcel is malformed. */
static bool log_in_here(Connection *c)
{
    const Move *m = pg(c)->move;
    if (database_of(m).len == 0) {
        return false;
    }
    accept_offer(c);
    pg(c)->skips_password = head_of(m).skips_password != 0;
    login_resume(c, state_of(m), (ClusterRoute)head_of(m).route);
    c->broken |= !wire_preload(&pg(c)->in, requests_of(m));
    move_free(c);
    return true;
}

static void go_on_here(Connection *c)
{
    PgState *state = pg(c);
    const Str requests = requests_of(state->move);
    accept_offer(c);
    state->order = (Order){ORDER_IDLE};
    state->has_logged_in = true;
    state->settings_seen = 0;
    state->next_look_us = os_monotonic_us() + LOOK_EVERY_US;
    wire_set_phase(&state->in, WIRE_MAIN);
    c->broken |= !wire_preload(&state->in, requests);
    if (requests.len > 0) {
        fence_raise_for(c, state->session);
    }
    move_free(c);
}

/* False: this server cannot have the session now, but another one may. True also if the session is refused for good. */
static bool open_here(Connection *c)
{
    PgState *state = pg(c);
    const Move *m = state->move;
    const ParcelHead head = head_of(m);
    if (server_evicts(c->server) || move_database_is_elsewhere(c, database_of(m))) {
        return false;
    }
    if (is_login(m)) {
        return log_in_here(c);
    }
    state->told_pid = head.told_pid;
    state->key_group = head.key_group;
    state->route = (ClusterRoute)head.route;
    state->secret_bytes = head.secret_bytes;
    state->skips_password = head.skips_password != 0;
    memcpy(state->secret, head.secret, sizeof state->secret);
    const Status st = login_continue(c, state_of(m));
    if (st == ST_OK) {
        go_on_here(c);
    } else if (st == ST_ADMIN_SHUTDOWN || st == ST_CANNOT_CONNECT_NOW || st == ST_CRASH_SHUTDOWN) {
        pgwire_close_session(c, SESSION_END_FATAL);
        return false;
    } else {
        connection_end(c, &c->scratch->err);
    }
    return true;
}

static void arrive(Connection *c)
{
    Move *m = pg(c)->move;
    char buffer[READ_BYTES];
    while (m->bytes.len < m->parcel_bytes) {
        const size_t n = c->unread && !m->bytes.failed ? connection_read(c, buffer, sizeof buffer) : 0;
        if (n == 0) {
            return;
        }
        strbuf_append(&m->bytes, buffer, n);
    }
    if (open_here(c)) {
        return;
    }
    m->bytes.p[offsetof(ParcelHead, goes_home)] = 1;
    if (move_is_behind_relay(c)) {
        connection_close(c); /* M3 */
    } else if (!connection_hand_back(c, strbuf_str(&m->bytes), (uint32_t)m->parcel_bytes)) {
        give_up(c);
    }
}

/* ---- the front ---- */

void move_collect(Connection *c, Str first_bytes, uint64_t sent_bytes)
{
    Move *m = begin(c, MOVE_COLLECTING);
    if (m != NULL) {
        m->sent_bytes = sent_bytes;
        strbuf_append(&m->bytes, first_bytes.p, first_bytes.len);
    }
}

static void collect(Connection *c)
{
    Move *m = pg(c)->move;
    char buffer[READ_BYTES];
    ReturnHead head = {0};
    (void)uplink_flush(c);
    for (size_t n; (n = uplink_read(c, buffer, sizeof buffer)) > 0;) {
        strbuf_append(&m->bytes, buffer, n);
    }
    memcpy(&head, m->bytes.p, m->bytes.len >= sizeof head ? sizeof head : 0);
    const bool is_sound =
        head.parcel_bytes >= sizeof(ParcelHead) && head.parcel_bytes <= UINT32_MAX && head.used_bytes <= m->sent_bytes;
    if (is_sound && m->bytes.len == sizeof head + head.parcel_bytes + m->sent_bytes - head.used_bytes) {
        m->bytes.len -= sizeof head;
        memmove(m->bytes.p, m->bytes.p + sizeof head, m->bytes.len + 1);
        m->parcel_bytes = head.parcel_bytes;
        m->phase = MOVE_SEEKING;
        uplink_expect_refusals(c);
        uplink_close(c);
    } else if (c->uplink->has_ended || m->bytes.failed) {
        give_up(c);
    }
}

static void seek(Connection *c)
{
    Move *m = pg(c)->move;
    const ParcelHead head = head_of(m);
    const int64_t now_us = os_monotonic_us();
    if (server_evicts(c->server)) { /* a relay would end with this server */
        task_wake_at(c, now_us + AGAIN_US);
        return;
    }
    const GroupId owner = find_owner(c, database_of(m));
    if (owner != 0 && head.goes_home != 0) { /* This node's catalog may lag, so the same group would refuse at once. */
        m->bytes.p[offsetof(ParcelHead, goes_home)] = 0;
        task_wake_at(c, now_us + HELD_POLL_US);
        return;
    }
    const bool goes_home =
        owner != 0 ? owner == GROUP_HOME : head.goes_home != 0 || now_us - m->since_us > GROUP_AWAITED_US;
    RelayedClient client;
    connection_relayed_client(c, &client);
    client.route =
        head.route == CLUSTER_ROUTE_ANY && (goes_home || owner != 0) ? CLUSTER_ROUTE_LEADER : (ClusterRoute)head.route;
    client.parcel_bytes = (uint32_t)m->parcel_bytes;
    const UplinkOrder order = {.protocol = &PGWIRE_PROTOCOL,
                               .client = &client,
                               .group = goes_home    ? 0
                                        : owner != 0 ? owner
                                                     : head.key_group,
                               .needs_group = owner != 0,
                               .opening = strbuf_str(&m->bytes),
                               .reuse = relay_reuse(c),
                               .waits_on = true,
                               .since_us = m->since_us};
    if (uplink_find(c, &order, NULL) != ST_OK || c->fd < 0) {
        return;
    }
    if (c->uplink != NULL) {
        m->phase = MOVE_OFFERING;
        outq_append(&c->uplink->out, m->bytes.p, m->parcel_bytes);
        connection_sent(c, outq_commit(&c->uplink->out, LSN_NONE, NULL));
        (void)uplink_flush(c);
    } else if (!open_here(c)) {
        task_wake_at(c, now_us + AGAIN_US);
    }
}

/* The new server answers with the mark, or with an error for the client, or hangs up. */
static void await_answer(Connection *c)
{
    Move *m = pg(c)->move;
    char first = RELAY_MARK;
    (void)uplink_flush(c);
    const bool has_answer = uplink_read(c, &first, 1) > 0;
    if (first == RELAY_MARK && c->uplink->is_ending) {
        uplink_close(c);
        m->phase = MOVE_SEEKING;
        task_wake_at(c, os_monotonic_us() + AGAIN_US);
    } else if (has_answer) {
        relay_continue(c, first == RELAY_MARK ? requests_of(m) : STR_LIT(""), (Str){&first, first != RELAY_MARK},
                       !is_login(m));
        move_free(c);
    }
}

bool move_park(Connection *c)
{
    const Move *m = pg(c)->move;
    const bool has_parcel = (m->phase == MOVE_SEEKING || m->phase == MOVE_OFFERING) && !m->bytes.failed; /* M3 */
    return has_parcel && c->tunnel == NULL && connection_park(c, strbuf_str(&m->bytes), (uint32_t)m->parcel_bytes);
}

/* ---- a turn ---- */

/* A switchover may take all of cluster_drain_timeout before its election. */
static int64_t patience_us(const Connection *c)
{
    return engine_setting(server_engine(c->server), "cluster_drain_timeout") + CLUSTER_PATIENCE_US;
}

static void advance(Connection *c)
{
    const Move *m = pg(c)->move;
    const int64_t until_us = m->since_us + patience_us(c);
    if (m->phase == MOVE_RETURNING) {
        return_requests(c);
        return;
    }
    if (server_is_deposed(c->server)) {
        return; /* its next turn abandons the connection */
    }
    if (os_monotonic_us() >= until_us || (c->relayed == NULL && (c->terminated || c->draining))) {
        give_up(c);
        return;
    }
    task_wake_at(c, until_us);
    if (m->phase == MOVE_COLLECTING) {
        collect(c);
    }
    if (m->phase == MOVE_SEEKING) {
        seek(c);
    } else if (m->phase == MOVE_OFFERING) {
        await_answer(c);
    } else if (m->phase == MOVE_ARRIVING) {
        arrive(c);
    }
}

Turn move_turn(Connection *c)
{
    if (!c->ending && !c->broken) {
        advance(c);
    }
    if (c->fd >= 0) {
        (void)connection_flush(c, true);
    }
    return pg(c)->move == NULL ? TURN_MORE : TURN_DONE;
}
