/*
 * net/cluster/uplink.h: the second socket of a connection or task, to the node that serves its client.
 *
 * The server's poller watches it and gives the owner a turn, so a relayed client holds no thread. Only dialing waits on a worker,
 * and the server can run another worker in its place meanwhile. An uplink also ends when its node has been silent for
 * CLUSTER_PATIENCE_US, and one to a leader when another node leads its group. What has arrived by then can still be read.
 */
#ifndef RDB_NET_CLUSTER_UPLINK_H
#define RDB_NET_CLUSTER_UPLINK_H

#include "net/cluster/relayed.h"

/* Whether an uplink may serve one client after another. */
typedef enum UplinkReuse {
    REUSE_NEVER,
    REUSE_AT_ONCE,     /* the protocol describes the client anew in each request */
    REUSE_AFTER_HELLO, /* the other node releases it, and is greeted for the next client (reuse.h) */
} UplinkReuse;

typedef struct Uplink {
    OutQueue out;   /* the owner commits bytes with LSN_NONE */
    bool is_ending; /* nothing more can be sent */
    bool has_ended; /* nothing more will be read */
    /* The rest is private. */
    ClusterSocket socket;
    ClusterTarget target;
    ClusterRoute route;
    UplinkReuse reuse;
    uint8_t reuse_key[REUSE_KEY_BYTES];
    bool unread, unwritable, watch_write;
    int64_t idle_since_us;
    struct Uplink *next_idle;
} Uplink;

typedef struct UplinkOrder {
    const Protocol *protocol; /* the other node serves the uplink with its `when_relayed` */
    const RelayedClient *client;
    uint32_t group;    /* see ServerCluster.choose */
    bool is_sticky;    /* likewise */
    bool needs_group;  /* no other group may stand in for `group` */
    Str opening;       /* see HandedClient; without one the client's socket stays with this server */
    UplinkReuse reuse; /* whether one that uplink_keep has kept will do */
    bool is_last;      /* no attempt will follow this one, so it is given the longest time */
    bool waits_on;     /* the caller bounds the wait, in place of CLUSTER_PATIENCE_US */
    int64_t since_us;  /* the client waits since then */
} UplinkOrder;

/*
 * Finds the node for the client's route. ST_OK: Connection.uplink leads to it, or is NULL if this server serves the client,
 * or the connection is closed because another server of this node has taken its socket.
 * ST_WOULD_BLOCK: SIGNAL_WAKE follows; call again then. Fails with 57P03 (cannot_connect_now) after CLUSTER_PATIENCE_US,
 * or when the node is stranded.
 */
STATUS uplink_find(Connection *c, const UplinkOrder *order, Error *err);
/* Connects Connection.uplink to `target` in one attempt, or reuses an idle uplink if the order allows it. */
STATUS uplink_open(Connection *c, ClusterTarget target, const UplinkOrder *order, Error *err);
/* Closes the connection's uplink, if it has one. */
void uplink_close(Connection *c);
/* Detaches the uplink and keeps it open for reuse for a while, or closes it if it is ending or too many are idle. No
 * request or answer may be outstanding. */
void uplink_keep(Connection *c);

/* Takes the uplink, which has no queued output, from the connection. The caller owns the socket in *out_uplink. */
void uplink_suspend(Connection *c, Uplink *out_uplink);
/* Gives a connection of the node's next server a suspended uplink. If that fails, the uplink's socket is closed. */
MUST_CHECK bool uplink_resume(Connection *c, const Uplink *suspended);

/*
 * Gives a handed socket back to home's server, with an opening as in HandedClient. True: the connection is closed. No
 * output may be queued.
 */
MUST_CHECK bool connection_hand_back(Connection *c, Str opening, uint32_t parcel_bytes);

/* Reads up to `room` bytes from the uplink and returns their number. Returns 0 if none are available or it has
 * ended. */
size_t uplink_read(Connection *c, char *p, size_t room);
/* Sends as much queued output as the socket takes, and returns whether none is left. If the uplink has failed, the
 * output is discarded. */
bool uplink_flush(Connection *c);

/* Records a failed connection attempt for the uplink's target, after that server has given a session back. A pool then
 * wastes few handshakes on it. */
void uplink_expect_refusals(Connection *c);

#endif
