/*
 * peer/server_name.h: the TLS server name (SNI) with which a member calls a node. Private.
 *
 * A member breaks the handshake off when it sees a foreign certificate, so this name is all that a node of another
 * cluster learns:
 *
 *     CLUSTER-CALLEE.rustdb.invalid    16 hex digits of the cluster's id, and 15 of a hash of the HOST:PORT that it wants
 *
 * Programs of format 4 send all 32 digits of the id. They take any name of that length for a member's, so both forms
 * mix.
 */
#ifndef RDB_PEER_SERVER_NAME_H
#define RDB_PEER_SERVER_NAME_H

#include "peer/link.h"

#define SERVER_NAME_SUFFIX ".rustdb.invalid"
typedef struct ServerName {
    char text[PEER_CLUSTER_TEXT_BYTES + sizeof SERVER_NAME_SUFFIX]; /* "" for a guest */
} ServerName;

/* Returns the name with which the members of its cluster call this endpoint. */
ServerName server_name_own(const EndpointOptions *options);
/* Returns the name with which a member whose own name is `own` calls the node at `callee`. */
ServerName server_name_of(ServerName own, const HostPort *callee);
/*
 * Sets the link's `is_of_foreign_member` from the name that the caller has sent, which may be NULL. It runs after an
 * incoming handshake has failed. A call that a stale host name has led here says nothing about this node, so it also
 * loses `is_distrusted`.
 */
void server_name_judge(const ServerName *own, const char *name, Link *io_link);

#endif
