/*
 * os/net/dial.h: the steps of a TCP connection, for a caller that waits by itself. They stand in socket.c.
 */
#ifndef RDB_OS_DIAL_H
#define RDB_OS_DIAL_H

#include "os/net/socket.h"

enum { NET_RESOLVED_MAX = 8 };

typedef struct NetResolved {
    unsigned count; /* at least 1 */
    NetAddr at[NET_RESOLVED_MAX];
} NetResolved;

/*
 * Resolves a name or a numeric address to its addresses, each with `port`. It blocks while the resolver does. Fails
 * with 08001.
 */
STATUS net_resolve(const char *host, uint16_t port, Error *err, NetResolved *out_resolved);
/*
 * Begins to connect, from the address `from` unless that is NULL. The socket becomes writable when the outcome is
 * known. 08001.
 */
STATUS net_dial(const NetAddr *to, const NetAddr *from, Error *err, int *out_fd);
/* Returns the outcome of net_dial once the socket is writable: ST_OK, or 08001 with the system's reason. */
STATUS net_dial_outcome(int fd, Error *err);
/*
 * Returns whether the other side has closed or reset the connection. It reads nothing and does not wait, so any thread
 * may ask.
 */
bool net_has_hung_up(int fd);

#endif
