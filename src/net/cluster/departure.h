/*
 * net/cluster/departure.h: how the servers of a node that stops or is drained send their clients to other nodes.
 *
 * The node decides when that begins (cluster/node/departure.c), and the protocol chooses the moment for each connection
 * (pgwire/dismiss.c). A Departure belongs to the node, and outlives its servers. Any thread may call these functions.
 */
#ifndef RDB_NET_CLUSTER_DEPARTURE_H
#define RDB_NET_CLUSTER_DEPARTURE_H

#include "net/server.h"

/* The readiness probes of one kind that the node has passed. */
typedef struct PassedProbes {
    _Atomic int64_t last_us;
    _Atomic uint32_t series; /* how many have come at the intervals of a load balancer */
} PassedProbes;

typedef struct Departure {
    _Atomic int64_t since_us; /* when the node began to dismiss its clients; 0 = it does not */
    _Atomic int64_t wait_us;  /* cluster_client_wait */
    _Atomic bool is_final;    /* the node stops, so the clients that a drain spares must leave too */
    PassedProbes as_leader, as_member;
} Departure;

/* Bits of Connection.traits. */
enum {
    CLIENT_LOGS_IN = 1U << 0,     /* its login is under way, and would fail if the server were deposed */
    CLIENT_DISMISSIBLE = 1U << 1, /* a stop of the node would end it, and another node could serve it */
    CLIENT_PASSED_ON = 1U << 2,   /* this node has its socket, but home's engine here has no session for it */
    CLIENT_IS_ABSENT = 1U << 3,   /* another node keeps the connection for its next client */
    CLIENT_AWAITS_GROUP =
        1U << 4, /* a further group runs its request, whose answer is lost if this server is deposed */
};

/* Counts the connections that have this trait, including those of the node's other groups. It scans all connections. */
uint32_t server_count_clients(Server *s, unsigned trait);

/* Counts this server's own connections and tasks, except those with CLIENT_IS_ABSENT. It scans all connections. */
uint32_t server_count_present(Server *s);

/* Stops accepting connections. With `is_final` the system refuses new ones; otherwise they wait in the listen backlog,
 * for the next server or for a second. A client tries no other host if its connection breaks before the login is
 * answered, so a server calls this before it ends, and the caller then waits for CLIENT_LOGS_IN. */
void server_stop_accepting(Server *s, bool is_final);

/* Returns whether the node is sending its clients to other nodes. It is false outside a cluster. */
bool server_dismisses_clients(const Server *s);
/* Records that the node has passed a readiness probe, as leader or as member. It does nothing outside a cluster. */
void server_note_passed_probe(const Server *s, bool as_leader);

/* Returns whether a load balancer may still be sending clients: a regular series of its probes has passed recently. */
bool probes_attract_clients(const PassedProbes *probes, int64_t now_us);

#endif
