/*
 * net/protocol.h: what a wire protocol implements, and what the server does for it.
 *
 * The server owns sockets, TLS, workers, gated output, deadlines and the limits on connections. A protocol owns
 * everything that depends on the meaning of the bytes: frames, login and sessions. The server chooses one protocol for
 * each connection, by ALPN or by the first bytes, and calls it only on the thread that owns the connection
 * (server_int.h, N1), so a protocol needs no lock for its state.
 *
 *     accept --> choose --> open --> turn, turn, ... --> [fail] --> close --> the state is freed
 */
#ifndef RDB_NET_PROTOCOL_H
#define RDB_NET_PROTOCOL_H

#include "auth/hba.h"
#include "auth/origin.h"
#include "base/map.h"
#include "net/cluster/fence.h"
#include "net/outq.h"
#include "net/server.h"
#include "net/throttle.h"
#include "os/net/socket.h"
#include "tls/tls.h"

enum {
    MESSAGES_PER_TURN = 64,     /* of one connection while others wait */
    SEND_BYTES = 64 * 1024,     /* so much output does not wait for the end of the batch */
    QUEUED_BYTES_MAX = 1 << 20, /* with so much unsent a statement is suspended */
    OPENING_BYTES = 4,          /* a protocol is recognized by so many bytes */
};

/* Why a connection gets a turn. Bit 0 is the server's own. */
enum {
    SIGNAL_READ = 1u << 1,
    SIGNAL_WRITE = 1u << 2,
    SIGNAL_HANGUP = 1u << 3,     /* the client closed its side */
    SIGNAL_DURABLE = 1u << 4,    /* the log has released output */
    SIGNAL_TERMINATE = 1u << 5,  /* by an administrator: when idle, end */
    SIGNAL_DEADLINE = 1u << 6,   /* Connection.deadline has passed */
    SIGNAL_REST = 1u << 7,       /* the client has been silent for a while: give memory back */
    SIGNAL_DRAIN = 1u << 8,      /* the server stops: when idle, end */
    SIGNAL_DROP = 1u << 9,       /* end at once; a protocol never sees it */
    SIGNAL_INTERRUPT = 1u << 10, /* a session was cancelled or has timed out, and may be parked */
    SIGNAL_NOTIFY = 1u << 11,    /* a session has notifications */
    SIGNAL_WAKE = 1u << 12,      /* a task or connection has updates for this one (task.h) */
    SIGNAL_UPLINK = 1u << 13,    /* its uplink can be read or written (cluster/uplink.h) */
    SIGNAL_UNLINK = 1u << 14,    /* the node at the other end of its uplink, or the one that relays it, is gone */
    SIGNAL_EVICT = 1u << 15,     /* a surplus connection yields to a newer one; no protocol sees this */
    SIGNAL_RECEIVED = 1u << 16,  /* the server may have read a request already; a protocol sees SIGNAL_READ */
};

/* Why the deadline was set. */
typedef enum Deadline { DEADLINE_NONE, DEADLINE_LOGIN, DEADLINE_IDLE, DEADLINE_STEP, DEADLINE_GOODBYE } Deadline;

typedef struct Worker Worker;
typedef struct Tunnel Tunnel;

typedef enum Turn {
    TURN_DONE, /* the client, the socket or the log must do something first */
    TURN_MORE, /* messages are left, and others are to have a turn first */
    TURN_HELD, /* connection_hold took the connection: the caller must not touch it again */
} Turn;

/* A worker's temporary memory. It serves the connection that the worker runs, until the end of the turn. */
typedef struct Scratch {
    Error err;
    StrBuf text; /* a value's output */
    Arena arena; /* of a row or a login */
} Scratch;

typedef struct Connection {
    /* The server's alone. */
    _Atomic uint64_t signals;
    /* Read by the clock thread, which then sends a signal; a late or early look does no harm. */
    _Atomic int64_t deadline_us;  /* 0 = none */
    _Atomic int64_t wake_us;      /* task_wake_at; 0 = none */
    _Atomic uint32_t turns;       /* rises each time it is worked on */
    uint32_t turns_seen;          /* these two are the clock's */
    int64_t turns_us;             /* when it saw them rise */
    _Atomic uint64_t linked_node; /* that its uplink leads to, or that relays it; 0 = none */
    _Atomic uint16_t led_group;   /* that the node of its uplink must go on leading; 0 = none */
    _Atomic bool resting;
    _Atomic bool wakes_watch; /* when its log waiter runs: a due reply waits for the log (due.c) */

    /* The protocol sets it: a hang-up ends the running statement of the session `pid`. */
    _Atomic bool needs_client;
    _Atomic uint8_t traits; /* the protocol sets them: CLIENT_* of cluster/departure.h */
    bool shares_socket;     /* The clock may use `fd`. Guarded by ClusterState.mutex. */

    /* All else is the owner's. A protocol may read it, and writes only `out`, `cx` and `broken`. */
    Server *server; /* never changes, nor does `slot` */
    uint32_t slot;
    bool is_task;     /* guarded by Server.table too */
    bool is_surplus;  /* see connection_has_place; guarded by Server.table too */
    Worker *worker;   /* on which the owner runs */
    Scratch *scratch; /* that worker's */
    struct Connection *next;
    const Protocol *protocol; /* NULL until it is chosen */
    void *state;              /* the protocol's; it stays valid after `close`, to the end of the turn */
    const Tunnel *tunnel;     /* NULL: the protocol's bytes are the socket's */
    void *tunnel_state;
    /* Of a task (task.h), until it ends. */
    Turn (*run)(struct Connection *task, uint32_t signals);
    struct Connection *queue_prev, *queue_next; /* among the tasks that wait for a place; guarded by Server.table */
    int32_t logged_pid; /* by which the log knows it before it has a session (connection_log.h); 0 = none */
    int fd;             /* -1 = closed, or a task */
    Tls *tls;           /* NULL: in clear */
    NetAddr peer;
    struct RelayedClient *relayed; /* NULL unless another server has accepted the client; a relay has its own `tls` */
    struct Uplink *uplink;         /* NULL unless this node relays the client */
    Fence fence;
    NetKeepalive keepalive; /* of the socket */
    OutQueue out;
    const Ctx *cx; /* of the session that runs statements; NULL = none */
    int32_t pid;   /* registered last; 0 = none */
    Deadline deadline;
    uint64_t alias; /* connection_register_alias; 0 = none */
    int64_t since_us;
    bool is_queued;      /* by queue_prev and queue_next; guarded like them */
    bool unread;         /* there may be bytes to read */
    bool hung_up;        /* read until the end */
    bool unwritable;     /* the socket takes no more; SIGNAL_WRITE will come */
    bool is_mid_message; /* the last write has left bytes that were ready */
    bool watch_write;    /* it is watched for room to write */
    bool log_pending;    /* the log waiter is pending */
    bool broken;         /* the socket failed, or the stream is out of step: close */
    bool ending;         /* closes when all is sent */
    bool lends_output;   /* from connection_lend_output to connection_reclaim_output */
    bool draining;
    bool terminated;
    bool has_only_reply_left; /* from connection_flush_last to the next turn */
    bool defers_reply;        /* to the end of the batch; from connection_flush_last to the end of the turn */
    WalWaiter log_waiter;
    ThrottleEntry throttle;
} Connection;

struct Protocol {
    const char *alpn;    /* its name in a TLS handshake */
    bool is_tls_default; /* it gets the clients that begin with TLS and name no protocol */
    size_t state_bytes;
    /* Looks at the first OPENING_BYTES bytes. NULL accepts any, so such a protocol stands last in the server's list. */
    bool (*recognizes)(Str opening);
    /* Initializes Connection.state, which is zeroed. */
    void (*open)(Connection *c);
    /* Reads, works and flushes as far as it can without waiting for the client or the log. */
    Turn (*turn)(Connection *c, uint32_t signals);
    /*
     * Between turns, and without Connection.scratch: where the server may put the next request that it reads, and then how
     * many bytes it has read. False, or NULL: the turn reads by itself.
     */
    bool (*request_room)(Connection *c, char **out_p, size_t *out_room);
    void (*request_read)(Connection *c, size_t bytes);
    /*
     * For connection_end: queues the error as the last message and closes the sessions. The server closes the socket
     * when all is sent. NULL if the protocol never calls connection_end.
     */
    void (*fail)(Connection *c, const Error *problem);
    /*
     * For a server that is deposed: queues the last message, after which the connection closes. `had_output`: replies were
     * dropped. NULL: the connection goes on, because its queue has no gates and its tasks answer by themselves.
     */
    void (*abandon)(Connection *c, bool had_output);
    /* Before `abandon`, with the queue intact: true if the connection has been kept for the next server. May be NULL. */
    bool (*outlast)(Connection *c);
    /*
     * The bytes that end a connection which the server cannot serve, for ST_OUT_OF_MEMORY or ST_TOO_MANY_CONNECTIONS. They are
     * static, and fit wherever the client waits for a message. NULL: there are none.
     */
    Str (*refusal)(Status why);
    /* Serves an uplink that a connection of this protocol has dialed. NULL = none. */
    const Protocol *when_relayed;
    /*
     * After `open`: takes the bytes that another server has read (HandedClient), and RelayedClient.parcel_bytes. False: no
     * memory. NULL = none.
     */
    bool (*take_opening)(Connection *c, Str opening, uint32_t parcel_bytes);
    /* Closes the sessions that are left and frees what the state holds. Called once. */
    void (*close)(Connection *c);
};

/* Clears an error that was cleared before and may have been set since. It is cheaper than err_clear if it was not. */
static inline void err_reuse(Error *err)
{
    if (UNLIKELY(err->status != ST_OK)) {
        err_clear(err);
    }
}

/* ---- bytes ---- */

/* Reads up to `room` bytes and returns their number. 0: there are none now, or the connection has been closed. */
size_t connection_read(Connection *c, char *p, size_t room);
/* Sends the queued output whose WAL is durable; with `all` it also asks to be woken when the rest is. Returns true if
 * so much is still unsent (QUEUED_BYTES_MAX) that the caller should produce no more. */
bool connection_flush(Connection *c, bool all);
/* Flushes all output at the end of a turn that has answered a waiting client. The protocol needs no turn when the reply
 * has left, unless a deadline is set. It may wait for the WAL, so the caller must hold no lock. */
void connection_flush_last(Connection *c);
/* Sends all queued output from within a running statement, waiting for the WAL, the read fence and the client as
 * needed. Another worker may run during a wait. Returns false if an interrupt or a failure has left output in the
 * queue. */
bool connection_push(Connection *c);
/* Handles the status of queueing a reply: a failure breaks the connection, because the stream would be out of step. */
void connection_sent(Connection *c, Status st);

/* Does the work of connection_lend_output when replies are due. */
void connection_lend_due_output(Connection *c);
/* Does the work of connection_reclaim_output when the output is lent, waiting for a send in progress. */
void connection_reclaim_lent_output(Connection *c);
/* Lets another thread send the replies that are due (outq_mark_due). Call it before each call of a session that may
 * wait or run long. Until connection_reclaim_output the caller must not read, queue, send or close. */
static inline void connection_lend_output(Connection *c)
{
    if (UNLIKELY(outq_has_due(&c->out))) {
        connection_lend_due_output(c);
    }
}
/* Takes the output queue back after connection_lend_output. */
static inline void connection_reclaim_output(Connection *c)
{
    if (UNLIKELY(c->lends_output)) {
        connection_reclaim_lent_output(c);
    }
}
/* Calls connection_reclaim_output and returns `st`. */
static inline Status connection_reclaim_after(Connection *c, Status st)
{
    connection_reclaim_output(c);
    return st;
}
/* Both around a call. Evaluates to its status. */
#define LENDING_OUTPUT(c, call) (connection_lend_output(c), connection_reclaim_after(c, call))

/* ---- one protocol inside another ---- */

/* Frames the bytes of a protocol, which does not notice. Its state is Connection.tunnel_state. */
struct Tunnel {
    ClientProtocol protocol;
    size_t (*read)(Connection *c, char *p, size_t room); /* as connection_read */
    Status (*writev)(Connection *c, const struct iovec *iov, unsigned n, Error *err,
                     size_t *out_bytes);    /* as tls_writev */
    void (*resume)(Connection *c);          /* the socket has room again */
    void (*close)(Connection *c);           /* frees the state; the socket is still open */
    bool (*may_trust)(const Connection *c); /* for LoginRequest.may_trust */
};
/*
 * Closes the connection's protocol and goes on with `inner`, inside the tunnel. No output may be queued. The caller
 * returns TURN_MORE at once: its state is gone.
 */
void connection_enter_tunnel(Connection *c, const Protocol *inner, const Tunnel *tunnel, void *tunnel_state);
/* Reads like connection_read, but directly from the socket or its TLS, bypassing the tunnel. It closes the connection
 * at the end of the stream or on an error. */
size_t connection_read_socket(Connection *c, char *p, size_t room);
/* Writes directly to the socket or its TLS, bypassing the queue and the tunnel. */
STATUS connection_write_socket(Connection *c, const struct iovec *iov, unsigned n, Error *err, size_t *out_bytes);
/* Marks the socket as full, and asks for a turn when it is writable again. */
void connection_await_room(Connection *c);

/* ---- TLS that a protocol negotiates itself ---- */

/* Switches the connection to TLS after what is queued; `early` is as for tls_accept. Returns false if TLS is off, or
 * this is a Unix socket or a tunnel. If the setup fails, it closes the connection and returns true. */
MUST_CHECK bool secure_begin(Connection *c, Str early);
/* Advances the TLS handshake, if one is in progress. Returns false if the protocol cannot read yet or the connection is
 * closed. */
MUST_CHECK bool secure_advance(Connection *c);

/* ---- time, and the end ---- */

/* Replaces the connection's deadline, so that SIGNAL_DEADLINE comes after `after_us`. DEADLINE_NONE cancels it. */
void connection_set_deadline(Connection *c, Deadline why, int64_t after_us);
/* Applies TCP keepalive settings to the socket if they have changed. A failure is only logged. */
void connection_set_keepalive(Connection *c, const NetKeepalive *keepalive);
/* Ends the connection with an error, through Protocol.fail. */
void connection_end(Connection *c, const Error *problem);
/* Ends the connection once the queued output has been sent, or after a timeout. */
void connection_finish(Connection *c);
/* Closes the connection at once, through Protocol.close. It does nothing if it is closed already. */
void connection_close(Connection *c);
/* Sends Protocol.refusal, which needs no memory, and breaks the connection. No output may be queued. */
void connection_refuse(Connection *c, Status why);

/* ---- sessions ---- */

/* Checks that the connection is within the limit. A client that comes while all connections are taken is accepted as
 * *surplus*, so that its probe or cancel request is served. This makes it an ordinary client if there is room by now,
 * and otherwise fails with 53300. */
STATUS connection_has_place(Connection *c, Error *err);

/* Reserves one of the max_connections slots for a session. Fails with 53300 when none is left for such a role. */
STATUS server_admit(Server *s, bool superuser, Error *err);
/* Reserves a slot even above the limit, for a session that another server has admitted. */
void server_readmit(Server *s);
/* Releases a slot of server_admit or server_readmit, and wakes the first task that waits for one. */
void server_release(Server *s);
/* Registers the connection's session by its pid, so that it is interrupted when the server stops and server_visit finds
 * it. Returns false if out of memory. */
MUST_CHECK bool connection_register(Connection *c, int32_t pid);
/* Removes the registration of `pid`, and the connection's alias. */
void connection_unregister(Connection *c, int32_t pid);
/* Lets server_visit also find the connection by `alias`, which is neither 0 nor UINT64_MAX, until
 * connection_unregister. Returns false if out of memory. */
MUST_CHECK bool connection_register_alias(Connection *c, uint64_t alias);
/*
 * Calls fn with the connection that has the alias, or else the pid, if there is one. Another thread may own that
 * connection: fn may read only what was written before the registration, and takes no lock above RANK_SERVER.
 */
void server_visit(Server *s, int32_t pid, uint64_t alias, void (*fn)(void *arg, const Connection *c), void *arg);

/* Lets another worker run in place of this one while a statement waits. It and the next five are hooks of Ctx and
 * SessionOptions, whose `owner` is the Connection. */
void worker_wait_begin(void *owner);
/* Ends a wait: the worker resumes serving other connections if no other has taken its place. */
void worker_wait_end(void *owner);
/* Hands the worker's other connections to another worker once the current statement has run too long. */
void worker_poll(void *owner);
/* Sends the connection SIGNAL_TERMINATE if `bits` ask for termination or shutdown, and otherwise SIGNAL_INTERRUPT. */
void connection_interrupted(void *owner, uint32_t bits);
/* Sends the connection SIGNAL_NOTIFY. */
void connection_notified(void *owner);
/* Asks the server's service, if any, to close its idle sessions. */
void connection_make_room(void *owner);

/* Starts timing a call of a session, so that worker_poll can hand the worker's other connections on if it runs long. */
void worker_statement_begin(Worker *w);
/* Stops the timing that worker_statement_begin started. */
void worker_statement_end(Worker *w);
/* Returns whether other connections are waiting for a worker. */
bool worker_is_wanted(const Worker *w);

/* Applies admission control (throttle.h) to a connection with throttle.marked > 0 that has begun a transaction. Returns
 * true if the throttle has taken the connection; the caller must then return TURN_HELD. */
MUST_CHECK bool connection_hold(Connection *c);
/* Tells the throttle that the connection's admitted transaction has ended, and resumes those that it now admits. */
void connection_leave_throttle(Connection *c);

/* ---- the server ---- */

/* Returns whether `trust` may admit another user of the machine on a Unix socket. That needs unix_socket_permissions to
 * be set explicitly, so that the socket's open default mode gives nobody access without a password. */
bool server_may_trust_other_users(Server *s);
/* Returns the server's engine. */
Engine *server_engine(const Server *s);
/* Returns the server's log. */
Log *server_log(const Server *s);
/* Returns the memory budget that all connections share. */
Budget *server_budget(Server *s);
/* Returns the state of ServerOptions.service. */
void *server_service(const Server *s);
/* Returns whether the setting `protocols` lists the protocol. */
bool server_serves(Server *s, ClientProtocol protocol);
/* Returns whether the server is stopping, and so ends connections as they become idle. */
bool server_is_draining(const Server *s);
/* Returns whether the engine of a single server has stopped. It is never true on a cluster's node, which goes on with
 * another engine. */
bool server_has_failed(const Server *s);

/* Host rules in force; counted because a login may be using them during a reload. */
typedef struct Rules {
    uint32_t users;
    HbaRules *rules;
    VEC(NetInterface) interfaces;
} Rules;
/* Returns a counted reference to the host rules in force, or NULL if there are none. */
Rules *rules_get(Server *s);
/* Releases a reference from rules_get, which may be NULL. The last one frees the rules. */
void rules_put(Server *s, Rules *r);

#endif
