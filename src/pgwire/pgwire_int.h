/*
 * pgwire/pgwire_int.h: the state of a connection that speaks PostgreSQL's protocol. Private.
 *
 * Files: protocol.c (a turn: frames, deadlines, notifications, the end), login.c (from the first byte to ReadyForQuery),
 * query.c (messages to the session), rows.c (values to bytes), convert.c (other client encodings).
 */
#ifndef RDB_PGWIRE_PGWIRE_INT_H
#define RDB_PGWIRE_PGWIRE_INT_H

#include "auth/scram.h"
#include "base/try.h"
#include "net/cluster/uplink.h"
#include "net/protocol.h"
#include "pgwire/order.h"
#include "pgwire/pgwire.h"
#include "pgwire/relay_scan.h"
#include "pgwire/reply.h"
#include "replication/replication.h"
#include "session/client_text.h"

enum { SECRET_BYTES = 32 }; /* of the cancel key of protocol 3.2; 3.0 uses the first 4 */

typedef struct Login Login; /* login.c */
typedef struct Relay Relay; /* relay.c */
typedef struct Move Move;   /* move.c */

/* What a connection does for its client at the moment. */
typedef enum Work {
    WORK_NONE,
    WORK_QUERY,       /* statements of a Query message */
    WORK_EXECUTE,     /* of an Execute message */
    WORK_REPLICATION, /* the replication command of a Query message */
} Work;

typedef enum CopyState { COPY_NONE, COPY_IN, COPY_OUT } CopyState;

typedef struct PgState {
    Order order;
    WireIn in;
    Login *login;             /* until ReadyForQuery */
    Error *refusal;           /* of the login; it is sent when the deadline has passed */
    Session *session;         /* after ReadyForQuery */
    Replication *replication; /* NULL unless it is a replication connection */
    Relay *relay;             /* NULL unless another node serves the client */
    Move *move;               /* NULL unless the session is between two servers */
    uint64_t settings_seen;   /* see session_keepalive */
    int32_t told_pid;         /* of the cancel key; a session may get another pid when it moves */
    uint8_t secret[SECRET_BYTES];
    uint8_t secret_bytes; /* of it, as the client was told: 4 before protocol 3.2 */
    uint8_t encryption_asked;
    bool is_fenced; /* the server is a cluster's node */
    bool has_logged_in;
    bool seeks_node;     /* the login waits for a leader or a majority */
    bool counted;        /* against max_connections */
    bool skips_password; /* the next message may be a password that nobody has asked for */
    bool only_notified;  /* the last answer has left, and what is being sent are notifications */
    uint8_t n_ready;     /* ReadyForQuery messages of this turn, counted up to 2 */

    /* For move.c. */
    ClusterRoute route;      /* of the login; CLUSTER_ROUTE_LOCAL for a replication connection */
    uint32_t key_group;      /* the further group that cluster_key names; 0 = none */
    bool is_leaving;         /* as soon as its answers have left */
    int64_t next_look_us;    /* for a better server */
    uint64_t received_bytes; /* of the client's, in all */

    /* For pause.c. */
    bool is_paused;          /* a move held the database at the last attempt to reserve it */
    bool has_paused_request; /* and the first pending request has been waiting since an earlier look */

    /* For dismiss.c. */
    bool outlasts_drain; /* the login has asked for the route `leader` by name */
    LastAnswer last_answer;
    uint64_t seen_bytes;   /* of the client's, at the last look */
    int64_t idle_since_us; /* when a look first found that number */

    Work work;
    Portal *portal;    /* being run; NULL: the next statement is due */
    uint64_t rows_max; /* of this run; 0 = all */
    CopyState copy;
    int64_t copy_due_us; /* when COPY FROM is to insert the rows that have arrived, if it waits by then; 0 = none has */
    bool answered;       /* some statement of the Query was */
    bool sends_notices;  /* the session runs a statement, and no message is half built */
    bool has_tag;        /* of the last statement, held back until its transaction has ended */
    char tag[64];
} PgState;

/* Returns the protocol state of the connection. */
static inline PgState *pg(const Connection *c)
{
    return c->state;
}

/* ---- protocol.c ---- */

/* Closes the connection's session, if it has one, releases its connection slot and frees the login state. */
void pgwire_close_session(Connection *c, SessionEnd how);

/* ---- login.c ---- */

/* Handles a start-up packet: an SSL or GSS request, a cancel request, or the start of a session. */
void login_start(Connection *c, Str body);
/* Handles a password or SASL message, and refuses or completes the login if it was the last. */
void login_answer(Connection *c, Str body);
/* Continues a login with seeks_node set, here or by relaying it to another node. Returns false if it must wait;
 * SIGNAL_WAKE follows. */
bool login_seek_node(Connection *c);
/* Keeps a client whose start-up packet has had no answer for the node's next server, as move_park does. Returns whether
 * it did. */
bool login_park(Connection *c);
/* Opens a session from its carried state, under the cancel key in PgState. It sends nothing, and sets the scratch error. */
STATUS login_continue(Connection *c, Str carried);
/* Continues a login whose client has proved itself to another server, from the state that was given to move_login. */
void login_resume(Connection *c, Str state, ClusterRoute route);
/* Returns the name of the database in such a state, or an empty one if the state is malformed. */
Str login_database_of(Str state);
/* Wipes and frees the login state and any pending refusal. */
void login_free(Connection *c);
/* Unregisters the session's pid and releases its max_connections slot, if it has them. */
void session_counted_out(Connection *c);

/* ---- pause.c ---- */

/* Makes cancel requests count from now on if a request is pending. The session is paused. The connection may end. */
void pause_note_request(Connection *c);
/* Returns whether a cancel request has come for the paused request. */
bool pause_is_cancelled(const Connection *c);
/* Returns whether that request has been read whole, and the client has sent nothing behind it. */
bool pause_may_fail_request(const Connection *c);
/* Takes the first message of that request, and answers it with 57014. */
void pause_fail_request(Connection *c);

/* ---- relay.c ---- */

/* Returns whether the uplinks of sessions may be reused, which depends on the cluster's active format. */
UplinkReuse relay_reuse(const Connection *c);
/* Starts relaying the client over the connection's uplink, beginning with this start-up packet. */
void relay_begin(Connection *c, Str packet);
/* Starts relaying a session that has moved to the uplink's node, passing on the bytes already read from either side. */
void relay_continue(Connection *c, Str requests, Str answers, bool has_logged_in);
/* Passes a cancel request on to the other nodes in turn, until one has its session. False: there is none to ask. */
bool relay_cancel(Connection *c, Str packet, int32_t pid);
/* Runs one turn of a relay: copies bytes in both directions, and ends the connection when the uplink has ended. */
Turn relay_turn(Connection *c);
/* Builds the error that the client gets if the relay ends now. Returns false if there is none, because the session has
 * ended already (Terminate, or a FATAL error), or the client has a part of a message and could not read another. */
bool relay_last_words(const Connection *c, Error *out_problem);
/* Keeps a relay to a further group for the node's next server, when this one is deposed. Returns true if it did; the
 * connection is then closed. */
bool relay_park(Connection *c);
/* Continues a relay from the state that relay_park has left. Returns false if memory runs out. */
bool relay_resume(Connection *c, Str state);
/* Frees the relay state, if there is one. */
void relay_free(Connection *c);

/* ---- move.c ---- */

/* Moves an idle session outside a transaction to another server, if this one evicts it or a better one exists. Returns
 * true if no message may be taken, because the session has left or ended, or is_leaving. The connection may be closed
 * then. */
bool move_if_due(Connection *c);
/*
 * Reserves the database of such a session for its next request (session/cluster/ownership.h). Returns false if no message
 * may be taken: a move holds the database and a wake-up follows, or the session leaves or ends as in move_if_due.
 */
bool move_reserve_database(Connection *c);
/*
 * Sends a login that has no session yet to the server of `route` in its database's group, where login_resume gets `state`.
 * Returns false if it cannot. Otherwise the login state is freed, and the connection may be closed.
 */
bool move_login(Connection *c, Str state, ClusterRoute route);
/* Returns whether this server's catalog shows the database as placed in another group. */
bool move_database_is_elsewhere(Connection *c, Str database);
/* Starts receiving a moved session. `bytes` begin with its serialized state (the parcel), followed by requests; what
 * they lack of the parcel follows on the socket. */
void move_take_parcel(Connection *c, Str bytes, size_t parcel_bytes);
/* Starts collecting a session that the remote server gives back. The relay has sent `sent_bytes`, and has read
 * RELAY_MARK followed by `first_bytes`. */
void move_collect(Connection *c, Str first_bytes, uint64_t sent_bytes);
/* Returns whether the socket leads to a relay rather than to the client. */
bool move_is_behind_relay(const Connection *c);
/* Keeps a moving session's client for the node's next server, when this one is deposed. Returns true if it did; the
 * connection is then closed. */
bool move_park(Connection *c);
/* Runs one turn of a session that is between two servers. Returns TURN_MORE once the move is over. */
Turn move_turn(Connection *c);
/* Frees the state of a move, if there is one. */
void move_free(Connection *c);

/* ---- dismiss.c; only in a cluster ---- */

/* What is known of a client that has no transaction open, and no request that has been begun. */
typedef struct IdleClient {
    Str requests;            /* that have arrived since */
    uint64_t received_bytes; /* in all */
    LastAnswer last_answer;
} IdleClient;

/* Fails with 57P03 if a client that logs in with this route should try another node. */
STATUS dismiss_login(const Connection *c, ClusterRoute route, Error *err);
/* Ends an idle client's connection with 57P01 if its time has come, while server_dismisses_clients. Returns whether it
 * did. */
bool dismiss_if_due(Connection *c, const IdleClient *client);
/* Recomputes and publishes Connection.traits. */
void dismiss_update_traits(Connection *c);

/* ---- query.c ---- */

/* Decodes and handles one message, which `order` must allow. */
void query_message(Connection *c, const WireFrame *frame);
/* Answers a message of this type with the error, in place of handling it. */
void query_refuse(Connection *c, uint8_t type, const Error *err);
/* Runs the pending statements until they are done, COPY FROM needs data, or the output is full. Returns false only in
 * the last case. */
bool query_advance(Connection *c);
/* Inserts the rows that COPY FROM has buffered if they are due, when it has used up its input; otherwise it sets a
 * timer. Returns true if it has done that work, which may have failed. */
bool query_copy_waits(Connection *c);
/* Handles SIGNAL_INTERRUPT: ends the statement or the session, if the interrupt still counts. */
void query_interrupted(Connection *c);
/* Ends a Query with ReadyForQuery, after the session's error if it has `failed`. */
void query_end(Connection *c, bool failed);
/* Forgets the running statement without any reply, for a connection that closes. */
void query_abandon(Connection *c);
/* Queues notifications while less than so much output is unsent. True: there may be more. */
bool query_notifications(Connection *c, uint64_t queued_bytes_max);
/* Queues the session's pending notices and, with `settings`, a ParameterStatus for each changed setting. */
void query_tell(Connection *c, bool settings);
/* Sends pending notices at once if sends_notices is set. It is SessionOptions.noticed; `owner` is the Connection. */
void query_noticed(void *owner);
/* A call of the session during which notices leave at once, and the output is lent. Evaluates to its status. */
#define SENDING_NOTICES(c, call) (pg(c)->sends_notices = true, query_end_sending(c, LENDING_OUTPUT(c, call)))
/* Clears sends_notices and returns `st`. SENDING_NOTICES ends with it. */
STATUS query_end_sending(Connection *c, Status st);

/* ---- walsender.c ---- */

/* Creates the replication state of the connection's session. Fails only for lack of memory. */
STATUS walsender_open(Connection *c, Error *err);
/* Fails with 08P01 for Parse, Bind, Execute and FunctionCall, which a replication connection does not accept. */
STATUS walsender_check(const WireMsg *m, Error *err);
/* Takes a replication command, or a message for the one that runs. False: the message is for SQL. */
bool walsender_message(Connection *c, const WireMsg *m);
/* Runs one step of the current replication command. Returns false if it must wait. */
bool walsender_advance(Connection *c);

/* ---- convert.c ---- */

/* Returns the converter to the client's encoding, or NULL if the client takes UTF-8 or has not logged in. */
static inline Converter *answer_converter(const Connection *c)
{
    return pg(c)->session != NULL ? session_facts(pg(c)->session)->client_converter : NULL;
}

/* Converts the texts of a message, except the values of Bind, to UTF-8 in the scratch arena. An error goes into the
 * scratch error. */
STATUS convert_request(Connection *c, Converter *converter, WireMsg *io_message);
/* Converts the text-format parameter values to UTF-8 in the scratch arena. An error goes into the scratch error. */
STATUS convert_parameters(Connection *c, Converter *converter, SessionValue *io_values, uint32_t n);
/* Converts the names of the columns to the client's encoding, in the scratch arena. */
STATUS convert_column_names(Connection *c, Converter *converter, ReplyColumn *io_columns, uint32_t n, Error *err);
/* Queues an error or notice in the client's encoding. Here and in the next two, a character that it lacks is sent as
 * '?'. */
STATUS convert_problem(Connection *c, Lsn gate, ReplySeverity severity, const Error *problem, Error *err);
/* Queues a ParameterStatus in the client's encoding. */
STATUS convert_parameter_status(Connection *c, Str name, Str value);
/* Queues a NotificationResponse in the client's encoding. */
STATUS convert_notification(Connection *c, const SessionNotification *n);

/* ---- rows.c ---- */

/* Formats of a portal's columns, as Bind asked: none (all text), one for all, or one each. Lives as the portal's note. */
typedef struct RowFormats {
    uint32_t n;
    uint8_t v[];
} RowFormats;
/* Returns the format code of a column: 0 for text, 1 for binary. `f` may be NULL. */
static inline unsigned row_format(const RowFormats *f, uint32_t column)
{
    return f == NULL || f->n == 0 ? 0 : f->v[f->n == 1 ? 0 : column];
}
/* Queues the RowDescription of the columns. */
STATUS rows_describe(Connection *c, const LogicalColumns *columns, const RowFormats *formats, Error *err);
/* Queues the selected rows of a chunk as DataRow messages, flushing as the queue grows. On an error the rows before it
 * are queued. */
STATUS rows_send(Connection *c, const LogicalColumns *columns, const RowFormats *formats, const Chunk *chunk);

/* Runs a FunctionCall, ends its implicit transaction and sends the result (call.c). An error is the session's. */
STATUS call_function(Connection *c, const WireMsg *m);

#endif
