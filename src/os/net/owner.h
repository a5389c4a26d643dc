/*
 * os/net/owner.h: which user of this machine has the other end of a connection.
 */
#ifndef RDB_OS_NET_OWNER_H
#define RDB_OS_NET_OWNER_H

#include "os/net/socket.h"

typedef struct NetOwner {
    uint32_t uid;
    uint64_t inode; /* of the socket, as in /proc/PID/fd */
} NetOwner;

/*
 * Finds the owner of the other end of a TCP connection over loopback. Returns false for any other descriptor, and if the
 * other end has been closed: the kernel then reports uid 0, whoever had the socket.
 */
MUST_CHECK bool net_tcp_peer_owner(int fd, NetOwner *out_owner);

/* Returns whether the other end of a Unix or TCP socket is known to belong to this process's user or to root. */
bool net_peer_is_own_user(int fd);

/* Returns the address of the other end of a TCP connection, or false once the connection is reset (socket.c). */
MUST_CHECK bool net_remote_addr(int fd, NetAddr *out_addr);

#endif
