/*
 * pgwire/dismiss.c: a node that stops or is drained closes its client connections when a pool is least likely to notice.
 *
 * The protocol cannot ask a client to reconnect. But a pool silently replaces a connection that fails its liveness check,
 * and most pools check a connection that has been idle for a second. The worst moment to close is just after a check has
 * passed. So, with W for cluster_client_wait, a connection is closed
 *
 *     from the start     in answer to a check, or when it has been idle for W / 4
 *     after W            also behind a COMMIT, when it is likely to return to its pool
 *     after W + W / 4    behind any statement but an empty one, which is a check that was prepared earlier
 *
 * D1  No connection is dismissed within a transaction, or with a request that has been begun (IdleClient).
 * D2  A dismissal sets no time limit for earlier answers, which may wait for a slow commit or a slow reader.
 */
#include "pgwire/pgwire_int.h"
#include "session/replica/replica.h"

enum { IDLE_PART = 4 };

static const Departure *departure_of(const Connection *c)
{
    return server_cluster(c->server)->departure;
}

/* ---- who ---- */

/* No other node can stand in for a leader that is used by the route `local` or `direct`. */
static bool has_alternative(const Connection *c, ClusterRoute route)
{
    return !cluster_route_is_local(route) || engine_is_follower(server_engine(c->server));
}

/* These are the operator's ways to a drained node. */
static bool is_spared(const Connection *c, ClusterRoute route)
{
    return !atomic_load(&departure_of(c)->is_final) && (route == CLUSTER_ROUTE_LOCAL || pg(c)->outlasts_drain ||
                                                        (c->peer.family == NET_UNIX && !move_is_behind_relay(c)));
}

/* A node without a replica of the database's group relays the route `direct` to a follower. */
static bool is_reader(const Connection *c)
{
    const ClusterRoute route = pg(c)->route;
    return route == CLUSTER_ROUTE_REPLICA ||
           (route == CLUSTER_ROUTE_DIRECT && engine_is_follower(server_engine(c->server)));
}

static unsigned traits_of(const Connection *c)
{
    const PgState *state = pg(c);
    if (c->fd < 0) {
        return 0;
    }
    if (state->relay != NULL) { /* A replication connection has the route `local`. */
        return CLIENT_PASSED_ON | (state->route != CLUSTER_ROUTE_LOCAL ? CLIENT_DISMISSIBLE : 0);
    }
    const unsigned login = !state->has_logged_in && state->move == NULL && !c->ending && state->refusal == NULL &&
                                   !(state->seeks_node && c->relayed == NULL)
                               ? CLIENT_LOGS_IN
                               : 0;
    if (move_is_behind_relay(c)) { /* The sessions of a leader move instead. */
        return login | (is_reader(c) ? CLIENT_DISMISSIBLE : 0);
    }
    const bool has_route = state->order.state != ORDER_STARTUP || state->move != NULL;
    return login | (c->relayed != NULL || state->move != NULL ? CLIENT_PASSED_ON : 0) |
           (has_route && state->replication == NULL && has_alternative(c, state->route) ? CLIENT_DISMISSIBLE : 0);
}

void dismiss_update_traits(Connection *c)
{
    /* Release: whoever finds that a login has ended also finds its session mobile. */
    atomic_store_explicit(&c->traits, (uint8_t)traits_of(c), memory_order_release);
}

static const char *reason(const Connection *c)
{
    return atomic_load(&departure_of(c)->is_final) ? "this node is shutting down" : "this node is drained";
}

Status dismiss_login(const Connection *c, ClusterRoute route, Error *err)
{
    if (!server_dismisses_clients(c->server) || c->relayed != NULL || !has_alternative(c, route) ||
        is_spared(c, route)) {
        return ST_OK;
    }
    const Status st = err_set(err, ST_CANNOT_CONNECT_NOW, "%s", reason(c));
    if (!atomic_load(&departure_of(c)->is_final)) {
        err_hint(err, "Connect to another node, or with the option -ccluster_route=leader.");
    }
    return st;
}

/* ---- when ---- */

/* Takes a string with its zero off the front. False: it has not arrived in full. */
static bool take_string(Str *io_bytes, Str *out_text)
{
    const size_t len = strnlen(io_bytes->p, io_bytes->len);
    if (len == io_bytes->len) {
        return false;
    }
    *out_text = (Str){io_bytes->p, len};
    *io_bytes = (Str){io_bytes->p + len + 1, io_bytes->len - len - 1};
    return true;
}

static bool begins_with_check(Str requests)
{
    static const char *const checks[] = {"", "select 1", "-- ping"};
    enum { HEAD_BYTES = 5 };
    if (requests.len <= HEAD_BYTES) {
        return false;
    }
    Str body = {requests.p + HEAD_BYTES, requests.len - HEAD_BYTES}, name, text;
    const bool has_text = requests.p[0] == WIRE_QUERY || (requests.p[0] == WIRE_PARSE && take_string(&body, &name));
    if (!has_text || !take_string(&body, &text)) {
        return false;
    }
    text = str_trim(text);
    text.len -= text.len > 0 && text.p[text.len - 1] == ';';
    for (size_t i = 0; i < ARRAY_LEN(checks); i++) {
        if (str_eq_ascii_nocase(text, str_from(checks[i]))) {
            return true;
        }
    }
    return false;
}

static bool is_due(Connection *c, const IdleClient *client, int64_t since_us)
{
    PgState *state = pg(c);
    const int64_t now_us = os_monotonic_us(), wait_us = atomic_load(&departure_of(c)->wait_us);
    if (client->requests.len > 0) {
        return begins_with_check(client->requests);
    }
    if (client->received_bytes != state->seen_bytes || state->idle_since_us < since_us) {
        state->seen_bytes = client->received_bytes;
        state->idle_since_us = now_us;
    }
    const int64_t busy_us = wait_us + (client->last_answer == ANSWERED_COMMIT ? 0 : wait_us / IDLE_PART);
    return now_us - state->idle_since_us >= wait_us / IDLE_PART ||
           (now_us - since_us >= busy_us && client->last_answer != ANSWERED_EMPTY);
}

bool dismiss_if_due(Connection *c, const IdleClient *client)
{
    const int64_t since_us = atomic_load(&departure_of(c)->since_us);
    Error problem;
    ASSERT(pg(c)->session == NULL || session_status(pg(c)->session) == 'I'); /* D1 */
    if (since_us == 0 || (traits_of(c) & CLIENT_DISMISSIBLE) == 0 || is_spared(c, pg(c)->route) ||
        !is_due(c, client, since_us)) {
        return false;
    }
    err_clear(&problem);
    (void)err_set(&problem, ST_ADMIN_SHUTDOWN, "terminating connection because %s", reason(c));
    err_hint(&problem, "No transaction was open. Connect to another node.");
    const bool owes_answer = outq_queued_bytes(&c->out) > 0;
    connection_end(c, &problem);
    if (owes_answer) { /* D2 */
        connection_set_deadline(c, DEADLINE_NONE, 0);
    }
    return true;
}
