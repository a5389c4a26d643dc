/*
 * peer/peer_int.h: what the files of the transport share.
 */
#ifndef RDB_PEER_PEER_INT_H
#define RDB_PEER_PEER_INT_H

#include "base/map.h"
#include "os/thread.h"
#include "peer/frame.h"
#include "peer/link.h"

enum {
    SERVICES_MAX = 16,
    GREETING_MAX = 128, /* incoming connections that are not known to be a member's */
    WORKERS_MAX = 8192, /* threads for connections of all kinds */
    GREETING_US = 10 * 1000 * 1000,
    SERVED_TIMEOUT_US = 30 * 1000 * 1000,
    COMPLAINTS_KEPT = 16,
};

/* One connection for messages. They flow one way, from the node that made it; pings flow both ways. */
typedef struct Channel {
    Link *link; /* NULL = none; an outgoing channel queues while it connects */
    StrBuf in, out;
    size_t written_bytes; /* of `out` */
    int64_t heard_us, spoke_us;
    bool has_sent; /* a message since `spoke_us`, which makes the next ping needless */
} Channel;

typedef struct Node {
    NodeId id;
    /* Guarded by Peers.mutex. */
    char address[PEER_ADDRESS_BYTES];
    bool has_told_address;
    bool is_removed;
    bool has_dial_ended;
    Link *dialed;            /* its outcome; NULL = it failed */
    Link *arrived;           /* an incoming connection that the poller has not taken yet */
    uint64_t arrival_number; /* of the newest one; an older one is dropped (P2) */
    /* The poller's own. */
    Channel outgoing, incoming;
    bool is_dialing;
    bool is_gone;             /* is_removed, as the poller has seen it */
    bool has_unreported_loss; /* `unreachable` is yet to be called */
    int64_t redial_us;        /* no new attempt before */
    int64_t backoff_us;
} Node;

typedef struct Service {
    char name[PEER_SERVICE_BYTES]; /* "" = the slot is free */
    PeerService offer;
    bool is_withdrawn;
    unsigned running;
} Service;

/* A thread that makes or answers one connection. Peers.mutex guards all but `cx` and `err`. */
typedef struct Worker {
    Peers *peers;
    struct Worker *next;
    OsThread *thread;
    void (*run)(struct Worker *w);
    _Atomic uint32_t intr;
    Ctx cx;
    Error err;
    NodeId node;      /* whose removal interrupts it */
    Link *link;       /* that it answers */
    Hello hello;      /* of a link that the owner of the port has passed on */
    uint64_t number;  /* rises in the order of accepting */
    Service *service; /* that it runs */
    bool is_greeting; /* counts against GREETING_MAX */
    bool is_done;
} Worker;

typedef enum PollerState { POLLER_BUSY, POLLER_WAITING, POLLER_WOKEN } PollerState;

typedef struct Complaint {
    uint64_t hash;
    int64_t logged_us;
} Complaint;

struct Peers {
    /* These never change. */
    PeersConfig config; /* its pointers to identity, addresses and terms are cleared */
    PeerIdentity identity;
    char address[PEER_ADDRESS_BYTES];
    Endpoint *endpoint;
    OsThread *acceptor;
    Peers *next_tenant; /* the hub's */

    Mutex mutex; /* RANK_IO; guards all that follows, but for what is atomic */
    Cond handler_ended;
    Terms terms;
    bool is_closing;
    Service services[SERVICES_MAX];
    Worker *workers;
    unsigned worker_count, greeting_count;
    uint64_t worker_number;
    U64Map removed;
    bool has_unsaved_removals;
    Complaint complaints[COMPLAINTS_KEPT];
    /* Any thread appends, and only the poller takes out. So the poller reads without the mutex. */
    Node *nodes[PEER_NODES_MAX];
    _Atomic unsigned node_count;

    _Atomic bool has_updates; /* a Node has something for the poller */
    _Atomic int poller_state;
    _Atomic uint64_t sent_bytes, received_bytes, dropped_messages, connects, refused, distrusted, foreign_members;
};

struct PeerStream {
    Budget *budget;
    Peers *peers; /* NULL for a visit */
    Link *link;   /* NULL after it was detached */
    NodeId node;
    int64_t timeout_us;
    size_t frame_bytes_max;
    PeerWatch watch;
    char header[FRAME_HEADER_BYTES];
    size_t received_bytes; /* of the frame that is arriving, with its header */
    StrBuf in, out;
    bool is_broken;
    bool was_told_removal;
};

/* Adds `n` to a statistics counter. */
static inline void peers_count(_Atomic uint64_t *counter, uint64_t n)
{
    atomic_fetch_add_explicit(counter, n, memory_order_relaxed); /* relaxed: statistics */
}

/* Asks a worker to terminate, and wakes it. */
static inline void worker_interrupt(Worker *w)
{
    atomic_fetch_or(&w->intr, INTR_TERMINATE);
    os_unpark(&w->intr, 1);
}

/* ---- peers.c ---- */

/* Returns the node with that id, or NULL. The caller must hold the mutex or be the poller. */
Node *peers_find(Peers *p, NodeId id);
/* Finds or adds the node. NULL if there is no room. */
Node *peers_add_locked(Peers *p, NodeId id);
/* Tells the poller that a Node has changed, and wakes it. */
void peers_tell_poller(Peers *p);
/* Returns a copy of the current terms. It takes the mutex. */
Terms peers_terms(Peers *p);
/* Starts a thread, which owns `link`. Fails with 53000 if there are too many. */
STATUS peers_start_worker(Peers *p, void (*run)(Worker *w), NodeId node, Link *link, Error *err);
/*
 * Starts a worker of the tenant `p` to answer a link whose hello the owner of the port has read. The worker owns
 * `link`. Fails with 53000 if there are too many workers.
 */
STATUS peers_adopt(Peers *p, Link *link, const Hello *hello, Error *err);
/* Logs the error, unless the same was logged within the last minute. */
void peers_complain(Peers *p, LogLevel level, const Error *err, const char *doing);

/* ---- hub.c ---- */

/* Makes the tenants use the certificate in `options`, and `terms`, for the connections that they open from now on. */
STATUS hub_take_identity(PeerHub *hub, const EndpointOptions *options, const Terms *terms, Error *err);
/* Returns the endpoint and terms with which tenants connect. Fails with 08001 if the hub has no certificate yet. */
STATUS hub_dialer(PeerHub *hub, Error *err, Endpoint **out_endpoint, Terms *out_terms);
/* Replaces the terms with which tenants connect. */
void hub_set_terms(PeerHub *hub, const Terms *terms);
/* Registers a tenant, whose number must not be in use. */
void hub_add(PeerHub *hub, Peers *tenant);
/* Unregisters a tenant that hub_add has registered. */
void hub_remove(PeerHub *hub, Peers *tenant);
/* Gives the stream's link to the tenant that the hello names. 57P03 if there is none. `hub` may be NULL. */
STATUS hub_pass_on(PeerHub *hub, PeerStream *s, const Hello *hello, Error *err);

/* ---- removed.c ---- */

/* Loads the ids of removed nodes from PEER_REMOVED_FILE, if it exists. A damaged file is logged and ignored. */
STATUS peers_load_removed(Peers *p, Error *err);
/*
 * Writes the ids of removed nodes to PEER_REMOVED_FILE. After a failure it logs a warning and returns false, and the
 * caller should try again later.
 */
bool peers_save_removed(Peers *p);

/* ---- stream.c ---- */

/* Takes the link, also when it fails. */
STATUS stream_new(Budget *budget, Peers *p, Link *link, int64_t timeout_us, Error *err, PeerStream **out_stream);
/* Completes the link's handshake within the stream's time limit, and sets s->node to the other side's id. */
STATUS stream_shake(Ctx *cx, PeerStream *s);
/* Sends one frame whose payload is the concatenation of `parts`. A failed write leaves the stream broken. */
STATUS stream_send_frame(Ctx *cx, PeerStream *s, FrameType type, const Str *parts, unsigned part_count);
/* Waits for the next frame of that type, and returns its payload. Fails if the stream is broken. */
STATUS stream_receive_frame(Ctx *cx, PeerStream *s, FrameType type, Str *out_payload);
/* Tells the other side why it is over, if that can be done soon. */
void stream_send_failure(PeerStream *s, const Error *failure, bool is_removal);
/* Returns the stream's link, which the caller then owns. The stream can only be closed afterwards. */
Link *stream_take_link(PeerStream *s);

/* ---- answer.c, messages.c ---- */

/*
 * Handles one incoming connection on its worker: admits or refuses the caller, and then runs the requested service or
 * hands the connection to the poller.
 */
void peers_answer(Worker *w);
/* Closes all connections of a node and frees it. */
void peers_free_node(Peers *p, Node *node);

#endif
