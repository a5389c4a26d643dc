/*
 * net/cluster/relayed.h: a client that has connected to another node, as the node that serves it sees it.
 *
 * The node that took the connection ends its TLS and tells what it knows. The serving node applies its own host rules to those
 * facts and authenticates the client.
 */
#ifndef RDB_NET_CLUSTER_RELAYED_H
#define RDB_NET_CLUSTER_RELAYED_H

#include "net/login.h"

enum { REUSE_KEY_BYTES = 16 };

typedef struct RelayedClient {
    Client client;
    ClusterRoute route;
    ClientProtocol protocol; /* this and the rest matter to a protocol that logs in once for its connection */
    bool may_trust;
    uint8_t binding_bytes;
    uint8_t binding[TLS_BINDING_BYTES_MAX]; /* tls_binding of the client's own connection */
    uint32_t parcel_bytes; /* so many bytes, before the client's, describe a session that goes on; 0 = it logs in */
    bool is_reusable;      /* the connection between the nodes may serve another client after this one (reuse.h) */
    uint8_t reuse_key[REUSE_KEY_BYTES];
    bool is_handed; /* this server has the client's own socket; not sent */
} RelayedClient;

/* Describes the connection's client, whether it is relayed or not. For a direct client `route` is the default. */
void connection_relayed_client(Connection *c, RelayedClient *out_client);

/* Appends the description in the form that is sent between nodes. */
void relayed_client_encode(const RelayedClient *r, StrBuf *out);
/* Decodes a description from the start of *io_bytes and advances past it. Returns false if it is malformed or
 * incomplete. */
MUST_CHECK bool relayed_client_decode(Str *io_bytes, RelayedClient *out_client);

#endif
