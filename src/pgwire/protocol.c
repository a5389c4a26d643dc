/*
 * pgwire/protocol.c: PostgreSQL's protocol as the server sees it: a turn of a connection, its deadlines and its end.
 */
#include "pgwire/protocol.h"

#include "base/guard.h"
#include "base/observe/log_record.h"
#include "net/cluster/reuse.h"
#include "pgwire/pgwire_int.h"
#include "session/cluster/carry.h"
#include "session/cluster/ownership.h"
#include "session/log/server_log.h"
#include "session/replica/reads.h"

/* ---- open and close ---- */

static void open_connection(Connection *c)
{
    pg(c)->order = order_start();
    wire_in_init(&pg(c)->in, server_budget(c->server));
    pg(c)->is_fenced = server_cluster(c->server) != NULL;
    atomic_store(&c->traits, CLIENT_LOGS_IN);
}

static bool take_opening(Connection *c, Str opening, uint32_t parcel_bytes)
{
    if (c->uplink != NULL) {
        return relay_resume(c, opening);
    }
    if (parcel_bytes == 0) {
        return wire_preload(&pg(c)->in, opening);
    }
    move_take_parcel(c, opening, parcel_bytes);
    return !c->broken;
}

static void log_disconnection(const Connection *c)
{
    if (engine_setting(server_engine(c->server), "log_disconnections") == 0) {
        return;
    }
    if (log_is_postgres(server_log(c->server))) {
        session_log_disconnection(pg(c)->session, os_monotonic_us() - c->since_us);
    } else {
        char host[SOCKET_ADDR_TEXT_BYTES];
        net_addr_text(&c->peer, host);
        log_line(server_log(c->server), LOG_INFO, "disconnection: pid=%d host=%s port=%u session time: %.3f s", c->pid,
                 host, c->peer.port, (double)(os_monotonic_us() - c->since_us) / 1e6);
    }
}

void pgwire_close_session(Connection *c, SessionEnd how)
{
    guard_hold(); /* net/protocol_guard.h */
    if (pg(c)->session != NULL) {
        session_note_end(pg(c)->session, how);
        query_abandon(c);
        worker_statement_begin(c->worker);
        replication_close(pg(c)->replication);
        pg(c)->replication = NULL;
        log_disconnection(c);
        connection_lend_output(c);
        session_close(pg(c)->session);
        connection_reclaim_output(c);
        worker_statement_end(c->worker);
        pg(c)->session = NULL;
        c->cx = NULL;
        c->fence.session = NULL;
    }
    session_counted_out(c);
    login_free(c);
    guard_release();
}

static void fail_connection(Connection *c, const Error *problem)
{
    Error err;
    err_clear(&err);
    if (pg(c)->session != NULL && log_is_postgres(server_log(c->server))) {
        session_log_end(pg(c)->session, problem);
    }
    order_event(&pg(c)->order, ORDER_CLOSE);
    connection_sent(c, convert_problem(c, LSN_NONE, REPLY_FATAL, problem, &err));
    pgwire_close_session(c, session_end_by(problem->status));
}

static Str refusal(Status why)
{
#define NO_MEMORY "SFATAL\0VFATAL\0C53200\0Mout of memory\0\0"
#define NO_PLACE "SFATAL\0VFATAL\0C53300\0Msorry, too many clients already\0\0"
#define NO_SERVER "SFATAL\0VFATAL\0C57P01\0Mterminating connection due to a failover\0\0"
#define NOT_NOW "SFATAL\0VFATAL\0C57P03\0Mthe cluster is failing over\0\0"
    STATIC_ASSERT(4 + sizeof NO_SERVER - 1 == 0x44 && 4 + sizeof NOT_NOW - 1 == 0x37, "the lengths of the messages");
    if (why == ST_ADMIN_SHUTDOWN || why == ST_CANNOT_CONNECT_NOW) {
        return why == ST_ADMIN_SHUTDOWN ? STR_LIT("E\0\0\0\x44" NO_SERVER) : STR_LIT("E\0\0\0\x37" NOT_NOW);
    }
    STATIC_ASSERT(4 + sizeof NO_MEMORY - 1 == 0x29 && 4 + sizeof NO_PLACE - 1 == 0x3b, "the lengths of the messages");
    return why == ST_OUT_OF_MEMORY ? STR_LIT("E\0\0\0\x29" NO_MEMORY) : STR_LIT("E\0\0\0\x3b" NO_PLACE);
}

static void close_connection(Connection *c)
{
    pgwire_close_session(c, c->fd >= 0 ? SESSION_END_ABANDONED : SESSION_END_ASKED); /* else it has moved */
    relay_free(c);
    move_free(c);
    wire_in_done(&pg(c)->in);
}

/* ---- a turn ---- */

/* Does the connection wait for its client, with nothing begun? */
static bool is_idle(const Connection *c)
{
    return pg(c)->session != NULL && pg(c)->work == WORK_NONE && pg(c)->order.state == ORDER_IDLE;
}

/* While a refusal waits, or before the last message. Closing a socket with unread bytes would reset it, and the client might miss the error. */
static void discard_input(Connection *c)
{
    enum { READS_MAX = 16 };
    char unused[4096];
    for (unsigned i = 0; i < READS_MAX && c->fd >= 0 && c->unread; i++) {
        (void)connection_read(c, unused, sizeof unused);
    }
}

static void abandon_connection(Connection *c, bool had_output)
{
    Error problem;
    err_clear(&problem);
    if (pg(c)->relay != NULL) {
        if (had_output || !relay_last_words(c, &problem)) {
            return; /* the queue of a relay is cut anywhere */
        }
    } else if (pg(c)->move != NULL) {
        if (had_output || move_is_behind_relay(c) || move_park(c)) {
            return; /* that relay knows what to do, as does the next server */
        }
        (void)fence_lost_server(&problem);
    } else if (!pg(c)->has_logged_in) {
        if (!had_output && login_park(c)) {
            return;
        }
        (void)fence_not_begun(&problem);
    } else if (had_output || !is_idle(c) || wire_pending_bytes(&pg(c)->in) > 0) {
        (void)fence_unknown_outcome(&problem);
    } else {
        (void)fence_lost_server(&problem);
    }
    discard_input(c);
    if (c->fd >= 0) {
        connection_sent(c, convert_problem(c, LSN_NONE, REPLY_FATAL, &problem, NULL));
    }
}

static void end_with(Connection *c, Status why, const char *text)
{
    Error problem;
    err_clear(&problem);
    err_set(&problem, why, "%s", text);
    connection_end(c, &problem);
}

/* Out of patience with a client: the log says so too, for whoever looks for lost connections. */
static void give_up(Connection *c, Status why, const char *text)
{
    char host[SOCKET_ADDR_TEXT_BYTES];
    net_addr_text(&c->peer, host);
    log_line(server_log(c->server), LOG_NOTICE, "pid %d, host=%s: %s", c->pid, host, text);
    end_with(c, why, text);
}

static void deadline_passed(Connection *c)
{
    if (pg(c)->refusal != NULL) {
        connection_end(c, pg(c)->refusal);
    } else if (c->deadline == DEADLINE_LOGIN && pg(c)->order.state == ORDER_STARTUP) {
        connection_close(c);
    } else if (c->deadline == DEADLINE_LOGIN) {
        give_up(c, ST_QUERY_CANCELED, "canceling authentication due to timeout");
    } else if (c->deadline == DEADLINE_IDLE && session_status(pg(c)->session) != 'I') {
        give_up(c, ST_IDLE_IN_TRANSACTION_TIMEOUT, "terminating connection due to idle-in-transaction timeout");
    } else if (c->deadline == DEADLINE_IDLE) {
        give_up(c, ST_IDLE_SESSION_TIMEOUT, "terminating connection due to idle-session timeout");
    }
}

static void request_read(Connection *c, size_t bytes)
{
    wire_filled(&pg(c)->in, bytes);
    pg(c)->received_bytes += bytes;
    if (UNLIKELY(pg(c)->is_fenced) && pg(c)->session != NULL && pg(c)->work != WORK_REPLICATION) {
        fence_raise_for(c, pg(c)->session);
    }
}

/* False: nothing came, or the connection is closed. */
static bool read_more(Connection *c)
{
    Error *err = &c->scratch->err;
    char *p;
    size_t room;
    if (!c->unread || c->fence.state == FENCE_ASKED) { /* more requests would put off the answers that wait */
        return false;
    }
    err_reuse(err);
    if (wire_space(&pg(c)->in, err, &p, &room) != ST_OK) {
        connection_end(c, err);
        return false;
    }
    const size_t n = connection_read(c, p, room);
    if (n > 0) {
        request_read(c, n);
    }
    return n > 0;
}

static bool request_room(Connection *c, char **out_p, size_t *out_room)
{
    return is_idle(c) && c->fence.state != FENCE_ASKED && wire_pending_bytes(&pg(c)->in) == 0 &&
           wire_space(&pg(c)->in, NULL, out_p, out_room) == ST_OK;
}

/* Is it Terminate, or a Query that only begins or ends a block? */
static bool reads_nothing(const char *message, size_t bytes)
{
    static const char *const words[] = {"begin", "commit", "rollback", "end"};
    enum { HEAD_BYTES = 5 };
    if (message[0] != WIRE_QUERY || bytes <= HEAD_BYTES || load_be32(message + 1) != bytes - 1) {
        return message[0] == WIRE_TERMINATE;
    }
    Str text = str_trim((Str){message + HEAD_BYTES, bytes - HEAD_BYTES - 1});
    text.len -= text.len > 0 && text.p[text.len - 1] == ';';
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (str_eq_ascii_nocase(text, str_from(words[i]))) {
            return true;
        }
    }
    return false;
}

/*
 * A follower passes the fence before it looks at what has arrived. It spares the messages that take no snapshot, since replay may be
 * waiting for the locks that they give up. False: it waits, or the connection ends.
 */
static bool has_caught_up(Connection *c)
{
    Error *err = &c->scratch->err;
    const Str pending = wire_pending(&pg(c)->in);
    if (c->fence.guards_output ||
        (c->fence.state == FENCE_UP && (pending.len == 0 || reads_nothing(pending.p, pending.len)))) {
        return true;
    }
    err_reuse(err);
    const Status st = c->terminated ? err_set(err, ST_ADMIN_SHUTDOWN, NULL) : fence_pass(c, err);
    if (st != ST_OK && st != ST_WOULD_BLOCK) {
        connection_end(c, err);
    } else if (st == ST_WOULD_BLOCK && c->fence.read.has_lsn && pg(c)->session != NULL) {
        session_yield_to_replay(pg(c)->session);
    }
    return st == ST_OK;
}

/* The answers to what came before it may still be queued. */
static void take_terminate(Connection *c)
{
    pgwire_close_session(c, SESSION_END_ASKED);
    if (connection_is_reusable(c) && pg(c)->has_logged_in && outq_queued_bytes(&c->out) == 0 && !c->broken &&
        wire_pending_bytes(&pg(c)->in) == 0) {
        connection_release(c, RELAY_RELEASED);
    } else {
        connection_finish(c);
    }
}

static void take_message(Connection *c, const WireFrame *frame)
{
    Error *err = &c->scratch->err;
    OrderState before = pg(c)->order.state;
    pg(c)->only_notified = false;
    if (UNLIKELY(c->deadline == DEADLINE_IDLE)) { /* the time starts anew even if a notification follows in this turn */
        connection_set_deadline(c, DEADLINE_NONE, 0);
    }
    if (UNLIKELY(pg(c)->skips_password)) { /* Neon's client sends its password without waiting for the question */
        pg(c)->skips_password = false;
        if (frame->type == WIRE_PASSWORD) {
            return;
        }
    }
    switch (order_message(&pg(c)->order, frame->type, err)) {
    case ORDER_HANDLE:
        if (before == ORDER_STARTUP) {
            login_start(c, frame->body);
        } else if (before == ORDER_AUTH) {
            login_answer(c, frame->body);
        } else {
            query_message(c, frame);
        }
        break;
    case ORDER_PASS_OVER: break;
    case ORDER_END: take_terminate(c); break;
    case ORDER_WAIT:
    case ORDER_VIOLATION: connection_end(c, err); break;
    }
}

/* Gives a command in CopyBoth mode what its client has sent. True: there may be more. */
static bool listen_to_standby(Connection *c)
{
    Error *err = &c->scratch->err;
    unsigned n = 0;
    while (n < MESSAGES_PER_TURN && c->fd >= 0 && pg(c)->order.state == ORDER_COPY_QUERY) {
        WireFrame frame;
        err_reuse(err);
        const Status st = wire_next(&pg(c)->in, err, &frame);
        if (st == ST_OK) {
            take_message(c, &frame);
            n++;
        } else if (st != ST_WOULD_BLOCK) {
            connection_end(c, err);
        } else if (!read_more(c)) {
            break;
        }
    }
    return n == MESSAGES_PER_TURN;
}

/* Runs a replication command for a while. True: it has ended, or should go on in another turn. */
static bool serve_replication(Connection *c)
{
    enum { STEPS_PER_TURN = 16 };
    for (unsigned n = 0; n < STEPS_PER_TURN && (n == 0 || !worker_is_wanted(c->worker)); n++) {
        /* A stream has no end of its own, and a backup may take hours: a stop of the server waits for neither. */
        if (c->terminated || c->draining) {
            end_with(c, ST_ADMIN_SHUTDOWN, "terminating connection due to administrator command");
        }
        const bool has_more_input = listen_to_standby(c);
        if (c->fd < 0 || c->ending || c->broken || pg(c)->work != WORK_REPLICATION) {
            return c->fd >= 0 && !c->ending && !c->broken;
        }
        if (!walsender_advance(c)) {
            return has_more_input;
        }
    }
    return true;
}

static bool is_dismissed(Connection *c)
{
    return UNLIKELY(server_dismisses_clients(c->server)) &&
           dismiss_if_due(c, &(IdleClient){wire_pending(&pg(c)->in), pg(c)->received_bytes, pg(c)->last_answer});
}

/* While a move holds the database it reads the next request, so that a cancel request can find it. */
static bool reserve_database(Connection *c)
{
    if (LIKELY(move_reserve_database(c))) {
        return true;
    }
    if (pg(c)->is_paused && wire_pending_bytes(&pg(c)->in) == 0) {
        (void)read_more(c);
    }
    if (pg(c)->is_paused && pg(c)->session != NULL) {
        pause_note_request(c);
    }
    return false;
}

/* The rest of the request may have come meanwhile, and only a read shows that the socket is empty. */
static void cancel_paused_request(Connection *c)
{
    if (wire_pending_bytes(&pg(c)->in) < WIRE_BASE_BYTES) {
        (void)read_more(c);
    }
    if (is_idle(c) && pause_may_fail_request(c)) {
        pause_fail_request(c);
    }
}

/* May the next message be taken? */
static bool cluster_lets_on(Connection *c)
{
    if (pg(c)->seeks_node && (!login_seek_node(c) || c->fd < 0 || c->ending || c->broken || pg(c)->refusal != NULL)) {
        return false;
    }
    const bool is_between_transactions = is_idle(c) && session_status(pg(c)->session) == 'I';
    if (is_between_transactions && (move_if_due(c) || is_dismissed(c))) {
        return false;
    }
    if (pg(c)->relay != NULL || pg(c)->move != NULL || (c->fence.state != FENCE_DOWN && !has_caught_up(c))) {
        return false;
    }
    /* A follower knows only after the fence whether the database has left. */
    return !is_between_transactions || reserve_database(c);
}

/* A server that stops lets the client of another node finish its transaction, and then move. */
static bool is_drained(const Connection *c)
{
    return c->draining && is_idle(c) && !(move_is_behind_relay(c) && session_is_mobile(pg(c)->session));
}

/* Works until the client, the socket or the log must do something first. True: others wait, and it should go on later. */
static bool serve(Connection *c)
{
    Error *err = &c->scratch->err;
    for (unsigned n = 0; c->fd >= 0 && !c->ending && !c->broken;) {
        if (UNLIKELY(pg(c)->refusal != NULL)) {
            discard_input(c);
            return false;
        }
        if (UNLIKELY(pg(c)->work == WORK_REPLICATION)) {
            return serve_replication(c);
        }
        if (outq_queued_bytes(&c->out) >= SEND_BYTES && connection_flush(c, false)) {
            return false;
        }
        if (pg(c)->work != WORK_NONE && pg(c)->copy != COPY_IN) {
            if (!query_advance(c)) {
                return false;
            }
            continue;
        }
        if (n == MESSAGES_PER_TURN && worker_is_wanted(c->worker)) {
            return true;
        }
        if (pg(c)->order.state == ORDER_STARTUP && !secure_advance(c)) {
            return false;
        }
        if (UNLIKELY(pg(c)->is_fenced) && !cluster_lets_on(c)) {
            return pg(c)->relay != NULL || pg(c)->move != NULL;
        }
        WireFrame frame;
        err_reuse(err);
        Status st = wire_next(&pg(c)->in, err, &frame);
        if (st == ST_OK) {
            n = n < MESSAGES_PER_TURN ? n + 1 : n;
            take_message(c, &frame);
            if (UNLIKELY(frame.type == WIRE_QUERY && frame.body.len > WIRE_BASE_BYTES && c->fd >= 0)) {
                wire_idle(&pg(c)->in); /* the session has its own copy of the long text */
            }
        } else if (st != ST_WOULD_BLOCK) {
            connection_end(c, err);
        } else if (c->terminated || is_drained(c)) {
            end_with(c, ST_ADMIN_SHUTDOWN, "terminating connection due to administrator command");
        } else if (!read_more(c)) {
            if (UNLIKELY(pg(c)->copy == COPY_IN) && query_copy_waits(c)) {
                continue;
            }
            if (pg(c)->session != NULL && pg(c)->order.state == ORDER_EXTENDED) {
                session_awaits_request(pg(c)->session);
            }
            return false;
        }
    }
    return false;
}

/*
 * Notifications for a client that has asked for nothing. They are queued only when all earlier output has left: a stream of ever newer gates
 * would hold that back, and the socket or the log brings another turn anyway. True: more can be sent at once.
 */
static bool send_notifications(Connection *c)
{
    if (pg(c)->session == NULL || pg(c)->work != WORK_NONE || outq_queued_bytes(&c->out) > 0) {
        return false;
    }
    bool more = query_notifications(c, SEND_BYTES);
    pg(c)->only_notified |= outq_queued_bytes(&c->out) > 0;
    connection_flush(c, true);
    return more && outq_queued_bytes(&c->out) == 0;
}

/* Before it waits for its client: how long it may. Only traffic starts the time anew; a cancel request or a notification does not. */
static void watch_idle(Connection *c, uint32_t bits)
{
    bool traffic = (bits & (SIGNAL_READ | SIGNAL_WRITE | SIGNAL_DURABLE)) != 0 && !pg(c)->only_notified;
    const bool awaits_request = is_idle(c) && !pg(c)->has_paused_request;
    if (c->deadline == DEADLINE_IDLE && !traffic && awaits_request) {
        return;
    }
    int64_t patience = awaits_request ? session_idle_timeout_us(pg(c)->session) : 0;
    if (patience > 0) {
        connection_set_deadline(c, DEADLINE_IDLE, patience);
    } else if (c->deadline == DEADLINE_IDLE) {
        connection_set_deadline(c, DEADLINE_NONE, 0);
    }
}

/* Passes the session's settings on to its socket. */
static void watch_keepalive(Connection *c)
{
    SessionKeepalive k;
    if (pg(c)->session != NULL && session_keepalive(pg(c)->session, &pg(c)->settings_seen, &k)) {
        connection_set_keepalive(c, &(NetKeepalive){k.idle_s, k.interval_s, k.count, k.user_timeout_ms});
    }
}

static void rest(Connection *c)
{
    wire_idle(&pg(c)->in);
    if (is_idle(c)) {
        session_rest(pg(c)->session);
    }
}

/* Tells the throttle where a marked connection stands. True: the throttle owns the connection now. */
static bool is_held(Connection *c)
{
    if (c->fd < 0 || c->ending || !is_idle(c)) {
        return false;
    }
    if (c->throttle.admitted && session_status(pg(c)->session) == 'I') {
        connection_leave_throttle(c);
        return false;
    }
    const bool holds_other_replies = pg(c)->n_ready > 1;
    return !c->throttle.admitted && !holds_other_replies && session_has_only_begun(pg(c)->session) &&
           connection_hold(c);
}

static void await_client(Connection *c, uint32_t bits)
{
    watch_keepalive(c);
    watch_idle(c, bits);
    if (pg(c)->session != NULL && c->unwritable) {
        ctx_note_wait(session_ctx(pg(c)->session), WAIT_CLIENT_WRITE);
    }
    const bool needs_client = pg(c)->session != NULL && session_needs_client(pg(c)->session);
    atomic_store_explicit(&c->needs_client, needs_client, memory_order_relaxed); /* a late look does no harm */
}

/* The client then sends no pipeline, and ReadyForQuery has taken all notifications along. */
static bool has_answered_one_request(const Connection *c)
{
    return pg(c)->n_ready == 1 && is_idle(c) && !c->unread && wire_pending_bytes(&pg(c)->in) == 0 &&
           outq_queued_bytes(&c->out) < SEND_BYTES;
}

static Turn take_turn(Connection *c, uint32_t bits)
{
    bool more = false;
    pg(c)->n_ready = 0;
    if (bits == SIGNAL_REST) {
        rest(c);
        return TURN_DONE;
    }
    if (UNLIKELY(pg(c)->relay != NULL)) {
        return relay_turn(c);
    }
    if (UNLIKELY(pg(c)->move != NULL)) {
        return move_turn(c);
    }
    pg(c)->is_leaving = false;
    if ((bits & SIGNAL_DEADLINE) != 0) {
        deadline_passed(c);
    }
    if (UNLIKELY(c->fence.state == FENCE_ASKED) && c->fence.guards_output && c->fd >= 0) {
        connection_flush(c, true);
    }
    if (UNLIKELY(pg(c)->has_paused_request) && is_idle(c) && pause_is_cancelled(c)) {
        cancel_paused_request(c);
    }
    if ((bits & SIGNAL_INTERRUPT) != 0 && pg(c)->session != NULL) {
        query_interrupted(c);
    }
    if (c->fd >= 0 && !c->ending) {
        more = serve(c);
    }
    /* A block that has failed or is chained has no transaction yet, but its session cannot move. */
    if (UNLIKELY(pg(c)->is_fenced) && c->fd >= 0 && is_idle(c) && session_status(pg(c)->session) == 'I') {
        session_release_database(pg(c)->session);
    }
    if (UNLIKELY(c->throttle.marked > 0) && !more && is_held(c)) {
        return TURN_HELD;
    }
    if (c->fd >= 0) {
        if (!more && !pg(c)->is_leaving && has_answered_one_request(c)) {
            connection_flush_last(c);
        } else {
            connection_flush(c, true);
        }
        more |= send_notifications(c) || (pg(c)->is_leaving && (c->unwritable || outq_queued_bytes(&c->out) == 0));
    }
    if (c->fd >= 0 && !c->ending && !c->broken) {
        await_client(c, bits);
    }
    return more ? TURN_MORE : TURN_DONE;
}

static Turn turn(Connection *c, uint32_t bits)
{
    const Turn outcome = take_turn(c, bits);
    if (outcome != TURN_HELD && UNLIKELY(pg(c)->is_fenced)) {
        dismiss_update_traits(c);
    }
    return outcome;
}

const Protocol PGWIRE_PROTOCOL = {
    .alpn = "postgresql",
    .state_bytes = sizeof(PgState),
    .open = open_connection,
    .turn = turn,
    .request_room = request_room,
    .request_read = request_read,
    .fail = fail_connection,
    .abandon = abandon_connection,
    .outlast = relay_park,
    .refusal = refusal,
    .when_relayed = &PGWIRE_PROTOCOL,
    .take_opening = take_opening,
    .close = close_connection,
};
