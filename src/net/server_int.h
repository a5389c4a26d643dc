/*
 * net/server_int.h: the server from inside. Private.
 *
 * Files: server.c (start, stop, host rules, clock), worker.c (threads and seats), watch.c (takes seats
 * from statements that do not give them up), connection.c (slots, signals, bytes in and out), choose.c (which protocol),
 * admission.c (places and pids of sessions), limits.c (how many seats and places), secure.c (TLS), task.c (work without a socket),
 * gate.c (replies that wait for the log), due.c (replies behind a slow statement), batch_io.c (one system call for many sockets).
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

#include "auth/memo.h"
#include "base/map.h"
#include "net/firewall.h"
#include "net/protocol.h"
#include "net/task.h"
#include "os/net/ring.h"
#include "os/thread.h"
#include "session/engine/start_check.h"

enum {
    EVENTS_MAX = 16, /* taken by a worker at once */
    SLOTS_PER_BLOCK = 64,
    RINGS_MAX = 64,
    SEATS_MAX = 1024,            /* the largest run_tokens */
    TASKS_SPARE = 1024,          /* beyond two for each session, so that a small max_connections still queues a burst */
    SURPLUS_KEPT = 128,          /* clients; the oldest gives way, and as many again may be about to go */
    STATEMENT_SHORT_US = 1000,   /* longer ones hand the batch on */
    REST_US = 2 * 1000 * 1000,   /* silence after which memory is given back */
    GOODBYE_US = 5 * 1000 * 1000 /* for the last message to get away */
};

/* Bit 0 of Connection.signals; SIGNAL_* follow, and the upper half is the slot's generation. */
enum { OWNED = 1u << 0 };

/* Bits in the lower half of a poller's key, above any slot. */
#define LISTENER_KEY (UINT32_C(1) << 31)
#define UPLINK_KEY (UINT32_C(1) << 30)

/* See K4 in worker.c. */
typedef enum Seat {
    SEAT_NONE,     /* parked, or runs without one */
    SEAT_HELD,     /* nobody can take it away */
    SEAT_LENT,     /* he runs a connection, and can lose it */
    SEAT_RELIEVED, /* the same, while another worker takes his batch (K5) */
} Seat;

/* See D1 in due.c. */
enum { OUTPUT_OWN, OUTPUT_LENT, OUTPUT_TAKEN };

/* The output of the connection that a worker runs, as far as the watch may send it. */
typedef struct OutputLoan {
    _Atomic uint32_t state; /* OUTPUT_*; parked on */
    _Atomic bool is_urgent; /* the statement waits for a lock */
    /* These belong to the output (D1). */
    Connection *connection;
    uint64_t target; /* the position in its queue up to which the watch is to send next */
    bool is_listed;
    /* Guarded by queue_lock. */
    bool was_seen; /* at a look of the watch */
    Worker *prev, *next;
    Worker *next_taken; /* the watch's own */
} OutputLoan;

struct Worker {
    Server *server;
    OsThread *thread;
    struct Worker *next;      /* of all */
    struct Worker *next_idle; /* of the parked ones */
    _Atomic uint32_t parked;  /* 1 while parked */
    _Atomic bool ended;
    _Atomic Seat seat;
    uint32_t seat_at;        /* index in Server.seated; under queue_lock */
    _Atomic uint32_t runs;   /* rises with each connection he runs */
    uint32_t runs_seen;      /* by the watch; under queue_lock */
    uint32_t neighbour_runs; /* those of the next seated worker, at the last look */
    bool has_more;           /* there was more in the batch when this run began */
    bool timed;              /* a statement runs, since since_us */
    int64_t since_us;
    Connection *first, *last;          /* the batch */
    Connection *followers[EVENTS_MAX]; /* woken by the running turn; they join the batch when it has ended */
    uint32_t n_followers;
    uint32_t followed; /* followers since the worker last looked for events */
    unsigned ring_at;  /* the one of Server.rings that it used last */
    OutputLoan loan;
    Scratch scratch;
};

typedef struct SharedRing {
    _Atomic bool in_use; /* guards `ring` */
    NetRing *ring;       /* NULL: not made yet */
} SharedRing;

/* What logins have found out, by login.c. */
typedef struct Logins {
    Memo admitted;              /* a request -> its Principal */
    Memo passwords;             /* a record and its password */
    Memo tokens;                /* the id of a valid token */
    _Atomic uint64_t reloads;   /* of the host rules */
    _Atomic int64_t filtered_s; /* the second in which a refusal of the firewall was logged last */
} Logins;

typedef struct FenceWaiter {
    ConnectionKey key;
    uint64_t ticket;
    int64_t until_us;
} FenceWaiter;

enum { DIALED_SERVERS_MAX = 64 };

/* The dials to one server of the cluster (cluster/uplink.c). */
typedef struct Dialing {
    uint64_t node;
    uint32_t group, count; /* `count` are under way */
    int64_t failed_us;     /* when the last one ended; 0 if it succeeded */
} Dialing;

/* Of a cluster's node, by the files in cluster/. */
typedef struct ClusterState {
    const ServerCluster *ops; /* NULL on a single server */
    _Atomic bool is_deposed, ends_pinned;
    _Atomic uint32_t n_unused;    /* connections that have been released (cluster/reuse.h) */
    _Atomic uint64_t n_handshakes; /* of the uplinks that this server has dialed */
    int64_t hung_since_us; /* when the clock first found the engine stopped and the disk hung; 0 = it has not */
    Mutex mutex; /* RANK_WAL_WAIT; guards the rest */
    VEC(FenceWaiter) waiters;
    uint64_t ended_ticket;
    struct Uplink *idle;
    uint32_t n_idle;
    Dialing dialing[DIALED_SERVERS_MAX];
} ClusterState;

struct Server {
    Engine *engine;
    Store *store;
    Log *log;
    Budget budget;
    const Protocol *const *protocols; /* ServerOptions */
    const ServerService *service;
    void *service_state; /* NULL until it is open */
    void (*on_failure)(void *arg);
    void *on_failure_arg;
    _Atomic bool failed; /* the engine has stopped: close everything without a reply */
    _Atomic bool draining;
    _Atomic bool stopping; /* workers end */

    NetPoller poller;
    Listeners listen;
    StartCheck start_check;
    Listeners *_Atomic next_listeners; /* of server_take_listeners */
    _Atomic bool accept_paused;   /* no descriptors: tried again by the clock */
    _Atomic int64_t accept_from_us; /* but not before this time */

    Mutex table; /* down to `tls` */
    Connection **blocks;
    uint32_t n_blocks, blocks_max;
    Connection *free_slots;
    uint32_t connections;                     /* slots in use */
    uint32_t relayed;                         /* of those */
    uint32_t tasks;                           /* of those */
    uint32_t surplus;                         /* of those */
    ConnectionKey newest_surplus[SURPLUS_KEPT]; /* a ring */
    uint32_t surplus_at;
    Connection *waiting_first, *waiting_last; /* tasks that wait for a place */
    uint32_t sessions;                        /* counted against max_connections */
    U64Map pids;                              /* pid -> address of a slot */
    U64Map aliases;                           /* Connection.alias -> the same */
    Rules *rules;                             /* NULL = hba_default */
    TlsContext *tls;                          /* for new connections; NULL: off */

    Mutex queue_lock; /* down to `helping` */
    Connection *queue_first, *queue_last;
    _Atomic uint32_t queued;     /* read without the lock as a hint */
    uint32_t seats, seats_taken; /* more are taken than there are only just after run_tokens has fallen */
    Worker **seated;             /* those who have one; room for SEATS_MAX */
    uint32_t n_seated;
    bool watch_rests; /* who comes to work must wake the watch */
    bool watch_is_slow;   /* it looks less often, as one client is alone (watch.c) */
    uint32_t lone_looks;  /* of the watch, since anything but that client's requests has come */
    uint64_t last_key;    /* of the last event */
    uint32_t polling; /* workers that wait for events */
    bool woken;       /* one of them was told to come */
    Worker *idle_workers;
    Worker *all_workers;
    Worker *lenders; /* D4 in due.c */
    uint32_t worker_count;
    _Atomic uint32_t helping; /* threads on their way to wake or start a worker; raised under the lock */

    _Atomic uint32_t awaiting_log; /* connections whose log waiter is pending */
    _Atomic bool batches_io; /* until a ring cannot be made or is refused */
    SharedRing rings[RINGS_MAX];
    Throttle throttle;
    Firewall firewall;
    Logins logins;
    ClusterState cluster;

    OsThread *clock;
    _Atomic uint32_t clock_word; /* parked on */
    _Atomic int64_t clock_next_us;
    _Atomic bool lacks_memory; /* At the clock's next look all idle connections rest. */

    OsThread *watch;
    _Atomic uint32_t watch_word; /* parked on */

    uint32_t connections_max;   /* under `table` */
    uint32_t connections_asked; /* the max_connections that it was made from; only who reloads uses it */
    uint32_t reserved;
};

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
Connection *batch_take(Worker *w); /* its first; NULL = none */
/* batch_add for the turn that the worker runs now: `c` runs after the batch, or is queued if the worker has lost it. */
void worker_follow(Worker *w, Connection *c);
/* The running connection has more to do: its followers go to the queue. */
void worker_queue_followers(Worker *w);
/* During a turn: are more connections likely to follow in its batch? */
bool worker_has_batch(const Worker *w);
/* Does no connection wait for a turn, while all other seated workers, at least one, wait for events? */
bool worker_is_alone(Worker *w);
/* The clock calls it: tries again to have a worker for each free seat that needs one. */
void workers_check(Server *s);
typedef struct WorkersSeen {
    uint32_t at_work; /* seats whose workers do not wait for events */
    uint32_t runs;    /* of connections, by the seated workers since the last look */
} WorkersSeen;
/* Takes the seats of those who run the same connection as at the last call. True: nobody has worked since. */
bool workers_watch(Server *s, WorkersSeen *out_seen);

/* ---- admission.c ---- */

/* Sessions above a lower limit stay. */
void admission_set_limit(Server *s, uint32_t connections_max);

/* ---- limits.c ---- */

uint32_t limits_seats(Server *s); /* as run_tokens and the machine have it now */
void limits_follow_seats(Server *s);
void limits_follow_connections(Server *s); /* one caller at a time */
ServerUsage limits_usage(void *server);

/* ---- watch.c ---- */

STATUS watch_start(Server *s, Error *err);
void watch_stop(Server *s); /* after workers_stop */
void watch_wake(Server *s);
/*
 * Tells the watch that work has come, and returns whether the caller must call watch_wake once it has released
 * queue_lock. `is_lone`: it is only another request of the last client, and a further worker polls.
 */
static inline bool watch_note_work_locked(Server *s, bool is_lone)
{
    const bool must_wake = s->watch_rests || (s->watch_is_slow && !is_lone);
    s->watch_rests = false;
    if (!is_lone) {
        s->watch_is_slow = false;
        s->lone_looks = 0;
    }
    return must_wake;
}

/* ---- connection.c ---- */

void connection_accept(Worker *w, unsigned listener);
/* Serves a client that was accepted before the server started. Any thread. */
void connection_take_held(Server *s, const HeldClient *held);
/* True: the caller owns it now and must run or queue it. False: somebody does, or it is gone. */
MUST_CHECK bool connection_signal(Connection *c, uint32_t generation, uint32_t bits);
/* The same, and queues it. */
void connection_poke(Connection *c, uint32_t bits);
/* For a thread that gives it no turn. False: another thread owns it. */
MUST_CHECK bool connection_try_own(Connection *c);
/* The owner takes those of `taken` that have come and returns them. If there are any, `given` takes their place. */
uint32_t connection_swap_signals(Connection *c, uint32_t taken, uint32_t given);
/* False: there are new signals, and the caller owns it still. */
MUST_CHECK bool connection_let_go(Connection *c);
Connection *connection_of_key(Server *s, uint64_t key, uint32_t *out_generation);
/* It has hung up while somebody is at work on it. Any thread. */
void connection_lost(Connection *c, uint32_t generation);
/* Its deadline has passed. Any thread. */
void connection_overdue(Connection *c, uint32_t generation);
void connection_run(Worker *w, Connection *c); /* the caller owns it */
/* Queues the connections that the throttle has released. */
void connections_resume(ThrottleEntry *released);
/* A slot that the caller owns, without a socket. NULL: all are taken, or no memory. */
Connection *connection_new_task(Server *s, TaskKind kind);
Connection *connection_new_relayed(Server *s, int fd, const NetAddr *peer); /* the same with a socket */
Connection *connection_new_client(Server *s, int fd, const NetAddr *peer);  /* ... that the firewall admits and counts */
/* Starts the time for the login, and has the poller watch the socket. After a failure the connection is closed. */
STATUS connection_watch(Connection *c, Error *err);
/* connection_close for a socket that the poller no longer watches, and that another server has taken with its Tls. */
void connection_give_up(Connection *c);
/* Lets the clock of a cluster's node shut the socket down. End that before the socket is closed or passed on. */
void connection_share_socket(Connection *c, bool shares);
/* Writes what the log has released up to `durable`. */
void connection_write_ready(Connection *c, Lsn durable);
/* Writes up to the position `end` of the queue, which the log has released. `err` is scratch. */
void connection_write_up_to(Connection *c, uint64_t end, Error *err);
/* Takes note of SIGNAL_WRITE, if it is among `signals`. */
void connection_note_room(Connection *c, uint32_t signals);
void connections_free(Server *s);
/* Calls fn for every slot in use; `table` is not held, so they may change. */
void connections_each(Server *s, void (*fn)(void *arg, Connection *c), void *arg);

/* ---- batch_io.c ---- */

void batch_io_init(Server *s);
void batch_io_done(Server *s);
void batch_io_receive(Worker *w); /* the requests of its batch */
bool batch_io_suits_reply(const Connection *c);
void batch_io_send(Worker *w); /* such replies at the head of its batch */

/* ---- gate.c ---- */

/* Asks the log for SIGNAL_DURABLE. */
void connection_await_log(Connection *c, Lsn gate);

/* ---- due.c ---- */

/* The statement of a connection that lends its output begins to wait for a lock: its due replies are to leave at once. */
void due_hasten(Connection *c);
/* For whoever has the output of a listed worker. */
void due_unlist_lender(Worker *w);
/* The watch calls it whenever it wakes; `is_look`: a period has passed since its last look. */
void due_send_late_replies(Server *s, bool is_look);

/* ---- choose.c ---- */

/* Gives the connection its protocol, if enough has arrived. False: not yet, or the connection has been closed. */
MUST_CHECK bool choose_protocol(Connection *c);
/* For a socket without a protocol or TLS: sends the refusal of the protocol that its first bytes suggest. */
void choose_refusal(Server *s, int fd, Status why);
/* Gives it this one. False: the connection has been closed. */
bool connection_adopt_protocol(Connection *c, const Protocol *protocol);

/* ---- cluster/ ---- */

void member_init(Server *s, const ServerCluster *ops);
void member_done(Server *s);
void member_look(Server *s, int64_t now_us); /* the clock calls it */
bool member_depose(Server *s);               /* only sets the flags; false: they were set already */
/* Drops the replies that are held, sends the protocol's last message if the socket takes it, and closes. */
void connection_abandon(Connection *c);
/* For connection_flush with Fence.guards_output. False: a signal follows, or the fence has failed. */
bool fence_lets_out(Connection *c);
void fences_expire(Server *s, int64_t now_us);
void uplink_note(struct Uplink *u, uint32_t signals);
void uplinks_expire(Server *s, int64_t now_us);

/* ---- login.c, login_report.c ---- */

void logins_init(Logins *logins, Budget *budget);
void logins_done(Logins *logins);
/* The firewall has refused a connection. */
void login_report_filtered(Server *s, const NetAddr *peer, const char *reason);

/* ---- secure.c ---- */

/* Certificate, key and rules as the settings have them now; on an error those in force stay. */
STATUS secure_load(Server *s, Error *err);
/* Ends a connection that has not come further than its handshake; the log says why. */
void secure_give_up(Connection *c, const char *why);

/* ---- next_start.c ---- */

/* Gives the engine its StartCheck. */
void next_start_offer(Server *s);

/* ---- server.c ---- */

void clock_look(Server *s, int64_t at_us); /* the clock must look by then */

#endif
