/*
 * peer/link.h: authenticated connections of bytes, as sockets with TLS and the simulated network both give them.
 *
 * An Endpoint is a node's place on the network, and a Link one connection. Only the calls that say so wait. A link
 * belongs to one thread at a time, and may outlive its endpoint unless it is watched.
 */
#ifndef RDB_PEER_LINK_H
#define RDB_PEER_LINK_H

#include "peer/peer.h"

enum { LINK_WAIT_SLICE_US = 50 * 1000 }; /* a thread that waits looks at its interrupts this often */
enum { LINK_REMOTE_BYTES = 80 };

typedef struct HostPort {
    char host[256];
    uint16_t port;
} HostPort;
/* Parses "HOST:PORT" or "[IPV6]:PORT" without resolving the host. Fails and says what is wrong if it is malformed. */
STATUS host_port_parse(const char *address, Error *err, HostPort *out_parsed);
/* Returns whether `host` stands for all interfaces: "*", "0.0.0.0" or "::". */
bool host_is_wildcard(const char *host);

typedef struct LinkOps LinkOps;

typedef struct Endpoint {
    const LinkOps *ops;
    Budget *budget;
} Endpoint;

typedef struct Link {
    const LinkOps *ops;
    NodeId node;      /* the other side, after the handshake; 0 = a guest */
    bool may_read;    /* of a watched link: set by `poll`, cleared by the `read` that finds nothing more */
    bool wants_write; /* after ST_WOULD_BLOCK: the link waits for room, not for bytes */
    char remote[LINK_REMOTE_BYTES]; /* for messages */
    /* After an incoming handshake has failed; see PeerStats. */
    bool is_distrusted, is_of_foreign_member;
} Link;

typedef struct EndpointOptions {
    Budget *budget;
    HostPort address; /* at which the others call it; only for one that listens */
    HostPort own;     /* to listen on, and to connect from */
    PeerPublicKey authority;
    const PeerIdentity *identity; /* NULL for a guest */
    SimHost *host;
    Log *log;
    int64_t silence_us; /* as in PeersConfig */
    bool is_tenant;     /* it only watches links that another endpoint has made: `listen` binds no port */
} EndpointOptions;

typedef unsigned LinkEvents;
enum { LINK_HAS_BYTES = 1u << 0, LINK_HAS_ROOM = 1u << 1, LINK_HAS_ENDED = 1u << 2 };

struct LinkOps {
    Status (*listen)(Endpoint *e, Error *err);
    /* Waits for a connection, for wake_acceptor or for the timeout. ST_WOULD_BLOCK without a connection. */
    Status (*accept)(Endpoint *e, int64_t timeout_us, Error *err, Link **out_link);
    void (*wake_acceptor)(Endpoint *e);
    /* Waits until the deadline at most. Fails with 08001 and the bare reason. */
    Status (*connect)(Ctx *cx, Endpoint *e, const HostPort *to, int64_t deadline_us, Link **out_link);
    /* From now on `poll` looks after the link, until it is closed. */
    Status (*watch)(Endpoint *e, Link *link, Error *err);
    /* Waits until a watched link can be read or has room again, for wake_poller, or for the timeout. */
    void (*poll)(Endpoint *e, int64_t timeout_us);
    void (*wake_poller)(Endpoint *e); /* takes no lock */
    void (*free)(Endpoint *e);

    /* These three answer ST_WOULD_BLOCK and ST_END without an error, as tls_read does. 08004: another authority. */
    Status (*shake)(Link *link, Error *err);
    Status (*read)(Link *link, void *p, size_t room, Error *err, size_t *out_bytes);
    /* What was not taken must be offered again, and may have moved or grown. */
    Status (*write)(Link *link, Str bytes, Error *err, size_t *out_bytes);
    /* For a link that is not watched: waits until the call that would have blocked may go on, or for the timeout. */
    void (*wait)(Link *link, int64_t timeout_us);
    bool (*has_ended)(const Link *link); /* Has the other side hung up? Any thread. */
    /* Frees the link, and gives away what it was made of. NULL: that cannot be done. */
    void (*detach)(Link *link, int *out_fd, Tls **out_tls);
    void (*close)(Link *link);

    /* For a link that is not watched: allows the next three on any thread, while another thread reads or writes. */
    Status (*share)(Link *link, Error *err);
    /* Waits for a change, for `wake` or for the timeout. Each change and each wake ends the wait of one thread. */
    LinkEvents (*await_events)(Link *link, int64_t timeout_us);
    void (*wake)(Link *link);
    void (*hang_up)(Link *link); /* The other side sees the end. */
    /* For the thread that reads: passes on what await_events has returned. */
    void (*note_events)(Link *link, LinkEvents events);
};

/* Creates an endpoint that uses TCP sockets with TLS. It does not listen yet. */
STATUS socket_endpoint_new(const EndpointOptions *options, Error *err, Endpoint **out_endpoint);
/* Creates an endpoint on the simulated host options->host. It does not listen yet. */
STATUS simnet_endpoint_new(const EndpointOptions *options, Error *err, Endpoint **out_endpoint);

/* Creates an endpoint: a simulated one if options->host is set, and otherwise one with sockets. */
static inline STATUS endpoint_new(const EndpointOptions *options, Error *err, Endpoint **out_endpoint)
{
    return (options->host != NULL ? simnet_endpoint_new : socket_endpoint_new)(options, err, out_endpoint);
}

/* Closes and frees a link, which may be NULL. */
static inline void link_close(Link *link)
{
    if (link != NULL) {
        link->ops->close(link);
    }
}

#define LINK_FOREIGN_TEXT "its certificate was not issued by this cluster"
/* Fails with 08004, saying that the other side's certificate was not issued by this cluster. */
static inline Status link_foreign(Error *err)
{
    return err_set(err, ST_SQLSERVER_REJECTED_ESTABLISHMENT_OF_SQLCONNECTION, LINK_FOREIGN_TEXT);
}

#endif
