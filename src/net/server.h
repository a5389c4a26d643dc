/*
 * net/server.h: the server: connections of PostgreSQL's protocol over TCP and Unix sockets, run by a few threads.
 *
 * Key idea (DESIGN.md, section 6): a connection is a state machine that holds no thread while it waits for its client, for room to
 * write or for the log. Workers take ready connections in batches and run short statements inline, one after another; a worker whose
 * statement waits or takes long hands the rest of its batch on (worker.c). Replies leave when the log is durable up to their gate,
 * and nobody sleeps for that.
 *
 * Any number of servers in a process, one for an engine. No signal handlers, no exit: that is the program's.
 */
#ifndef RDB_NET_SERVER_H
#define RDB_NET_SERVER_H

#include "session/engine/engine.h"

typedef struct Server Server;
typedef struct WaitingRoom WaitingRoom;

typedef struct ServerOptions {
    Engine *engine;
    struct ServerSettings *settings; /* for waiting_open, which has no engine to ask about TLS; NULL = it is off */
    const char *listen;              /* numeric addresses, separated by commas; "*" = all, "" = no TCP */
    uint16_t port;                   /* 0 = one that is free, see server_port */
    const char *socket_dir;          /* of the Unix socket; "" = none */
    WaitingRoom
        *waiting; /* its sockets are taken over, whatever the three above say; NULL = none. It stays the caller's */
    /* Called once, from any thread, when the engine has stopped (failed write of the log): the program should end. May be NULL. */
    void (*failed)(void *arg);
    void *arg;
} ServerOptions;

/*
 * Listens before there is an engine, whose opening can last, and tells clients so (57P03). Addresses and settings count, not `engine`. ST_OBJECT_IN_USE: somebody
 * has our port.
 */
STATUS waiting_open(const ServerOptions *options, Error *err, WaitingRoom **out_room);
void waiting_close(WaitingRoom *w); /* closes the sockets too, unless a server has taken them */
/* Takes connections when it returns. Statuses: ST_OBJECT_IN_USE (port, socket), host rules with errors, memory, system. */
STATUS server_start(const ServerOptions *options, Error *err, Server **out_server);
uint16_t server_port(const Server *s);
/* Reads the host rules again; on an error the old ones stay and the log says why. */
void server_reload(Server *s);

/*
 * Stopping, in this order; each may be left out. server_drain: new connections get 57P03, idle sessions 57P01, others end when their
 * statement has. server_interrupt_all: running statements too are ended with 57P01. server_free closes what is left.
 */
void server_drain(Server *s);
void server_interrupt_all(Server *s);
uint32_t server_connection_count(Server *s); /* all, also those that have not logged in */
void server_free(Server *s);

#endif
