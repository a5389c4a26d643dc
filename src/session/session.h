/*
 * session/session.h: the one way in. Server, shell and library submit statements here and pull typed chunks.
 *
 * A Session is one connection's state: role, database, settings, transaction, prepared statements, portals. It belongs to
 * one thread at a time and may move between threads at any call boundary. Protocol files know bytes and no SQL; the session
 * knows SQL and no bytes.
 *
 * Life of a portal:
 *
 *      bind           run               run (limit reached)      end of rows
 *   ----------> READY ----> RUNNING ----------> SUSPENDED ----> ... ----> DONE
 *                             |  ^                                         |
 *                             v  | copy data                               v
 *                          WANTS_COPY                                   (closed)
 *
 * Gates: session_gate is the LSN that must be durable before anything told so far may leave the server.
 */
#ifndef RDB_SESSION_SESSION_H
#define RDB_SESSION_SESSION_H

#include "auth/origin.h"
#include "exec/exec.h"
#include "session/engine/engine.h"

typedef struct Session Session;
typedef struct Portal Portal;
typedef struct SessionValue SessionValue;

typedef struct SessionOptions {
    const char *user;
    const char *database;
    const char *application_name;
    int32_t pid;                 /* what pg_backend_pid() and BackendKeyData say */
    const char *const *settings; /* name, value, name, value ... from the start-up packet */
    uint32_t n_settings;         /* pairs */
    const char *client_address;  /* for pg_stat_activity; "" = Unix socket */
    const char *server_address;  /* the other end of that connection, for inet_server_addr; NULL = none */
    int32_t server_port;
    int32_t client_port;
    const struct NetTls *tls; /* how its bytes are encrypted (os/net/socket.h); NULL = they are not */
    Str certificate;          /* the client's, in DER; empty if there is none, or if the protocol does not keep it */
    SessionOrigin origin;
    Str carried; /* the state of a session that goes on here (cluster/carry.h), in place of all settings */
    /* Around waits, and at every interrupt poll (see Ctx): how a server gives up its run token. NULL = nothing. */
    void *owner;
    void (*wait_begin)(void *owner);
    void (*wait_end)(void *owner);
    void (*poll_hook)(void *owner);
    /*
     * Told of every interrupt and timeout, from any thread, with the bits that are set: a parked session has nobody who polls them. Must not
     * block nor call the session; never called after session_close has returned. NULL = nothing.
     */
    void (*interrupted)(void *owner, uint32_t bits);
    /* Told, under the same rules, when a notification comes for a session that had none waiting. NULL = nothing. */
    void (*notified)(void *owner);
    /*
     * A notice has been queued, within a call of the session and on its thread. The hook may take it with session_next_notice, and
     * may wait: no latch is held. NULL = notices wait for the end of the call.
     */
    void (*noticed)(void *owner);
    /* The login has met the CONNECTION LIMIT of its role or database, and tries once more after this call. NULL = it fails. */
    void (*make_room)(void *owner);
    bool internal;            /* the engine's own, not a client's: it is not audited */
    bool fills_hidden_copy;   /* a worker of a move, in a database that another group owns */
    bool reports_before_undo; /* see session_undo_is_due */
    bool converts_text;       /* see client_text.h; without it, client_encoding cannot be set to need conversion */
} SessionOptions;

STATUS session_open(Ctx *cx, Engine *engine, const SessionOptions *options, Session **out_session);
void session_close(Session *s); /* rolls back what is open */
int32_t session_pid(const Session *s);
/* From any thread or signal handler: makes the running statement end with 57014 (or 57P01), wherever it waits. */
void session_interrupt(Session *s, uint32_t bits);
/* For a session that is parked: fails, as any call does, if an interrupt ends the session or the request that is underway. */
STATUS session_poll(Session *s);
/* All that the client has asked for is done, though its batch may be open. Until it asks for more there is nothing to cancel or to time. */
void session_awaits_request(Session *s);
/* Is it an error after which a server closes the connection (severity FATAL)? It rolls the whole transaction back, and no handler catches it. */
static inline bool session_ends_with(Status st)
{
    return st == ST_ADMIN_SHUTDOWN || st == ST_DATABASE_DROPPED || st == ST_TRANSACTION_TIMEOUT ||
           st == ST_ASSERTION_FAILED;
}
/*
 * With reports_before_undo, a call that was cancelled returns before its changes are undone, which can take as long as making them did. The caller
 * may then send notices and error, and calls session_undo_failed before anything else; that does nothing when no undo is due.
 */
bool session_undo_is_due(const Session *s);
void session_undo_failed(Session *s);

/* Why a session ends, for pg_stat_database. The first reason that is noted holds. */
typedef enum SessionEnd {
    SESSION_END_UNTOLD,
    SESSION_END_ASKED, /* by its client */
    SESSION_END_ABANDONED,
    SESSION_END_FATAL,
    SESSION_END_KILLED,
} SessionEnd;
void session_note_end(Session *s, SessionEnd how);
static inline SessionEnd session_end_by(Status error)
{
    return error == ST_ADMIN_SHUTDOWN ? SESSION_END_KILLED : SESSION_END_FATAL;
}

/* 'I' idle, 'T' in a transaction block, 'E' in a failed one. */
char session_status(const Session *s);
/* Is it in a block that has no lock, no snapshot and no time limit yet? */
bool session_has_only_begun(const Session *s);
Lsn session_gate(const Session *s);
/* Settings that changed since the last call and are to be reported (ParameterStatus). */
bool session_next_report(Session *s, const char **out_name, const char **out_value);

/* What type_out and type_send need to write results: both are valid until the session is called again. */
Ctx *session_ctx(Session *s);
const SessionFacts *session_facts(const Session *s);
/*
 * The caller met an error of its own while it answered (a malformed message, a row too long to send): has the same consequences as a call
 * that failed with it. session_error is it afterwards.
 */
void session_fail(Session *s, const Error *err);
/*
 * How long the client may say nothing now: idle_session_timeout, or idle_in_transaction_session_timeout in a transaction block; 0 = for ever.
 */
int64_t session_idle_timeout_us(const Session *s);
/* The session's settings for its socket; false: no setting has changed since *io_seen (0 at first), which is brought up to date. */
typedef struct SessionKeepalive {
    int idle_s, interval_s, count, user_timeout_ms;
} SessionKeepalive;
bool session_keepalive(const Session *s, uint64_t *io_seen, SessionKeepalive *out);
/* Is a running statement to end when its client is gone (client_connection_check_interval)? Otherwise it runs on. */
bool session_needs_client(const Session *s);
/* The client has said nothing for a while: gives back memory that is quickly had again. An idle session should hold less than 16 KiB. */
void session_rest(Session *s);

/*
 * After any failed call: the error is session_error; the session is in state 'E' if it was in a transaction block, else the implicit
 * transaction is rolled back. Texts are in UTF-8; client_text.h converts them for other clients.
 */

typedef enum PortalState {
    PORTAL_READY,
    PORTAL_SUSPENDED,
    PORTAL_WANTS_COPY,
    PORTAL_HAS_COPY,
    PORTAL_DONE
} PortalState;

/*
 * Simple protocol: session_submit takes a whole text; then for each of its statements session_next_statement gives a portal, to be run
 * to its end before the next call; ST_END after the last (at once: an empty text). All in one implicit transaction, as PostgreSQL does. On an error the rest is
 * dropped by session_end_of_batch, which also ends the implicit transaction: call it in any case.
 */
STATUS session_submit(Session *s, const char *text, size_t len); /* the text need not outlive the call */
/*
 * session_submit for a text of at most one statement, with values for $1 and so on, whose types are inferred. The
 * values must outlive the batch. A text that comes again keeps its plan.
 */
STATUS session_submit_with(Session *s, const char *text, size_t len, SessionValue *values, uint32_t n_values);
STATUS session_next_statement(Session *s, Portal **out_portal);
STATUS session_end_of_batch(Session *s); /* also Sync of the extended protocol */
bool portal_is_last(const Portal *p);    /* of a simple text */

/* Extended protocol. Names as in the protocol, "" = unnamed. */
STATUS session_parse(Session *s, const char *name, const char *text, size_t len, const Oid *param_types,
                     uint32_t n_params);
struct SessionValue {
    const char *p; /* NULL = NULL */
    uint32_t len;
    bool binary;
    bool
        native; /* as it lies in memory (types/value.h); a string's bytes must outlive the portal. For callers in this process */
};
STATUS session_bind(Session *s, const char *portal, const char *statement, const SessionValue *params,
                    uint32_t n_params, Portal **out_portal);
STATUS session_describe_statement(Session *s, const char *name, const Oid **out_params, uint32_t *out_n_params,
                                  const LogicalColumns **out_columns);
STATUS session_portal(Session *s, const char *name, Portal **out_portal);
/* The same for Execute: a run of the portal begins, which others see and statement_timeout limits. */
STATUS session_execute(Session *s, const char *name, Portal **out_portal);
void session_close_statement(Session *s, const char *name);
void session_close_portal(Session *s, const char *name);

/*
 * Direct calls, for those in this process: statements and portals by pointer instead of by name, and no batches: outside of a block a run is
 * a transaction. The caller runs one at a time and sets aside what is unfinished before it calls anything else.
 */
typedef struct Statement Statement;
STATUS session_statement_new(Session *s, const char *text, size_t len, Statement **out);
void session_statement_free(Session *s, Statement *st);
/* For the type of a parameter that only the catalog knows, such as a composite type. */
STATUS session_value_type(Session *s, Oid oid, ValueType *out);
/* What was found when it was prepared; columns NULL: it returns no rows. */
void session_statement_shape(const Statement *st, const Oid **out_params, uint32_t *out_n_params,
                             const LogicalColumns **out_columns);
/*
 * Begins a run, for portal_next with max_rows 0. What changes rows has been run to its end, and committed, when this returns. *holder is the portal
 * from now on, and NULL once it has been closed by whatever closes it (an error, the end of its transaction, DISCARD).
 */
STATUS session_run(Session *s, Statement *st, const SessionValue *params, uint32_t n_params, Portal **holder);
/* Ends a run, early or after PORTAL_DONE, and outside of a block its transaction. A COPY FROM whose data have not been ended has failed. */
void session_run_end(Session *s, Portal *p);
/* Of a simple text: its implicit transaction ends with session_end_of_batch, never before, so that the caller may still fail it. */
void portal_leave_open(Portal *p);
/* The last n rows of the chunk given last come again. */
void portal_unread(Portal *p, uint32_t n);
/*
 * Others are to run. What the portal has left goes to memory, to come when it is asked; outside of a block its transaction ends. It outlives
 * transactions from now on. 55006 while COPY data are underway.
 */
STATUS session_set_aside(Session *s, Portal *p);
/* Reads a value for a parameter, by whatever that takes (names of tables). Strings are copied to `heap`. */
STATUS session_read_value(Session *s, const ValueType *type, const SessionValue *value, Arena *heap, void *out_value);
/* Appends a value of a row in its text or binary form. */
STATUS session_write_value(Session *s, const ValueType *type, const void *value, bool binary, StrBuf *out);

const LogicalColumns *portal_columns(const Portal *p); /* NULL: the statement returns no rows */
bool portal_wants_binary(const Portal *p); /* FETCH from a BINARY cursor: its rows, unless the client names formats */
/*
 * The next chunk of a run. A run is what one Execute asks for: calls with the same max_rows (0 = no limit) until *out_chunk is NULL, with
 * PORTAL_DONE, PORTAL_SUSPENDED (max_rows rows have come) or a COPY state. The portal counts, and the tag tells the last run's rows.
 */
STATUS portal_next(Portal *p, uint64_t max_rows, Chunk **out_chunk, PortalState *out_state);
/* Zeroed memory of the caller's own that lives as long as the portal (the protocol's result formats); the same at each call. NULL: no memory. */
void *portal_note(Portal *p, size_t bytes);
/* "SELECT 5", "INSERT 0 1", ... once PORTAL_DONE; "" = an empty statement. */
const char *portal_tag(const Portal *p);
bool portal_is_copy_from(const Portal *p, bool *out_binary, uint32_t *out_columns);
bool portal_is_copy_to(const Portal *p, bool *out_binary, uint32_t *out_columns);
/* COPY FROM STDIN: data as they come; then end, or failure with the client's text. COPY TO: the next row with its line end (clients
 * rely on one row a message), valid until the next call; len 0 = the end, then portal_next. */
STATUS portal_copy_data(Portal *p, const char *data, size_t len);
STATUS portal_copy_catch_up(Portal *p); /* for a slow client: inserts the rows that wait for a full chunk */
STATUS portal_copy_end(Portal *p, const char *failure);
STATUS portal_copy_next(Portal *p, Str *out_data);

/* What NOTIFY has sent on a channel that the session listens on. The sizes include the zero byte. */
enum { NOTIFY_CHANNEL_BYTES = 64, NOTIFY_PAYLOAD_BYTES = 8000 };
typedef struct SessionNotification {
    int32_t pid; /* of the sender */
    char channel[NOTIFY_CHANNEL_BYTES];
    char payload[NOTIFY_PAYLOAD_BYTES];
} SessionNotification;
/*
 * The oldest one; it raises session_gate. False: there is none, or the session is in a transaction. Ask after each batch and after
 * SessionOptions.notified, until there is no more.
 */
bool session_next_notification(Session *s, SessionNotification *out_notification);

/* Notices of the last call, oldest first. */
typedef struct SessionNotice {
    const char *severity; /* "NOTICE", "WARNING", ... */
    Error error;
} SessionNotice;
bool session_next_notice(Session *s, SessionNotice *out_notice);
const Error *session_error(const Session *s);
/* Writes session_error to the log if log_min_messages lets it, with the statement if log_min_error_statement does. */
void session_log_error(Session *s);

#endif
