/*
 * os/net/socket_pair.h: a connection within the process.
 */
#ifndef RDB_OS_NET_SOCKET_PAIR_H
#define RDB_OS_NET_SOCKET_PAIR_H

#include "os/net/socket.h"

/* Makes two connected Unix sockets that do not block. Close each with net_close. */
STATUS net_socket_pair(Error *err, int out_fds[2]);

#endif
