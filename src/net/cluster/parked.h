/*
 * net/cluster/parked.h: clients that wait for the next server of their node.
 *
 * A node that gives up the lead closes its engine and its server. A client whose session has left by then, or has
 * not begun, is *parked*: its socket, its TLS and its opening go with the listening sockets, and nobody reads from it.
 * A relay to a further group is parked with both its sockets.
 */
#ifndef RDB_NET_CLUSTER_PARKED_H
#define RDB_NET_CLUSTER_PARKED_H

#include "net/protocol.h"

/* Detaches a client from this server and keeps its socket for the node's next server. The arguments are those of
 * connection_hand_back, and no output may be queued. Returns false, changing nothing, if out of memory. The protocol
 * must have a refusal for ST_ADMIN_SHUTDOWN, and for ST_CANNOT_CONNECT_NOW if `parcel_bytes` is 0. */
MUST_CHECK bool connection_park(Connection *c, Str opening, uint32_t parcel_bytes);
/* Parks a relay, after sending what it has queued in either direction. The next server's Protocol.take_opening gets
 * `state`, and finds Connection.uplink set. `refusal` is static. Returns false if out of memory, or if a socket has not
 * taken its output within a moment. */
MUST_CHECK bool connection_park_relay(Connection *c, Str state, Str refusal);
/* Hands all parked clients to the server and empties the list. If `s` is NULL or has no room, they get their protocol's
 * refusal. Call it before the node ends. */
void parked_release(struct ParkedClient **io_list, Server *s);

#endif
