/*
 * net/server_int.h: the server from inside. Private.
 *
 * Files: server.c (start, stop, host rules, clock), worker.c (threads and seats), watch.c (takes seats
 * from statements that do not give them up), connection.c (slots, signals, bytes in and out), login.c
 * (from the first byte to ReadyForQuery), secure.c (TLS), query.c (messages to the session), rows.c (values to bytes).
 *
 * Who may touch a connection. `signals` is its mailbox and its lock: whoever sets OWNED in it, which no two can, owns the connection
 * and everything in it until he clears it. Others only add bits (connection_signal): bytes arrived, the log is durable, a deadline
 * passed. The owner takes the bits before he works and cannot let go while new ones are there, so none is lost.
 *
 *     free --accept--> OWNED --(nothing left to do)--> waiting --(any bit)--> OWNED ... --(closed)--> free, next generation
 *
 * Invariants
 *  N1  A connection is in at most one list (a worker's batch or the server's queue), and only while it is OWNED.
 *  N2  Memory of slots is never freed before the server: a late event finds another generation in `signals` and does nothing.
 *  N3  While a seat is free somebody waits for events or is on his way to: see worker.c.
 *  N4  A slot is not reused while its log waiter is pending.
 *
 * Locks: `table` (RANK_SERVER) guards slots, maps and counts; `queue_lock` (RANK_TASK, so that hooks may take it with engine locks held) guards
 * queue, seats and lists of workers.
 */
#ifndef RDB_NET_SERVER_INT_H
#define RDB_NET_SERVER_INT_H

#include "auth/hba.h"
#include "auth/scram.h"
#include "base/map.h"
#include "pgwire/order.h"
#include "net/outq.h"
#include "pgwire/pgwire.h"
#include "pgwire/reply.h"
#include "net/server.h"
#include "net/throttle.h"
#include "tls/tls.h"
#include "os/socket.h"
#include "os/thread.h"
#include "session/session.h"

enum {
    LISTENERS_MAX = 16,
    EVENTS_MAX = 16, /* taken by a worker at once */
    SLOTS_PER_BLOCK = 64,
    MESSAGES_PER_TURN = 64,      /* of one connection while others wait */
    STATEMENT_SHORT_US = 1000,   /* longer ones hand the batch on */
    SEND_BYTES = 64 * 1024,      /* so much output does not wait for the end of the batch */
    QUEUED_BYTES_MAX = 1 << 20,  /* with so much unsent a statement is suspended */
    SECRET_BYTES = 32,           /* of the cancel key of protocol 3.2; 3.0 uses the first 4 */
    REST_US = 2 * 1000 * 1000,   /* silence after which memory is given back */
    GOODBYE_US = 5 * 1000 * 1000 /* for the last message to get away */
};

/* Bits of Connection.signals; the upper half is the slot's generation. */
enum {
    OWNED = 1u << 0,
    SIGNAL_READ = 1u << 1,
    SIGNAL_WRITE = 1u << 2,
    SIGNAL_HANGUP = 1u << 3,    /* the client closed its side */
    SIGNAL_DURABLE = 1u << 4,   /* the log waiter was called */
    SIGNAL_TERMINATE = 1u << 5, /* by an administrator: when idle, end */
    SIGNAL_DEADLINE = 1u << 6,
    SIGNAL_REST = 1u << 7,
    SIGNAL_DRAIN = 1u << 8,      /* the server stops: when idle, end */
    SIGNAL_DROP = 1u << 9,       /* end at once */
    SIGNAL_INTERRUPT = 1u << 10, /* the session was cancelled or has timed out, and may be parked */
    SIGNAL_NOTIFY = 1u << 11,    /* the session has notifications */
};

typedef struct Worker Worker;
typedef struct Login Login; /* login.c */

/* What a connection does for its client at the moment. */
typedef enum Work {
    WORK_NONE,
    WORK_QUERY,   /* statements of a Query message */
    WORK_EXECUTE, /* of an Execute message */
} Work;

typedef enum CopyState { COPY_NONE, COPY_IN, COPY_OUT } CopyState;

/* Why the deadline was set. */
typedef enum Deadline { DEADLINE_NONE, DEADLINE_LOGIN, DEADLINE_IDLE, DEADLINE_GOODBYE } Deadline;

typedef struct Connection {
    _Atomic uint64_t signals;
    /* Read by the clock thread, which then sends a signal; a late or early look does no harm. */
    _Atomic int64_t deadline_us; /* 0 = none */
    _Atomic uint32_t turns;      /* rises each time it is worked on */
    uint32_t turns_seen;         /* these two are the clock's */
    int64_t turns_us;            /* when it saw them rise */
    _Atomic bool resting;
    _Atomic bool needs_client; /* end a running statement when the client hangs up: written by the owner */

    /* All else is the owner's. */
    Server *server; /* never changes, nor does `slot` */
    uint32_t slot;
    Worker *worker; /* on which the owner runs */
    struct Connection *next;
    int fd;   /* -1 = closed */
    Tls *tls; /* NULL: in clear */
    NetAddr peer;
    NetKeepalive keepalive; /* of the socket */
    uint64_t settings_seen; /* see session_keepalive */
    Order order;
    WireIn in;
    OutQueue out;
    Login *login;     /* until ReadyForQuery */
    Session *session; /* after it */
    int32_t pid;      /* 0 = none */
    uint8_t secret[SECRET_BYTES];
    uint8_t secret_bytes; /* of it, as the client was told: 4 before protocol 3.2 */
    int64_t since_us;
    Deadline deadline;
    uint8_t encryption_asked;
    bool counted;       /* against max_connections */
    bool unread;        /* there may be bytes to read */
    bool hung_up;       /* read until the end */
    bool unwritable;    /* the socket takes no more; SIGNAL_WRITE will come */
    bool watch_write;   /* it is watched for room to write */
    bool log_pending;   /* the log waiter is pending */
    bool broken;        /* the socket failed, or the stream is out of step: close */
    bool ending;        /* closes when all is sent */
    bool only_notified; /* the last answer has left, and what is being sent are notifications */
    bool draining;
    bool terminated;
    WalWaiter log_waiter;
    ThrottleEntry throttle;

    Work work;
    Portal *portal;    /* being run; NULL: the next statement is due */
    uint64_t rows_max; /* of this run; 0 = all */
    CopyState copy;
    bool answered; /* some statement of the Query was */
    bool has_tag;  /* of the last statement, held back until its transaction has ended */
    char tag[64];
} Connection;

/* See K4 in worker.c. */
typedef enum Seat {
    SEAT_NONE, /* parked, or runs without one */
    SEAT_HELD, /* nobody can take it away */
    SEAT_LENT, /* he runs a connection, and can lose it */
} Seat;

struct Worker {
    Server *server;
    OsThread *thread;
    struct Worker *next;      /* of all */
    struct Worker *next_idle; /* of the parked ones */
    _Atomic uint32_t parked;  /* 1 while parked */
    _Atomic bool ended;
    _Atomic Seat seat;
    uint32_t seat_at;      /* index in Server.seated; under queue_lock */
    _Atomic uint32_t runs; /* rises with each connection he runs */
    uint32_t runs_seen;    /* by the watch; under queue_lock */
    bool has_more;         /* there was more in the batch when this run began */
    bool timed;            /* a statement runs, since since_us */
    int64_t since_us;
    Connection *first, *last; /* the batch */
    Error err;
    Budget *budget;
    StrBuf text; /* a value's output */
    Arena arena; /* of a row or a login */
};

/* Host rules in force; counted (under `table`) because a login may be using them. */
typedef struct Rules {
    uint32_t users;
    HbaRules *rules;
    VEC(NetInterface) interfaces;
} Rules;

typedef struct Listeners {
    NetListener v[LISTENERS_MAX];
    unsigned n;
    uint16_t port; /* of all */
} Listeners;
/* What the options name; on failure the caller closes those that are open. */
STATUS listeners_open(Listeners *l, const ServerOptions *o, Error *err);
void listeners_close(Listeners *l);
/* Nobody is answered any more; the sockets go on listening. */
void waiting_take_listeners(WaitingRoom *w, Listeners *out);

struct Server {
    Engine *engine;
    Store *store;
    Log *log;
    Budget budget;
    void (*on_failure)(void *arg);
    void *on_failure_arg;
    _Atomic bool failed; /* the engine has stopped: close everything without a reply */
    _Atomic bool draining;
    _Atomic bool stopping; /* workers end */

    NetPoller poller;
    Listeners listen;
    _Atomic bool accept_paused; /* no descriptors: tried again by the clock */

    Mutex table; /* down to `tls` */
    Connection **blocks;
    uint32_t n_blocks, blocks_max;
    Connection *free_slots;
    uint32_t connections; /* slots in use */
    uint32_t sessions;    /* counted against max_connections */
    U64Map pids;          /* pid -> address of a slot */
    Rules *rules;         /* NULL = hba_default */
    TlsContext *tls;      /* for new connections; NULL: off */

    Mutex queue_lock; /* down to `helping` */
    Connection *queue_first, *queue_last;
    _Atomic uint32_t queued; /* read without the lock as a hint */
    uint32_t seats, seats_taken;
    Worker **seated; /* those who have one; room for `seats` */
    uint32_t n_seated;
    bool watch_rests; /* who comes to work must wake the watch */
    uint32_t polling; /* workers that wait for events */
    bool woken;       /* one of them was told to come */
    Worker *idle_workers;
    Worker *all_workers;
    uint32_t worker_count;
    _Atomic uint32_t helping; /* threads on their way to wake or start a worker; raised under the lock */

    Throttle throttle;

    OsThread *clock;
    _Atomic uint32_t clock_word; /* parked on */
    _Atomic int64_t clock_next_us;

    OsThread *watch;
    _Atomic uint32_t watch_word; /* parked on */

    uint32_t connections_max, reserved;
};

/* err_clear for an error that was cleared before and may have been set since: mostly there is nothing to do. */
static inline void err_reuse(Error *err)
{
    if (UNLIKELY(err->status != ST_OK)) {
        err_clear(err);
    }
}

/* ---- worker.c ---- */

STATUS worker_listen(Server *s, unsigned listener, Error *err); /* its connections come to the workers */
STATUS workers_start(Server *s, Error *err);
void workers_stop(Server *s);
/* A worker, or somebody who is about to wake or start one. */
bool workers_exist(Server *s);
/* Gives a connection that the caller owns to whoever comes first. Any thread, any lock below RANK_TASK. */
void queue_push(Server *s, Connection *c);
/* The worker, who has a seat, runs it after what he has already. The caller owns it. */
void batch_add(Worker *w, Connection *c);
/* Are others waiting for this worker? */
bool worker_is_wanted(const Worker *w);
/* Around calls of the session: a statement of the worker's runs. */
void worker_statement_begin(Worker *w);
void worker_statement_end(Worker *w);
/* The hooks of Ctx and SessionOptions; `owner` is the Connection. */
void worker_wait_begin(void *owner);
void worker_wait_end(void *owner);
void worker_poll(void *owner);
/* The clock calls it: tries again to have a worker for each free seat that needs one. */
void workers_check(Server *s);
/* Takes the seats of those who run the same connection as at the last call. True: nobody has worked since. */
bool workers_watch(Server *s);

/* ---- watch.c ---- */

STATUS watch_start(Server *s, Error *err);
void watch_stop(Server *s); /* after workers_stop */
void watch_wake(Server *s);

/* ---- connection.c ---- */

void connection_accept(Worker *w, unsigned listener);
/* True: the caller owns it now and must run or queue it. False: somebody does, or it is gone. */
MUST_CHECK bool connection_signal(Connection *c, uint32_t generation, uint32_t bits);
/* The same, and queues it. */
void connection_poke(Connection *c, uint32_t bits);
void connection_interrupted(void *owner, uint32_t bits); /* of SessionOptions */
void connection_notified(void *owner);                   /* likewise */
uint64_t connection_key(const Connection *c);
Connection *connection_of_key(Server *s, uint64_t key, uint32_t *out_generation);
/* It has hung up while somebody is at work on it. Any thread. */
void connection_lost(Connection *c, uint32_t generation);
void connection_run(Worker *w, Connection *c); /* the caller owns it */
/* Queues the connections that the throttle has released. */
void connections_resume(ThrottleEntry *released);
void connection_set_deadline(Connection *c, Deadline why, int64_t after_us);
/* Sends what may be sent; true when so much is left that no more should be made. */
bool connection_flush(Connection *c, bool all);
/* An error that ends the connection: told to the client, then closed. */
void connection_end(Connection *c, const Error *problem);
void connection_close(Connection *c); /* at once */
/* The socket takes no more: there will be a turn when it does. */
void connection_await_room(Connection *c);
void connections_free(Server *s);
/* Calls fn for every slot in use; `table` is not held, so they may change. */
void connections_each(Server *s, void (*fn)(void *arg, Connection *c), void *arg);
/* Answers failing for want of memory end the connection: the stream would be out of step. */
void connection_sent(Connection *c, Status st);

/* ---- login.c ---- */

void login_start(Connection *c, Str body);  /* a start-up packet */
void login_answer(Connection *c, Str body); /* a password or SASL message */
void login_free(Connection *c);
void session_counted_out(Connection *c); /* gives back its place among the sessions */

/* ---- secure.c ---- */

/* What the settings describe; *out_context NULL: TLS is off. */
STATUS secure_context(struct ServerSettings *s, Budget *budget, Error *err, TlsContext **out_context);
/* Certificate, key and rules as the settings have them now; on an error those in force stay. */
STATUS secure_load(Server *s, Error *err);
/* The connection speaks TLS from here on, after what is queued for it. `early`: see tls_accept. False: TLS is off, or has no sense here. */
MUST_CHECK bool secure_begin(Connection *c, Str early);
/* Before a start-up packet is looked for. False: there can be none yet. */
MUST_CHECK bool secure_advance(Connection *c);
/* Ends a connection that has not come further than its handshake; the log says why. */
void secure_give_up(Connection *c, const char *why);

/* ---- query.c ---- */

/* A message that `order` allows. */
void query_message(Connection *c, const WireFrame *frame);
/* Goes on with the work; false when it cannot go on now (output full, or COPY data due). */
bool query_advance(Connection *c);
/* SIGNAL_INTERRUPT: ends the statement or the session, if the interrupt still counts. */
void query_interrupted(Connection *c);
/* Ends what may be running, for a connection that closes. */
void query_abandon(Connection *c);
/* Queues notifications while less than so much output is unsent. True: there may be more. */
bool query_notifications(Connection *c, uint64_t queued_bytes_max);
/* Notices and changed settings. */
void query_tell(Connection *c, bool settings);

/* ---- rows.c ---- */

/* Formats of a portal's columns, as Bind asked: none (all text), one for all, or one each. Lives as the portal's note. */
typedef struct RowFormats {
    uint32_t n;
    uint8_t v[];
} RowFormats;
static inline unsigned row_format(const RowFormats *f, uint32_t column)
{
    return f == NULL || f->n == 0 ? 0 : f->v[f->n == 1 ? 0 : column];
}
STATUS rows_describe(Connection *c, const LogicalColumns *columns, const RowFormats *formats, Error *err);
/* All rows of a chunk as DataRow messages. On an error the rows before it are in the queue. */
STATUS rows_send(Connection *c, const LogicalColumns *columns, const RowFormats *formats, const Chunk *chunk);

/* ---- server.c ---- */

Rules *rules_get(Server *s); /* NULL = none */
void rules_put(Server *s, Rules *r);
void server_failed(Server *s);
void clock_look(Server *s, int64_t at_us); /* the clock must look by then */

#endif
