/*
 * net/server.h: the server: connections over TCP and Unix sockets, run by a few threads. What they say is a protocol's matter (protocol.h).
 *
 * Key idea: a connection is a state machine that holds no thread while it waits for its client, for room to
 * write or for the log. Workers take ready connections in batches and run short statements inline, one after another; a worker whose
 * statement waits or takes long hands the rest of its batch on (worker.c). Replies leave when the log is durable up to their gate,
 * and nobody sleeps for that.
 *
 * Any number of servers in a process, one for an engine. No signal handlers, no exit: that is the program's.
 */
#ifndef RDB_NET_SERVER_H
#define RDB_NET_SERVER_H

#include "os/net/socket.h"
#include "session/engine/engine.h"
#include "tls/tls.h"

typedef struct Server Server;
typedef struct Protocol Protocol;

enum { LISTENERS_MAX = 16 };

/* What clients and probes are told from the failure of a single server's engine to the end of the process. */
#define SERVER_FAILED_TEXT "the database system has failed, and is shutting down"

/* A connection that was accepted, and of which nothing has been read. */
typedef struct HeldClient {
    int fd;
    NetAddr peer;
} HeldClient;

typedef struct Listeners {
    NetListener v[LISTENERS_MAX];
    unsigned n;
    uint16_t port;    /* of all */
    HeldClient *held; /* from malloc; they go with the sockets to whoever serves those next */
    uint32_t n_held;
    struct ParkedClient *parked; /* a list, which goes along too (net/cluster/parked.h) */
} Listeners;

/* What the connections of a protocol share. It lives as long as the server. */
typedef struct ServerService {
    Status (*open)(Server *s, const void *options, Error *err, void **out_state);
    /* Called about once a second by the clock, which must not be held up. True: call again even without connections. */
    bool (*tick)(void *state);
    /* Closes the sessions that it keeps for later requests. Any worker. May be NULL. */
    void (*close_idle_sessions)(void *state);
    void (*close)(void *state); /* no connection or task is left */
} ServerService;

typedef struct ServerOptions {
    Engine *engine;
    struct ServerSettings *settings; /* TLS of waiting_open, access to Unix sockets; NULL = the defaults */
    const char *listen;              /* numeric addresses, separated by commas; "*" = all, "" = no TCP */
    uint16_t port;                   /* 0 = one that is free, see server_port */
    const char *socket_dir;          /* directories of Unix sockets, separated by commas; "" = none */
    /* Sockets that listen already, instead of the three above; NULL = none. server_start owns them, even if it fails. */
    Listeners *listeners;
    /* Ends with NULL, and outlives the server. A connection gets the first one that recognizes it. */
    const Protocol *const *protocols;
    const ServerService *service; /* NULL = none */
    const void *service_options;
    const struct ServerCluster *cluster; /* of a cluster's node (net/cluster/cluster.h); NULL = a single server */
    bool holds_clients; /* for waiting_open: during its first ten seconds, clients wait for a server instead of being refused */
    bool reports_failure; /* for waiting_open: the engine has failed, and is not about to open */
    /* Called once, from any thread, when a client's work finds the engine stopped: the program should end. May be NULL. */
    void (*failed)(void *arg);
    void *arg;
} ServerOptions;

/* What the options name; on failure the caller closes those that are open. */
STATUS listeners_open(Listeners *l, const ServerOptions *o, Error *err);
void listeners_close(Listeners *l);
/* What the settings describe; *out_context NULL: TLS is off. */
STATUS secure_context(struct ServerSettings *s, Budget *budget, Error *err, TlsContext **out_context);

/* Takes connections when it returns. Statuses: ST_OBJECT_IN_USE (port, socket), host rules with errors, memory, system. */
STATUS server_start(const ServerOptions *options, Error *err, Server **out_server);
uint16_t server_port(const Server *s);
/* Follows run_tokens and max_connections, and reads the host rules again; on an error the old ones stay and the log says why. */
void server_reload(Server *s);

/* The engine has stopped: all connections are closed without a reply. Any thread, more than once. */
void server_failed(Server *s);

/*
 * Stopping, in this order; each may be left out. server_drain: new connections get 57P03, idle sessions 57P01, others end when their
 * statement has. server_interrupt_all: running statements too are ended with 57P01. server_free closes what is left.
 */
void server_drain(Server *s);
void server_interrupt_all(Server *s);
uint32_t server_connection_count(Server *s); /* all, also those that have not logged in */
uint32_t server_session_count(Server *s);    /* the places of max_connections that are taken */
void server_free(Server *s);

/*
 * For a node whose engine is stopped, or about to be: ends every connection without waiting, and releases no more replies. A client
 * with an open request is told 08007 (transaction_resolution_unknown), an idle one 57P01. ServerOptions.failed is not called after it.
 * A server with ServerOptions.cluster does the same by itself when it finds its engine stopped. Any thread, more than once.
 */
void server_depose(Server *s);
/* The server takes no more connections, and server_free moves the open sockets to *out. */
void server_take_listeners(Server *s, Listeners *out);

#endif
