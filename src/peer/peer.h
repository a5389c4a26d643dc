/*
 * peer/peer.h: how the nodes of a cluster talk to each other. Each node has one port, and every connection has mutual
 * TLS.
 *
 * There are three kinds of traffic:  - *Messages* go to a node id and may be lost. One thread, the *poller* (the Raft
 * thread), sends and receives them itself.  - A *stream* is a connection of its own to a named service. Its calls
 * block, and the service runs on a thread of its own.  - A stream can be *detached*: its socket and TLS then belong to
 * the caller, for relayed clients.
 *
 * A node with replicas of several groups has a Peers for each. They share the port and the certificate through a
 * PeerHub.
 *
 * With a SimHost (peer/simnet.h) the same code runs on a simulated network under sched_run, without TLS.
 *
 * P1  A message or a stream comes from the node that it names: the id is taken from the certificate. Between tenants
 *     of hubs it is the word of a node that has shown its certificate.
 * P2  Messages from one node to another arrive whole, in order and at most once. Any of them may be missing.
 * P3  The poller never waits for the network, except in peers_poll. Other threads resolve names, connect and shake hands.
 * P4  Two nodes talk only if they have the same authority, agree on all terms, and neither knows that the other was removed.
 * P5  Every frame, queue and count of connections has a bound.
 * P6  A connection whose packets are lost ends within seconds at both ends, also an idle or a detached one.
 */
#ifndef RDB_PEER_PEER_H
#define RDB_PEER_PEER_H

#include "base/ctx.h"
#include "base/observe/log.h"
#include "base/str.h"
#include "os/file.h"
#include "peer/identity.h"

enum {
    PEER_FRAME_BYTES_MAX = 8 << 20,  /* of a message, or a piece of a stream */
    PEER_QUEUE_BYTES_MAX = 32 << 20, /* of messages that wait for one node */
    PEER_NODES_MAX = 256,            /* whose addresses are known at one time */
    PEER_SERVICE_BYTES = 32,         /* of a service's name, with its zero */
    PEER_TERMS_MAX = 16,
};

typedef struct PeerHub PeerHub;
typedef struct Peers Peers;
typedef struct PeerStream PeerStream;
typedef struct SimHost SimHost;
typedef struct Tls Tls;

/*
 * Checks "HOST:PORT" or "[IPV6]:PORT", where HOST is a name or an IPv4 address. Fails with 22023 and says what is
 * wrong.
 */
STATUS peer_address_check(const char *address, Error *err);

/*
 * Something that nodes must agree on, such as the format of the log. Two nodes agree if each can read the version that
 * the other uses. A term that only one of them knows is ignored. So a newer program joins a cluster while it uses the
 * old version.
 */
typedef struct PeerTerm {
    char name[32];
    uint32_t used;
    uint32_t oldest, newest; /* what this program can read */
} PeerTerm;

/* peers_open copies all of it. The budget, log, Vfs and host must outlive the Peers. */
typedef struct PeersConfig {
    Budget *budget;
    Log *log;                     /* may be NULL; must also outlive the hub and detached connections */
    const PeerIdentity *identity; /* its contacts are the first known addresses */
    const char *address;          /* advertised: where the others reach this node */
    const char *
        listen_address; /* NULL or "": the advertised one. Outgoing connections bind its host, unless that is a wildcard */
    const PeerTerm *terms; /* cluster/join.h has join_terms */
    unsigned term_count;
    Vfs *vfs;           /* keeps the ids of removed nodes in PEER_REMOVED_FILE; NULL: they are forgotten at the close */
    SimHost *host;      /* NULL: real sockets */
    int64_t dead_us;    /* a connection for messages is given up after this much silence; 0: three seconds */
    int64_t silence_us; /* P6 ends any connection after this long, rounded up to five seconds or a multiple */
    /* Another node has refused this one because it was removed. Called on any thread, perhaps often; must not wait. May be NULL. */
    void (*on_removed)(void *arg);
    void *arg;
    PeerHub *hub; /* may be NULL; must outlive the Peers */
    /*
     * 0: this Peers owns the port. Any other number makes it a tenant of the hub, which talks to the tenants of that number on other
     * nodes. Tenants have ids of their own. Of the identity only the id and the contacts count, and the terms are the owner's.
     */
    uint32_t tenant;
} PeersConfig;

#define PEER_REMOVED_FILE "rustdb.removed"

/* Listens at once. ST_OBJECT_IN_USE if the port is taken. Messages wait in their sockets until somebody polls. */
STATUS peers_open(const PeersConfig *config, Error *err, Peers **out_peers);
/*
 * Interrupts the services and waits for them. Nobody may poll, and streams that this node opened must be closed. NULL
 * is allowed.
 */
void peers_close(Peers *p);

/* Replaces the terms for the connections to come, also those of tenants. Any thread. */
void peers_set_terms(Peers *p, const PeerTerm *terms, unsigned term_count);

/* ---- nodes; any thread ---- */

/* Returns the id of this node. */
NodeId peers_self(const Peers *p);
/* Returns the address that this node advertises. */
const char *peers_address(const Peers *p);
/* Returns the identity of this node. */
const PeerIdentity *peers_identity(const Peers *p);
/*
 * Says where a node is. A node that connects tells its own address, and that one then counts instead. So a node can
 * answer a leader that it has not yet heard of. Fails with 22023 for a bad address, and with 54000 beyond
 * PEER_NODES_MAX.
 */
STATUS peers_set_address(Peers *p, NodeId node, const char *address, Error *err);
/* Copies the addresses of up to `max` other nodes, in the order of their ids. Returns how many. */
unsigned peers_list(Peers *p, PeerContact *out_contacts, unsigned max);
/*
 * Refuses the node for ever, and ends its connections. Call it when the removal is committed; ids are never used again.
 * It does not wait: another thread writes the file. Calling it again, or for this node itself, does nothing.
 */
void peers_remove(Peers *p, NodeId node);
/* Returns whether the node is known to have been removed from the cluster. */
bool peers_is_removed(Peers *p, NodeId node);
/* Appends the ids of all removed nodes as bytes, so that a base copy can pass them on. */
void peers_export_removed(Peers *p, StrBuf *out);
/* Calls peers_remove for each id in the output of peers_export_removed. */
void peers_import_removed(Peers *p, Str ids);

typedef struct PeerStats {
    uint64_t sent_bytes, received_bytes; /* of messages and streams */
    uint64_t dropped_messages;
    uint64_t connects; /* for messages, outgoing */
    uint64_t refused;  /* incoming connections that failed the handshake or P4 */
    /* Of the incoming handshakes that failed, those in which the caller ... */
    uint64_t distrusted;      /* has rejected this node's certificate */
    uint64_t foreign_members; /* has said that it is a member of another cluster, which nothing proves */
} PeerStats;
/* Returns the current counters of traffic and connections. */
PeerStats peers_stats(Peers *p);

/* ---- messages; only the poller, which may be another thread after the last one has stopped ---- */

/*
 * Queues one message, the concatenation of `parts`, which are copied. `kind` is the caller's; a receiver should ignore
 * kinds that it does not know. Connects in the background if necessary. Returns false if the message was dropped at
 * once: the node is unknown, removed or just now unreachable, or its queue is full.
 */
bool peers_send(Peers *p, NodeId to, uint8_t kind, const Str *parts, unsigned part_count);
/*
 * Writes what the sockets take now. Call it before a sync, so that the others work meanwhile. peers_poll writes the
 * rest.
 */
void peers_flush(Peers *p);
/* Returns how many bytes of messages are queued for the node, or 0 if it is unknown. */
size_t peers_queued_bytes(Peers *p, NodeId to);

typedef struct PeerReceiver {
    /* `payload` is valid during the call, and not aligned. The callbacks may call peers_send. */
    void (*message)(void *arg, NodeId from, uint8_t kind, Str payload);
    /* The connection to the node has broken or could not be made, and queued messages are lost. May be NULL. */
    void (*node_lost)(void *arg, NodeId node);
    void *arg;
} PeerReceiver;

/*
 * Flushes, waits until something arrives, peers_wake is called or the timeout has passed, and delivers what has
 * arrived. It may return early with nothing. A timeout of 0 does not wait. Call it at least a few times a second: it
 * also sends the keepalives.
 */
void peers_poll(Peers *p, int64_t timeout_us, const PeerReceiver *receiver);
/*
 * Ends the poller's current wait, or its next one. Any thread may call it. It makes no system call unless the poller
 * waits.
 */
void peers_wake(Peers *p);

/* ---- streams ---- */

/*
 * Serves one stream, on a thread of its own. `cx` is interrupted when the service is withdrawn. If the handler fails,
 * the other side's next receive fails with the same status, message, detail and hint. The stream is closed after the
 * handler returns.
 */
typedef Status PeerHandler(void *arg, Ctx *cx, PeerStream *stream);

typedef struct PeerService {
    const char *name;
    PeerHandler *handler;
    void *arg;
    bool admits_outsiders; /* also removed nodes, and guests without a certificate; only for joining */
} PeerService;

/* Offers a service; at most 16, each name once. Any thread. */
void peers_serve(Peers *p, const PeerService *service);
/* Takes no new streams for it, interrupts its handlers and waits for them. An unknown name is allowed. */
void peers_withdraw(Peers *p, const char *name);

/*
 * Opens a stream to a service of a node, which may be this one. `timeout_us` bounds the opening, and then each send and receive.
 * All waits answer to the interrupts of `cx`. Fails with
 *   08001  if the node is unknown or cannot be reached,
 *   57P03  if it does not offer the service now, or is too busy,
 *   08004  if it refuses this node (P4).
 * In all three cases the handler has seen no request.
 */
STATUS peer_stream_open(Ctx *cx, Peers *p, NodeId to, const char *service, int64_t timeout_us, PeerStream **out_stream);
/* Closes and frees a stream, which may be NULL. */
void peer_stream_close(PeerStream *s);
/* Returns the id of the node at the other end, or 0 for a guest. */
NodeId peer_stream_node(const PeerStream *s);
/*
 * Sets the time limit of each send and receive; a negative value means none. A handler's stream starts with 30 seconds.
 */
void peer_stream_set_timeout(PeerStream *s, int64_t timeout_us);

/* For a stream without a time limit: what ends its waits instead. */
typedef struct PeerWatch {
    bool (*is_silent)(void *arg); /* asked between slices of a wait, which then fails with 08006 */
    void *arg;
    int64_t slice_us;
    WaitEvent event;
} PeerWatch;
/* Sets the callback that ends the stream's waits when the other node is silent. `watch` is copied. */
void peer_stream_watch(PeerStream *s, const PeerWatch *watch);
/*
 * Returns whether the other side has closed the connection, although pieces may still be unread. Any thread may call
 * it, and it does not wait. The stream must not have been detached.
 */
bool peer_stream_has_ended(const PeerStream *s);

/* Sends one piece, the concatenation of `parts`. 08006 if the connection breaks or the time is up. */
STATUS peer_stream_send(Ctx *cx, PeerStream *s, const Str *parts, unsigned part_count);
/*
 * Receives one piece, which is valid until the next receive. 08006 if the connection ends or the time is up; otherwise
 * the error of the other side's handler. After an interrupt it may be called again; after any other failure the stream
 * can only be closed.
 */
STATUS peer_stream_receive(Ctx *cx, PeerStream *s, Str *out_piece);

/*
 * Opens a stream, sends `request`, appends one piece to `answer`, and closes. After 08006 the request may have been
 * carried out.
 */
STATUS peers_call(Ctx *cx, Peers *p, NodeId to, const char *service, Str request, int64_t timeout_us, StrBuf *answer);

/*
 * Hands the connection over; either side, between two pieces. The caller gets a non-blocking socket and its open Tls,
 * and ends them with tls_free, then net_close. The Tls may hold bytes that have arrived already, so read before
 * waiting. It is charged to PeersConfig.budget, and may outlive the Peers. The stream must still be closed. 0A000 on
 * the simulated network.
 */
STATUS peer_stream_detach(PeerStream *s, Error *err, int *out_fd, Tls **out_tls);

/* ---- several Peers behind one port ---- */

/*
 * Creates a hub, through which several Peers share one port. It outlives the Peers that owns the port. While the port
 * has no owner, the tenants keep their connections and can open new ones with the last owner's certificate, but they
 * accept none.
 */
STATUS peer_hub_new(Budget *budget, Error *err, PeerHub **out_hub);
/* Frees a hub, which may be NULL. Its Peers and streams must have been closed. */
void peer_hub_free(PeerHub *hub);
/*
 * Opens a stream, as peer_stream_open does, to a service of `tenant` at `address`. Tenant 0 is the owner of the port.
 * The calling node need not have such a tenant itself.
 */
STATUS peer_hub_open_stream(Ctx *cx, PeerHub *hub, const char *address, uint32_t tenant, const char *service,
                            int64_t timeout_us, PeerStream **out_stream);

/* ---- for a node that is not a member yet ---- */

typedef struct PeerVisit {
    const char *address;          /* of a member */
    const char *own_address;      /* the listen address, whose host the connection binds */
    PeerPublicKey authority;      /* the member must show a certificate of this authority */
    const PeerIdentity *identity; /* shown to the member; NULL: come as a guest */
    const PeerTerm *terms;
    unsigned term_count;
    SimHost *host;
} PeerVisit;
/*
 * Opens a stream to a member's service that admits outsiders. It works like peer_stream_open, but needs no Peers. The
 * stream is charged to the budget of `cx`.
 */
STATUS peer_stream_visit(Ctx *cx, const PeerVisit *visit, const char *service, int64_t timeout_us,
                         PeerStream **out_stream);
/* Returns whether `err` is the 08001 for a node that has shown a certificate of another authority. */
bool peer_error_is_foreign(const Error *err);

#endif
