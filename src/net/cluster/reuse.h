/*
 * net/cluster/reuse.h: a connection between two nodes relays one session after another, which saves TLS handshakes.
 *
 * Key idea: only the socket is reused. The serving node closes the client's Connection, and the next client gets a new
 * one from a hello of its own, as after a dial.
 *
 *     relaying node                                serving node
 *     the hello has a random key ----------------> a session
 *     the client's last message -----------------> connection_release
 *     uplink_keep <----------------the mark------- an *unused* connection
 *     reuse_greet ---the key, the next hello-----> server_adopt
 *                 <--------------one byte---------
 *
 * No client sees the key. So whatever a client sends behind its last message cannot pass for a hello.
 */
#ifndef RDB_NET_CLUSTER_REUSE_H
#define RDB_NET_CLUSTER_REUSE_H

#include "net/cluster/relayed.h"

/* Returns whether the node that relays this connection wants to use it for another client. */
bool connection_is_reusable(const Connection *c);

/*
 * Closes a reusable connection, but keeps its socket for the next client and sends `mark` on it. No output may be queued,
 * and no input may be left over.
 */
void connection_release(Connection *c, char mark);

/*
 * Asks the server at the other end of a released socket to serve the client of `hello`, and waits for its consent. Fails
 * with ST_END if that server has closed the socket, and with 08006 (connection_failure) after `timeout_us`.
 */
STATUS reuse_greet(ClusterSocket socket, const uint8_t key[REUSE_KEY_BYTES], Str hello, int64_t timeout_us, Error *err);

#endif
